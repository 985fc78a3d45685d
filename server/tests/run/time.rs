//! Tests of three actions: `elapse` fast-forwards all leases and stores, `clock` shifts one replica's wall clock, and
//! `reset` restarts a run.

use std::sync::Arc;

use domain::event::{Event, Kind};
use domain::machine::{LockState, Outcome};
use engine::run::{actions, runner};
use scenario::Scenario;
use sqlx::Executor;
use tokio_util::sync::CancellationToken;

use super::common::{data_dir, lab, until, until_async};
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

/// Without its notifications, the observer always finds the key gone before Redis has told it why.
#[tokio::test]
async fn a_redis_lease_that_a_skip_ends_has_expired_even_before_redis_says_so() {
    let text = r#"
name = "unheard"
title = "The lease runs out in silence"
setup = { strategy = "redis-set-nx", lease_ms = 600000, work_ms = 0 }
step = [{ fire = { schedule = "settle-invoices" } }, { advance = { replica = "A", until = "enter" } }, { pass_lease = true }]
"#;
    let scenario = Scenario::parse(text).unwrap();
    let data = data_dir();
    let lab = lab(data.path()).await;
    let env = runner::open(&lab, &scenario, None, &CancellationToken::new()).await.unwrap();
    let mut redis = env.arena.connect_redis(1).await.unwrap();
    redis::cmd("CONFIG").arg(&["SET", "notify-keyspace-events", ""]).exec_async(&mut redis).await.unwrap();

    for (number, step) in (1..).zip(&scenario.steps) {
        actions::step(&env, number, &step.action).await.unwrap();
        env.observer.read_now().await.unwrap();
    }

    let state_of = |event: &Arc<Event>| match event.kind {
        Kind::StoreSays { state, .. } => Some(state),
        _ => None,
    };
    let states: Vec<LockState> = env.recorder.log().after(0).iter().filter_map(state_of).collect();
    assert!(states.contains(&LockState::Held) && states.ends_with(&[LockState::Expired]), "{states:?}");
    env.end(domain::event::EndReason::Done).await;
    lab.close().await;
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

/// A blocking job reads no message before its check, so the check always comes first.
#[tokio::test]
async fn a_holder_that_heard_nothing_of_the_skip_fails_its_check() {
    for skip in [r#"{ pause = "A" }, { pass_lease = true }, { resume = "A" }"#, "{ pass_lease = true }"] {
        let finished = run_text(&format!(
            r#"
name = "deaf"
title = "The lease runs out during a blocking job"
setup = {{ strategy = "pg-lease", lease_ms = 600000, work_ms = 100000, handler = "blocking" }}
step = [
    {{ fire = {{ schedule = "settle-invoices" }} }},
    {{ step = {{ replica = "A", until = "work" }} }},
    {skip},
    {{ step = {{ replica = "B", until = "done" }} }},
    {{ step = {{ replica = "A", until = "done" }} }},
]
expect = {{ effects_per_slot = 1, outcomes = {{ A = ["lost"], B = ["executed"] }} }}
"#
        ))
        .await;
        assert_held(&finished);
    }
}

/// A lock on the table keeps the skip from ending until A has been told to ask for its lease.
#[tokio::test]
async fn a_lease_that_is_asked_for_during_a_skip_begins_after_it() {
    const WAITERS: &str = "select from pg_locks where not granted";
    let text = r#"
name = "during"
title = "A asks while time is being skipped"
setup = { strategy = "pg-lease", lease_ms = 600000, work_ms = 0, store_timeout_ms = 20000 }
step = [{ fire = { schedule = "settle-invoices" } }, { step = { replica = "A", until = "send" } },
    { pass_lease = true }, { step = { replica = "A", until = "done" } }]
"#;
    let scenario = Scenario::parse(text).unwrap();
    let data = data_dir();
    let lab = lab(data.path()).await;
    let env = runner::open(&lab, &scenario, None, &CancellationToken::new()).await.unwrap();
    let step =
        async |number: u32| actions::step(&env, number, &scenario.steps[number as usize - 1].action).await.unwrap();
    let has = |is: fn(&Kind) -> bool| count(&env.recorder.log().after(0), is) > 0;
    step(1).await;
    step(2).await;
    let mut blocker = env.arena.connect_postgres().await.unwrap();
    blocker.execute("begin; lock table locks in exclusive mode").await.unwrap();
    let meanwhile = async {
        until_async("the skip waits", async || !blocker.fetch_all(WAITERS).await.unwrap().is_empty()).await;
        let let_go = async {
            until("A asks", || has(|kind| matches!(kind, Kind::GatePassed { .. }))).await;
            blocker.execute("commit").await.unwrap();
        };
        tokio::join!(step(4), let_go);
    };
    tokio::join!(step(3), meanwhile);
    assert!(has(|kind| matches!(kind, Kind::Finished { outcome: Outcome::Executed, .. })));
    env.end(domain::event::EndReason::Done).await;
    lab.close().await;
}

#[tokio::test]
async fn a_step_to_the_end_begins_a_retry_once_something_has_changed() {
    let finished = run_text(
        r#"
name = "retry"
title = "B retries when the lease is over"
setup = { strategy = "pg-lease", lease_ms = 600000, work_ms = 0, retry = true }
step = [
    { fire = { schedule = "settle-invoices" } },
    { step = "A" },
    { step = { replica = "B", until = "done" } },
    { step = { replica = "B", until = "done" } },
    { pass_lease = true },
    { step = { replica = "B", until = "done" } },
]
expect = { outcomes = { B = ["skipped", "executed"] } }
"#,
    )
    .await;
    assert_held(&finished);
}

#[tokio::test(flavor = "multi_thread")]
async fn a_job_that_renews_its_lease_is_late_only_if_it_waits_after_its_work() {
    let outcome = async |work: &str| {
        let finished = run_text(&format!(
            r#"
            name = "renewed"
            title = "A job outlasts its first lease"
            setup = {{ strategy = "pg-lease", replicas = ["A"], lease_ms = 1800000, work_ms = 3000000, renew = true }}
            step = [
                {{ fire = {{ schedule = "settle-invoices" }} }},
                {{ step = {{ replica = "A", until = "work" }} }},
                {work}
                {{ pass_time = {{ ms = 3000000 }} }},
                {{ advance = {{ replica = "A", until = "done" }} }},
            ]
            "#
        ))
        .await;
        finished.verdict.ticks[0].outcome
    };

    assert_eq!(outcome("").await, Some(domain::outcome::TickOutcome::Once));
    // This step does all the work, so the job then stands before its payment for the time that passes.
    assert_eq!(outcome(r#"{ step = "A" },"#).await, Some(domain::outcome::TickOutcome::Late));
}
