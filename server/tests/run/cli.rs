//! The command `aegis run`: its output and its exit status.

use std::io::{BufRead, BufReader, Read, Write};
use std::path::Path;
use std::process::{Child, Command, Stdio};

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::common::{aegis, data_dir, processes_of, until};

const GOOD: &str = r#"
name = "busy"
title = "B finds the lock busy while A holds it"
[setup]
strategy = "pg-lease"
lease_ms = 60000
store_timeout_ms = 5000
work_ms = 20
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
advance = { replica = "A", until = "effect" }
[[step]]
advance = { replica = "B", until = "done" }
[[step]]
advance = { replica = "A", until = "done" }
[expect]
overlaps = 0
"#;

struct CommandOutput {
    status: Option<i32>,
    out: String,
    errors: String,
}

fn run(data: &Path, arguments: &[&str], scenario: &str) -> CommandOutput {
    run_bytes(data, arguments, scenario.as_bytes())
}

fn run_bytes(data: &Path, arguments: &[&str], scenario: &[u8]) -> CommandOutput {
    let file = data.join("scenario.toml");
    std::fs::write(&file, scenario).unwrap();
    let output =
        Command::new(aegis()).args(["run", "--data-dir"]).arg(data).args(arguments).arg(&file).output().unwrap();
    let text = |bytes: Vec<u8>| String::from_utf8(bytes).unwrap();
    CommandOutput { status: output.status.code(), out: text(output.stdout), errors: text(output.stderr) }
}

#[test]
fn the_exit_status_shows_the_result() {
    let data = data_dir();
    let record = data.path().join("record");

    let held = run(data.path(), &["--record", record.to_str().unwrap()], GOOD);
    assert_eq!(held.status, Some(0), "{}{}", held.out, held.errors);
    assert!(held.out.starts_with("HELD"), "{}", held.out);
    let export = std::fs::read(record.join("busy--pg-lease.json")).unwrap();
    assert!(engine::run::export::Export::read(&export).unwrap().verdict.overlaps.is_empty());

    let mut piped = Command::new(aegis());
    piped.args(["run", "--data-dir"]).arg(data.path()).arg("-").stdin(Stdio::piped()).stdout(Stdio::piped());
    let mut piped = KillOnDrop(piped.spawn().unwrap());
    piped.0.stdin.take().unwrap().write_all(GOOD.as_bytes()).unwrap();
    let mut out = String::new();
    piped.0.stdout.take().unwrap().read_to_string(&mut out).unwrap();
    assert!(out.starts_with("HELD") && piped.0.wait().unwrap().success(), "from standard input: {out}");

    let without = GOOD.split("[expect]").next().unwrap();
    let ran = run(data.path(), &[], without);
    assert_eq!(ran.status, Some(3), "without expectations nothing is proved: {}{}", ran.out, ran.errors);
    assert!(ran.out.starts_with("RAN ") && ran.out.contains("[expect]"), "{}", ran.out);
    let both = run(data.path(), &[data.path().join("scenario.toml").to_str().unwrap()], without);
    assert!(both.out.contains("0 of 2 runs held"), "{}", both.out);

    let nowhere = data.path().join("scenario.toml");
    let refused = run(data.path(), &["--record", nowhere.to_str().unwrap()], GOOD);
    assert_eq!((refused.status, &*refused.out), (Some(2), ""), "nothing runs if the result cannot be written");
    assert!(refused.errors.contains("--record") && refused.errors.contains("writable folder"), "{}", refused.errors);

    let recorded = run(data.path(), &[], &String::from_utf8(export).unwrap());
    assert_eq!(recorded.status, Some(2), "{}{}", recorded.out, recorded.errors);
    assert!(recorded.errors.contains("1:1: not TOML"), "{}", recorded.errors);

    let failed = run(data.path(), &["--strategy", "none"], GOOD);
    assert_eq!(failed.status, Some(1), "{}{}", failed.out, failed.errors);
    assert!(failed.out.contains("FAIL overlaps"), "{}", failed.out);
    assert!(failed.out.contains("broken by event"), "the report names the event: {}", failed.out);
    assert!(failed.out.contains(" s into the run, B entered the critical section"), "{}", failed.out);

    let never = GOOD.replace("[expect]", "[[step]]\nwait = { lock = \"held\", limit_ms = 50 }\n[expect]");
    let inconclusive = run(data.path(), &["--json"], &never);
    assert_eq!(inconclusive.status, Some(3), "{}{}", inconclusive.out, inconclusive.errors);
    let json: serde_json::Value = serde_json::from_str(&inconclusive.out).unwrap();
    assert_eq!(json["outcome"], "inconclusive");

    assert_eq!(processes_of(data.path()), [], "all processes have ended");
}

