//! Tests with replicas that guard the same job with different locks, as during a rolling update.

use super::*;

const SLOT_1: &str = "s@1";
const SLOT_2: &str = "s@2";

/// Returns the overlaps found if A is in its critical section from 10 to 30 ms under lock `a`, and B from 20 to 40 ms
/// under lock `b`.
fn overlaps(a: &str, b: &str) -> Vec<String> {
    let mut log = TestLog::default();
    log.entered(10, "A.1.1").of_lock(a).entered(20, "B.1.1").of_lock(b);
    log.left(30, "A.1.1").of_lock(a).left(40, "B.1.1").of_lock(b).ended(50);
    texts(&log.verdict().overlaps)
}

#[test]
fn schedule_lock_collides_with_every_slot_lock() {
    let expected = ["A and B were both running s for 10 ms"];
    assert_eq!(overlaps("s", "s"), expected);
    assert_eq!(overlaps("s", SLOT_1), expected);
    assert_eq!(overlaps(SLOT_2, "s"), expected, "the schedule's lock collides with every slot");
    assert!(overlaps("s", "other").is_empty());
    assert!(overlaps("s", "other@1").is_empty());
}

#[test]
fn slot_locks_collide_only_for_the_same_slot() {
    assert_eq!(overlaps(SLOT_1, SLOT_1), ["A and B were both running s@1 for 10 ms"]);
    assert!(overlaps(SLOT_1, SLOT_2).is_empty());
    assert!(overlaps(SLOT_1, "other@1").is_empty());
}

#[test]
fn schedule_lock_overlaps_with_all_slots_at_once() {
    let mut log = TestLog::default();
    for n in 1..=3 {
        log.entered(10 + n, &format!("A.1.{n}")).of_lock(&format!("s@{n}"));
    }
    log.entered(20, "B.1.1").entered(21, "C.1.1").of_lock("s@3").ended(30);
    assert_eq!(log.verdict().overlaps.len(), 5, "B overlaps with all three of A, and C with B and with A at slot 3");
}

/// A locks the whole schedule, and B only one slot of it. A's effect is accepted after both grants.
fn two_locks(trusted_ms: u64) -> TestLog {
    let mut log = TestLog::default();
    log.due(1, "A.1.1", 1).due(1, "B.1.1", 1).of_lock(SLOT_1);
    log.acquired(10, "A.1.1", Some(7), Some(trusted_ms)).acquired(200, "B.1.1", Some(1), Some(900)).of_lock(SLOT_1);
    log.accepted(300, "A.1.1", 1, Some(7));
    log
}

#[test]
fn effect_is_stale_after_its_grant_ended_and_another_lock_was_granted() {
    let expected = ["the bank accepted A's payment after B had been granted s@1"];
    assert_eq!(
        texts(&two_locks(100).verdict().stale_effects),
        expected,
        "epochs of different locks cannot be compared, so the text must not name them"
    );
}

#[test]
fn grant_of_another_lock_does_not_replace_a_held_one() {
    assert_eq!(two_locks(900).verdict().stale_effects, []);
    // Locks in different stores are different locks, even if they have the same name.
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", None, Some(900)).acquired(20, "B.1.1", None, Some(900)).at(Endpoint::Redis(1));
    log.accepted(30, "A.1.1", 1, None);
    assert_eq!(log.verdict().stale_effects, []);
}

#[test]
fn grant_without_an_epoch_replaces_one_with_an_epoch() {
    // Fencing was turned off while A held the lock, so B's grant has no epoch.
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(7), Some(900)).acquired(20, "B.1.1", None, Some(900));
    log.accepted(30, "A.1.1", 1, Some(7));
    assert_eq!(log.verdict().stale_effects.len(), 1);
}

#[test]
fn takeover_counts_grants_of_every_lock_of_the_job() {
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(900)).entered(11, "A.1.1");
    log.fault(50, Fault::Kill { process: ProcessName::Replica("A".to_owned()) });
    log.acquired(60, "B.1.1", Some(1), None).of_lock("other@1").acquired(90, "B.1.2", Some(1), None).of_lock(SLOT_1);
    assert_eq!(log.verdict().takeover_ms, [Some(40)]);
}

#[test]
fn release_at_one_store_is_not_foreign_at_another() {
    // A releases its Postgres lock without an owner check. That affects B's lock of the same name if B holds it in
    // Postgres, but not if B holds it in Redis.
    for (store, foreign) in [(Endpoint::Redis(1), 0), (Endpoint::Postgres, 1)] {
        let mut log = TestLog::default();
        log.acquired(10, "A.1.1", Some(1), Some(900)).acquired(20, "B.1.1", None, Some(900)).at(store);
        log.command("release", "A.1.1", [30, 32], Some(31), 1);
        assert_eq!(log.verdict().foreign_releases.len(), foreign, "{store}");
    }
}

#[test]
fn row_lock_cannot_be_released_by_another_session() {
    // A's lease and B's row lock are both in Postgres and have the same name. A's release is not a foreign release,
    // because only B's transaction can release the row lock.
    let mut log = TestLog::default();
    log.acquired(10, "A.1.1", Some(1), Some(900));
    log.command("begin", "B.1.1", [18, 19], Some(18), 0).acquired(20, "B.1.1", None, None);
    log.command("release", "A.1.1", [30, 32], Some(31), 1);
    assert_eq!(log.verdict().foreign_releases, []);
}
