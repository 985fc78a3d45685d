use domain::event::{Event, Kind, Source};
use domain::ids::Slot;
use domain::judge::Verdict;
use domain::outcome::TickResult;
use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use super::duration::{DurationError, for_shedlock, read};
use super::plan::{MAX_RENEWALS, MAX_TICKS, PlannedEvent};
use super::*;

/// The default form with some changes, written as `late=30s at_most=1h`.
fn form(changes: &str) -> TimesForm {
    let mut form = TimesForm::from(Times::default());
    for (name, text) in changes.split_whitespace().map(|change| change.split_once('=').unwrap()) {
        match TimesField::ALL.into_iter().find(|field| field.name() == name) {
            Some(field) => form.set(field, text),
            None => form.is_renewed = true,
        }
    }
    form
}

fn times(changes: &str) -> Times {
    form(changes).read().unwrap()
}

#[test]
fn lengths_of_time_are_read_as_people_type_them() {
    let lengths = [
        ("90s", 90),
        ("10 min", 600),
        ("1h30m", 5400),
        ("1 h 30 min", 5400),
        ("1.5 Hours", 5400),
        ("PT10M", 600),
        ("pt1m30s", 90),
        ("P1DT1H", 90_000),
        ("10M", 600),
        ("1 week", 604_800),
        ("30000ms", 30),
        ("“PT30S”\r\n", 30),
        ("10\u{a0}min", 600),
        ("0", 0),
        ("daily", 86_400),
        ("@Weekly", 604_800),
        ("monthly", 28 * 86_400),
        ("1 month", 28 * 86_400),
    ];
    for (text, seconds) in lengths {
        assert_eq!(read(text), Ok(seconds * SECOND), "{text}");
    }
    let mistakes = [
        (" ", DurationError::Empty),
        ("90", DurationError::NoUnit),
        ("-5m", DurationError::Negative),
        ("P10M", DurationError::Months),
        ("PT", DurationError::Other),
        ("1h30", DurationError::Other),
        ("1,5h", DurationError::Other),
        ("1.2.3s", DurationError::Other),
        ("min", DurationError::Other),
    ];
    for (text, why) in mistakes {
        assert_eq!(read(text), Err(why), "{text}");
    }
}

#[test]
fn a_value_that_cannot_be_played_gets_its_reason_at_its_field() {
    for (changes, field, reason) in [
        ("at_least=15m", TimesField::AtLeast, "ShedLock throws"),
        ("at_least=0 at_most=29s renew=on", TimesField::AtMost, "shorter than 30 s"),
        ("at_most=-1m", TimesField::AtMost, "ShedLock refuses a negative"),
        ("at_most=30000", TimesField::AtMost, "as milliseconds"),
        ("at_most=9999999999999d", TimesField::AtMost, "to 62 days"),
        ("period=900ms", TimesField::Period, "from 1 s to 31 days"),
        ("period=1year", TimesField::Period, "from 1 s to 31 days"),
        ("slowest=1m", TimesField::Slowest, "3 min"),
        ("late=15m", TimesField::Late, "below 15 min"),
    ] {
        let problems = form(changes).read().unwrap_err();
        assert!(matches!(&problems[..], [only] if only.field == field && only.text.contains(reason)), "{problems:?}");
    }
    assert!(form("at_least=15m at_most=what").read_job().is_ok());
}

