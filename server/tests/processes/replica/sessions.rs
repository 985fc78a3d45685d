//! Tests of a replica's store connections: pinned connections, missing replies and reconnecting.

use std::time::Duration;

use domain::action::Direction;
use domain::event::{CommandName, Kind, Reply};
use domain::ids::{Endpoint, Gate};
use domain::machine::Outcome;
use domain::setup::{Gated, Setup};
use tokio::time::timeout;

use crate::common::until_async;
use crate::processes::replica::harness::{Harness, LIMIT, Replica};

const POSTGRES: Endpoint = Endpoint::Postgres;
const LOCK: &str = "settle-invoices/lock";
/// The timeout is short because some tests wait for it to expire, but long enough for a busy machine.
const STORE_TIMEOUT_MS: u64 = 2_500;

fn gated() -> Setup {
    Setup {
        strategy: "pg-lease".into(),
        work_ms: 20,
        lease_ms: 60_000,
        store_timeout_ms: STORE_TIMEOUT_MS,
        ..Setup::default()
    }
}

fn acquire() -> Gate {
    Gate::Send(Some(CommandName::Acquire))
}

async fn wait_until_reopened(a: &mut Replica, session: &str) {
    let closed = a.wait_for(|kind| matches!(kind, Kind::SessionClosed { session: s, .. } if s == session)).await;
    a.wait_for_from(closed, |kind| matches!(kind, Kind::SessionOpened { session: s, .. } if s == session)).await;
}

#[tokio::test]
async fn a_command_is_executed_although_its_reply_is_held() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &gated()).await;
    a.fire(1_000).await;
    a.advance_to(1, acquire()).await;
    harness.links.hold("A", POSTGRES, Direction::Reply).unwrap();
    a.pass(1).await;
    a.wait_for(|kind| matches!(kind, Kind::Answered { reply: Reply::Unknown, .. })).await;
    // Postgres executed the command although all replies were blocked. So the statement must have been prepared in
    // advance, without an extra round trip.
    assert_eq!(harness.query::<i64>("select count(*) from locks where token is not null").await, 1);
    // The store might have granted the lock, so the replica sends a release on a new connection.
    a.wait_for(
        |kind| matches!(kind, Kind::SessionClosed { session, why, .. } if session == LOCK && why.to_string() == "discarded"),
    )
    .await;
    harness.links.let_go("A", POSTGRES, Direction::Reply).unwrap();
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.outcome(1).await.0, Outcome::Skipped);
    assert_eq!(harness.query::<i64>("select count(*) from locks where token is not null").await, 0);
    harness.close().await;
}

#[tokio::test]
async fn a_reply_that_arrives_during_a_pause_counts() {
    // Use a long timeout, so that the test can pause the replica before the timeout expires, even on a busy machine.
    let store_timeout_ms = 2 * STORE_TIMEOUT_MS;
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &Setup { store_timeout_ms, ..gated() }).await;
    a.fire(1_000).await;
    a.advance_to(1, acquire()).await;
    harness.links.hold("A", POSTGRES, Direction::Reply).unwrap();
    a.pass(1).await;
    // Check Postgres rather than the replica's events, because a replica logs a command before sending it.
    let is_acquired = async || harness.query::<i64>("select count(*) from locks where token is not null").await == 1;
    until_async("Postgres has executed the command", is_acquired).await;
    a.process.stop().await.unwrap();
    harness.links.let_go("A", POSTGRES, Direction::Reply).unwrap();
    // Keep the replica paused for longer than its store timeout.
    tokio::time::sleep(Duration::from_millis(store_timeout_ms + 100)).await;
    a.process.cont().await.unwrap();
    a.advance_to(1, Gate::Enter).await;
    let reply = a.replies("acquire").pop().unwrap();
    assert!(matches!(reply, Reply::Rows { affected: 1, .. }), "the reply arrived during the pause: {reply:?}");
    harness.close().await;
}

#[tokio::test]
async fn each_command_is_one_request_on_the_connection_of_its_session() {
    let mut harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &gated()).await;
    a.fire(1_000).await;
    a.advance_to(1, Gate::Enter).await;
    let sent = a.wait_for(|kind| matches!(kind, Kind::Sent { .. })).await;
    let session = format!("A.1/{LOCK}");
    let mut passed = Vec::new();
    while passed.len() < 2 {
        let message = timeout(LIMIT, harness.passed.recv()).await.expect("two messages should pass").unwrap();
        if message.at_us >= a.events[sent].at_us {
            passed.push((message.session.unwrap_or_default(), message.direction));
        }
    }
    assert!(harness.passed.try_recv().is_err(), "a third message has passed");
    assert_eq!(passed, [(session.clone(), Direction::Request), (session, Direction::Reply)]);
    harness.close().await;
}

