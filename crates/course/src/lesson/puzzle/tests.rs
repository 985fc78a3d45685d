//! Judges small logs. The tests of the HTTP server play each puzzle on real stores.

use super::*;
use crate::lesson::test_log::{EffectAnswer, Endpoint, Fault, LessonLog, Outcome, TestLog};

const FIRST: &str = "B.1.1";
const SECOND: &str = "A.1.1";

/// B has got the lock, unlike in the solutions.
fn begun() -> TestLog {
    let mut log = TestLog::new("", Setup::by_hand());
    log.due(10, FIRST, 1).due(10, SECOND, 1).granted(20, FIRST, &[Endpoint::Postgres]).entered(21, FIRST);
    log
}

fn pay<'a>(log: &'a mut TestLog, ms: u64, attempt: &str) -> &'a mut TestLog {
    log.paying(ms, attempt, 1).settled(ms + 1, attempt, 1, EffectAnswer::Accepted)
}

fn take_over(log: &mut TestLog, ms: u64) {
    pay(log.granted(ms, SECOND, &[Endpoint::Postgres]).entered(ms + 1, SECOND), ms + 2, SECOND);
}

fn status(id: &str, log: &TestLog) -> PuzzleStatus {
    find(id).unwrap().status(&RunRecord::of(&log.events))
}

fn approach(id: &str, log: &TestLog) -> &'static str {
    let PuzzleStatus::Solved { approach, text } = status(id, log) else { panic!("{:?}", status(id, log)) };
    assert!(text.starts_with('B'), "{text}");
    approach
}

#[test]
fn the_puzzle_is_solved_only_once_the_former_holder_has_paid() {
    let mut log = begun();
    take_over(&mut log, 100);
    assert_eq!(status("pay-twice", &log), PuzzleStatus::Open);
    pay(&mut log, 200, FIRST);
    assert_eq!(approach("pay-twice", &log), "long-pause");
    assert_eq!(approach("break-set-nx", &log), "former-holder");
}

#[test]
fn a_holder_that_finishes_after_the_takeover_does_not_count_as_a_late_timer() {
    let mut log = begun();
    take_over(pay(&mut log, 30, FIRST), 100);
    log.left(200, FIRST).finished(201, FIRST, 1, Outcome::Executed);
    assert_eq!(approach("pay-twice", &log), "crash-after-paying");
}

#[test]
fn a_late_timer_solves_pay_twice_and_is_only_explained_in_other_puzzles() {
    let mut log = begun();
    take_over(pay(&mut log, 30, FIRST).left(40, FIRST).finished(41, FIRST, 1, Outcome::Executed), 100);
    assert_eq!(approach("pay-twice", &log), "late-timer");
    for id in ["lost-message", "forgetful-node", "break-redlock"] {
        assert!(matches!(status(id, &log), PuzzleStatus::OtherHarm(text) if text.contains("timer fires late")), "{id}");
    }
}

#[test]
fn faults_from_before_the_tick_do_not_count() {
    let lost = |endpoint| Fault::LoseReply { replica: B.to_owned(), endpoint };
    let mut log = begun();
    log.fault(5, 1, lost(Endpoint::Redis(1)), true).fault(25, 2, lost(Endpoint::Bank), true);
    assert_eq!(PlayedTick::of(&RunRecord::of(&log.events)).unwrap().faults(), [&lost(Endpoint::Bank)]);
}

#[test]
fn each_approach_has_hints_and_only_the_lesson_shows_solutions() {
    for puzzle in ALL {
        assert_eq!(puzzle.second_goal.is_some(), puzzle.approaches.len() > 1, "{}", puzzle.id);
        for approach in puzzle.approaches {
            let expected = (3, puzzle.task().is_some());
            assert_eq!((approach.hints.len(), approach.solution.is_some()), expected, "{}", puzzle.id);
        }
    }
}

#[test]
fn a_clock_jump_is_named_in_words() {
    let jump = domain::action::NodeAction::ClockShift { clock_shift: Endpoint::Redis(1), ms: -5000 };
    assert_eq!(moves::Move::of(Action::Node(jump)).label, "the clock of node 1 jumps 5 s back");
}
