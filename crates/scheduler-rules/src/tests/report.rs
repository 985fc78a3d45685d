//! Several strikes, items and rows, and what the report says about them.

use domain::application::{AppPhase, Strike, UntriedReason};
use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed};

use super::*;
use crate::gallery::RecordedVerdict;
use crate::verdict::{AppVerdict, FailureCause, FindingKind};

#[test]
fn a_run_shows_its_worst_strike_with_the_count() {
    assert_eq!(cut_thrice(&[]).verdict().label(), "paid once (all 3 strikes)");
    assert_eq!(cut_thrice(&[30.0]).verdict().label(), "never paid (1 of 3 strikes, 1 tick skipped)");
    assert_eq!(cut_thrice(&[40.0, 60.0]).verdict().label(), "never paid (2 of 3 strikes, 2 ticks skipped)");
    let verdict = cut_thrice(&[60.0]).verdict();
    assert_eq!(verdict.worst_tick, Some(ms(60.0)));
    assert_report_has(Trial::Cut, verdict, &["never paid (1 of 3 strikes", "struck B across a tick"]);
}

#[test]
fn harm_to_a_later_tick_is_not_reported_for_the_tick_of_the_strike() {
    let says_earlier = |missing| cut_thrice(&[missing]).verdict().sentences.concat().contains("an earlier tick");
    assert!(!says_earlier(60.0));
    assert!(says_earlier(70.0));
}

#[test]
fn a_repeat_is_blamed_on_the_strike_after_which_it_was_paid() {
    let verdict = cut_thrice(&[]).job("B", 30.0, 42.0..43.0, JobEnd::Pays).verdict();
    assert_eq!(Vec::from_iter(verdict.strikes.iter().map(|struck| struck.is_good)), [true, false, true]);
    assert_eq!(verdict.worst_tick, Some(ms(30.0)));
}

#[test]
fn a_request_is_not_blamed_for_harm_that_the_baseline_has_too() {
    let phase = AppPhase::Takeover;
    let with = |missing: &[f64]| {
        let mut log = without(Trial::RequestFails, missing);
        let request = Strike::Request { phase, text: "GET a".to_owned(), is_after_job: false };
        log.strike(20.0, Strike::BaselineRun { phase }, "A").strike(50.0, request, "B").verdict()
    };
    assert_eq!(with(&[50.0]).summary(), "skipped");
    assert!(with(&[20.0, 50.0]).is_good());
    assert_report_has(Trial::RequestFails, with(&[20.0, 50.0]), &["but a plain restart or kill did"]);
    let only_baseline = without(Trial::RequestFails, &[]).strike(20.0, Strike::BaselineRun { phase }, "A").verdict();
    assert!(only_baseline.has(FindingKind::Inconclusive));
}

#[test]
fn an_overlap_that_the_lab_causes_by_delaying_a_kill_does_not_count() {
    let words = |strike| {
        let mut log = without(Trial::KillInJob, &[20.0]);
        log.job("A", 20.0, 20.0..30.0, JobEnd::Cancelled).job("B", 20.0, 26.0..27.0, JobEnd::Pays);
        log.strike(20.0, strike, "A").verdict().summary()
    };
    assert_eq!([Strike::LateRetry, Strike::InJob].map(words), ["late", "overlap, late"]);
}

#[test]
fn late_timers_are_reported_in_order() {
    let late = |replica: &str, late_ms| Note::TimerLate { replica: replica.to_owned(), late_ms, is_after_job: true };
    let verdict = without(Trial::LateTimer, &[]).note(21.2, late("A", 1200)).note(31.5, late("B", 1500)).verdict();
    assert_report_has(Trial::LateTimer, verdict, &["Aegis delayed A's timer by 1.2 s, then B's timer by 1.5 s."]);
}