#[test]
fn bad_files_and_bad_usage_are_reported_before_anything_is_started() {
    let data = data_dir();
    let misspelt = GOOD.replace("until = \"done\"", "untill = \"done\"");
    let bad = run(data.path(), &[], &misspelt);
    assert_eq!(bad.status, Some(2), "{}", bad.errors);
    assert!(bad.errors.contains("scenario.toml:14:"), "{}", bad.errors);
    assert!(bad.errors.contains("scenario.toml:16:"), "all problems at once: {}", bad.errors);
    // Notepad saves "Unicode" as UTF-16 with a byte order mark.
    let utf16: Vec<u8> = format!("\u{feff}{misspelt}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(run_bytes(data.path(), &[], &utf16).errors, bad.errors, "the encoding does not matter");
    assert_eq!(run(data.path(), &["--strategy", "pg-laese"], GOOD).status, Some(2));
    assert_eq!(run(data.path(), &["--guard", "nun"], GOOD).status, Some(2));
    assert_eq!(run(data.path(), &["--no-such-option"], GOOD).status, Some(2));
    assert!(!data.path().join("labs").exists(), "no lab was opened");
}

/// SIGTERM, SIGINT and SIGHUP all trigger the same graceful shutdown.
#[tokio::test]
async fn after_a_signal_it_reports_finished_runs_and_leaves_no_process_or_folder() {
    for signal in [Signal::SIGTERM, Signal::SIGINT, Signal::SIGHUP] {
        let data = data_dir();
        let long = GOOD.replace("[expect]", "[[step]]\nwait = { ms = 600000 }\n[expect]");
        let files = [("first.toml", GOOD), ("long.toml", &long), ("never.toml", GOOD)].map(|(name, text)| {
            let file = data.path().join(name);
            std::fs::write(&file, text).unwrap();
            file
        });
        // Reset SIGHUP to its default action. If the test process ignores SIGHUP, the child would otherwise ignore it
        // too.
        let mut command = Command::new("env");
        command.arg("--default-signal=HUP").arg(aegis());
        command.args(["run", "--jobs", "1", "--data-dir"]).arg(data.path()).args(files);
        let mut child = KillOnDrop(command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap());
        let mut out = BufReader::new(child.0.stdout.take().unwrap());
        let mut first = String::new();
        out.read_line(&mut first).unwrap();
        assert!(first.starts_with("HELD"), "{first}");
        // Wait for the second run's two replica processes, which shows that this run has begun.
        let replicas =
            || processes_of(data.path()).iter().filter(|(_, command)| command.contains("aegis replica")).count();
        until("the second run has begun", || replicas() == 2).await;
        kill(Pid::from_raw(child.0.id().try_into().unwrap()), signal).unwrap();
        let mut rest = String::new();
        out.read_to_string(&mut rest).unwrap();
        let mut errors = String::new();
        child.0.stderr.take().unwrap().read_to_string(&mut errors).unwrap();
        assert_eq!(child.0.wait().unwrap().code(), Some(3), "{signal}: {errors}");
        assert!(errors.contains("after 1 of 3 runs had finished"), "{signal}: {errors}");
        // Warnings are allowed: a slow machine causes some.
        assert!(!errors.contains("ERROR"), "{signal}: {errors}");
        assert!(!rest.contains("long.toml"), "an interrupted run has no result: {rest}");
        assert_eq!(processes_of(data.path()), [], "{signal}: all processes have ended");
        let labs: Vec<_> = std::fs::read_dir(data.path().join("labs")).unwrap().filter_map(Result::ok).collect();
        assert!(labs.iter().all(|entry| !entry.path().is_dir()), "{signal}: the lab's folder still exists: {labs:?}");
    }
}

/// Kills the process when the test ends, also if it fails.
struct KillOnDrop(Child);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        // Ignore errors, because the process may have exited already.
        let _ = self.0.kill();
        let _ = self.0.wait();
    }
}

#[test]
fn report_says_that_a_drain_killed_its_replica() {
    let scenario = include_str!("../../../scenarios/deploy-drain-grace-over.toml");
    let output = run(data_dir().path(), &[], scenario);
    assert!(output.out.contains("A was killed, because it had not finished"), "{}", output.out);
}

#[test]
fn the_report_of_a_fleet_says_how_often_its_ticks_were_paid() {
    let data = data_dir();
    let tick = |names: &str| {
        format!(
            r#"[[step]]
            fire = {{ schedule = "settle-invoices", to = {names} }}
            [[step]]
            step = {{ replica = {names}, until = "effect" }}
            [[step]]
            step = {{ replica = {names}, until = "done" }}
            "#
        )
    };
    let steps = tick(r#"["A", "B", "C", "D"]"#) + &tick(r#"["A", "B"]"#);
    for (guard, words) in [
        ("[]", "paid up to 4 times (both ticks, ran side by side)"),
        (r#"["unique-slot"]"#, "paid once (both ticks, ran side by side, repeat ignored)"),
    ] {
        let setup = format!("[setup]\nstrategy = 'none'\nreplicas = ['A', 'B', 'C', 'D']\nguard = {guard}");
        let output = run(data.path(), &[], &format!("name = 'fleet'\ntitle = 'A fleet'\n{setup}\n{steps}"));
        assert!(output.out.contains(words), "{}{}", output.out, output.errors);
    }
}
