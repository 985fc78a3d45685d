//! The report comes early, survives Ctrl-C, and says no more than was tried.

use std::io::{BufRead, BufReader};
use std::process::Stdio;

use domain::application::Trial;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;

use super::{TestFolder, assert_says};

#[test]
fn help_and_manual_list_every_fault() {
    let folder = TestFolder::example();
    let help = folder.run(0, "app test --help");
    let manual = include_str!("../../../../docs/reference/scheduler-faults.md");
    for trial in Trial::every() {
        assert_says(&help, &[trial.name(), trial.detail()]);
        assert_says(manual, &[&format!("| `{}` |", trial.name())]);
    }
    assert_says(&folder.run(2, "app test --jobs 0"), &["1 or more"]);
}

/// The pause would take ten minutes.
#[test]
#[ignore = "scripts/test --all"]
fn a_result_is_printed_as_it_arrives_and_kept_after_ctrl_c() {
    let folder = TestFolder::example();
    folder.edit("aegis.toml", "recover_s = 2", "recover_s = 600");
    let mut command = folder.command("app test --faults healthy,pause --junit report.xml --record runs");
    let mut child = command.stdout(Stdio::piped()).stderr(Stdio::piped()).spawn().unwrap();
    let mut lines = BufReader::new(child.stderr.take().unwrap()).lines().map(Result::unwrap);
    let before: String = lines.by_ref().take_while(|line| !line.contains("[1/2] healthy: ")).collect();
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).unwrap();
    let output = child.wait_with_output().unwrap();

    assert_says(&before, &["minutes"]);
    assert_eq!(output.status.code(), Some(3));
    let text = String::from_utf8(output.stdout).unwrap();
    assert_says(&text, &["paid once: healthy", "runs/healthy--app.", "To run the rest: --faults pause"]);
    assert_says(&folder.read("report.xml"), &[r#"failures="0" errors="1""#]);
    assert_eq!(folder.0.path().join("runs").read_dir().unwrap().count(), 1);
}

/// A lock file from before the crash makes the replica wait for ever.
#[test]
#[ignore = "scripts/test --all"]
fn a_replica_that_never_comes_back_fails_its_requirement() {
    let folder = TestFolder::example();
    let stale = r#"mark=$(echo "$AEGIS_JOB_URL" | tr -d /); [ -e "$mark" ] && exec sleep 600; touch "$mark"; trap "#;
    folder.edit("app.sh", "trap ", stale).edit("aegis.toml", "period_s", "start_s = 5\nperiod_s");
    let text = folder.run(1, "app test --require kill-after-effect");
    assert_says(&text, &["replica gone (", "never came back", "does not come up again"]);
}
