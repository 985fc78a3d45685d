//! `aegis grade` prints a failure as a scenario file. Replaying that file with `aegis run` must find the same
//! violation. `homework.rs` checks this for every wrong sample submission, with the scenario exported from its
//! stored run.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use common::{aegis, data_dir, grade, lab};
use course::homework::{Failure, Graded, exercise};
use engine::lab::Lab;
use engine::run::runner::{Finished, RunOutcome};
use engine::run::script::of_log;
use grader::run_scenario;
use scenario::{FileProblem, Scenario};
use tokio_util::sync::CancellationToken;

use crate::common;

async fn run(lab: &Lab, scenario: &Scenario) -> Finished {
    run_scenario(lab, scenario, None, &CancellationToken::new()).await
}

fn read(text: &str) -> Scenario {
    Scenario::parse(text)
        .unwrap_or_else(|problems| panic!("{}\n{text}", FileProblem::render_all(&problems, "the file")))
}

/// Replays the failure of a wrong submission. Describes the mismatch if the violation is not reproduced.
pub async fn replay_difference(lab: &Lab, name: &str, failure: &Failure) -> Option<String> {
    let printed = read(&failure.steps);
    let events: Vec<_> = failure.evidence.iter().cloned().map(Arc::new).collect();
    // The stored run ends at the violation, so the exported scenario may have fewer steps than the printed scenario.
    let exported = read(&of_log(&events).to_toml());
    let actions = |scenario: &Scenario| scenario.steps.iter().map(|step| step.action.clone()).collect::<Vec<_>>();
    assert!(actions(&printed).starts_with(&actions(&exported)), "{name}");
    let played = run(lab, &exported).await;
    let found = played.checks.first().map(|check| (check.what.as_str(), check.holds, check.first_event));
    let expected = (failure.headline(), false, Some(failure.at));
    // Postgres ends a deadlock by its own timer, so on a busy machine the other replica may get the error.
    let is_deadlock = failure.reason == "deadlock" && found.is_some_and(|found| found.0 == expected.0);
    let is_same = played.outcome == RunOutcome::Failed && (found == Some(expected) || is_deadlock);
    (!is_same).then(|| format!("{name}: {:?}, {found:?} instead of {expected:?}", played.outcome))
}

#[tokio::test(flavor = "multi_thread")]
async fn a_changed_file_cannot_run_other_statements() {
    let folder = data_dir();
    let lab = lab(folder.path()).await;
    let fence = exercise("fence").unwrap();
    let graded = grade(&lab, fence, fence.starter.as_bytes()).await;
    let Graded::Failed(failure) = graded else { panic!("{graded:?}") };
    let printed = failure.steps;
    let scenario = read(&printed);
    // The same scenario must show no violation when it runs the model answer instead.
    let mut corrected = scenario.clone();
    fence.model.clone_into(&mut corrected.homework.as_mut().unwrap().answer);
    let played = run(&lab, &read(&corrected.to_toml())).await;
    assert_eq!((&played.outcome, played.checks[0].holds), (&RunOutcome::Held, true), "{:?}", played.checks);
    assert!(!played.events.is_empty() && corrected.expects_something());

    let answers_twice = "session = { do = \"answer\", replica = \"A\" }";
    for (from, to, says) in [
        (
            "sql = \"insert into lock (",
            "sql = \"copy lock to program 'id'; insert into lock (",
            "exercise's built-in test cases",
        ),
        ("replica = \"B\"", "replica = \"Z\"", "Z"),
        ("2, 1202", "2, \"1202\"", "parameters"),
        ("do = \"submit\"", "do = \"send\", until = \"effect\"", "no gate effect"),
        ("[[step]]\nsession", &format!("[[step]]\n{answers_twice}\n\n[[step]]\nsession"), "no unanswered statement"),
        (
            "[[step]]\nsession",
            "[[step]]\nredis = { command = \"FLUSHALL\", node = \"redis-1\" }\n\n[[step]]\nsession",
            "exercise's built-in test cases",
        ),
    ] {
        let text = printed.replacen(from, to, 1);
        assert_ne!(text, printed, "{from}\n{printed}");
        let why = match Scenario::parse(&text) {
            Ok(scenario) => match run(&lab, &scenario).await.outcome {
                RunOutcome::BadScenario(why) => why,
                other => panic!("{to}: {other:?}"),
            },
            Err(problems) => FileProblem::render_all(&problems, "the file"),
        };
        assert!(why.contains(says), "{to}: {why}");
    }
    lab.close().await;
}

#[test]
fn the_printed_file_can_be_played() {
    let folder = data_dir();
    let (answer, printed) = (folder.path().join("answer.lua"), folder.path().join("printed.toml"));
    // Notepad saves "Unicode" as UTF-16 with a byte order mark.
    let text = format!("\u{feff}{}", exercise("release").unwrap().starter);
    std::fs::write(&answer, text.encode_utf16().flat_map(u16::to_le_bytes).collect::<Vec<u8>>()).unwrap();
    let ask = |verb: &[&str], file: &Path| {
        Command::new(aegis()).args(verb).arg(file).arg("--data-dir").arg(folder.path()).output().unwrap()
    };
    let graded = ask(&["grade", "release"], &answer);
    assert_eq!(graded.status.code(), Some(1), "{graded:?}");
    std::fs::write(&printed, &graded.stdout).unwrap();
    let played = ask(&["run"], &printed);
    let output = String::from_utf8(played.stdout).unwrap();
    assert_eq!(played.status.code(), Some(1), "{output}");
    assert!(output.starts_with("FAILED") && output.contains("FAIL freed another replica's lock"), "{output}");
}

#[test]
fn grade_lists_exercises_in_page_order_and_takes_no_numbers() {
    let listed = Command::new(aegis()).args(["grade", "--list"]).output().unwrap();
    let listed = String::from_utf8(listed.stdout).unwrap();
    let names: Vec<&str> = listed.lines().filter_map(|line| line.split(' ').next()).collect();
    assert_eq!(names, course::homework::EXERCISES.map(|exercise| exercise.slug));

    let refused = Command::new(aegis()).args(["grade", "1", "answer.lua"]).output().unwrap();
    let error = String::from_utf8(refused.stderr).unwrap();
    assert!(refused.status.code() == Some(2) && error.contains("these names: acquire, "), "{error}");
}
