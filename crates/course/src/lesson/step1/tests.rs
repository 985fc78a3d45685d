use crate::lesson::test_log::*;

fn one_replica() -> Log {
    Log::new("lesson/1/one-replica", Setup { replicas: vec!["A".to_owned()], cron: true, ..Setup::default() })
}

/// Logs an attempt that enters its critical section, sends its payment, and finishes.
fn run_attempt(log: &mut Log, ms: u64, attempt: &str, n: i64, answer: EffectAnswer) {
    let outcome = if answer == EffectAnswer::Accepted { Outcome::Executed } else { Outcome::Failed };
    log.due(ms, attempt, n).entered(ms + 1, attempt).left(ms + 3, attempt).settled(ms + 2, attempt, n, answer);
    log.finished(ms + 4, attempt, n, outcome);
}

fn rejected() -> EffectAnswer {
    EffectAnswer::Rejected(Guard::UniqueSlot)
}

#[test]
fn one_replica_settles_a_slot_once() {
    let mut log = one_replica();
    assert_eq!(log.hint("1a"), "waiting");
    run_attempt(&mut log, 5000, "A.1.1", 1, EffectAnswer::Accepted);
    assert_eq!(log.hint("1a"), "waiting", "a late effect may still arrive");
    log.store_reports(5600, LockState::Free, None);
    assert_eq!(log.proved("1a"), ["done"]);
}

#[test]
fn a_second_replica_fails_the_first_task() {
    let mut log = Log::new("lesson/1/both", Setup::default());
    run_attempt(&mut log, 5000, "A.1.1", 1, EffectAnswer::Accepted);
    log.closed(6000);
    assert_eq!(log.hint("1a"), "not-alone");
}

#[test]
fn two_effects_of_one_slot_are_proved_immediately() {
    let mut log = one_replica();
    assert_eq!(log.hint("1b"), "alone");
    log.ready(1000, "B.1.0");
    assert_eq!(log.hint("1b"), "waiting");
    run_attempt(&mut log, 5000, "A.1.1", 1, EffectAnswer::Accepted);
    assert_eq!(log.hint("1b"), "waiting");
    run_attempt(&mut log, 5000, "B.1.1", 1, EffectAnswer::Accepted);
    assert_eq!(log.proved("1b"), ["done"]);
}

#[test]
fn two_effects_by_one_replica_do_not_count() {
    let mut log = one_replica();
    log.ready(1000, "B.1.0");
    run_attempt(&mut log, 5000, "A.1.1", 1, EffectAnswer::Accepted);
    run_attempt(&mut log, 5100, "A.1.2", 1, EffectAnswer::Accepted);
    assert_eq!(log.hint("1b"), "waiting");
}

#[test]
fn the_hint_names_the_wrong_setting() {
    let mut log = one_replica();
    log.ready(1000, "B.1.0").process(1100, "B.1.0", ProcessState::Stopped);
    assert_eq!(log.hint("1b"), "stopped");
    log.process(1200, "B.1.0", ProcessState::Continued);
    log.set(1300, SetupChange { strategy: Some("pg-lease".into()), ..SetupChange::default() });
    assert_eq!((log.hint("1b"), log.hint("1c")), ("locked", "locked"));
    let guard = Some(vec![Guard::UniqueSlot]);
    log.set(1400, SetupChange { strategy: Some("none".into()), guard, ..SetupChange::default() });
    assert_eq!((log.hint("1b"), log.hint("1c")), ("guarded", "too-few"));
    log.process(1500, "B.1.0", ProcessState::Gone);
    assert_eq!((log.hint("1b"), log.hint("1c")), ("alone", "alone"));
}

#[test]
fn guard_rejects_a_duplicate() {
    let mut log = one_replica();
    log.ready(1000, "B.1.0");
    assert_eq!(log.hint("1c"), "no-guard");
    log.set(1100, SetupChange { guard: Some(vec![Guard::UniqueSlot]), ..SetupChange::default() });
    run_attempt(&mut log, 5000, "A.1.1", 1, EffectAnswer::Accepted);
    assert_eq!(log.hint("1c"), "too-few", "B has not worked");
    run_attempt(&mut log, 5001, "B.1.1", 1, rejected());
    assert_eq!(log.hint("1c"), "too-few", "a late effect may still arrive");
    log.closed(15_010);
    assert_eq!(log.proved("1c"), ["done"]);
}

#[test]
fn the_hint_uses_the_setup_of_the_last_slot() {
    let mut log = one_replica();
    log.ready(1000, "B.1.0");
    log.set(1100, SetupChange { guard: Some(vec![Guard::UniqueSlot]), ..SetupChange::default() });
    run_attempt(&mut log, 5000, "A.1.1", 1, EffectAnswer::Accepted);
    // Turn off the bank's duplicate check. No slot runs after that, so the hints must stay the same.
    log.set(6000, SetupChange { guard: Some(Vec::new()), ..SetupChange::default() });
    assert_eq!((log.hint("1b"), log.hint("1c")), ("guarded", "too-few"));
}

#[test]
fn the_ignored_payment_must_be_that_of_a() {
    let start = || Log::new("lesson/1/key-by-hand", Setup::default());
    assert_eq!(start().settled(10, "A.1.1", 1, EffectAnswer::Accepted).hint("1d"), "too-late");
    let mut log = start();
    assert_eq!(log.settled(10, "B.1.1", 1, EffectAnswer::Accepted).hint("1d"), "under-way");
    assert_eq!(log.settled(20, "A.1.1", 1, EffectAnswer::Rejected(Guard::UniqueSlot)).proved("1d"), ["done"]);
}
