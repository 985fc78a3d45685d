use crate::lesson::test_log::*;

fn script(moves: &str, strategy: &str, guard: &[Guard]) -> Log {
    let setup = Setup { strategy: strategy.into(), guard: guard.to_vec(), ..Setup::default() };
    Log::new(&format!("lesson/2/{moves}"), setup)
}

/// Logs an attempt whose payment the bank accepts.
fn run_attempt(log: &mut Log, ms: u64, attempt: &str, n: i64) {
    log.due(ms, attempt, n).entered(ms + 1, attempt).settled(ms + 2, attempt, n, EffectAnswer::Accepted);
    log.left(ms + 3, attempt).finished(ms + 4, attempt, n, Outcome::Executed);
}

fn under(strategy: &str) -> SetupChange {
    SetupChange { strategy: Some(strategy.into()), ..SetupChange::default() }
}

#[test]
fn finished_moves_prove_the_cell_of_their_boundary() {
    let mut log = script("m2@pg-lease", "pg-lease", &[]);
    assert_eq!(log.hint("2a"), "not-fired");
    run_attempt(&mut log, 10, "A.1.1", 1);
    run_attempt(&mut log, 20, "B.1.1", 1);
    assert_eq!(log.proved("2a"), ["handler-m2"]);
    assert_eq!(log.proved("2b"), ["done"]);
    assert_eq!(log.hint("2c"), "twice");
}

#[test]
fn a_setup_change_during_the_moves_invalidates_them() {
    let mut log = script("m2@pg-lease", "pg-lease", &[]);
    run_attempt(&mut log, 10, "A.1.1", 1);
    log.set(15, under("pg-claim"));
    run_attempt(&mut log, 20, "B.1.1", 1);
    assert_eq!((log.hint("2a"), log.hint("2c")), ("mixed", "mixed"));
    assert_eq!(log.hint("2b"), "no-lock", "only one of the two attempts had a lease");
}

#[test]
fn a_setup_change_after_the_last_attempt_is_ignored() {
    let mut log = script("m2@pg-lease", "pg-lease", &[]);
    run_attempt(&mut log, 10, "A.1.1", 1);
    run_attempt(&mut log, 20, "B.1.1", 1);
    log.set(30, under("none"));
    assert_eq!(log.proved("2b"), ["done"]);
    let mut log = script("m2@none", "none", &[]);
    run_attempt(&mut log, 10, "A.1.1", 1);
    run_attempt(&mut log, 20, "B.1.1", 1);
    log.set(30, under("pg-lease"));
    assert_eq!(log.hint("2b"), "no-lock", "the attempts had no lease");
}

#[test]
fn lease_with_unique_slot_guard_passes() {
    let mut log = script("m2@pg-lease+unique-slot", "pg-lease", &[Guard::UniqueSlot]);
    run_attempt(&mut log, 10, "A.1.1", 1);
    log.due(20, "B.1.1", 1).entered(21, "B.1.1").left(23, "B.1.1");
    log.settled(22, "B.1.1", 1, EffectAnswer::Rejected(Guard::UniqueSlot));
    log.finished(24, "B.1.1", 1, Outcome::Failed);
    assert_eq!(log.proved("2c"), ["m2"]);
}

/// When B enters its critical section, A may already have left without the log showing it yet. So the overlap is
/// uncertain.
#[test]
fn an_uncertain_overlap_does_not_count() {
    let mut log = script("m2@pg-lease", "pg-lease", &[]);
    log.due(10, "A.1.1", 1).entered(11, "A.1.1").due(20, "B.1.1", 1).entered(21, "B.1.1");
    assert_eq!(log.hint("2b"), "once");
}

#[test]
fn a_replica_that_has_skipped_cannot_take_its_turn() {
    let held_by_a = || {
        let mut log = Log::new("lesson/2/lock-by-hand", Setup::default());
        log.due(10, "A.1.1", 1).due(11, "B.1.1", 1).granted(20, "A.1.1", &[]);
        log
    };
    assert_eq!(held_by_a().hint("2e"), "under-way");
    assert_eq!(held_by_a().finished(30, "B.1.1", 1, Outcome::Skipped).hint("2e"), "too-late");
    assert_eq!(held_by_a().granted(30, "B.1.1", &[]).proved("2e"), ["done"]);
}
