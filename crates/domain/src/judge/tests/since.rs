//! Tests of verdicts that cover only the time since the strategy or the guard last changed.

use std::collections::BTreeMap;

use super::*;

/// A starts at 10 ms. B starts at 200 ms, while A is in its critical section. A's effect at 300 ms is stale.
fn overlap_and_stale_effect() -> TestLog {
    let mut log = TestLog::default();
    log.due(10, "A.1.1", 1).acquired(11, "A.1.1", Some(7), Some(150)).entered(12, "A.1.1");
    log.due(200, "B.1.1", 2).acquired(201, "B.1.1", Some(8), Some(400)).entered(202, "B.1.1");
    log.accepted(300, "A.1.1", 1, Some(7)).left(301, "A.1.1");
    log.finished(302, "A.1.1", 1, Outcome::Executed);
    log.accepted(350, "B.1.1", 2, Some(8)).left(351, "B.1.1");
    log
}

fn counted(log: &TestLog, began_ms: u64, done_ms: u64) -> (usize, usize) {
    let verdict = log.judge().verdict_since(began_ms * 1000, done_ms * 1000);
    (verdict.overlaps.len(), verdict.stale_effects.len())
}

#[test]
fn finding_completed_after_a_guard_change_counts() {
    let log = overlap_and_stale_effect();
    assert_eq!(counted(&log, 5, 100), (1, 1), "the guard was changed while A was inside");
    assert_eq!(counted(&log, 5, 310), (0, 0), "both findings were completed before the change");
}

#[test]
fn finding_about_an_earlier_strategy_does_not_count_for_the_next() {
    let log = overlap_and_stale_effect();
    assert_eq!(counted(&log, 100, 100), (0, 0), "A began before the change");
    assert_eq!(log.judge().stale_effects().len(), 1, "but its effect is stale");
}

#[test]
fn all_effects_of_a_slot_count_if_one_does() {
    let mut log = TestLog::default();
    log.due(10, "A.1.1", 1).due(10, "B.1.1", 1).due(10, "A.1.2", 2);
    log.accepted(100, "A.1.1", 1, None).accepted(300, "B.1.1", 1, None).accepted(101, "A.1.2", 2, None);
    let verdict = log.judge().verdict_since(0, 200_000);
    assert_eq!(verdict.effects_per_slot, BTreeMap::from([(slot(1), 2)]));
}

#[test]
fn slot_from_before_a_change_is_not_missed_by_the_new_strategy() {
    let mut log = TestLog::default();
    log.due(10, "A.1.1", 1).due(200, "A.1.2", 2);
    log.finished(210, "A.1.1", 1, Outcome::Skipped).finished(220, "A.1.2", 2, Outcome::Skipped).ended(2000);
    let missed = |began: u64, done: u64| log.judge().verdict_since(began * 1000, done * 1000).missed_slots;
    assert_eq!(missed(0, 0), [slot(1), slot(2)]);
    assert_eq!(missed(100, 0), [slot(2)]);
    assert_eq!(missed(0, 215), [slot(2)], "the first slot was over before the guard was changed");
}

#[test]
fn takeover_from_a_holder_of_an_earlier_strategy_does_not_count() {
    let mut log = TestLog::default();
    let kill = Fault::Kill { process: ProcessName::Replica("A".to_owned()) };
    log.due(10, "A.1.1", 1).acquired(11, "A.1.1", Some(1), Some(900)).entered(12, "A.1.1");
    log.fault(150, kill).due(200, "B.1.1", 2).acquired(201, "B.1.1", Some(2), Some(900));
    let measured = |began: u64, done: u64| log.judge().verdict_since(began * 1000, done * 1000).takeover_ms;
    assert_eq!(measured(0, 0), [Some(51)]);
    assert_eq!(measured(100, 100), [], "A began before the change");
    assert_eq!(measured(0, 300), [], "the takeover was over before the guard was changed");
}
