use super::*;
use crate::AtOnce;
use domain::event::{Source, WorkEnd};
use domain::ids::SinkName;

fn slot(n: i64) -> Slot {
    Slot { schedule: "s".to_owned(), fire_ms: n }
}

fn event(seq: u64, ms: u64, replica: &str, kind: Kind) -> Event {
    let source = Source::Replica { name: replica.to_owned(), incarnation: 1 };
    Event { seq, at_us: ms * 1000, until_us: None, source, kind }
}

fn finished(seq: u64, ms: u64, replica: &str, n: u32, outcome: Outcome) -> Event {
    let attempt = format!("{replica}.1.{n}").parse().unwrap();
    event(seq, ms, replica, Kind::Finished { attempt, slot: slot(n.into()), outcome, why: String::new().into() })
}

fn settled(seq: u64, ms: u64, n: i64) -> Event {
    let kind = Kind::EffectSettled {
        attempt: "A.1.1".parse().unwrap(),
        lock: "s".to_owned(),
        slot: slot(n),
        epoch: None,
        answer: EffectAnswer::Accepted,
        nth: 1,
    };
    Event { seq, at_us: ms * 1000, until_us: None, source: Source::Sink(SinkName::Bank), kind }
}

fn found(certain: bool, last: u64) -> Finding {
    Finding { events: vec![1, last], certain, from_us: 0, until_us: 0, text: format!("found {last}") }
}

fn only(expect: Expect, verdict: &Verdict, events: &[Event]) -> ExpectationResult {
    let mut checked = expect.check(verdict, events);
    assert_eq!(checked.len(), 1);
    checked.remove(0)
}

#[test]
fn no_expectations_give_no_results() {
    assert_eq!(Expect::default().check(&Verdict::default(), &[]), []);
}

#[test]
fn only_certain_findings_count_and_the_first_excess_is_named() {
    let verdict = Verdict { overlaps: vec![found(false, 5), found(true, 6), found(true, 7)], ..Verdict::default() };
    let at_most = |max| Expect { overlaps: Some(Bound { min: 0, max: Some(max) }), ..Expect::default() };
    let checked = only(at_most(1), &verdict, &[]);
    assert_eq!((checked.holds, checked.first_event), (false, Some(7)));
    assert_eq!((&checked.expected[..], &checked.observed[..]), ("at most 1", "2 (and 1 undecided): found 6"));
    assert!(only(at_most(3), &verdict, &[]).holds);
    let four = Expect { overlaps: Some(Bound::exactly(4)), ..Expect::default() };
    let checked = only(four, &verdict, &[]);
    assert_eq!((checked.holds, checked.first_event), (false, None), "a missing finding has no event");
}

#[test]
fn uncertain_findings_can_leave_an_expectation_undecided() {
    let verdict = Verdict { overlaps: vec![found(true, 5), found(false, 6)], ..Verdict::default() };
    for (bound, holds, undecided) in [
        (Bound::exactly(0), false, false),
        (Bound::exactly(1), false, true),
        (Bound::exactly(2), false, true),
        (Bound { min: 1, max: Some(2) }, true, false),
        (Bound { min: 3, max: None }, false, false),
    ] {
        let checked = only(Expect { overlaps: Some(bound), ..Expect::default() }, &verdict, &[]);
        assert_eq!((checked.holds, checked.undecided), (holds, undecided), "{bound}");
    }
}

#[test]
fn the_second_effect_of_a_slot_is_found_by_time() {
    let events = [settled(1, 50, 1), settled(2, 10, 2), settled(3, 20, 1)];
    let verdict = Verdict { effects_per_slot: BTreeMap::from([(slot(1), 2), (slot(2), 1)]), ..Verdict::default() };
    let expect = Expect { effects_per_slot: Some(Bound::exactly(1)), ..Expect::default() };
    let checked = only(expect, &verdict, &events);
    assert_eq!((checked.holds, checked.first_event, &checked.observed[..]), (false, Some(1), "2"));
}