#[test]
fn the_code_has_one_unit_for_each_time() {
    let renewed = times("at_least=90s at_most=1h30m renew=on");
    let annotation = code::annotation(&renewed);
    assert!(annotation.contains(r#"lockAtLeastFor = "90s", lockAtMostFor = "90m""#), "{annotation}");
    assert!(annotation.contains("KeepAliveLockProvider") && !code::annotation(&Times::default()).contains("KeepAlive"));
    assert!(code::renewal_files(&renewed)[0].text.contains("new KeepAliveLockProvider("));
    assert!(code::renewal_files(&Times::default()).is_empty());
    let key = code::redis_key(&renewed);
    assert!(["NX PX 5400000", "every 45 min", "90000 ms"].iter().all(|part| key.contains(part)), "{key}");
}

#[test]
fn the_sentence_names_the_number_behind_the_result() {
    for (case, changes, says) in [
        (
            TimesCase::Ordinary,
            "period=1m usual=2s at_least=1m",
            "`lockAtLeastFor` keeps the lock for 1 min, so after a start",
        ),
        (TimesCase::Ordinary, "period=1m usual=2s at_least=150s", "longer than the period of 1 min"),
        (TimesCase::LateTimer, "at_least=0", "Without `lockAtLeastFor`"),
        (TimesCase::LateTimer, "at_least=30s", "exactly 30 s"),
        (TimesCase::LateTimer, "at_least=10s", "for only 10 s"),
        (TimesCase::Slowest, "", "`lockAtMostFor` ends the lock after 14 min"),
        (TimesCase::Slowest, "period=1h", "an overlap only because no tick comes"),
        (TimesCase::Slowest, "slowest=14m", "exactly the 14 min"),
        (TimesCase::Slowest, "slowest=14m renew=on", "The renewals extend"),
        (TimesCase::Slowest, "slowest=15m at_most=15m", "goes on without the lock"),
        (TimesCase::Slowest, "renew=on", "for the 20 min that it takes"),
        (TimesCase::Crash, "at_most=40m", "costs 2 more ticks"),
    ] {
        let plan = RunPlan::new(case, times(changes));
        let cause = plan.cause(plan.expected_findings);
        assert!(cause.contains(says), "{changes}: {cause}");
    }
}

#[test]
fn the_late_timer_follows_a_renewed_run_where_that_frees_the_lock_early() {
    let plan = |changes: &str| {
        RunPlan::new(TimesCase::LateTimer, times(&format!("period=1m usual=1s late=23s at_most=30s {changes}")))
    };
    let early = plan("slowest=18s at_least=30s renew=on");
    assert!(early.title().ends_with("A’s run takes 16 s") && early.expected_findings.paid_twice > 0, "{early:?}");
    assert!(early.cause(early.expected_findings).contains("drops the minimum of 30 s"));

    for harmless in ["slowest=18s at_least=30s", "slowest=15s at_least=30s renew=on"] {
        assert_eq!(plan(harmless).expected_findings.paid_twice, 0, "{harmless}");
    }
}

#[test]
fn a_lock_that_is_free_at_once_is_not_said_to_keep_the_next_tick_out() {
    let times = times("period=30s usual=2s slowest=5s late=29s at_least=0s at_most=20s");
    assert_eq!(RunPlan::new(TimesCase::LateTimer, times).notes(), Vec::<String>::new());
}

#[test]
fn short_times_are_scaled_or_rounded_and_the_run_says_so() {
    for (changes, factor, note) in [
        ("period=1s usual=200ms slowest=1s late=100ms at_least=500ms at_most=1s", 10, "10 times as long"),
        ("usual=400ms", 1, "up to whole seconds"),
        ("late=300ms at_least=500ms", 10, "10 times as long"),
    ] {
        let plan = RunPlan::new(TimesCase::LateTimer, times(changes));
        assert!(plan.factor == factor && plan.notes()[0].contains(note), "{plan:?}");
        assert_eq!(plan.expected_findings.paid_twice, 0, "{changes}");
    }
}

#[test]
fn a_minimum_that_does_not_fit_into_the_shortest_day_gets_a_warning() {
    assert!(times("period=daily at_least=23h at_most=23h").short_day_warning().unwrap().contains("only 23 h"));
    assert_eq!(times("period=daily at_least=22h at_most=23h").short_day_warning(), None);
    assert_eq!(times("period=15m at_least=14m").short_day_warning(), None);
}

#[test]
fn an_unexpected_run_is_discarded_only_if_its_timestamps_are_late() {
    let plan = RunPlan::new(TimesCase::LateTimer, times("late=30s"));
    let slot = Slot { schedule: "job".to_owned(), fire_ms: 0 };
    let tick = Kind::SlotFired { slot: slot.clone(), lock: "job".into(), to: Vec::new() };
    let unpaid = TickResult { slot, outcome: None, notes: [].into(), payments: Vec::new(), is_over: true };
    let verdict = Verdict { ticks: vec![unpaid], ..Verdict::default() };

    let findings = |skipped_ms, real_ms: u64| {
        let kinds = [(0, tick.clone()), (10, Kind::TimeRepeated { ms: skipped_ms }), (real_ms, tick.clone())];
        let event = |(ms, kind)| Event { seq: 0, at_us: ms * 1000, until_us: None, source: Source::Runner, kind };
        plan.findings(&kinds.map(event), &verdict)
    };
    assert!(findings(29_990, 20).is_some_and(|findings| findings.is_first_lost));
    assert_eq!(findings(30_400, 20), None, "the tick came late");
    assert_eq!(findings(29_500, 500), None, "the run stood still");
}

#[test]
fn the_suggested_times_leave_wide_margins_and_renew_a_long_run() {
    let suggested = |changes| {
        let Times { at_least_ms, at_most_ms, is_renewed, .. } = Suggestion::new(times(changes), None).times;
        format!("{} {} {is_renewed}", for_shedlock(at_least_ms), for_shedlock(at_most_ms))
    };
    assert_eq!(suggested("period=1d usual=5s slowest=10s late=5s"), "5m 10m false");
    assert_eq!(suggested("period=1d usual=5m slowest=40m late=5s"), "5m 10m true");
    assert_eq!(suggested("period=1m usual=12s slowest=1m late=2s"), "15s 55s true");
    assert_eq!(suggested("period=1s usual=100ms slowest=200ms late=100ms"), "200ms 700ms false");
    assert_eq!(suggested(""), "3m 6m true");
    assert_eq!([10, 60, 900].map(|seconds| interval_late_ms(seconds * SECOND) / SECOND), [7, 50, 780]);
}

#[test]
fn a_timer_that_no_minimum_covers_leads_to_the_done_mark() {
    let job = times("period=1m usual=5s slowest=10s late=30s");
    let Suggestion { times, reasons, .. } = Suggestion::new(job, None);
    assert!(reasons[0].contains("can cost the next tick") && reasons[0].contains("done mark"), "{reasons:?}");
    assert_eq!(RunPlan::new(TimesCase::Ordinary, times).expected_findings.skipped, 1);
}

/// Often a slider's value or one second off it, because those are the values that tie.
fn any_times() -> impl Strategy<Value = Times> {
    let value = |field: TimesField| {
        let less_ms = prop_oneof![6 => Just(0), 2 => (0..3_u64).prop_map(|count| count * SECOND), 1 => 0..SECOND];
        (proptest::sample::select(field.slider_values_ms()), less_ms).prop_map(move |(ms, less_ms)| {
            let shorter_ms = ms.saturating_sub(less_ms);
            if field.read(&span(shorter_ms)).is_ok() { shorter_ms } else { ms }
        })
    };
    (TimesField::ALL.map(value), any::<bool>()).prop_map(
        |([period_ms, one, other, late_ms, lock, other_lock], renews)| {
            let at_most_ms = lock.max(other_lock);
            Times {
                period_ms,
                usual_ms: one.min(other),
                slowest_ms: one.max(other),
                late_ms: if late_ms < period_ms { late_ms } else { period_ms * 9 / 10 },
                at_least_ms: lock.min(other_lock),
                at_most_ms,
                is_renewed: renews && at_most_ms >= SHORTEST_RENEWED_MS,
            }
        },
    )
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 2000, rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn a_formatted_duration_is_read_back(seconds in 0..=7 * DAY / SECOND) {
        let ms = seconds * SECOND;
        prop_assert_eq!((read(&span(ms)), read(&for_shedlock(ms))), (Ok(ms), Ok(ms)));
        prop_assert!(for_shedlock(ms).trim_end_matches(['h', 'm', 's']).parse::<u64>().is_ok());
    }

    #[test]
    fn no_text_makes_a_field_panic(text in "[-0-9. PTptdhmsé“]{0,12}|\\PC{0,50}") {
        _ = TimesField::AtMost.read(&text);
    }

    #[test]
    fn every_plan_stays_within_its_limits_and_never_ties(times in any_times()) {
        prop_assert_eq!(TimesForm::from(times).read(), Ok(times));
        for plan in TimesCase::ALL.map(|case| RunPlan::new(case, times)) {
            let ticks: Vec<u64> = plan.events.iter().filter(|(_, what)| matches!(what, PlannedEvent::Tick(_))).map(|(ms, _)| *ms).collect();
            prop_assert!(ticks.len() as u64 <= MAX_TICKS && plan.events.is_sorted_by_key(|(ms, _)| *ms), "{plan:?}");
            prop_assert!(ticks[1..].iter().all(|ms| ms.abs_diff(plan.first_lock_end_ms) >= 500), "{plan:?}");
            prop_assert!(plan.case == TimesCase::LateTimer || ticks.last() > Some(&plan.first_lock_end_ms), "{plan:?}");
            let scenario = plan.scenario();
            prop_assert!(scenario.steps.len() < 150 && scenario.setup.check_minimum().is_ok(), "{plan:?}");
            if times.is_renewed && plan.case != TimesCase::LateTimer {
                let renewals = |replica, work_ms: u64| work_ms / (scenario.setup.of_replica(replica).lease_ms / 2);
                let of_a = if plan.case == TimesCase::Crash { plan.events[1].0 - ticks[0] } else { plan.work_ms[0] };
                let runs_of_b = ticks.iter().filter(|ms| **ms > plan.first_lock_end_ms).count() as u64;
                prop_assert!(renewals("A", of_a) + runs_of_b * renewals("B", plan.work_ms[1]) <= MAX_RENEWALS, "{plan:?}");
            }
        }
    }

    #[test]
    fn suggested_times_keep_the_rules(present in any_times(), is_known in any::<bool>()) {
        let Suggestion { times, reasons, fixed } = Suggestion::new(present, is_known.then_some(present));
        let said = reasons.join(" ");
        let runs = |times| TimesCase::ALL.map(|case| RunPlan::new(case, times).expected_findings);
        let [ordinary, late, slowest, crash] = runs(times);

        // The form refuses whatever makes ShedLock throw.
        prop_assert_eq!(TimesForm::from(times).read(), Ok(times));
        prop_assert!(fixed.is_none_or(|fixed| TimesForm::from(fixed).read().is_ok() && fixed.at_most_ms > fixed.slowest_ms));
        prop_assert_eq!(code::renewal_files(&times).is_empty(), !times.is_renewed);

        prop_assert!(times.is_renewed || times.at_most_ms > times.slowest_ms, "{times:?}");
        prop_assert!(!ordinary.overlaps && !slowest.overlaps && late.paid_twice == 0, "{times:?}: {said}");
        if times != present {
            prop_assert_eq!(times.minimum_passes(), !said.contains("done mark"), "{:?}: {}", times, said);
            prop_assert_eq!(crash.skipped > 0, reasons[1].contains("a crash can cost") || reasons[1].contains("a crash still"));
        }

        if is_known {
            prop_assert!(!present.minimum_passes() || times.at_least_ms >= present.at_least_ms, "{times:?}");
            let is_worse = runs(times).iter().zip(runs(present)).any(|(new, old)| new.skipped > old.skipped);
            prop_assert_eq!(is_worse, said.contains("In return, "), "{:?}: {}", times, said);
        }
    }
}
