//! Tests of `aegis matrix` on real stores.

use crate::common;

use std::process::{Command, Output};

use locks::guard::Guard;
use locks::strategy;
use serde_json::{Value, json};
use server::control::matrix::MeasuredRow;
use server::matrix::cell::Cell;
use server::matrix::faults;
use server::matrix::outdated::is_current;

fn matrix(args: &[&str]) -> Output {
    let data = common::data_dir();
    let mut command = Command::new(common::aegis());
    command.arg("matrix").arg("--data-dir").arg(data.path()).args(args);
    command.output().unwrap()
}

fn output_text(output: &Output) -> String {
    format!("{}{}", String::from_utf8_lossy(&output.stdout), String::from_utf8_lossy(&output.stderr))
}

/// Matrix cells that are inconclusive because the machine was busy are measured again, one at a time.
#[test]
fn every_cell_has_the_expected_result() {
    const INCONCLUSIVE: i32 = 3;
    let output = matrix(&["--json"]);
    if output.status.code() != Some(INCONCLUSIVE) {
        assert_eq!(output.status.code(), Some(0), "{}", output_text(&output));
        return;
    }
    let json: Value = serde_json::from_slice(&output.stdout).unwrap();
    let cells = json["cells"].as_array().unwrap();
    // An inconclusive exit status can hide matrix cells that are wrong or missing, so check for both.
    assert_eq!(cells.len(), faults::ALL.len() * strategy::ALL.len(), "{}", output_text(&output));
    let differing: Vec<&Value> = cells.iter().filter(|cell| cell["differs"] == true).collect();
    assert!(differing.is_empty(), "{differing:?}");
    for cell in cells.iter().filter(|cell| cell["measured"] == "inconclusive") {
        let (fault, strategy) = (cell["fault"].as_str().unwrap(), cell["strategy"].as_str().unwrap());
        let again = matrix(&["--faults", fault, "--strategies", strategy]);
        assert_eq!(again.status.code(), Some(0), "{}", output_text(&again));
    }
}

/// With `pg-row-lock`, a paused holder keeps its lock for only three lease durations. Then Postgres ends the idle
/// transaction.
#[test]
fn lock_that_holds_for_a_limited_time_has_a_limit() {
    let output = matrix(&["--strategies", "pg-row-lock", "--faults", "pause-past-lease", "--json"]);
    assert_eq!(output.status.code(), Some(0), "{}", output_text(&output));
    let json: Value = serde_json::from_slice(&output.stdout).unwrap();
    let cell = &json["cells"][0];
    assert_eq!((&cell["measured"], &cell["limit"]), (&json!("covered"), &json!({ "up-to-leases": 3 })), "{cell}");
}

#[tokio::test]
async fn stored_result_counts_as_covered_only_with_the_current_script_and_without_a_limit() {
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let control = lab.control().await.unwrap();
    let fault = faults::find("pause-past-lease").unwrap();
    let cell = Cell::new(fault, "pg-lease".into(), Some(Guard::CurrentEpoch));
    let today = cell.trial().unwrap().unwrap().hash();
    let limited = json!({ "limit": { "up-to-leases": 3 } });
    for (hash, figures, covered) in [
        (Some(today.clone()), json!({}), true),
        (Some("0".repeat(64)), json!({}), false),
        (None, json!({}), false),
        (Some(today), limited, false),
    ] {
        let row = MeasuredRow {
            script: fault.name.to_owned(),
            strategy: "pg-lease".to_owned(),
            guard: "current-epoch".to_owned(),
            coverage: "covered".to_owned(),
            why: None,
            figures: Some(figures),
            run: None,
            script_hash: hash,
        };
        control.save_measured("somebody", &row).await.unwrap();
        let cells = control.lesson_cells("somebody", is_current).await.unwrap();
        assert_eq!(cells[0].covered, Some(covered), "{row:?}");
    }
    lab.close().await;
}

#[test]
fn report_ends_with_the_number_of_expected_results() {
    let output = matrix(&["--strategies", "none,pg-lease,pg-lease/replica-clock", "--faults", "two-at-once"]);
    let report = String::from_utf8_lossy(&output.stdout);
    assert!(
        report.ends_with("2 of 2 results were as expected. Cells without an expected result are not counted.\n"),
        "{}",
        output_text(&output)
    );
}

#[test]
fn broken_variant_is_measured_without_an_expected_result() {
    let output = matrix(&["--strategies", "pg-lease/replica-clock", "--faults", "clock-ahead", "--json"]);
    assert_eq!(output.status.code(), Some(0), "{}", output_text(&output));
    let json: Value = serde_json::from_slice(&output.stdout).unwrap();
    let cell = &json["cells"][0];
    assert_eq!((&cell["measured"], &cell["expected"]), (&"not-covered".into(), &Value::Null));
    assert_eq!(cell["figures"]["effects_per_slot"], 2);
}

#[test]
fn unknown_names_are_refused_with_a_list_of_valid_ones() {
    let output = matrix(&["--strategies", "pg-leese", "--faults", "earthquake", "--guards", "luck"]);
    assert_eq!(output.status.code(), Some(2));
    let text = output_text(&output);
    for wanted in ["pg-leese", "pg-lease", "earthquake", "two-at-once", "luck", "current-epoch"] {
        assert!(text.contains(wanted), "{wanted}: {text}");
    }
}