#[test]
fn a_report_says_what_was_not_tried() {
    let late = Note::TimerLate { replica: "B".to_owned(), late_ms: 1240, is_after_job: true };
    let verdict = without(Trial::LateTimer, &[]).note(21.2, late).verdict();
    assert_report_has(Trial::LateTimer, verdict, &["paid once (timer 1.2 s late)", "more than 1.2 s was not tried"]);

    let verdict =
        without(Trial::Cut, &[]).note(70.0, Note::Untried { strikes: 2, why: UntriedReason::NotRecovered }).verdict();
    assert_report_has(Trial::Cut, verdict, &["inconclusive", "had not recovered", "Raise `recover_s`"]);
    let verdict =
        without(Trial::Cut, &[]).note(70.0, Note::Untried { strikes: 2, why: UntriedReason::OverCap }).verdict();
    assert_report_has(Trial::Cut, verdict, &["(2 strikes left out)"]);

    let verdict = without(Trial::Cut, &[]).job("B", 10.0, 10.0..11.0, JobEnd::Pays).verdict();
    assert_report_has(Trial::Cut, verdict, &["(a repeat during the start)", "repeated while the replicas started"]);

    let verdicts = [(Trial::Healthy, AppVerdict::inconclusive("slow")), (Trial::Cut, cut_thrice(&[]).verdict())];
    assert!(sentences(&verdicts.into()).concat().contains("were not checked"));
}

#[test]
fn a_replica_that_never_came_back_fails_the_run() {
    let with = |up_s| without(Trial::KillAfterEffect, &[]).restart("B", 25.0..up_s).verdict();
    assert_eq!(with(99.0).label(), "replica gone (B never came back)");
    assert_eq!([99.0, 26.0].map(|up_s| with(up_s).is_good()), [false, true]);
}

#[test]
fn each_item_is_judged_alone_and_skipped_only_if_it_is_due() {
    assert_report_has(
        Trial::Pause,
        with_items(&["a", "b"], &[], &[]).verdict(),
        &["Each item of 7 ticks was paid once"],
    );
    assert_eq!(with_items(&["a"], &[], &[20.0]).verdict().summary(), "once");
    assert_report_has(Trial::Pause, with_items(&["b"], &[], &[20.0]).verdict(), &["item `b` of 00:00:20 was not run"]);
    assert_eq!(with_items(&["a", "b"], &[20.0], &[20.0]).verdict().skipped, 1);
    assert_eq!(with_items(&[], &[20.0], &[20.0]).verdict().summary(), "skipped");
    assert_eq!(with_items(&[], &[], &[20.0]).job("A", 20.0, 20.0..21.0, JobEnd::Cancelled).verdict().summary(), "lost");
    let repeated = with_items(&[], &[], &[]).job("B", 20.0, 25.0..26.0, JobEnd::Pays).verdict();
    assert_report_has(Trial::Pause, repeated, &["paid twice (1 of 7 ticks)", "item `b` of 00:00:20 was paid twice"]);
}

#[test]
fn a_tick_that_is_paid_in_part_needs_a_key_for_its_retry() {
    let verdict = with_items(&["a", "b"], &[], &[20.0, 30.0]).verdict();
    assert_report_has(
        Trial::Pause,
        verdict,
        &["2 items were skipped", "00:00:20 was paid in part", "key for each item"],
    );
    assert!(with_items(&["a", "b"], &[20.0], &[20.0]).verdict().causes.is_empty());
}

#[test]
fn a_misspelt_item_is_shown_beside_what_the_job_paid() {
    let verdict = with_items(&["a", "B"], &[], &[]).verdict();
    assert_report_has(
        Trial::Healthy,
        verdict,
        &["lists `B`, which the job never paid. It did pay `b`.", "exactly as the job"],
    );
}

#[test]
fn a_run_waits_for_the_items_that_are_due() {
    assert!(with_items(&["a"], &[], &[80.0]).until(82.0).has_recovered(ms(82.0)));
    assert!(!with_items(&["b"], &[], &[80.0]).until(82.0).has_recovered(ms(82.0)));
}

#[test]
fn a_backlog_is_waited_for_only_while_it_shrinks() {
    let is_catching_up = |tick_s| {
        let mut log = LogBuilder::up(PROFILE, Trial::Healthy);
        log.job("A", -100.0, 2.0..3.0, JobEnd::Pays).job("A", tick_s, 12.0..13.0, JobEnd::Pays);
        log.until(15.0).is_catching_up(ms(1.0))
    };
    assert_eq!([-50.0, -90.0].map(is_catching_up), [true, false]);
}

