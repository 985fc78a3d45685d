//! Tests of database outages. If a guard cannot read the lock's epoch (fencing token), the bank must reject the payment
//! within a timeout. The bank must not report uncommitted payments.

use domain::event::EffectAnswer;
use domain::guard::Guard::CurrentEpoch;
use domain::ids::Endpoint;
use engine::protocol::bank::BankReply;
use tokio::time::timeout;

use crate::stores::bank::harness::{Harness, LIMIT, effect, execute, post, wait_until_blocked};

const UNREACHABLE: Option<BankReply> = Some(BankReply::GuardUnreachable { guard_unreachable: CurrentEpoch });
const ACCEPTED: Option<BankReply> = Some(BankReply::Accepted { accepted: true, nth: 1 });

#[tokio::test]
async fn a_guard_that_cannot_read_the_epoch_rejects_and_records_it() {
    let mut harness = Harness::open(&[CurrentEpoch]).await;
    harness.set_epoch("x", 7).await;
    assert_eq!(harness.send(&effect("A", "x", 1, Some(7))).await, ACCEPTED);
    harness.next_settled().await;
    // Make the database that holds the locks unreachable. The bank's database stays reachable.
    let mut outside = harness.connect_bank().await;
    let name = harness.arena.postgres_options().get_database().unwrap().to_owned();
    execute(&mut outside, &format!("alter database {name} with allow_connections false")).await;
    execute(&mut outside, &format!("select pg_terminate_backend(pid) from pg_stat_activity where datname = '{name}'"))
        .await;
    assert_eq!(harness.send(&effect("A", "x", 2, Some(7))).await, UNREACHABLE);
    let settled = harness.next_settled().await;
    assert_eq!((settled.answer, settled.nth), (EffectAnswer::GuardUnreachable(CurrentEpoch), 0));
    harness.bank.set_guards(&[]);
    assert_eq!(harness.send(&effect("A", "x", 3, Some(7))).await, ACCEPTED, "without the guard the epoch is not read");
    harness.bank.set_guards(&[CurrentEpoch]);
    execute(&mut outside, &format!("alter database {name} with allow_connections true")).await;
    assert_eq!(harness.send(&effect("A", "x", 4, Some(7))).await, ACCEPTED, "the guard reconnects");
    harness.close().await;
}

#[tokio::test]
async fn a_locked_epoch_makes_the_guard_give_up_before_the_client_does() {
    let mut harness = Harness::open(&[CurrentEpoch]).await;
    harness.set_epoch("x", 7).await;
    let mut holder = harness.connect_arena().await;
    execute(&mut holder, "begin").await;
    execute(&mut holder, "update lock_epochs set epoch = 8 where name = 'x'").await;
    assert_eq!(harness.send(&effect("A", "x", 1, Some(7))).await, UNREACHABLE);
    assert_eq!(harness.next_settled().await.answer, EffectAnswer::GuardUnreachable(CurrentEpoch));
    harness.close().await;
}

#[tokio::test]
async fn nothing_is_accepted_while_postgres_is_paused() {
    let mut harness = Harness::open(&[CurrentEpoch]).await;
    harness.set_epoch("x", 7).await;
    let postgres = harness.arena.store(Endpoint::Postgres).expect("the arena should have a private Postgres");
    postgres.stop().await.unwrap();
    assert_eq!(harness.send(&effect("A", "x", 1, Some(7))).await, UNREACHABLE);
    harness.bank.set_guards(&[]);
    assert_eq!(harness.send(&effect("A", "x", 1, Some(7))).await, None, "the result is unknown");
    let postgres = harness.arena.store(Endpoint::Postgres).expect("the arena should have a private Postgres");
    postgres.cont().await.unwrap();
    assert_eq!(harness.send(&effect("A", "x", 1, Some(7))).await, ACCEPTED);
    assert_eq!(harness.next_settled().await.nth, 1, "no earlier effect was accepted");
    let postgres = harness.arena.store(Endpoint::Postgres).expect("the arena should have a private Postgres");
    postgres.restart().await.unwrap();
    assert_eq!(harness.send(&effect("A", "x", 2, Some(7))).await, ACCEPTED, "the bank opens new connections");
    harness.close().await;
}

#[tokio::test]
async fn an_uncommitted_settlement_is_neither_reported_nor_accepted() {
    let mut harness = Harness::open(&[]).await;
    // Every commit of a settlement waits for an advisory lock that this test holds.
    let mut blocker = harness.connect_bank().await;
    execute(
        &mut blocker,
        "create function wait() returns trigger language plpgsql as
        $$ begin perform pg_advisory_xact_lock(1); return null; end $$",
    )
    .await;
    execute(
        &mut blocker,
        "create constraint trigger wait after insert on settlements
        deferrable initially deferred for each row execute function wait()",
    )
    .await;
    execute(&mut blocker, "select pg_advisory_lock(1)").await;
    let port = harness.port();
    let effect_of = |slot| effect("A", "x", slot, None);
    let lost = tokio::spawn(async move { post(port, &effect_of(1)).await });
    wait_until_blocked(&mut harness.connect_bank().await, 1).await;
    let mut killer = harness.connect_arena().await;
    execute(
        &mut killer,
        "select pg_terminate_backend(pid) from pg_stat_activity
        where application_name = 'bank' and wait_event_type = 'Lock'",
    )
    .await;
    assert_eq!(timeout(LIMIT, lost).await.unwrap().unwrap(), None);
    execute(&mut blocker, "select pg_advisory_unlock(1)").await;
    assert_eq!(harness.send(&effect_of(2)).await, ACCEPTED);
    assert_eq!(harness.next_settled().await.slot.fire_ms, 2, "the first effect was not reported");
    harness.close().await;
}
