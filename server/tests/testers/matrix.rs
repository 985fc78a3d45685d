//! Tests of `aegis matrix` on real stores.

use std::path::Path;
use std::process::Command;
use std::sync::Arc;

use crate::common;
use app::lesson::pages::{Lesson, systems};
use domain::guard::Guard;
use domain::incident::Incident;
use domain::strategy;
use engine::run::export::Export;
use serde_json::{Value, json};
use server::control::Control;
use server::control::matrix::{CellKey, MeasuredRow};
use server::matrix::outdated::is_current;
use testers::matrix::cell::Cell;
use testers::matrix::faults;

fn matrix(data: &Path, options: &str) -> Command {
    let mut command = Command::new(common::aegis());
    command.arg("matrix").arg("--data-dir").arg(data).args(options.split(' '));
    command
}

/// Measures `count` cells, and checks that each has its expected result.
///
/// Matrix cells that are inconclusive because the machine was busy are measured again, one at a time.
fn measure(options: &str, count: usize) -> Vec<Value> {
    let data = common::data_dir();
    let output = matrix(data.path(), options).arg("--json").output().unwrap();
    let errors = String::from_utf8_lossy(&output.stderr);
    let json: Value = serde_json::from_slice(&output.stdout).expect(&errors);
    let mut cells = json["cells"].as_array().unwrap().clone();
    // An inconclusive exit status can hide matrix cells that are wrong or missing, so check for both.
    assert_eq!(cells.len(), count, "{errors}");
    let differing: Vec<&Value> = cells.iter().filter(|cell| cell["differs"] == true).collect();
    assert!(differing.is_empty(), "{differing:?}");
    let open: Vec<&mut Value> = cells.iter_mut().filter(|cell| cell["measured"] == "inconclusive").collect();
    assert_eq!(output.status.code(), Some(if open.is_empty() { 0 } else { common::INCONCLUSIVE }), "{errors}");
    for cell in open {
        let [fault, strategy, guard] = ["fault", "strategy", "guard"].map(|key| cell[key].as_str().unwrap());
        let retry = if cell["retry"] == true { " --retry" } else { "" };
        let options = format!("--json --faults {fault} --strategies {strategy} --guards {guard}{retry}");
        let text = common::output_with_status(&mut matrix(data.path(), &options), 0);
        // The lab's log may follow the line with the report.
        *cell = serde_json::from_str::<Value>(text.lines().next().unwrap()).unwrap()["cells"][0].take();
    }
    check_claims(&cells);
    check_films(&data.path().join("matrix"));
    cells
}

/// Compares the film of each recorded run with the judge.
fn check_films(folder: &Path) {
    let mut problems = Vec::new();
    for file in std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path()) {
        let events = Export::read(&std::fs::read(&file).unwrap()).unwrap().events;
        let log: Vec<_> = events.into_iter().map(Arc::unwrap_or_clone).collect();
        problems.extend(common::film::check(&log).err().map(|why| format!("{}: {why}", file.display())));
    }
    assert!(problems.is_empty(), "{problems:#?}");
}

/// Compares the cells with what the lesson and the page of real systems say about them.
fn check_claims(cells: &[Value]) {
    let of_lesson = Lesson::get().unwrap().steps.values().flat_map(|text| text.claims.clone());
    for claim in of_lesson.chain(systems::text().1) {
        let name = json!([claim.fault, claim.strategy, claim.guard.as_deref().unwrap_or("none")]);
        let is_meant =
            |cell: &&Value| json!([cell["fault"], cell["strategy"], cell["guard"]]) == name && cell["retry"] != false;
        for cell in cells.iter().filter(is_meant).filter(|cell| !cell["outcome"].is_null()) {
            assert_eq!(cell["outcome"], claim.outcome.name(), "{claim:?}");
        }
    }
}

#[test]
#[ignore = "scripts/test --all"]
fn every_cell_has_the_expected_result() {
    measure("--guards all", (faults::ALL.len() - Incident::ALL.len()) * strategy::ALL.len() * (1 + Guard::ALL.len()));
}

#[test]
#[ignore = "scripts/test --all"]
fn every_cell_of_an_incident_has_the_expected_outcome() {
    for flag in ["", " --retry"] {
        let options = format!("--guards all --faults {}{flag}", Incident::ALL.map(Incident::name).join(","));
        measure(&options, Incident::ALL.len() * strategy::ALL.len() * (1 + Guard::ALL.len()));
    }
}