#[test]
fn a_row_that_a_failover_loses_was_never_paid() {
    let mut log = without(Trial::Failover, &[20.0]);
    log.on_time(&[20.0]);
    let attempt = AttemptId { replica: "A".to_owned(), incarnation: 1, n: log.jobs };
    assert_eq!(log.note(23.0, Note::RowLost { attempt, slot: slot(20.0) }).verdict().summary(), "lost");
    assert_eq!(log.job("B", 20.0, 25.0..26.0, JobEnd::Pays).verdict().summary(), "late");
}

#[test]
fn a_claim_under_another_name_is_distinguished_from_a_short_lock() {
    let claiming = |name: &str| {
        let mut log = without(Trial::LateTimer, &[]);
        log.request(19.99, "A", "SET ran:20 A NX")
            .reply("OK")
            .request(21.99, "B", &format!("set {name} B nx"))
            .reply("OK");
        log.job("B", 20.0, 22.0..23.0, JobEnd::Pays).verdict()
    };
    assert_report_has(Trial::LateTimer, claiming("ran:22"), &["B locked `ran:22`", "use the planned time of the tick"]);
    assert_eq!(claiming("ran:20").causes, [FailureCause::FinishedTick].into());
}

proptest! {
    #![proptest_config(Config { rng_seed: RngSeed::Fixed(48), cases: 64, failure_persistence: None, ..Config::default() })]

    #[test]
    fn a_strike_is_good_only_if_each_of_its_ticks_has_one_payment(payments in [0..3usize, 0..3, 0..3, 0..3, 0..3, 0..3]) {
        let mut log = cut_thrice(&TICKS[..6]);
        for (tick_s, count) in TICKS.into_iter().zip(payments) {
            log.on_time(&vec![tick_s; count]);
        }
        let verdict = log.verdict();
        let expected: Vec<bool> = payments.chunks(2).map(|pair| pair == [1, 1]).collect();
        prop_assert_eq!(Vec::from_iter(verdict.strikes.iter().map(|struck| struck.is_good)), expected);
        prop_assert_eq!(verdict.outcome.as_ref().unwrap().outcome.is_good(), payments == [1; 6]);
        prop_assert_eq!(verdict.has(FindingKind::Twice), payments.contains(&2));
        prop_assert_eq!(verdict.skipped, payments.iter().filter(|count| **count == 0).count());
    }
}

#[test]
fn a_pass_with_one_replica_begins_with_a_caveat() {
    let verdicts = [(Trial::RollingRestart, named(Trial::RollingRestart, &[]).verdict())].into();
    assert!(AppAdvice::of(&verdicts, &PROFILE, 1, Requirement::Default, "").opening[0].contains("`Recreate`"));
    assert!(!sentences(&verdicts).concat().contains("Recreate"));
}

#[test]
fn a_missing_slot_is_named_only_where_it_could_change_the_result() {
    for is_retried in [true, false] {
        let mut log = without(Trial::KillInJob, &[20.0]);
        log.job("A", 20.0, 20.0..20.5, JobEnd::Cancelled).on_time(if is_retried { &[30.0] } else { &[] });
        assert_eq!(sentences(&[(Trial::KillInJob, log.verdict())].into()).concat().contains("`slot`"), is_retried);
    }
}

#[test]
fn a_run_says_what_it_is_waiting_for() {
    let mut log = without(Trial::Cut, &[]);
    log.strike(20.0, Strike::InJob, "A").note(35.0, Note::Healed);
    for (at_s, words) in [(0.5, "A and B to come up"), (5.0, "a job"), (25.0, "injection 1"), (40.0, "recovery")] {
        let text = crate::waiting::of(&log.until(at_s));
        assert!(text.contains(words), "{text}");
    }
}

#[test]
fn an_older_result_is_judged_again_unless_its_outcome_has_changed() {
    let log = cut_thrice(&[40.0]);
    let fresh = RecordedVerdict::new(&log.verdict(), "2020-01-01".to_owned());
    let older =
        RecordedVerdict { rules: 3, verdict: AppVerdict { sentences: Vec::new(), ..log.verdict() }, ..fresh.clone() };
    let mut same = older.clone();
    same.judge_again(&log.until(82.0));
    assert_eq!(same, fresh);
    let mut changed = older;
    changed.judge_again(&cut_thrice(&[]).until(82.0));
    assert!(!changed.verdict.is_measured());
}
