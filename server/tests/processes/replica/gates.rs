//! Tests of gates: where an attempt stops, how it resumes, and what the replica checks there.

use domain::event::{Kind, Reply};
use domain::ids::Gate;
use domain::machine::Outcome;
use domain::setup::{Handler, Setup};
use engine::protocol::control::ControlMessage;

use crate::processes::replica::harness::Harness;

fn gated() -> Setup {
    Setup { strategy: "pg-lease".into(), work_ms: 20, lease_ms: 60_000, store_timeout_ms: 2_000, ..Setup::default() }
}

fn send(command: &str) -> Gate {
    format!("send:{command}").parse().unwrap()
}

#[tokio::test]
async fn an_attempt_waits_at_each_gate_and_is_finished_at_the_last() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &gated()).await;
    a.fire(1_000).await;
    a.advance_to(1, send("acquire")).await;
    assert_eq!(harness.query::<i64>("select count(*) from locks").await, 0);
    a.advance_to(1, Gate::Enter).await;
    assert_eq!(harness.query::<i64>("select count(*) from locks where token is not null").await, 1);
    assert!(!a.kinds().contains(&"entered".to_owned()));
    a.advance_to(1, Gate::Effect).await;
    assert!(!a.kinds().contains(&"effect_sent".to_owned()));
    a.advance_to(1, Gate::Leave).await;
    assert!(!a.kinds().contains(&"left".to_owned()));
    a.advance_to(1, send("release")).await;
    assert!(!a.kinds().contains(&"finished".to_owned()));
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.outcome(1).await.0, Outcome::Executed);
    // The next slot may start although the previous attempt is still stopped at its last gate, `done`.
    a.fire(2_000).await;
    a.advance_to(2, Gate::Done).await;
    assert_eq!(a.outcome(2).await.0, Outcome::Executed);
    harness.close().await;
}

#[tokio::test]
async fn a_slot_is_skipped_while_the_previous_one_is_running() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &gated()).await;
    a.fire(1_000).await;
    a.advance_to(1, Gate::Effect).await;
    a.fire(2_000).await;
    assert_eq!(a.outcome(2).await, (Outcome::Skipped, "previous slot still running".to_owned()));
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.outcome(1).await.0, Outcome::Executed);
    harness.close().await;
}

#[tokio::test]
async fn an_expired_grant_is_not_entered_after_gate_enter() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &Setup { lease_ms: 3_000, ..gated() }).await;
    a.fire(1_000).await;
    a.advance_to(1, Gate::Enter).await;
    a.wait_until_grant_expires().await;
    a.pass(1).await;
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.outcome(1).await.0, Outcome::Skipped);
    assert!(!a.kinds().contains(&"entered".to_owned()));
    harness.close().await;
}

#[tokio::test]
async fn the_deadline_ends_the_wait_at_gate_leave_but_not_at_gate_effect() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &Setup { lease_ms: 3_000, ..gated() }).await;
    a.fire(1_000).await;
    a.advance_to(1, Gate::Effect).await;
    a.wait_until_grant_expires().await;
    a.pass(1).await;
    a.wait_for(|kind| matches!(kind, Kind::EffectAnswered { .. })).await;
    // A's lease has already expired, so A leaves the critical section without stopping at the gate `leave`.
    a.wait_for(|kind| matches!(kind, Kind::Left { .. })).await;
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.outcome(1).await.0, Outcome::Executed);

    a.fire(2_000).await;
    a.advance_to(2, Gate::Leave).await;
    let second = a.attempt(2);
    let left = a.wait_for(|kind| matches!(kind, Kind::Left { attempt, .. } if *attempt == second)).await;
    assert!(a.events[left].at_us >= a.trusted_until_us(), "gate leave holds until the deadline");
    harness.close().await;
}

#[tokio::test]
async fn an_attempt_cancelled_at_a_gate_releases_its_lock() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &gated()).await;
    for (n, gate, outcome) in
        [(1, send("acquire"), Outcome::Skipped), (2, Gate::Enter, Outcome::Skipped), (3, Gate::Effect, Outcome::Failed)]
    {
        a.fire(i64::from(n) * 1_000).await;
        a.advance_to(n, gate.clone()).await;
        a.send(&ControlMessage::Cancel).await;
        if n > 1 {
            a.advance_to(n, send("release")).await;
        }
        a.advance_to(n, Gate::Done).await;
        assert_eq!(a.outcome(n).await.0, outcome, "cancelled at {gate}");
        assert_eq!(harness.query::<i64>("select count(*) from locks where token is not null").await, 0, "at {gate}");
    }
    harness.close().await;
}

#[tokio::test]
async fn a_cancelled_handler_stops_unless_it_is_stubborn() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &Setup { work_ms: 30_000, ..gated() }).await;
    a.fire(1_000).await;
    a.advance_to(1, Gate::Enter).await;
    a.pass(1).await;
    a.wait_for(|kind| matches!(kind, Kind::Entered { .. })).await;
    a.send(&ControlMessage::Cancel).await;
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.outcome(1).await, (Outcome::Failed, "cancelled".to_owned()));

    let mut b = harness.replica("B", &Setup { handler: Handler::Stubborn, work_ms: 300, ..gated() }).await;
    b.fire(2_000).await;
    b.advance_to(1, Gate::Enter).await;
    b.pass(1).await;
    let entered = b.wait_for(|kind| matches!(kind, Kind::Entered { .. })).await;
    b.send(&ControlMessage::Cancel).await;
    let ended = b.wait_for(|kind| matches!(kind, Kind::WorkEnded { .. })).await;
    assert!(b.events[ended].at_us - b.events[entered].at_us >= 300_000);
    harness.close().await;
}

#[tokio::test]
async fn only_a_blocking_handler_prevents_renewal() {
    let harness = Harness::open(&[]).await;
    let setup = Setup { renew: true, lease_ms: 3_000, work_ms: 4_500, ..gated() };
    let mut a = harness.replica("A", &setup).await;
    a.fire(1_000).await;
    a.advance_to(1, Gate::Effect).await;
    let renewed = a.replies("renew");
    assert!(renewed.len() >= 2 && renewed.iter().all(|reply| matches!(reply, Reply::Rows { affected: 1, .. })));
    a.advance_to(1, Gate::Done).await;

    let mut b = harness.replica("B", &Setup { handler: Handler::Blocking, ..setup }).await;
    b.fire(2_000).await;
    b.advance_to(1, Gate::Done).await;
    let entered = b.wait_for(|kind| matches!(kind, Kind::Entered { .. })).await;
    let ended = b.wait_for(|kind| matches!(kind, Kind::WorkEnded { .. })).await;
    assert!(!b.events[entered..ended].iter().any(|line| matches!(line.kind, Kind::Sent { .. })), "nothing is renewed");
    harness.close().await;
}
