//! Tests of three actions: `elapse` fast-forwards all leases and stores, `clock` shifts one replica's wall clock, and
//! `reset` restarts a run.

use domain::event::Kind;

use super::{assert_held, count, run_text};

#[tokio::test]
async fn elapse_expires_a_lease_in_the_store_and_in_the_replica() {
    let finished = run_text(
        r#"
name = "elapse"
title = "Ten minutes are skipped"
[setup]
strategy = "pg-lease"
lease_ms = 600000
work_ms = 20
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
advance = { replica = "A", until = "enter" }
[[step]]
assert = { lock = "held" }
[[step]]
elapse = { ms = 600000 }
[[step]]
assert = { lock = "expired" }
[[step]]
advance = { replica = "A", until = "done" }
[[step]]
advance = { replica = "B", until = "done" }
[expect]
overlaps = 0
outcomes = { B = ["executed"] }
[[expect.event]]
kind = "entered"
replica = "A"
max = 0
"#,
    )
    .await;
    assert_held(&finished);
    let moved = |kind: &Kind| matches!(kind, Kind::ClockSet { elapsed_ms: 600_000, .. });
    assert_eq!(count(&finished.events, moved), 2, "both replicas have moved their clocks");
}

#[tokio::test]
async fn the_step_ends_after_the_clock_was_shifted() {
    let finished = run_text(
        r#"
name = "clock"
title = "B's clock is ahead"
[setup]
strategy = "none"
[[step]]
clock = { replica = "B", shift_ms = 4000 }
[[step]]
clock = { replica = "B", shift_ms = 0 }
"#,
    )
    .await;
    assert_held(&finished);
    let at = |is: &dyn Fn(&Kind) -> bool| finished.events.iter().position(|event| is(&event.kind)).unwrap();
    let set = at(&|kind| matches!(kind, Kind::ClockSet { shift_ms: 4_000, .. }));
    let ended = at(&|kind| matches!(kind, Kind::StepEnded { step: 1, .. }));
    assert!(set < ended);
}

#[tokio::test]
async fn a_reset_ends_all_faults_and_empties_the_stores() {
    let finished = run_text(
        r#"
name = "reset"
title = "The run starts again"
[setup]
strategy = "pg-lease"
lease_ms = 60000
work_ms = 20
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
advance = { replica = "A", until = "effect" }
[[step]]
# B must have begun its attempt before it is paused.
advance = { replica = "B", until = "send:acquire" }
[[step]]
pause = "B"
[[step]]
cut = { replica = "A", endpoint = "postgres" }
[[step]]
postgres = "kill"
[[step]]
redis = { command = "SET x v", node = "redis-4" }
[[step]]
reset = true
[[step]]
assert = { sql = "select count(*)::int from locks", is = 0 }
[[step]]
assert = { redis = "DBSIZE", node = "redis-4", is = 0 }
[[step]]
fire = { schedule = "settle-invoices", to = "B" }
[[step]]
advance = { replica = "B", until = "done" }
[expect]
outcomes = { A = ["open"], B = ["open", "executed"] }
"#,
    )
    .await;
    assert_held(&finished);
}