#[test]
fn every_takeover_must_be_within_the_bound_and_there_must_be_one() {
    let expect = |max| Expect { takeover_ms: Some(Bound { min: 0, max: Some(max) }), ..Expect::default() };
    let holds = |takeover_ms: &[Option<u64>], max| {
        let verdict = Verdict { takeover_ms: takeover_ms.to_vec(), ..Verdict::default() };
        only(expect(max), &verdict, &[]).holds
    };
    assert!(holds(&[Some(10), Some(100)], 100));
    assert!(!holds(&[Some(10), Some(101)], 100));
    assert!(!holds(&[Some(10), None], 100));
    assert!(!holds(&[], 100));
}

#[test]
fn wrong_outcomes_name_the_attempt_that_differs() {
    let events = [finished(1, 10, "A", 1, Outcome::Executed), finished(2, 20, "A", 2, Outcome::Lost)];
    let verdict = Verdict {
        outcomes: BTreeMap::from([("A".to_owned(), vec![Outcome::Executed, Outcome::Lost])]),
        ..Verdict::default()
    };
    let expect = |replica: &str, outcomes: &[Outcome]| Expect {
        outcomes: BTreeMap::from([(replica.to_owned(), outcomes.to_vec())]),
        ..Expect::default()
    };
    assert!(only(expect("A", &[Outcome::Executed, Outcome::Lost]), &verdict, &events).holds);
    let checked = only(expect("A", &[Outcome::Executed, Outcome::Executed]), &verdict, &events);
    assert_eq!((checked.holds, checked.first_event), (false, Some(2)));
    let checked = only(expect("A", &[Outcome::Executed]), &verdict, &events);
    assert_eq!((checked.holds, checked.first_event), (false, Some(2)), "one more than expected");
    let checked = only(expect("B", &[Outcome::Skipped]), &verdict, &events);
    assert_eq!((checked.holds, &checked.observed[..]), (false, "none"));
}

#[test]
fn a_missed_slot_names_the_event_that_fired_it() {
    let due = Kind::SlotDue { attempt: "A.1.1".parse().unwrap(), slot: slot(4), lock: "s".to_owned(), by_timer: true };
    let verdict = Verdict { missed_slots: vec![slot(4)], ..Verdict::default() };
    let expect = Expect { missed_slots: Some(Bound::exactly(0)), ..Expect::default() };
    assert_eq!(only(expect, &verdict, &[event(9, 1, "A", due)]).first_event, Some(9));
}

#[test]
fn a_count_of_missed_slots_that_was_cut_is_a_lower_bound() {
    let verdict = Verdict { missed_slots: vec![slot(1), slot(2)], has_unlisted_slots: true, ..Verdict::default() };
    let check = |min, max| {
        let checked = only(Expect { missed_slots: Some(Bound { min, max }), ..Expect::default() }, &verdict, &[]);
        assert_eq!(checked.observed, "at least 2");
        (checked.holds, checked.undecided)
    };
    assert_eq!([check(2, None), check(0, Some(1))], [(true, false), (false, false)]);
    assert_eq!([check(2, Some(2)), check(3, None)], [(false, true); 2]);
}

#[test]
fn events_are_counted_and_must_happen_within_the_time() {
    let ended = |seq, ms, replica: &str| {
        let attempt = format!("{replica}.1.1").parse().unwrap();
        event(seq, ms, replica, Kind::WorkEnded { attempt, how: WorkEnd::Done })
    };
    let events = [ended(1, 10, "A"), ended(2, 25, "B"), ended(3, 15, "A")];
    let expect = |replica: Option<&str>, count, within_ms| {
        let fields = BTreeMap::from([("how".to_owned(), "done".into())]);
        let event = EventPattern { kind: "work_ended".to_owned(), replica: replica.map(str::to_owned), fields };
        Expect { event: vec![ExpectEvent { event, count, within_ms, at_once: None }], ..Expect::default() }
    };
    let check = |expect| only(expect, &Verdict::default(), &events);
    assert!(check(expect(Some("A"), Bound::exactly(2), Some(5))).holds);
    let checked = check(expect(Some("A"), Bound::exactly(1), None));
    assert_eq!((checked.holds, checked.first_event), (false, Some(3)));
    assert_eq!(checked.what, "event work_ended of A with how = \"done\"");
    let checked = check(expect(None, Bound { min: 1, max: None }, Some(14)));
    assert_eq!((checked.holds, checked.first_event), (false, Some(2)));
    assert_eq!((&checked.expected[..], &checked.observed[..]), ("at least 1 within 14 ms", "3 within 15 ms"));
}

