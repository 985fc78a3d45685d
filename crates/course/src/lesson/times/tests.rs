use domain::action::Action;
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
        ("at_most=25h", TimesField::AtMost, "from 1 s to 1 day"),
        ("at_most=9999999999999d", TimesField::AtMost, "from 1 s to 1 day"),
        ("at_least=500ms", TimesField::AtLeast, "write 1 s"),
        ("period=9s", TimesField::Period, "from 10 s to 7 days"),
        ("period=30d", TimesField::Period, "`7 days` for any longer period"),
        ("period=1month", TimesField::Period, "`7 days` for any longer period"),
        ("at_most=1year", TimesField::AtMost, "from 1 s to 1 day"),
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
fn the_early_release_is_named_only_where_a_renewed_run_can_end_before_the_minimum() {
    let says = |changes: &str| times(&format!("usual=1s at_most=30s {changes}")).early_release();
    assert!(says("slowest=17s at_least=28s renew=on").unwrap().contains("between 15 s and 28 s"));
    for harmless in
        ["slowest=17s at_least=28s", "slowest=15s at_least=28s renew=on", "slowest=1h at_least=15s renew=on"]
    {
        assert_eq!(says(harmless), None, "{harmless}");
    }
}

#[test]
fn a_fixed_lease_is_suggested_where_one_suits_and_renewal_where_none_does() {
    let suggested = |changes| {
        let Suggestion { times, fixed, .. } = Suggestion::for_job(times(changes));
        (
            for_shedlock(times.at_least_ms),
            for_shedlock(times.at_most_ms),
            fixed.map(|fixed| for_shedlock(fixed.at_most_ms)),
        )
    };
    assert_eq!(suggested("period=1d usual=5s slowest=1m"), ("1m".into(), "3m".into(), None));
    assert_eq!(suggested("slowest=10m"), ("1m".into(), "14m".into(), None));
    assert_eq!(suggested("slowest=5m late=13m"), ("14m".into(), "14m".into(), None));
    assert_eq!([10, 60, 900].map(|seconds| interval_late_ms(seconds * SECOND) / SECOND), [7, 50, 780]);
    assert_eq!(suggested(""), ("1m".into(), "2m".into(), Some("30m".into())));
    assert!(Suggestion::for_job(Times::default()).reasons[1].starts_with("No fixed lease suits both"));
}

/// Often a slider's value or one second off it, because those are the values that tie.
fn any_times() -> impl Strategy<Value = Times> {
    let value = |field: TimesField| {
        (proptest::sample::select(field.slider_values_ms()), prop_oneof![3 => Just(0), 1 => 0..3 * SECOND]).prop_map(
            move |(ms, less_ms)| (ms.saturating_sub(less_ms) / SECOND * SECOND).max(field.slider_values_ms()[0]),
        )
    };
    (TimesField::ALL.map(value), any::<bool>()).prop_map(
        |([period_ms, one, other, late_ms, lock, other_lock], renews)| {
            let at_most_ms = lock.max(other_lock);
            Times {
                period_ms,
                usual_ms: one.min(other),
                slowest_ms: one.max(other),
                late_ms: late_ms.min(period_ms - SECOND),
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
        prop_assert_eq!((read(&words(ms)), read(&for_shedlock(ms))), (Ok(ms), Ok(ms)));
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
            let passes = scenario.steps.iter().filter_map(|step| if let Action::PassTime { ms } = step.action { Some(ms) } else { None });
            prop_assert!(passes.max() <= Some(DAY));
            if times.is_renewed && plan.case != TimesCase::LateTimer {
                let renewals = |replica, work_ms: u64| work_ms / (scenario.setup.of_replica(replica).lease_ms / 2);
                let of_a = if plan.case == TimesCase::Crash { plan.events[1].0 - ticks[0] } else { plan.work_ms[0] };
                let runs_of_b = ticks.iter().filter(|ms| **ms > plan.first_lock_end_ms).count() as u64;
                prop_assert!(renewals("A", of_a) + runs_of_b * renewals("B", plan.work_ms[1]) <= MAX_RENEWALS, "{plan:?}");
            }
        }
    }

    #[test]
    fn suggested_times_do_what_their_reasons_say(job in any_times()) {
        let Suggestion { times, reasons, fixed } = Suggestion::for_job(job);
        prop_assert_eq!(TimesForm::from(times).read(), Ok(times));
        prop_assert!(fixed.is_none_or(|fixed| TimesForm::from(fixed).read().is_ok()));
        let [ordinary, late, slowest, crash] = TimesCase::ALL.map(|case| RunPlan::new(case, times).expected_findings);
        prop_assert!(!ordinary.overlaps && !slowest.overlaps);
        prop_assert_eq!(late.paid_twice == 0, reasons[0].contains("which outlasts"), "{}", reasons[0]);
        prop_assert_eq!(slowest.skipped > 0, reasons[1].contains("is skipped"), "{}", reasons[1]);
        prop_assert!(times.early_release().is_none() || times.at_most_ms == DAY);
        prop_assert_eq!(times.at_most_ms > times.slowest_ms && !times.is_renewed, reasons[1].contains("which covers"));
        if !times.is_renewed {
            prop_assert_eq!((ordinary.skipped, crash.skipped), (0, 0));
        }
    }
}
