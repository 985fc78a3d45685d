//! Jobs that drain a table, and have no ticks. The designs are the functions of `outbox.sh`.

use super::{TestFolder, assert_says, assert_verdicts, result_of};
use crate::common;

const ENQUEUE: &str = r#"psql -qc "insert into outbox (id) values (${AEGIS_ITEM})""#;

fn outbox(design: &str) -> TestFolder {
    let folder = TestFolder(common::data_dir());
    folder.write("outbox.sh", include_str!("outbox.sh"));
    let commands = format!("setup = 'bash outbox.sh setup'\nrun = 'bash outbox.sh {design}'\nenqueue = '{ENQUEUE}'");
    folder.write("aegis.toml", &format!("store = 'postgres'\n{commands}\nrecover_s = 5\npromise = 'exactly-once'"));
    folder
}

#[test]
fn a_poller_without_a_claim_pays_twice() {
    let report = outbox("select_send_mark").test(1, "--faults healthy,late-timer");
    assert_verdicts(&report, &["healthy: twice", "late-timer: not applicable"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_claim_for_each_row_keeps_its_promise() {
    let text = outbox("claim_per_row").run(0, "app test --faults kill-after-effect,store-restart,long-job,race");
    assert!(text.starts_with("PASSED: The promise exactly-once held in all 4 runs."), "{text}");
}

#[test]
#[ignore = "scripts/test --all"]
fn a_loop_under_a_claim_for_each_tick_breaks_it() {
    let report = outbox("loop_under_claim").test(1, "--faults kill-after-effect");
    assert_eq!(result_of(&report, "kill-after-effect")["outcome"], "twice", "{report:#}");
    assert_says(&report["conclusion"].to_string(), &["exactly-once was broken under kill-after-effect"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn the_id_is_the_last_argument_unless_the_command_names_it() {
    let folder = outbox("claim_per_row");
    folder.write("add.sh", r#"psql -qc "insert into outbox (id) values ($1)""#);
    folder.edit("aegis.toml", ENQUEUE, "sh add.sh");
    assert_says(&folder.run(0, "app check"), &["pays the items that `enqueue` adds", "Without a fault: once"]);
}

#[test]
#[ignore = "scripts/test --all"]
fn a_mistake_in_enqueue_or_in_the_id_is_named() {
    let check = |file, old, new| outbox("claim_per_row").edit(file, old, new).run(1, "app check");
    assert_says(&check("aegis.toml", "into outbox", "into mails"), &["`enqueue` failed", "\"mails\" does not exist"]);
    assert_says(&check("outbox.sh", "item=$1", "item=mail-$1"), &["\"mail-", "which Aegis has not added"]);
    assert_says(&check("outbox.sh", "item=$1", "id=$1"), &["it has no `item`"]);
}
