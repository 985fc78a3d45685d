//! Which items a tick must have, and the items of a poller.

use domain::application::JobPromise;

use super::*;
use crate::items::TickItems;
use crate::verdict::FindingKind;

/// A run in which A pays these items at 10 s, 20 s and so on.
fn paying(profile: Profile, trial: Trial, ticks: &[&[&'static str]]) -> History {
    let mut log = LogBuilder::up(profile, trial);
    for (items, tick_s) in ticks.iter().zip((1..).map(|nth| f64::from(nth) * 10.0)) {
        items.iter().for_each(|name| _ = log.item(name).on_time(&[tick_s]));
    }
    log.note(11.5, Note::Watching).note(11.5, Note::Healed).until(ticks.len() as f64 * 10.0 + 2.0)
}

#[test]
fn items_are_due_only_if_every_tick_of_the_healthy_run_pays_them() {
    const ABC: &[&str] = &["a", "b", "c"];
    let cases = [
        (&[ABC, ABC, ABC, ABC], ABC, 3),
        // The start and the end of the run can each cut a tick short.
        (&[&["c"], ABC, ABC, &["a"]], ABC, 3),
        (&[ABC, ABC, &["a", "b"], ABC], &[], 2),
        (&[ABC, ABC, ABC, &["d"]], &[], 3),
        (&[&["1", "2"], &["3", "4"], &["5", "6"], &["7", "8"]], &[], 2),
    ];
    for (ticks, due, count) in cases {
        let learnt = TickItems::of(&paying(PROFILE, Trial::Healthy, ticks));
        assert_eq!(
            (learnt.due, learnt.count),
            (due.iter().map(|name| (*name).to_owned()).collect(), count),
            "{ticks:?}"
        );
    }

    assert_eq!(TickItems::of(&paying(UNALIGNED, Trial::Healthy, cases[0].0)).due, ABC);
    assert_eq!(TickItems::of(&paying(UNALIGNED, Trial::Healthy, cases[4].0)), TickItems { due: Vec::new(), count: 2 });
}

#[test]
fn the_healthy_run_does_not_end_between_two_items() {
    const AB: &[&str] = &["a", "b"];
    let has_recovered = |last| paying(PROFILE, Trial::Healthy, &[AB, AB, AB, last]).has_recovered(ms(42.0));
    assert_eq!([has_recovered(&["a"]), has_recovered(AB)], [false, true]);
}

#[test]
fn items_that_vary_are_never_called_complete() {
    for trial in [Trial::Healthy, Trial::Pause] {
        let verdict = AppVerdict::of(&paying(PROFILE, trial, &[&["1"], &["2"], &["3"], &["4"]]));
        let text = verdict.sentences.concat() + &sentences(&[(trial, verdict.clone())].into()).concat();
        assert!(verdict.is_good() && text.contains("could not judge whether a tick was complete"), "{text}");
        assert!(!text.contains("was paid once") && !text.contains("exactly once"), "{text}");
    }
}

#[test]
fn with_a_promise_two_replicas_may_work_on_different_items() {
    for (promise, overlaps) in [(None, true), (Some(JobPromise::ExactlyOnce), false)] {
        let mut log = with_items(&["a", "b"], &[], &[20.0, 30.0]);
        log.profile.promise = promise;
        log.note(0.1, Note::Trial { trial: Trial::LongJob });
        log.job("A", 20.0, 20.0..45.0, JobEnd::Pays).job("B", 30.0, 30.0..31.0, JobEnd::Pays);
        assert_eq!(log.verdict().has(FindingKind::Overlap), overlaps);
    }
}

/// A poller that gets one item every 10 s, and pays those of these times.
fn poller(added_s: &[f64], paid_s: &[f64]) -> LogBuilder {
    const IDS: [&str; 8] = ["1", "2", "3", "4", "5", "6", "7", "8"];
    let mut log = LogBuilder::up(Profile { is_poller: true, ..PROFILE }, Trial::Pause).named(|_| TickNaming::Key);
    for &at_s in [10.0].iter().chain(added_s) {
        let id = IDS[at_s as usize / 10 - 1];
        let slot = Slot { schedule: item::schedule(Some(id)), fire_ms: ms(at_s) };
        log.events.push((at_s, Source::Runner, Kind::SlotFired { lock: slot.schedule.clone(), slot, to: Vec::new() }));
        if at_s == 10.0 || paid_s.contains(&at_s) {
            log.item(id).on_time(&[at_s]);
        }
    }
    log.note(11.5, Note::Watching).note(11.5, Note::Healed);
    log
}

#[test]
fn each_item_of_a_poller_is_paid_once_late_twice_or_never() {
    let without_third = || poller(&TICKS, &ticks_but(&[30.0]));
    assert_report_has(Trial::Pause, poller(&TICKS, &TICKS).verdict(), &["Each of 7 items was paid once"]);
    assert_report_has(Trial::Pause, without_third().verdict(), &["never paid", "item `3` of 00:00:30 was not run"]);

    let mut late = without_third();
    assert_eq!(late.item("3").job("B", 30.0, 45.0..46.0, JobEnd::Pays).verdict().summary(), "late");
    assert_eq!(late.job("A", 30.0, 47.0..48.0, JobEnd::Pays).verdict().summary(), "twice");
}

#[test]
fn an_item_that_is_paid_again_after_the_next_strike_counts_for_its_own() {
    let mut log = poller(&TICKS, &TICKS);
    log.strike(30.0, Strike::InJob, "A").strike(40.0, Strike::InJob, "B");
    log.item("3").job("A", 30.0, 45.0..46.0, JobEnd::Pays);

    assert_report_has(Trial::Pause, log.verdict(), &["item `3` of 00:00:30 was paid twice", "The fault had struck A"]);
}

#[test]
fn a_poller_is_not_blamed_for_items_that_were_never_added() {
    let with_gap = ticks_but(&[30.0]);
    assert_eq!(poller(&with_gap, &with_gap).verdict().summary(), "once");
    assert_eq!(poller(&[20.0], &[20.0]).verdict().summary(), "inconclusive");
    assert_eq!(poller(&TICKS, &[20.0]).verdict().summary(), "stopped");
}
