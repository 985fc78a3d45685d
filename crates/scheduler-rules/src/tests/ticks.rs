use std::collections::BTreeSet;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::*;
use crate::ticks::{SlotError, TickAssigner, parse_slot};

#[test]
fn a_slot_is_read_as_each_language_prints_it() {
    for text in [
        "1798761600",
        "1798761600.0",
        "1798761600000",
        "2027-01-01T00:00:00Z",
        "2027-01-01T00:00:00.000Z",
        "2027-01-01T00:00Z",
        "2027-01-01T00:00",
        "2027-01-01 01:00:00+01:00",
        "2027-01-01T01:00:00 01:00",
        "2027-01-01T01:00+01:00[Europe/Berlin]",
    ] {
        assert_eq!(parse_slot(text), Ok(START_MS), "{text}");
    }
    for text in ["", "7", "NaN", "inf", "undefined", "1798761600000000", "2027-01-01", "2027-01-0ü00:00"] {
        assert_eq!(parse_slot(text), Err(SlotError::NoTime), "{text}");
    }
}

#[test]
fn a_retry_keeps_its_tick_if_it_has_a_slot_or_a_key() {
    let mut ticks = TickAssigner::new(PROFILE);
    let mut tick = |slot, key, at_s| ticks.assign(slot, key, ms(at_s)).map(|(tick, _)| tick);
    assert_eq!(tick(Some("1798761610"), None, 35.0), Ok(ms(10.0)));
    assert_eq!([tick(None, Some("k"), 21.0), tick(None, Some("k"), 45.0)], [Ok(ms(20.0)), Ok(ms(20.0))]);
    assert_eq!([tick(None, None, 45.0), tick(None, None, 49.9)], [Ok(ms(40.0)), Ok(ms(50.0))]);
    assert_eq!(tick(Some("1798761660"), None, 52.5), Ok(ms(60.0)));
    assert_eq!(tick(Some("1798761660"), None, 50.0), Err(SlotError::InFuture(10_000)));
}

#[test]
fn without_alignment_two_spellings_of_a_slot_are_one_tick() {
    let mut ticks = TickAssigner::new(Profile { is_aligned: false, ..PROFILE });
    let first = ticks.assign(Some("1798761600"), None, ms(0.0));
    assert_eq!(ticks.assign(Some("2027-01-01T00:00:00Z"), None, ms(30.0)), first);
}

#[test]
fn slots_that_are_a_period_apart_are_two_ticks_whenever_they_arrive() {
    let mut ticks = TickAssigner::new(UNALIGNED);
    for slot_s in [10.0, 20.0, 0.0, 29.0] {
        assert_eq!(ticks.assign(Some(&ms(slot_s).to_string()), None, ms(30.0)).unwrap().0, ms(slot_s));
    }
}

#[test]
fn the_interval_after_a_slow_first_job_is_no_repeat_but_a_later_one_is() {
    for sends_time in [true, false] {
        let mut ticks = TickAssigner::new(UNALIGNED);
        let assigned = [(7.0, true), (10.0, true), (20.0, false), (23.0, false), (30.0, false)].map(
            |(at_s, newest_may_be_late)| {
                ticks.newest_may_be_late = newest_may_be_late;
                ticks.assign(sends_time.then(|| ms(at_s).to_string()).as_deref(), None, ms(at_s)).unwrap().0
            },
        );
        assert_eq!(assigned, [7.0, 10.0, 20.0, 20.0, 30.0].map(ms));
    }
}

/// Counts the ticks of calls at these times, for a job that counts from its previous run.
fn unaligned_ticks(mut times_s: Vec<f64>) -> usize {
    let mut ticks = TickAssigner::new(Profile { is_aligned: false, ..PROFILE });
    times_s.sort_by(f64::total_cmp);
    times_s.iter().map(|at_s| ticks.assign(None, None, ms(*at_s)).unwrap().0).collect::<BTreeSet<_>>().len()
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn no_text_makes_the_parser_panic(text in "[0-9TZ:+. \\[ü-]{0,30}") {
        _ = parse_slot(&text);
    }

    #[test]
    fn a_delayed_backlog_never_shares_a_tick(delays in prop::collection::vec(0.0..40.0f64, 1..10)) {
        let later = (1..).zip(&delays).map(|(nth, delay)| f64::from(nth) * 10.0 + delay);
        prop_assert_eq!(unaligned_ticks([0.0].into_iter().chain(later).collect()), delays.len() + 1);
    }

    #[test]
    fn two_replicas_that_send_the_current_time_share_ticks(phase in 0.0..10.0f64) {
        let mut ticks = TickAssigner::new(UNALIGNED);
        let times_ms = (0..4).flat_map(|nth| [0.0, phase].map(|after_s| ms(f64::from(nth) * 11.0 + after_s)));
        let assigned = times_ms.map(|at_ms| ticks.assign(Some(&at_ms.to_string()), None, at_ms).unwrap().0);
        prop_assert!(assigned.collect::<BTreeSet<_>>().len() <= 5);
    }

    #[test]
    fn two_replicas_without_a_lock_always_share_ticks(phase in 0.0..10.0f64) {
        let times = (0..4).flat_map(|nth| [f64::from(nth) * 11.0, f64::from(nth) * 11.0 + phase]);
        prop_assert!(unaligned_ticks(times.collect()) <= 5);
    }
}