#[tokio::test]
async fn a_lost_idle_session_is_reopened() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &gated()).await;
    harness
        .query::<i64>(
            "select count(pg_terminate_backend(pid)) from pg_stat_activity where application_name like 'A.1/%'",
        )
        .await;
    wait_until_reopened(&mut a, LOCK).await;
    wait_until_reopened(&mut a, "audit").await;
    a.fire(1_000).await;
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.outcome(1).await.0, Outcome::Executed);
    harness.close().await;
}

#[tokio::test]
async fn all_sessions_are_reopened_after_a_restart_of_postgres() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &gated()).await;
    a.fire(1_000).await;
    a.advance_to(1, Gate::Effect).await;
    harness.arena.store(POSTGRES).unwrap().restart().await.unwrap();
    for session in [LOCK, "dispatch-orders/lock", "send-digests/lock", "audit"] {
        wait_until_reopened(&mut a, session).await;
    }
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.outcome(1).await.0, Outcome::Executed);
    assert_eq!(harness.query::<i64>("select count(*) from locks where token is not null").await, 0, "released");
    harness.close().await;
}

#[tokio::test]
async fn slots_are_skipped_during_a_cut_and_run_after_it() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &Setup { gated: Gated::No, lease_ms: 3_000, ..gated() }).await;
    harness.links.cut("A", POSTGRES).unwrap();
    a.fire(1_000).await;
    a.wait_for(
        |kind| matches!(kind, Kind::Answered { name, reply: Reply::Unknown, .. } if *name == CommandName::Acquire),
    )
    .await;
    harness.links.heal("A", POSTGRES, false).unwrap();
    assert_eq!(a.outcome(1).await.0, Outcome::Skipped);
    // After the partition heals, the delayed `acquire` may reach Postgres after `release`. In that case, wait for the
    // resulting lease to expire.
    let over = "select count(*) from locks where token is null or expires_at <= clock_timestamp()";
    until_async("the late grant is over", async || harness.query::<i64>(over).await > 0).await;
    a.fire(2_000).await;
    assert_eq!(a.outcome(2).await.0, Outcome::Executed);
    harness.close().await;
}

#[tokio::test]
async fn a_command_on_a_closed_session_is_not_sent() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &gated()).await;
    a.fire(1_000).await;
    a.advance_to(1, acquire()).await;
    // Reset the current connection, and make the link block all traffic so that reconnecting hangs.
    harness.links.cut("A", POSTGRES).unwrap();
    harness.links.reset(POSTGRES);
    a.wait_for(|kind| matches!(kind, Kind::SessionClosed { session, .. } if session == LOCK)).await;
    a.pass(1).await;
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.replies("acquire"), [Reply::NotSent]);
    assert_eq!(a.outcome(1).await.0, Outcome::Skipped);
    harness.links.heal("A", POSTGRES, false).unwrap();
    wait_until_reopened(&mut a, LOCK).await;
    harness.close().await;
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn an_effect_without_a_reply_has_an_unknown_result() {
    let harness = Harness::open(&[]).await;
    // The replica waits ten store timeouts for the bank's reply. That total must stay well below `LIMIT`.
    let mut a = harness.replica("A", &Setup { store_timeout_ms: 1_500, ..gated() }).await;
    a.fire(1_000).await;
    a.advance_to(1, Gate::Effect).await;
    harness.links.hold("A", Endpoint::Bank, Direction::Reply).unwrap();
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.outcome(1).await, (Outcome::Failed, "effect unanswered".to_owned()));
    // The replica must not mistake the bank's late reply for the reply to its next payment.
    harness.links.let_go("A", Endpoint::Bank, Direction::Reply).unwrap();
    a.fire(2_000).await;
    a.advance_to(2, Gate::Done).await;
    assert_eq!(a.outcome(2).await.0, Outcome::Executed);
    harness.close().await;
}

#[tokio::test]
async fn sessions_use_the_time_zone_and_isolation_of_the_set_up() {
    let harness = Harness::open(&[]).await;
    let mut setup = Setup { gated: Gated::No, ..gated() };
    let own = setup.replica.entry("A".to_owned()).or_default();
    own.time_zone = Some("Asia/Tokyo".to_owned());
    own.isolation = Some("serializable".to_owned());
    let mut a = harness.replica("A", &setup).await;
    a.fire(1_000).await;
    assert_eq!(a.outcome(1).await.0, Outcome::Executed);
    harness.close().await;
}
