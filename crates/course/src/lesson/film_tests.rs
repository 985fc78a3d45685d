//! Tests of what a scene concludes from a run and its film.

use film::{Animation, Film, FrameChange, SyncMoment, SyncPoint};

use crate::lesson::scene::{self, ExpectedEnding};
use crate::lesson::test_log::*;

fn under(strategy: &str) -> TestLog {
    TestLog::new("lesson/5/x", Setup { strategy: strategy.into(), ..Setup::default() })
}

fn film(log: &TestLog) -> Film {
    Film::of(&log.events).unwrap()
}

/// Adds an attempt at tick 1 that works and pays without asking anybody.
fn pays(log: &mut TestLog, ms: u64, attempt: &str, answer: EffectAnswer) {
    log.due(ms, attempt, 1).task(ms, attempt, TaskState::Due).task(ms + 1, attempt, TaskState::Running);
    log.entered(ms + 1, attempt).paying(ms + 2, attempt, 1).settled(ms + 3, attempt, 1, answer).left(ms + 4, attempt);
    log.task(ms + 5, attempt, TaskState::Executed).finished(ms + 5, attempt, 1, Outcome::Executed);
}

fn in_turn(second: EffectAnswer) -> TestLog {
    let mut log = under("none");
    pays(&mut log, 10, "A.1.1", EffectAnswer::Accepted);
    pays(&mut log, 500, "B.1.1", second);
    log.closed(600);
    log
}

#[test]
fn results_and_endings_count_the_payments_of_a_tick() {
    for (second, words, ending) in [
        (EffectAnswer::Accepted, "paid twice", ExpectedEnding::Twice),
        (EffectAnswer::Rejected(Guard::UniqueSlot), "paid once", ExpectedEnding::Once),
    ] {
        let log = in_turn(second);
        assert_eq!(scene::payments(&film(&log), &RunRecord::of(&log.events)).words, words);
        let all = [
            ExpectedEnding::Once,
            ExpectedEnding::Twice,
            ExpectedEnding::Missed,
            ExpectedEnding::Together,
            ExpectedEnding::Apart,
        ];
        assert_eq!(
            all.into_iter().filter(|one| one.holds(&film(&log), &RunRecord::of(&log.events))).collect::<Vec<_>>(),
            [ending, ExpectedEnding::Apart]
        );
    }
}

#[test]
fn a_scene_begins_at_its_beat_and_waits_for_it() {
    let sync_point = SyncPoint {
        moment: SyncMoment::Due,
        replica: "B".to_owned(),
        caption: "A has paid.".to_owned(),
        code: Vec::new(),
        run: None,
    };
    let whole = film(&in_turn(EffectAnswer::Accepted));
    let animation = Animation::starting_at(whole.clone(), &sync_point);
    assert_eq!(animation.steps[1].caption, sync_point.caption);
    assert!(animation.frame(0, 1).unwrap().shows(FrameChange::Due, "B"));
    assert_eq!(animation.steps.last(), Animation::of(whole).steps.last());

    let mut log = under("none");
    pays(&mut log, 10, "A.1.1", EffectAnswer::Accepted);
    assert_eq!(Animation::starting_at(film(&log), &sync_point).steps.len(), 1, "B may still get the tick");
    log.closed(600);
    assert_eq!(Animation::starting_at(film(&log), &sync_point), Animation::of(film(&log)));
}
