//! Tests which guards make the bank reject a payment from a stale lock holder.

use std::time::Duration;

use domain::action::Direction;
use domain::event::EffectAnswer;
use domain::guard::Guard::{self, CurrentEpoch, MaxSeen, UniqueSlot};
use domain::ids::Endpoint;
use engine::link::Links;
use engine::protocol::bank::BankReply;
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::stores::bank::harness::{Harness, LIMIT, effect, post};

const ACCEPTED: Option<Guard> = None;

async fn settle(harness: &mut Harness, settlement: &engine::protocol::bank::Settlement) -> Option<Guard> {
    let reply = harness.send(settlement).await.expect("the bank should answer");
    let settled = harness.next_settled().await;
    assert_eq!(settled.answer, reply.effect_answer(), "the bank reports the answer that it has sent");
    assert_eq!(
        (&settled.attempt, &settled.slot, settled.epoch),
        (&settlement.attempt, &settlement.slot, settlement.epoch)
    );
    match reply {
        BankReply::Accepted { nth, .. } => {
            assert_eq!(settled.nth, nth);
            None
        }
        BankReply::Rejected { rejected_by } => Some(rejected_by),
        BankReply::GuardUnreachable { .. } => panic!("the guard could not read the epoch"),
    }
}

#[tokio::test]
async fn each_guard_catches_other_stale_effects() {
    let mut harness = Harness::open(&[]).await;
    // Each case is (active guards, the guard that rejects a stale payment arriving after the holder's payment, the
    // guard that rejects one arriving before it).
    let cases: [(&[Guard], Option<Guard>, Option<Guard>); 5] = [
        (&[], ACCEPTED, ACCEPTED),
        (&[MaxSeen], Some(MaxSeen), ACCEPTED),
        (&[CurrentEpoch], Some(CurrentEpoch), Some(CurrentEpoch)),
        (&[UniqueSlot], Some(UniqueSlot), ACCEPTED),
        (&[MaxSeen, UniqueSlot], Some(MaxSeen), ACCEPTED),
    ];
    for (n, (guards, when_second, when_first)) in cases.into_iter().enumerate() {
        harness.bank.set_guards(guards);
        let lock = format!("second-{n}");
        harness.set_epoch(&lock, 8).await;
        assert_eq!(settle(&mut harness, &effect("B", &lock, 1, Some(8))).await, ACCEPTED, "{guards:?}: the holder");
        assert_eq!(
            settle(&mut harness, &effect("A", &lock, 1, Some(7))).await,
            when_second,
            "{guards:?}: the stale effect comes second"
        );
        let lock = format!("first-{n}");
        harness.set_epoch(&lock, 8).await;
        assert_eq!(
            settle(&mut harness, &effect("A", &lock, 1, Some(7))).await,
            when_first,
            "{guards:?}: the stale effect comes first"
        );
    }
    harness.close().await;
}

#[tokio::test]
async fn equal_missing_and_unknown_epochs() {
    let mut harness = Harness::open(&[MaxSeen, CurrentEpoch]).await;
    harness.set_epoch("x", 8).await;
    for slot in 1..=2 {
        assert_eq!(
            settle(&mut harness, &effect("B", "x", slot, Some(8))).await,
            ACCEPTED,
            "the holder may send several effects"
        );
    }
    assert_eq!(
        settle(&mut harness, &effect("A", "x", 3, None)).await,
        Some(MaxSeen),
        "an effect without an epoch is rejected"
    );
    assert_eq!(settle(&mut harness, &effect("A", "never granted", 3, Some(1))).await, Some(CurrentEpoch));
    harness.bank.set_guards(&[]);
    let again = effect("B", "x", 1, Some(8));
    for nth in 2..=3 {
        assert_eq!(
            harness.send(&again).await,
            Some(BankReply::Accepted { accepted: true, nth }),
            "without guards, repeated effects are accepted"
        );
        assert_eq!(harness.next_settled().await.nth, nth);
    }
    harness.close().await;
}

#[tokio::test]
async fn a_delayed_effect_is_checked_by_the_guards_at_its_arrival() {
    let mut harness = Harness::open(&[]).await;
    let (sender, mut passed) = mpsc::unbounded_channel();
    let links = Links::start(|_| harness.bank.address().into(), sender).unwrap();
    let (a, b) = (links.add("A").unwrap()[&Endpoint::Bank], links.add("B").unwrap()[&Endpoint::Bank]);
    for (lock, guards, expected) in [
        ("x", vec![], EffectAnswer::Accepted),
        ("y", vec![MaxSeen], EffectAnswer::Rejected(MaxSeen)),
        ("z", vec![CurrentEpoch], EffectAnswer::Rejected(CurrentEpoch)),
    ] {
        harness.bank.set_guards(&guards);
        harness.set_epoch(lock, 7).await;
        links.hold("A", Endpoint::Bank, Direction::Request).unwrap();
        let stale = tokio::spawn(async move { post(a, &effect("A", lock, 1, Some(7))).await });
        harness.set_epoch(lock, 8).await;
        let newer = post(b, &effect("B", lock, 1, Some(8))).await;
        assert_eq!(newer, Some(BankReply::Accepted { accepted: true, nth: 1 }));
        assert_eq!(harness.next_settled().await.attempt.replica, "B");
        assert!(timeout(Duration::from_millis(250), harness.settled.recv()).await.is_err(), "A's effect is still held");
        links.let_go("A", Endpoint::Bank, Direction::Request).unwrap();
        let answer = timeout(LIMIT, stale).await.unwrap().unwrap().expect("the bank should answer").effect_answer();
        assert_eq!(answer, expected, "under {guards:?}");
        let settled = harness.next_settled().await;
        assert_eq!((settled.attempt.replica.as_str(), &settled.answer), ("A", &expected));
        let held = loop {
            let seen = timeout(LIMIT, passed.recv()).await.unwrap().unwrap();
            if seen.replica == "A" && seen.direction == Direction::Request {
                break seen;
            }
        };
        assert!(held.at_us < settled.at_us && held.kept_us >= 50_000);
    }
    harness.close().await;
}
