//! Tests of network faults. Gates in the replicas make sure that each fault hits the intended message.

use domain::action::{Action, Direction, EventPattern, Wait};
use domain::event::{CommandName, EndReason, Kind};
use domain::machine::LockState;
use domain::setup::Setup;
use engine::run::actions::step as execute;
use engine::run::environment::{Environment, RunSpec};
use serde_json::json;

use super::common::{data_dir, lab};
use super::{assert_held, run_text};

#[tokio::test]
async fn a_held_reply_delays_the_grant_but_not_the_lock() {
    let finished = run_text(
        r#"
name = "held-reply"
title = "A has the lock before it receives the answer"
[setup]
strategy = "pg-lease"
lease_ms = 60000
work_ms = 20
store_timeout_ms = 30000
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
advance = { replica = "A", until = "send:acquire" }
[[step]]
hold = { replica = "A", endpoint = "postgres", what = "reply" }
[[step]]
advance = { replica = "A" }
[[step]]
wait = { lock = "held" }
[[step]]
assert = { lock = { holder = "A" } }
[[step]]
let_go = { replica = "A", endpoint = "postgres" }
[[step]]
advance = { replica = "A", until = "done" }
[expect]
overlaps = 0
outcomes = { A = ["executed"], B = ["open"] }
[[expect.event]]
kind = "granted"
replica = "A"
min = 1
max = 1
"#,
    )
    .await;
    assert_held(&finished);
    let first = |is: &dyn Fn(&Kind) -> bool| finished.events.iter().find(|event| is(&event.kind)).unwrap().at_us;
    let says_held = first(&|kind| matches!(kind, Kind::StoreSays { state: LockState::Held, .. }));
    let let_go = first(&|kind| matches!(kind, Kind::StepBegan { action: Action::LetGo { .. }, .. }));
    let passed = first(
        &|kind| matches!(kind, Kind::LinkPassed { name: Some(name), direction: Direction::Reply, .. } if *name == CommandName::Acquire),
    );
    let granted = first(&|kind| matches!(kind, Kind::Granted { .. }));
    assert!(says_held < let_go && let_go < passed && passed < granted, "the link held the answer until `let_go`");
}

#[tokio::test]
async fn a_replica_that_is_cut_from_its_store_does_not_enter() {
    let finished = run_text(
        r#"
name = "cut"
title = "A is cut off before it asks for the lock"
[setup]
strategy = "pg-lease"
# A tries to release its lock until the lease is over.
lease_ms = 5000
# A waits for this timeout, but B must get its answers in time on a busy machine.
store_timeout_ms = 3000
work_ms = 20
[[step]]
fire = { schedule = "settle-invoices" }
[[step]]
advance = { replica = "A", until = "send:acquire" }
[[step]]
cut = { replica = "A", endpoint = "postgres" }
[[step]]
advance = { replica = "A" }
[[step]]
advance = { replica = "A", until = "done" }
[[step]]
advance = { replica = "B", until = "done" }
[expect]
overlaps = 0
outcomes = { A = ["skipped"], B = ["executed"] }
"#,
    )
    .await;
    assert_held(&finished);
}

#[tokio::test]
async fn changes_of_redis_keys_are_logged() {
    let data = data_dir();
    let lab = lab(data.path()).await;
    let plan = RunSpec {
        id: engine::run::log::new_run_id(),
        name: "keys".to_owned(),
        title: "A key is set and expires".to_owned(),
        tag: None,
        script: String::new(),
        replicated_nodes: Default::default(),
        setup: Setup { strategy: "redlock".into(), ..Setup::default() },
        live: false,
    };
    let env = Environment::open(&lab, plan, lab.new_reservation()).await.unwrap();
    let mut node = env.arena.connect_redis(2).await.unwrap();
    let wait_for = |field: &str, value| {
        let fields = [("key".to_owned(), json!("lock:x")), (field.to_owned(), value)].into();
        let event = EventPattern { kind: "key".to_owned(), replica: None, fields };
        Action::Wait(Wait::Event { event, count: 1, limit_ms: 30_000 })
    };
    redis::cmd("SET").arg("lock:x").arg("token-1").query_async::<()>(&mut node).await.unwrap();
    execute(&env, 1, &wait_for("value", json!("token-1"))).await.unwrap();
    // Set the expiry only now, so that the key cannot expire before its value was read.
    redis::cmd("PEXPIRE").arg("lock:x").arg(100).query_async::<()>(&mut node).await.unwrap();
    execute(&env, 2, &wait_for("pttl_ms", json!(-2))).await.unwrap();
    env.end(EndReason::Done).await;
    lab.close().await;
}

#[tokio::test]
async fn a_slow_link_delays_requests_and_replies() {
    let finished = run_text(
        r#"
name = "slow"
title = "A's link is slow"
[setup]
strategy = "pg-lease"
lease_ms = 60000
work_ms = 20
store_timeout_ms = 10000
[[step]]
fire = { schedule = "settle-invoices", to = "A" }
[[step]]
advance = { replica = "A", until = "send:acquire" }
[[step]]
delay = { replica = "A", endpoint = "postgres", ms = 100, jitter_ms = 50 }
[[step]]
advance = { replica = "A", until = "done" }
[expect]
outcomes = { A = ["executed"] }
"#,
    )
    .await;
    assert_held(&finished);
    let took = finished.events.iter().find_map(|event| match &event.kind {
        Kind::Answered { name, took_us, .. } if *name == CommandName::Acquire => Some(*took_us),
        _ => None,
    });
    assert!(took.unwrap() >= 200_000, "{took:?}");
    let kept = finished.events.iter().filter_map(|event| match &event.kind {
        Kind::LinkPassed { name: Some(name), kept_us, .. } if *name == CommandName::Acquire => Some(*kept_us),
        _ => None,
    });
    let kept: Vec<u64> = kept.collect();
    assert!(kept.len() == 2 && kept.iter().all(|us| *us >= 100_000), "{kept:?}");
}

#[tokio::test]
async fn a_replica_opens_new_sessions_after_its_connections_were_reset() {
    let finished = run_text(
        r#"
name = "reset"
title = "A's link is cut, then its connections are reset"
[setup]
strategy = "pg-lease"
work_ms = 20
[[step]]
cut = { replica = "A", endpoint = "postgres" }
[[step]]
heal = { replica = "A", endpoint = "postgres", drop = true }
[[step]]
wait = { event = { kind = "session_closed", replica = "A" } }
[[step]]
fire = { schedule = "settle-invoices", to = "A" }
[[step]]
wait = { event = { kind = "gate_reached", replica = "A" } }
"#,
    )
    .await;
    assert_held(&finished);
}
