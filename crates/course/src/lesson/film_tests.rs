//! Tests of what a scene concludes from a run and its film.

use film::{Beat, Change, Film, Moment, Show};

use crate::lesson::scene::{self, ExpectedEnding};
use crate::lesson::test_log::*;

fn under(strategy: &str) -> Log {
    Log::new("lesson/5/x", Setup { strategy: strategy.into(), ..Setup::default() })
}

fn film(log: &Log) -> Film {
    Film::of(&log.events).unwrap()
}

/// Adds an attempt at tick 1 that works and pays without asking anybody.
fn pays(log: &mut Log, ms: u64, attempt: &str, answer: EffectAnswer) {
    log.due(ms, attempt, 1).task(ms, attempt, TaskState::Due).task(ms + 1, attempt, TaskState::Running);
    log.entered(ms + 1, attempt).paying(ms + 2, attempt, 1).settled(ms + 3, attempt, 1, answer).left(ms + 4, attempt);
    log.task(ms + 5, attempt, TaskState::Executed).finished(ms + 5, attempt, 1, Outcome::Executed);
}

fn in_turn(second: EffectAnswer) -> Log {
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
    let beat = Beat {
        moment: Moment::Due,
        replica: "B".to_owned(),
        caption: "A has paid.".to_owned(),
        code: Vec::new(),
        run: None,
    };
    let whole = film(&in_turn(EffectAnswer::Accepted));
    let show = Show::starting_at(whole.clone(), &beat);
    assert_eq!(show.cuts[1].caption, beat.caption);
    assert!(show.frame(0, 1).unwrap().shows(Change::Due, "B"));
    assert_eq!(show.cuts.last(), Show::of(whole).cuts.last());

    let mut log = under("none");
    pays(&mut log, 10, "A.1.1", EffectAnswer::Accepted);
    assert_eq!(Show::starting_at(film(&log), &beat).cuts.len(), 1, "B may still get the tick");
    log.closed(600);
    assert_eq!(Show::starting_at(film(&log), &beat), Show::of(film(&log)));
}
