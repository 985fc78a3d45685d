//! Tests of configuration changes during an attempt. The attempt must keep its old configuration and still finish.

use domain::event::Kind;
use domain::ids::{Endpoint, Gate};

use super::{Finished, assert_held, count, run_text};

/// Set-up changes that each force the replicas to reconnect to their stores.
const CHANGES: [&str; 10] = [
    r#"strategy = "redis-set-nx""#,
    r#"guard = "unique-slot""#,
    "lease_ms = 50000",
    r#"handler = "stubborn""#,
    "renew = true",
    "work_ms = 10",
    "acquire_timeout_ms = 1000",
    r#"clock = "replica""#,
    "margin_ms = 20",
    "every_s = 45",
];

fn scenario(change: &str) -> String {
    format!(
        r#"
name = "switched"
title = "The set-up is changed while A is inside"
[setup]
strategy = "pg-lease"
lease_ms = 60000
work_ms = 20
store_timeout_ms = 5000
[[step]]
fire = {{ schedule = "settle-invoices", to = "A" }}
[[step]]
advance = {{ replica = "A", until = "effect" }}
[[step]]
set = {{ {change} }}
[[step]]
advance = {{ replica = "A", until = "leave" }}
[[step]]
advance = {{ replica = "A", until = "done" }}
[[step]]
# A stays at gate `done` until it is allowed to pass, also if the set-up changes again.
set = {{ store_timeout_ms = 1900 }}
[[step]]
advance = {{ replica = "A", until = "done" }}
[[step]]
fire = {{ schedule = "settle-invoices", to = "A" }}
[[step]]
advance = {{ replica = "A", until = "done" }}
[expect]
effects_per_slot = 1
missed_slots = 0
outcomes = {{ A = ["executed", "executed"] }}
"#
    )
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn an_attempt_can_be_stepped_to_its_end_after_a_change() {
    for change in CHANGES {
        let finished = run_text(&scenario(change)).await;
        assert_held(&finished);
        let at_done = |kind: &Kind| matches!(kind, Kind::GateReached { gate: Gate::Done, .. });
        assert_eq!(count(&finished.events, at_done), 2, "{change}");
        // The first attempt waits at the gate `done`. When the next slot fires, that attempt must resume before
        // the second one finishes.
        let passed = times(&finished, |kind| matches!(kind, Kind::GatePassed { gate: Gate::Done, .. }));
        let ended = times(&finished, |kind| matches!(kind, Kind::Finished { .. }));
        assert!(passed.first().is_some_and(|passed| *passed < ended[1]), "{change}: {passed:?} {ended:?}");
    }
}

/// Returns the sorted timestamps of the matching events.
fn times(finished: &Finished, is: impl Fn(&Kind) -> bool) -> Vec<u64> {
    let mut times: Vec<u64> = finished.events.iter().filter(|event| is(&event.kind)).map(|event| event.at_us).collect();
    times.sort_unstable();
    times
}

/// Reconnecting over a slow network takes time. The scenario's `set` step must wait until the replicas have
/// reconnected, so that the next slot is not delayed.
#[tokio::test]
async fn the_step_ends_when_the_new_sessions_are_open() {
    let finished = run_text(
        r#"
name = "slow"
title = "A new strategy opens its sessions on a slow link"
[setup]
strategy = "pg-lease"
[[step]]
delay = { replica = "A", endpoint = "redis-1", ms = 20 }
[[step]]
set = { strategy = "redis-set-nx" }
[expect]
overlaps = 0
"#,
    )
    .await;
    assert_held(&finished);
    let opened = times(&finished, |kind| matches!(kind, Kind::SessionOpened { endpoint: Endpoint::Redis(1), .. }));
    let ended = times(&finished, |kind| matches!(kind, Kind::StepEnded { step: 2, .. }));
    assert!(opened.last().is_some_and(|opened| *opened <= ended[0]), "{opened:?} {ended:?}");
}

#[tokio::test]
async fn two_attempts_of_one_replica_can_both_be_stepped_to_their_end() {
    let finished = run_text(
        r#"
name = "both"
title = "The strategy changes while A is inside, and A gets the same slot again"
[setup]
strategy = "pg-lease"
lease_ms = 60000
work_ms = 20
store_timeout_ms = 5000
[[step]]
fire = { schedule = "settle-invoices", to = "A" }
[[step]]
advance = { replica = "A", until = "effect" }
[[step]]
set = { strategy = "redis-set-nx" }
[[step]]
fire = { schedule = "settle-invoices", to = "A", again = true }
[[step]]
advance = { replica = "A", until = "effect" }
[[step]]
assert = { lock = "held" }
[[step]]
advance = { replica = "A", until = "done" }
[[step]]
advance = { replica = "A", until = "done" }
[expect]
overlaps = 1
effects_per_slot = 2
outcomes = { A = ["executed", "executed"] }
"#,
    )
    .await;
    assert_held(&finished);
}
