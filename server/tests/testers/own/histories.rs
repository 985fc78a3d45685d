//! Tests of what `aegis lock test` finds beyond its scripts, and of the breaches that it must not drop. The bugs are
//! planted in `several.py`.

use std::fs;
use std::io::{BufRead, BufReader};
use std::process::Stdio;

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use scenario::Scenario;

use super::{TestFolder, finding};
use crate::common;

fn folder() -> TestFolder {
    let folder = TestFolder::new();
    fs::write(folder.0.path().join("several.py"), include_str!("several.py")).unwrap();
    folder
}

/// Runs a test without a terminal, and presses Ctrl-C when its progress shows `cue`. Returns the exit code and the report.
fn stop_at(folder: &TestFolder, cue: &str, args: &str) -> (Option<i32>, String) {
    let mut command = folder.command(&format!("lock test --jobs 4 --junit report.xml {args}"));
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut progress = BufReader::new(child.stderr.take().unwrap()).lines();
    let has_cue = progress.any(|line| line.unwrap().contains(cue));
    kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGINT).unwrap();
    let output = child.wait_with_output().unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    assert!(has_cue, "the progress never said {cue:?}\n{text}");
    assert_eq!(common::processes_of(folder.0.path()), []);
    (output.status.code(), text)
}

#[test]
#[ignore = "scripts/test --all"]
fn check_tries_two_locks_in_one_process() {
    let folder = folder();
    assert!(folder.run(0, "lock check -- python3 -S several.py").contains("ok     A holds two locks at once"));
    let (code, text) = stop_at(&folder, "scripted runs", "-- python3 -S several.py one-token");
    assert!(code == Some(1) && text.contains("WRONG  Replica A") && text.contains("for each name"), "{text}");
    let report = folder.read("report.xml");
    assert!(report.contains(r#"name="protocol check""#) && report.contains("<failure"), "{report}");
}

#[test]
fn generated_history_shows_a_bug_and_ctrl_c_keeps_it() {
    let folder = folder();
    let args = "--only histories --budget 200 --record runs -- python3 -S several.py stale";
    let (code, text) = stop_at(&folder, "seen, and still to be replayed", args);
    assert_eq!(code, Some(1), "{text}");
    assert!(["BROKEN", "UNSURE quiet", "stopped before its end"].iter().all(|part| text.contains(part)), "{text}");
    assert_eq!(folder.read("report.xml").matches("<failure").count(), text.matches("BROKEN").count());
    let run = text.lines().find_map(|line| line.trim().strip_prefix("Run: ")).unwrap();
    engine::run::export::Export::read(folder.read(run).as_bytes()).unwrap();
    Scenario::parse(&folder.read(&run.replace(".json", ".toml"))).unwrap();
}

#[test]
#[ignore = "scripts/test --all"]
fn state_left_by_earlier_calls_is_found_and_shrunk_to_a_regression_test() {
    let folder = folder();
    let report = folder.lock_test(1, "--only histories --budget 30 -- python3 -S several.py stale");
    let found = finding(&report, "one-holder");
    assert!(found["source"] == "history" && found["repeated"] == true, "{found:#}");
    let file = found["scenario"].as_str().unwrap();
    let scenario = folder.read(file);
    assert!(Scenario::parse(&scenario).unwrap().steps.len() <= 20, "{scenario}");
    assert!(folder.run(1, &format!("run {file} --lock mine='python3 several.py stale'")).contains("FAIL promise"));
    folder.run(0, &format!("run {file} --lock mine='python3 several.py'"));
}

#[test]
#[ignore = "scripts/test --all"]
fn two_holders_that_show_only_once_are_found() {
    let report = folder().lock_test(1, "--only histories --budget 5 -- python3 -S several.py rare-race");
    let found = finding(&report, "one-holder");
    assert!(found["repeated"] == false && found["reproduced"] == 0 && found["tries"] == 4, "{found:#}");
}

#[test]
#[ignore = "scripts/test --all"]
fn bugs_that_need_an_error_reply_or_a_second_waiter_are_found() {
    let report = folder().lock_test(1, "--only histories -- python3 -S several.py ignores-errors one-waiter");
    let commands = finding(&report, "one-holder")["commands"].to_string();
    assert!(commands.contains("BUSY") || commands.contains("READONLY"), "{report:#}");
    finding(&report, "wakes-up");
}

#[test]
#[ignore = "scripts/test --all"]
fn nothing_is_found_in_correct_locks_for_one_name_or_for_several() {
    let folder = folder();
    fs::write(folder.0.path().join("planted.py"), include_str!("planted.py")).unwrap();
    for (adapter, takes_one_name) in [("several.py", false), ("planted.py redis", true)] {
        let report = folder.lock_test(0, &format!("--only histories --budget 20 --seed 7 -- python3 -S {adapter}"));
        assert!(report["histories"].as_u64() > Some(0) && report["seed"] == 7, "{report:#}");
        assert_eq!(report["not_tried"].to_string().contains("two locks in one process"), takes_one_name);
        assert!(report["not_tried"].to_string().contains("only for a lock that sends EVALSHA"), "{report:#}");
    }
}
