//! Tests that Postgres enforces each guard, such as a fencing check, on writes to the `ledger` table, including
//! concurrent writes.

use domain::guard::Guard;
use domain::ids::{Gate, SinkName};
use domain::machine::Outcome;
use domain::setup::Setup;
use sqlx::{Connection, PgConnection, Row};

use crate::common::{until, until_async};
use crate::processes::replica::harness::Harness;

async fn settle(on: &mut PgConnection, slot_s: f64, epoch: Option<i64>, guards: &[Guard]) -> Option<String> {
    let guards: Vec<String> = guards.iter().map(Guard::to_string).collect();
    sqlx::query("select settle('A.1.1', 'l', 's', to_timestamp($1), 'A', $2, $3)")
        .bind(slot_s)
        .bind(epoch)
        .bind(guards)
        .fetch_one(on)
        .await
        .unwrap()
        .get(0)
}

async fn publish(on: &mut PgConnection, epoch: i64) {
    sqlx::query("insert into lock_epochs values ('l', $1) on conflict (name) do update set epoch = excluded.epoch")
        .bind(epoch)
        .execute(on)
        .await
        .unwrap();
}

#[tokio::test]
async fn each_guard_catches_other_stale_effects() {
    let harness = Harness::open(&[]).await;
    let mut on = harness.arena.connect_postgres().await.unwrap();
    publish(&mut on, 8).await;
    // A write with the stale epoch 7 arrives before any with epoch 8. The guard `max-seen` accepts it, but
    // `current-epoch` refuses it.
    assert_eq!(settle(&mut on, 1.0, Some(7), &[Guard::MaxSeen]).await, None);
    assert_eq!(settle(&mut on, 1.0, Some(7), &[Guard::CurrentEpoch]).await.as_deref(), Some("current-epoch"));
    assert_eq!(settle(&mut on, 1.0, Some(8), &[Guard::MaxSeen, Guard::CurrentEpoch]).await, None);
    assert_eq!(settle(&mut on, 2.0, Some(7), &[Guard::MaxSeen]).await.as_deref(), Some("max-seen"));
    assert_eq!(settle(&mut on, 2.0, None, &[Guard::MaxSeen]).await.as_deref(), Some("max-seen"));
    assert_eq!(settle(&mut on, 2.0, None, &[Guard::CurrentEpoch]).await.as_deref(), Some("current-epoch"));
    assert_eq!(settle(&mut on, 1.0, Some(8), &[Guard::UniqueSlot]).await.as_deref(), Some("unique-slot"));
    assert_eq!(settle(&mut on, 1.0, None, &[]).await, None, "without guards nothing is checked");
    assert_eq!(
        harness.query::<i64>("select count(*) from ledger where not accepted").await,
        5,
        "rejections are recorded"
    );
    harness.close().await;
}

async fn wait_until_blocked(harness: &Harness, how: &'static str) {
    let mut on = harness.arena.connect_postgres().await.unwrap();
    let sql = "select exists (select from pg_stat_activity where wait_event_type = 'Lock' and query like $1)";
    let waits = async || sqlx::query_scalar(sql).bind(how).fetch_one(&mut on).await.unwrap();
    until_async(&format!("a statement like {how} waits for a lock"), waits).await;
}

#[tokio::test]
async fn unique_slot_accepts_one_of_two_simultaneous_effects() {
    let harness = Harness::open(&[]).await;
    let mut first = harness.arena.connect_postgres().await.unwrap();
    let mut under_way = first.begin().await.unwrap();
    assert_eq!(settle(&mut under_way, 1.0, None, &[Guard::UniqueSlot]).await, None);
    let mut second = harness.arena.connect_postgres().await.unwrap();
    let meets = tokio::spawn(async move { settle(&mut second, 1.0, None, &[Guard::UniqueSlot]).await });
    wait_until_blocked(&harness, "select settle%").await;
    under_way.commit().await.unwrap();
    assert_eq!(meets.await.unwrap().as_deref(), Some("unique-slot"));
    harness.close().await;
}

#[tokio::test]
async fn a_newer_grant_waits_for_effects_checked_against_the_old_one() {
    let harness = Harness::open(&[]).await;
    let mut first = harness.arena.connect_postgres().await.unwrap();
    publish(&mut first, 1).await;
    let mut under_way = first.begin().await.unwrap();
    assert_eq!(settle(&mut under_way, 1.0, Some(1), &[Guard::CurrentEpoch]).await, None);
    let mut second = harness.arena.connect_postgres().await.unwrap();
    let newer = tokio::spawn(async move { publish(&mut second, 2).await });
    wait_until_blocked(&harness, "insert into lock_epochs%").await;
    under_way.commit().await.unwrap();
    newer.await.unwrap();
    harness.close().await;
}

#[tokio::test]
async fn the_ledgers_guard_rejects_the_effect_of_an_expired_holder() {
    let harness = Harness::open(&[]).await;
    let setup = Setup {
        strategy: "pg-lease".into(),
        sink: SinkName::Ledger,
        guard: vec![Guard::CurrentEpoch],
        lease_ms: 3_000,
        work_ms: 20,
        store_timeout_ms: 2_000,
        ..Setup::default()
    };
    let (mut a, mut b) = (harness.replica("A", &setup).await, harness.replica("B", &setup).await);
    a.fire(1_000).await;
    a.advance_to(1, Gate::Effect).await;
    until("A's lease is over", || engine::clock::now_us() > a.events.last().unwrap().at_us + 3_500_000).await;
    b.fire(1_000).await;
    b.advance_to(1, Gate::Done).await;
    assert_eq!(b.outcome(1).await.0, Outcome::Executed);
    a.advance_to(1, Gate::Done).await;
    assert_eq!(a.outcome(1).await, (Outcome::Failed, "effect rejected".to_owned()));
    assert_eq!(
        harness.query::<String>("select rejected_by from ledger where attempt = 'A.1.1'").await,
        "current-epoch"
    );
    harness.close().await;
}