#[test]
fn partition_and_restart_tell_lease_row_lock_and_key_apart() {
    let options = "--retry --faults network-partition,store-restarts --strategies pg-lease,pg-row-lock,redis-set-nx";
    let cells = measure(options, 6);
    let outcomes = |strategy: &str| -> Value {
        cells.iter().filter(|cell| cell["strategy"] == strategy).map(|cell| cell["outcome"].clone()).collect()
    };
    assert_eq!(outcomes("pg-lease"), json!(["twice", "once"]));
    assert_eq!(outcomes("pg-row-lock"), json!(["once", "twice"]));
    assert_eq!(outcomes("redis-set-nx"), json!(["twice", "twice"]));
}

#[test]
fn retry_changes_the_outcome_of_an_incident_and_of_no_other_fault() {
    let options = "--strategies pg-lease --faults crash-before-paying,two-at-once,failover";
    for (flag, outcome) in [("", "never"), (" --retry", "late")] {
        let cells = measure(&format!("{options}{flag}"), 3);
        let fields: Value = cells.iter().map(|cell| json!([cell["retry"], cell["outcome"], cell["notes"]])).collect();
        assert_eq!(fields, json!([[!flag.is_empty(), outcome, []], [null, "once", []], [null, null, []]]));
    }
    for (options, remedy) in
        [("--retry --faults failover", "--faults everyday"), ("--retry --renew", "pause-past-lease")]
    {
        let text = common::output_with_status(&mut matrix(common::data_dir().path(), options), 2);
        assert!(text.contains(remedy), "{text}");
    }
}

/// The incident skips a whole lease. The key that marks the tick as queued must outlast that.
#[test]
fn retry_does_not_hide_a_queue_that_loses_the_tick() {
    let cells = measure("--retry --faults crash-before-paying --strategies redis-queue,redis-queue/brpop", 2);
    assert_eq!(json!([cells[0]["outcome"], cells[1]["outcome"]]), json!(["late", "never"]));
}

#[test]
fn failed_requirement_names_the_outcome_or_the_note() {
    let data = common::data_dir();
    let junit = data.path().join("report.xml");
    let mut command = matrix(data.path(), "--strategies none --require late-timer,crash-before-paying --junit");
    let report = common::output_with_status(command.arg(&junit), 1);
    for text in [report, std::fs::read_to_string(junit).unwrap()] {
        assert!(text.contains("required, but paid twice") && !text.contains("covered"), "{text}");
        assert!(text.contains("required, but paid once (both ran); it fails by “both ran”"), "{text}");
    }
}

/// One row with and without a guard, and the column of one strategy.
#[test]
#[ignore = "needs etcd and ZooKeeper: scripts/test --full runs it"]
fn sample_of_cells_has_the_expected_results_with_all_stores() {
    measure("--faults pause-past-lease --guards none,current-epoch", 2 * strategy::ALL.len());
    let light: Vec<&str> = faults::ALL.iter().filter(|fault| !fault.heavy).map(|fault| fault.name).collect();
    measure(&format!("--strategies pg-lease --retry --faults {}", light.join(",")), light.len());
}

/// With `pg-row-lock`, a paused holder keeps its lock for only three lease durations. Then Postgres ends the idle
/// transaction.
#[test]
#[ignore = "scripts/test --all"]
fn lock_that_holds_for_a_limited_time_has_a_limit() {
    let cell = &measure("--strategies pg-row-lock --faults pause-past-lease", 1)[0];
    assert_eq!((&cell["measured"], &cell["limit"]), (&json!("covered"), &json!({ "up-to-leases": 3 })), "{cell}");
}

#[tokio::test]
async fn stored_result_counts_as_covered_only_with_the_current_script_and_without_a_limit() {
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let control = Control::of(&lab).await.unwrap();
    let fault = faults::find("pause-past-lease").unwrap();
    let cell = Cell::new(fault, "pg-lease".into(), Some(Guard::CurrentEpoch));
    let today = cell.trial().unwrap().unwrap().hash();
    let key =
        CellKey { script: fault.name.to_owned(), strategy: "pg-lease".to_owned(), guard: cell.guard, retry: false };
    let limited = json!({ "limit": { "up-to-leases": 3 } });
    for (hash, figures, covered) in [
        (Some(today.clone()), json!({}), true),
        (Some("0".repeat(64)), json!({}), false),
        (None, json!({}), false),
        (Some(today), limited, false),
    ] {
        let row = MeasuredRow {
            coverage: "covered".to_owned(),
            why: None,
            figures: Some(figures),
            run: None,
            script_hash: hash,
        };
        control.save_measured("somebody", &key, &row).await.unwrap();
        let cells = control.lesson_cells("somebody", is_current).await.unwrap();
        assert_eq!(cells[0].covered, Some(covered), "{row:?}");
    }
    lab.close().await;
}