#[test]
fn the_largest_group_counts_and_its_first_excess_is_named() {
    let ready = |seq, ms| event(seq, ms, "A", Kind::Ready);
    let events = [ready(1, 0), ready(2, 20), ready(3, 24), ready(4, 29), ready(5, 30)];
    let check = |ms, min, max| {
        let event = EventPattern { kind: "ready".to_owned(), replica: None, fields: BTreeMap::new() };
        let at_once = Some(AtOnce { ms, by: None, count: Bound { min, max } });
        let count = Bound { min: 1, max: None };
        let expect =
            Expect { event: vec![ExpectEvent { event, count, within_ms: None, at_once }], ..Expect::default() };
        only(expect, &Verdict::default(), &events)
    };
    assert!(check(10, 3, Some(3)).holds, "20, 24 and 29, or 24, 29 and 30");
    let checked = check(10, 0, Some(2));
    assert_eq!((checked.holds, checked.first_event.is_some()), (false, true));
    assert_eq!(
        (&checked.expected[..], &checked.observed[..]),
        ("at least 1, at most 2 of them within any 10 ms", "5, 3 within 10 ms")
    );
    assert_eq!(check(11, 0, Some(3)).first_event, Some(5));
    assert!(!check(10, 4, None).holds);
}

#[test]
fn groups_can_use_the_time_in_a_field() {
    let moved = |seq, ms, timer_ms| {
        let text = |word: &str| word.to_owned();
        let (schedule, from, on, to) = (text("s"), text("acquiring"), text("busy"), text("waiting"));
        event(seq, ms, "A", Kind::Strategy { attempt: None, schedule, from, on, to, timer_ms })
    };
    // All four events have the same timestamp, but the check groups them by `timer_ms`. Only 50 and 59 are less
    // than 10 ms apart. One event has no `timer_ms`.
    let events = [moved(1, 0, Some(50)), moved(2, 0, None), moved(3, 0, Some(70)), moved(4, 0, Some(59))];
    let check = |most| {
        let event = EventPattern { kind: "strategy".to_owned(), replica: None, fields: BTreeMap::new() };
        let at_once =
            Some(AtOnce { ms: 10, by: Some("timer_ms".to_owned()), count: Bound { min: 0, max: Some(most) } });
        let count = Bound { min: 1, max: None };
        let expect =
            Expect { event: vec![ExpectEvent { event, count, within_ms: None, at_once }], ..Expect::default() };
        only(expect, &Verdict::default(), &events)
    };
    assert!(check(2).holds);
    let checked = check(1);
    assert_eq!((checked.holds, checked.first_event), (false, Some(4)));
    assert_eq!(checked.observed, "4, 2 within 10 ms by timer_ms");
}

#[test]
fn a_missing_event_names_the_most_similar_one() {
    let events = [finished(1, 5, "B", 1, Outcome::Skipped), finished(2, 9, "A", 1, Outcome::Executed)];
    let expected = |replica: &str, outcome: &str| ExpectEvent {
        event: EventPattern {
            kind: "finished".to_owned(),
            replica: Some(replica.to_owned()),
            fields: [("outcome".to_owned(), outcome.into())].into(),
        },
        count: Bound { min: 1, max: None },
        within_ms: None,
        at_once: None,
    };
    let checked = check_events(&expected("A", "executed"), &events);
    assert_eq!((checked.holds, &checked.observed[..]), (true, "1"));
    let checked = check_events(&expected("B", "lost"), &events);
    assert_eq!(
        checked.observed,
        "0; nearest is event 1: 0.000 s into the run, B finished the tick s (1970-01-01 00:00:00.001 UTC) as \
         skipped; it has outcome = \"skipped\""
    );
    let none = check_events(&expected("B", "lost"), &[]);
    assert_eq!(none.observed, "0; the log has no other event of kind `finished`");
}
