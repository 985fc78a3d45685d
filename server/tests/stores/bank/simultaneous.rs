//! Tests of settlements that race with each other or with a new grant. Each test forces the race by holding a database
//! lock until all competing transactions are blocked.

use domain::event::EffectAnswer;
use domain::guard::Guard::{CurrentEpoch, UniqueSlot};
use engine::clock::now_us;
use engine::protocol::bank::BankReply;
use tokio::time::timeout;

use crate::stores::bank::harness::{Harness, LIMIT, effect, execute, post, wait_until_blocked};

/// Sends two concurrent payments for one slot. Returns the `nth` field of each payment that was accepted.
async fn settle_two_at_once(harness: &mut Harness, slot: i64) -> Vec<u32> {
    let mut blocker = harness.connect_bank().await;
    execute(&mut blocker, "begin").await;
    execute(&mut blocker, &format!("insert into slots (schedule, fire_ms) values ('x', {slot})")).await;
    let port = harness.port();
    let both = ["A", "B"].map(|who| tokio::spawn(async move { post(port, &effect(who, "x", slot, Some(1))).await }));
    wait_until_blocked(&mut harness.connect_bank().await, 2).await;
    execute(&mut blocker, "rollback").await;
    let mut accepted = Vec::new();
    for one in both {
        match timeout(LIMIT, one).await.unwrap().unwrap().expect("the bank should answer") {
            BankReply::Accepted { nth, .. } => accepted.push(nth),
            other => assert_eq!(other, BankReply::Rejected { rejected_by: UniqueSlot }),
        }
        harness.next_settled().await;
    }
    accepted.sort();
    accepted
}

#[tokio::test]
async fn unique_slot_accepts_one_of_two_simultaneous_effects() {
    let mut harness = Harness::open(&[UniqueSlot]).await;
    assert_eq!(settle_two_at_once(&mut harness, 1).await, [1]);
    harness.bank.set_guards(&[]);
    assert_eq!(settle_two_at_once(&mut harness, 2).await, [1, 2], "without a guard both are accepted");
    harness.close().await;
}

#[tokio::test]
async fn no_newer_grant_is_possible_between_check_and_commit() {
    let mut harness = Harness::open(&[CurrentEpoch]).await;
    harness.set_epoch("x", 7).await;
    // Lock the table, so that the bank blocks between checking the guard and inserting the settlement.
    let mut blocker = harness.connect_bank().await;
    execute(&mut blocker, "begin").await;
    execute(&mut blocker, "lock table settlements in share mode").await;
    let port = harness.port();
    let effect = tokio::spawn(async move { post(port, &effect("A", "x", 1, Some(7))).await });
    wait_until_blocked(&mut harness.connect_bank().await, 1).await;
    let mut newer = harness.connect_arena().await;
    execute(&mut newer, "set lock_timeout = '50ms'").await;
    let raise = "update lock_epochs set epoch = 8 where name = 'x'";
    let refused = sqlx::query(raise).execute(&mut newer).await.expect_err("the epoch should be locked");
    assert_eq!(refused.as_database_error().and_then(|error| error.code()).as_deref(), Some("55P03"));
    execute(&mut newer, "set lock_timeout = 0").await;
    let grant = tokio::spawn(async move {
        execute(&mut newer, raise).await;
        now_us()
    });
    execute(&mut blocker, "rollback").await;
    assert_eq!(timeout(LIMIT, effect).await.unwrap().unwrap(), Some(BankReply::Accepted { accepted: true, nth: 1 }));
    let settled = harness.next_settled().await;
    assert_eq!(settled.answer, EffectAnswer::Accepted);
    assert!(settled.at_us < timeout(LIMIT, grant).await.unwrap().unwrap(), "settled before the newer grant");
    harness.close().await;
}
