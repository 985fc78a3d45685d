//! Tests that the `chaos` action heals every fault that it injects, and leaves the lab usable.

use domain::event::Kind;

use super::{assert_held, count, run_text};

#[tokio::test]
async fn chaos_ends_all_its_faults() {
    let finished = run_text(
        r#"
name = "chaos"
title = "Anything may happen"
[setup]
strategy = "pg-lease"
work_ms = 20
store_timeout_ms = 1000
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
chaos = { seed = 3, faults = 8, limit_ms = 60000 }
[[step]]
fire = { schedule = "dispatch-orders", to = "A" }
[[step]]
wait = { event = { kind = "slot_due", replica = "A" } }
"#,
    )
    .await;
    assert_held(&finished);
    let began = count(&finished.events, |kind| matches!(kind, Kind::FaultBegan { .. }));
    let ended = count(&finished.events, |kind| matches!(kind, Kind::FaultEnded { .. }));
    assert!(began > 0);
    assert_eq!(began, ended);
}
