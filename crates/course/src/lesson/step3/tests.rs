use crate::lesson::test_log::*;

fn script(strategy: &str) -> Log {
    let setup = Setup { strategy: strategy.into(), ..Setup::default() };
    Log::new("lesson/3/look-then-take", setup)
}

const VARIANT: &str = "redis-set-nx/look-then-take";

fn nil() -> Reply {
    Reply::Redis(Param::Null)
}

fn ok() -> Reply {
    Reply::Redis(Param::Text("OK".to_owned()))
}

fn pass_all_states(log: &mut Log, ms: u64, attempt: &str) {
    use TaskState::{Acquiring, Due, Executed, Releasing, Running};
    for state in [Due, Acquiring, Running, Releasing, Executed] {
        log.task(ms, attempt, state);
    }
}

#[test]
fn a_complete_attempt_needs_a_successful_release() {
    let mut log = script(VARIANT);
    assert_eq!(log.hint("3a"), "not-fired");
    log.due(10, "A.1.1", 1);
    assert_eq!(log.hint("3a"), "under-way");
    pass_all_states(&mut log, 20, "A.1.1");
    log.finished(30, "A.1.1", 1, Outcome::Executed);
    assert_eq!(log.hint("3a"), "not-executed", "there was no release");
    log.command(25, "A.1.1", "release", Reply::Redis(Param::Int(0)));
    assert_eq!(log.hint("3a"), "not-executed", "the lock was no longer its own");
    log.command(26, "A.1.1", "release", Reply::Redis(Param::Int(1)));
    assert_eq!(log.proved("3a"), ["done"]);
}

#[test]
fn both_enter_when_both_checked_before_acquiring() {
    let mut log = script(VARIANT);
    log.due(10, "A.1.1", 1);
    assert_eq!(log.hint("3b"), "one-alone");
    log.due(11, "B.1.1", 1);
    assert_eq!(log.hint("3b"), "nobody-looked");
    log.command(20, "A.1.1", "look", nil()).command(21, "B.1.1", "look", nil());
    assert_eq!(log.hint("3b"), "both-looked");
    log.command(30, "A.1.1", "acquire", ok()).command(31, "B.1.1", "acquire", ok());
    log.entered(40, "A.1.1").entered(41, "B.1.1");
    // Both replicas stop at the gate before their payment, which proves that both are still in their critical
    // sections.
    log.add(
        42,
        by("A.1.1"),
        Kind::GateReached {
            attempt: id("A.1.1"),
            gate: domain::ids::Gate::Effect,
            text: String::new(),
            params: Vec::new(),
        },
    );
    log.add(
        43,
        by("B.1.1"),
        Kind::GateReached {
            attempt: id("B.1.1"),
            gate: domain::ids::Gate::Effect,
            text: String::new(),
            params: Vec::new(),
        },
    );
    log.store_reports(50, LockState::Held, Some("B.1.1"));
    assert_eq!(log.proved("3b"), ["done"]);
    let shown_at = log.check("3b").proved[0].event;
    let overlaps = |events: u64| Record::of(&log.events[..events as usize]).overlaps().len();
    assert_eq!(
        (overlaps(shown_at - 1), overlaps(shown_at)),
        (0, 1),
        "the linked event is the first at which the page shows the overlap"
    );
}

#[test]
fn checking_after_the_acquire_is_too_late() {
    let mut log = script(VARIANT);
    log.due(10, "A.1.1", 1).due(11, "B.1.1", 1).command(20, "A.1.1", "look", nil());
    log.command(21, "A.1.1", "acquire", ok());
    log.command(22, "B.1.1", "look", Reply::Redis(Param::Text("a".to_owned())));
    assert_eq!(log.hint("3b"), "too-late");
}

#[test]
fn a_fault_or_another_strategy_does_not_count() {
    let mut log = script(VARIANT);
    log.fault(5, 1, Fault::Pause { process: ProcessName::Replica("A".to_owned()) }, true);
    assert_eq!(log.hint("3b"), "fault");
    assert_eq!(script("redis-set-nx").hint("3b"), "other-lock");
    assert_eq!(script(VARIANT).hint("3c"), "other-lock");
}

#[test]
fn the_atomic_command_admits_one_replica() {
    let mut log = script("redis-set-nx");
    log.due(10, "A.1.1", 1).due(11, "B.1.1", 1);
    log.command(20, "A.1.1", "acquire", ok()).granted(21, "A.1.1", &[Endpoint::Redis(1)]).entered(22, "A.1.1");
    assert_eq!(log.hint("3c"), "not-both");
    log.command(23, "B.1.1", "acquire", nil()).finished(24, "B.1.1", 1, Outcome::Skipped);
    assert_eq!(log.hint("3c"), "not-closed");
    log.left(30, "A.1.1").finished(31, "A.1.1", 1, Outcome::Executed);
    assert_eq!(log.hint("3c"), "not-closed", "a late event may still arrive");
    log.store_reports(600, LockState::Free, None);
    assert_eq!(log.proved("3c"), ["done"]);
}

#[test]
fn sequential_attempts_do_not_count() {
    let mut log = script("redis-set-nx");
    log.due(10, "A.1.1", 1).due(11, "B.1.1", 1).command(20, "A.1.1", "acquire", ok());
    log.granted(21, "A.1.1", &[Endpoint::Redis(1)]).entered(22, "A.1.1").left(30, "A.1.1");
    log.finished(31, "A.1.1", 1, Outcome::Executed);
    log.command(40, "B.1.1", "acquire", ok()).granted(41, "B.1.1", &[Endpoint::Redis(1)]).entered(42, "B.1.1");
    log.left(50, "B.1.1").finished(51, "B.1.1", 1, Outcome::Executed).closed(60);
    assert_eq!(log.hint("3c"), "not-both");
}

#[test]
fn hint_says_at_once_when_both_can_no_longer_enter() {
    let mut log = script(VARIANT);
    log.due(10, "A.1.1", 1).due(11, "B.1.1", 1).command(20, "A.1.1", "look", nil());
    assert_eq!(log.hint("3b"), "nobody-looked");
    assert_eq!(log.command(30, "A.1.1", "acquire", ok()).hint("3b"), "too-late", "B has not looked yet");

    let mut log = script(VARIANT);
    log.due(10, "A.1.1", 1).due(11, "B.1.1", 1).command(20, "A.1.1", "look", nil()).command(21, "B.1.1", "look", nil());
    assert_eq!(log.command(30, "A.1.1", "acquire", ok()).entered(40, "A.1.1").hint("3b"), "both-looked");
    assert_eq!(log.left(50, "A.1.1").hint("3b"), "too-late", "A has left before B entered");
}
