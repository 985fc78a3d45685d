//! The ways to pay: several items, a repeated call, and rows in the lab's table.

use super::{TestFolder, assert_says, assert_verdicts};

/// The example, with these commands as its job.
fn calling(commands: &str) -> TestFolder {
    let folder = TestFolder::example();
    folder.edit("app.sh", "curl -fsSL", &format!("{commands} #"));
    folder
}

/// Six items would not fit into the period if each had a time of work.
#[test]
#[ignore = "scripts/test --all"]
fn each_item_is_paid_once() {
    let folder = calling(r#"curl -fsSL "$AEGIS_JOB_URL/run?slot=$1&item=invoice-[1-6]""#);
    let report = folder.test(0, "--require healthy");
    assert_says(&report["faults"][0]["sentences"].to_string(), &["Each item of", "was paid once"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn an_item_that_repeats_or_is_missing_is_named() {
    let folder =
        calling(r#"job=$(curl -fsS "$AEGIS_JOB_URL/begin?slot=$1"); curl -fsS "$job/effect?item={a,b,b}" "$job/end""#);
    folder.edit("aegis.toml", "period_s", "items = ['a', 'c']\nperiod_s");
    let report = folder.test(1, "--require healthy");
    assert_verdicts(&report, &["healthy: twice, lost"]);
    let sentences = report["faults"][0]["sentences"].to_string();
    assert_says(&sentences, &["The item `b` of", "began the item `c` of"]);
    assert!(!sentences.contains("`a`"), "{sentences}");
}

#[test]
#[ignore = "scripts/test --all"]
fn several_payments_without_items_are_told_to_name_them() {
    let text = calling(r#"curl -fsSL "$AEGIS_JOB_URL/run?slot=$1&invoice={a,b}""#).run(0, "app check");
    assert_says(&text, &["Without a fault: twice", "One replica pays several times", "`item`"]);
    assert!(!text.contains("The set-up works"), "{text}");
}

#[test]
fn an_empty_item_is_a_wrong_call() {
    let text = calling(r#"curl -fsSL "$AEGIS_JOB_URL/run?item=""#).run(1, "app check");
    assert_says(&text, &["`item` must have 1 to 100 bytes"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_job_may_repeat_its_effect_with_a_key_and_after_an_error() {
    let begin = r#"job=$(curl -fsS "$AEGIS_JOB_URL/begin?slot=$1&idempotency_key=$1")"#;
    let folder = calling(&format!(r#"{begin}; curl -sS "$job/effect" "$job/effect" "$job/end""#));
    let report = folder.test(0, "--require healthy,bank-error,bank-error-after-paying");
    assert_eq!(report["faults"][0]["verdict"], "once, a repeat was refused");
}

fn writing_rows(argument: &str) -> TestFolder {
    let folder = TestFolder::example();
    folder.write("rows.sh", include_str!("rows.sh"));
    let commands = format!("setup = 'sh rows.sh setup'\nrun = 'sh rows.sh {argument}'");
    folder.write("aegis.toml", &format!("store = 'postgres'\n{commands}\nperiod_s = 4\nrecover_s = 2"));
    folder
}

#[test]
#[ignore = "scripts/test --all"]
fn a_row_is_rolled_back_with_its_transaction() {
    let report = writing_rows("").test(0, "--require kill-after-effect,failover,bank-error");
    assert_verdicts(&report, &["kill-after-effect: late", "failover: late", "bank-error: late"]);
}

/// Postgres ends the transaction of the held job. Its insert then fails, so it never calls `/end`.
#[test]
#[ignore = "scripts/test --all"]
fn a_job_that_was_rolled_back_neither_overlaps_nor_runs_for_ever() {
    let folder = writing_rows("");
    folder.edit("rows.sh", "begin;", "set idle_in_transaction_session_timeout = '3s'; begin;");
    folder.edit("aegis.toml", "recover_s = 2", "recover_s = 5");
    let report = folder.test(0, "--require pause,long-job");
    assert_verdicts(&report, &["pause: late", "long-job: late"]);
    assert_eq!(report["faults"][0]["strikes_left_out"], 0, "{report:#}");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_row_outside_the_transaction_is_paid_twice() {
    let report = writing_rows("apart").test(1, "--require kill-after-effect");
    assert_eq!(report["faults"][0]["outcome"], "twice", "{report:#}");
    assert_says(&report["advice"].to_string(), &["in the same transaction"]);
}
