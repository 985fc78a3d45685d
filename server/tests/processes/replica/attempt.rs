//! Tests of a complete attempt, from the slot firing to the audit row. Also tests how a replica exits.

use domain::event::{CommandName, EffectAnswer, Kind};
use domain::ids::SinkName;
use domain::machine::Outcome;
use domain::setup::{Gated, Setup};
use engine::protocol::control::ControlMessage;

use crate::processes::replica::harness::{Harness, events_of_attempts};

fn ungated(strategy: &str) -> Setup {
    Setup { strategy: strategy.into(), gated: Gated::No, work_ms: 30, store_timeout_ms: 2_000, ..Setup::default() }
}

#[tokio::test]
async fn an_attempt_without_a_lock_runs_from_slot_to_audit_row() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &ungated("none")).await;
    a.fire(1_000).await;
    assert_eq!(a.outcome(1).await.0, Outcome::Executed);
    a.wait_for(|kind| matches!(kind, Kind::Answered { name, .. } if *name == CommandName::Audit)).await;
    let life =
        "slot_due task entered task work_ended effect_sent effect_answered left task task finished sent answered";
    assert_eq!(events_of_attempts(a.kinds()), life, "{:#?}", a.events);
    assert_eq!(
        harness.query::<i64>("select count(*) from audit where outcome = 'executed' and attempt = 'A.1.1'").await,
        1
    );
    a.send(&ControlMessage::Shutdown).await;
    a.wait_for_exit().await;
    harness.close().await;
}

#[tokio::test]
async fn an_attempt_with_pg_lease_acquires_and_releases_the_row() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &Setup { sink: SinkName::Ledger, ..ungated("pg-lease") }).await;
    a.fire(1_000).await;
    assert_eq!(a.outcome(1).await.0, Outcome::Executed);
    assert_eq!(harness.query::<i64>("select count(*) from ledger where accepted and epoch = 1").await, 1);
    assert_eq!(harness.query::<i64>("select count(*) from locks where token is null").await, 1);
    let answer = a.wait_for(|kind| matches!(kind, Kind::EffectAnswered { .. })).await;
    assert!(matches!(&a.events[answer].kind, Kind::EffectAnswered { answer: EffectAnswer::Accepted, .. }));
    harness.close().await;
}