#[test]
fn report_ends_with_the_number_of_expected_results() {
    let options = "--strategies none,pg-lease,pg-lease/replica-clock --faults two-at-once";
    let report = common::output_with_status(matrix(common::data_dir().path(), options).env("AEGIS_LOG", "off"), 0);
    let end = "2 of 2 results were as expected. Cells without an expected result are not counted.\n";
    assert!(report.ends_with(end), "{report}");
}

#[test]
fn report_names_a_missing_store_and_does_not_count_its_cells() {
    let data = common::data_dir();
    let mut command = matrix(data.path(), "--strategies none,zookeeper --faults two-at-once");
    let report =
        common::output_with_status(command.envs(crate::http::missing_stores::hide_coordinators(data.path())), 0);
    assert!(report.contains("ZooKeeper or Java was not found"), "{report}");
    assert!(report.contains("1 of 1 results were as expected"), "{report}");
}

#[test]
fn report_counts_the_results_if_none_is_expected() {
    let options = "--strategies pg-lease/replica-clock --faults two-at-once,node-memory-loss";
    let report = common::output_with_status(matrix(common::data_dir().path(), options).env("AEGIS_LOG", "off"), 0);
    let end = "1 paid once, 1 n/a. None was compared with an expected result.\n";
    assert!(report.ends_with(end), "{report}");
}

#[test]
fn links_lead_to_the_running_server() {
    let lab = common::served::Served::start();
    let mut command = matrix(lab.data.path(), "--json --strategies none --faults two-at-once");
    let output = common::output_with_status(&mut command, 0);
    let report: Value = serde_json::from_str(output.lines().next().unwrap()).unwrap();
    let link = report["cells"][0]["run"].as_str().unwrap();
    let path = link.strip_prefix(&format!("http://localhost:{}", lab.port)).expect(link);
    assert!(lab.get(path).header("location").unwrap().starts_with("/runs/"));
}

#[test]
fn broken_variant_is_measured_without_an_expected_result() {
    let cell = &measure("--strategies pg-lease/replica-clock --faults clock-ahead", 1)[0];
    assert_eq!((&cell["measured"], &cell["expected"]), (&"not-covered".into(), &Value::Null));
    assert_eq!(cell["figures"]["effects_per_slot"], 2);
}

#[test]
#[ignore = "scripts/test --all"]
fn delayed_restart_covers_a_node_that_loses_its_memory() {
    let cell = &measure("--strategies redlock/delayed-restart --faults node-memory-loss", 1)[0];
    assert_eq!((&cell["measured"], &cell["figures"]["overlaps"]), (&json!("covered"), &json!(0)), "{cell}");
}

/// The strategy repeats a release that got no reply. Without the owner check, that frees the next holder's lock.
#[test]
#[ignore = "scripts/test --all"]
fn lost_reply_exposes_a_release_without_an_owner_check() {
    let cell = &measure("--strategies redis-set-nx/plain-del --faults lost-reply-to-release", 1)[0];
    assert_eq!(cell["measured"], "not-covered", "{cell}");
}

/// This variant cannot get the lock on three nodes, so there is no holder whose node could forget it.
#[test]
#[ignore = "scripts/test --all"]
fn fault_that_strikes_no_holder_is_inconclusive() {
    let options = "--strategies redlock/all-nodes-needed --faults node-memory-loss";
    let text = common::output_with_status(&mut matrix(common::data_dir().path(), options), common::INCONCLUSIVE);
    assert!(text.contains("struck no holder"), "{text}");
}

#[test]
fn unknown_names_are_refused_with_a_list_of_valid_ones() {
    let options = "--strategies pg-leese --faults earthquake --guards luck";
    let text = common::output_with_status(&mut matrix(common::data_dir().path(), options), 2);
    for wanted in ["pg-leese", "pg-lease", "earthquake", "two-at-once", "luck", "current-epoch"] {
        assert!(text.contains(wanted), "{wanted}: {text}");
    }
}
