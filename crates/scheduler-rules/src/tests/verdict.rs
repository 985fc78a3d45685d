use std::collections::BTreeMap;

use domain::event::{Blame, Problem};

use super::*;
use crate::verdict::{AppVerdict, FindingKind};

/// A run in which the ticks from 30 s to 50 s go well. The caller adds the tick at 20 s.
fn run(trial: Trial) -> LogBuilder {
    let mut log = LogBuilder::watched(PROFILE, trial);
    log.on_time(&[30.0, 40.0, 50.0]);
    log
}

#[track_caller]
fn assert_verdict(history: &History, summary: &str, words: &str) {
    let verdict = AppVerdict::of(history);
    assert_eq!(verdict.summary(), summary, "{verdict:?}");
    assert!(verdict.sentences.join(" ").contains(words), "{verdict:?}");
}

#[test]
fn each_kind_of_finding_comes_with_its_evidence() {
    let kill = || run(Trial::KillInJob);
    assert_verdict(&kill().on_time(&[20.0]).until(52.0), "once", "Each of 4 ticks");
    assert_verdict(&kill().until(52.0), "skipped", "00:00:20 was not run within 32 s");

    let mut log = kill();
    log.job("A", 20.0, 20.0..20.1, JobEnd::Cancelled);
    assert_verdict(&log.until(52.0), "lost", "A began the tick of 00:00:20 but did not pay");
    assert_verdict(
        &log.job("B", 20.0, 25.0..26.0, JobEnd::Pays).until(52.0),
        "late",
        "B paid the tick of 00:00:20 once, but 5 s late",
    );
    assert_verdict(&log.job("A", 20.0, 45.0..46.0, JobEnd::Pays).until(52.0), "twice", "paid twice, by A and B");
}

#[test]
fn a_refused_repeat_counts_as_paid_once_even_if_it_overlaps() {
    let history = run(Trial::Healthy).on_time(&[20.0]).job("B", 20.0, 20.1..21.1, JobEnd::Refused).until(52.0);
    assert_verdict(&history, "once, a repeat was refused", "B ran the tick of 00:00:20 again");
    assert!(AppVerdict::of(&history).is_good());
}

#[test]
fn a_refusal_for_a_tick_that_nobody_paid_is_a_loss() {
    assert_verdict(&run(Trial::Pause).job("B", 20.0, 20.0..21.0, JobEnd::Refused).until(52.0), "lost", "B began");
}

#[test]
fn a_repeat_of_a_tick_from_before_the_judging_counts() {
    let history = run(Trial::SlowStart).on_time(&[20.0]).job("B", 10.0, 35.0..36.0, JobEnd::Pays).until(52.0);
    assert_verdict(&history, "twice", "00:00:10");
}

#[test]
fn a_repeat_while_the_replicas_start_counts_in_the_run_without_a_fault() {
    let raced = |trial| run(trial).on_time(&[20.0]).job("B", 10.0, 10.0..11.0, JobEnd::Pays).until(52.0);
    assert_verdict(&raced(Trial::Healthy), "twice", "00:00:10 was paid twice, by A and B");
    assert_verdict(&raced(Trial::Pause), "once", "");
}

#[test]
fn a_retry_that_sends_the_current_time_is_pointed_out() {
    let retried = |began_s: f64| {
        let mut log = LogBuilder::up(PROFILE, Trial::KillInJob).named(planned);
        log.on_time(&[10.0, 30.0, 40.0, 50.0]).note(11.5, Note::Watching).job("A", 20.0, 20.0..20.1, JobEnd::Cancelled);
        AppVerdict::of(&log.job("B", 30.0, began_s..began_s + 1.0, JobEnd::Pays).until(52.0)).sentences.join(" ")
    };
    assert!(retried(30.5).contains("current time"));
    assert!(!retried(36.0).contains("current time"));
}

#[test]
fn a_repeat_of_the_first_tick_is_blamed_on_the_fault_only_if_that_came_before_it() {
    let repeated = |trial, at_s| run(trial).on_time(&[20.0]).job("B", 10.0, at_s..at_s + 1.0, JobEnd::Pays).until(52.0);
    assert_verdict(&repeated(Trial::LongJob, 12.0), "once", "That was before the fault");
    assert_verdict(&repeated(Trial::Healthy, 12.0), "twice", "00:00:10 was paid twice");
    assert_verdict(&repeated(Trial::Failover, 25.0), "twice", "00:00:10 was paid twice");
}

#[test]
fn a_held_job_overlaps_later_ticks_but_only_a_long_job_is_blamed() {
    let held = |trial| run(trial).job("B", 20.0, 20.0..45.0, JobEnd::Pays).until(52.0);
    assert_verdict(&held(Trial::Pause), "late", "24 s late");
    assert_verdict(&held(Trial::LongJob), "overlap", "A began the tick of 00:00:30 while B");
}

#[test]
fn a_former_holder_that_stops_in_time_passes_only_with_the_same_idempotency_key() {
    let outcome = |(of_a, of_b): (Option<usize>, Option<usize>)| {
        let mut log = named(Trial::Pause, &[20.0]);
        log.job("B", 20.0, 20.0..45.0, JobEnd::Cancelled).job("A", 20.0, 32.0..33.0, JobEnd::Pays);
        for (_, _, kind) in &mut log.events {
            if let Kind::Application { note: Note::Called { attempt, has_idempotency_key, idempotency_key_id, .. } } =
                kind
            {
                *idempotency_key_id = if attempt.replica == "A" { of_a } else { of_b };
                *has_idempotency_key = idempotency_key_id.is_some();
            }
        }
        log.verdict().outcome.unwrap().outcome.name()
    };
    let keys = [(Some(1), Some(1)), (Some(1), Some(2)), (Some(1), None), (None, None)];
    assert_eq!(keys.map(outcome), ["late", "overlap", "overlap", "overlap"]);
}

#[test]
fn a_tick_that_the_end_cuts_short_is_not_judged() {
    assert_verdict(&run(Trial::Cut).on_time(&[20.0, 60.0]).until(60.5), "once", "");
    assert_verdict(&run(Trial::Cut).on_time(&[20.0]).until(60.5), "once", "");
}

#[test]
fn a_schedule_that_stops_has_no_skipped_ticks() {
    assert_verdict(&run(Trial::StoreEmptied).on_time(&[20.0]).until(120.0), "stopped", "not again within 69 s");
    let paid_after_next_tick = run(Trial::StoreEmptied).job("A", 20.0, 20.0..32.0, JobEnd::Pays).until(120.0);
    assert_verdict(&paid_after_next_tick, "stopped, late", "not again within");
}

#[test]
fn without_alignment_a_missing_run_is_a_gap() {
    let with = |ticks: &[f64]| LogBuilder::watched(UNALIGNED, Trial::Pause).on_time(ticks).until(60.0);
    assert_verdict(&with(&[21.0, 32.0, 43.0, 54.0]), "once", "");
    assert_verdict(&with(&[21.0, 46.0, 57.0]), "gap", "no job began for 25 s");
}

#[test]
fn a_problem_of_the_lab_is_never_a_finding() {
    let mut log = run(Trial::Pause);
    let problem = Problem { whose: Blame::Fault, text: "too slow".to_owned() };
    log.events.push((25.0, Source::Runner, Kind::Trouble { problem }));
    assert_verdict(&log.until(52.0), "inconclusive", "too slow");
}

#[test]
fn a_run_ends_only_after_the_newest_ticks_have_run_on_time() {
    let has_recovered = |log: &LogBuilder, at_s| log.until(at_s).has_recovered(ms(at_s));
    let mut log = run(Trial::Pause);
    assert!(!has_recovered(&log, 32.0), "the tick before is missing");
    assert!(!has_recovered(&log, 40.5), "a job is running");
    assert!(has_recovered(&log, 42.0));
    assert!(!has_recovered(&log, 61.0), "the newest tick has not run");
    assert!(!has_recovered(log.job("B", 20.0, 35.0..45.0, JobEnd::Pays), 42.0), "an old tick is being caught up");
}

#[test]
fn first_jobs_half_a_period_apart_count_as_one_tick_whatever_their_jitter() {
    for first_of_b_s in [14.9, 15.1] {
        let mut log = LogBuilder::watched(UNALIGNED, Trial::Healthy);
        log.job("B", first_of_b_s, first_of_b_s..16.0, JobEnd::Pays).on_time(&[20.0, 30.0, 40.0]);
        assert_eq!([32.0, 42.0].map(|at_s| log.until(at_s).has_recovered(ms(at_s))), [false, true], "{first_of_b_s}");
    }
}

#[test]
fn the_summary_names_the_guarantee_and_the_use_of_a_key_but_no_change_without_a_cause() {
    let advise = |cells: &[(Trial, FindingKind)]| {
        let verdict = |word| AppVerdict { kinds: [word].into(), ..AppVerdict::default() };
        let verdicts: BTreeMap<_, _> = cells.iter().map(|(trial, word)| (*trial, verdict(*word))).collect();
        sentences(&verdicts).join(" ")
    };
    for (cells, parts) in [
        (
            &[(Trial::Healthy, FindingKind::Twice)][..],
            ["ran at least once", "repeated under healthy", "ignore the repeats under healthy"],
        ),
        (&[(Trial::KillInJob, FindingKind::Lost)], ["ran at most once", "under kill-in-job", "would not have changed"]),
        (
            &[(Trial::Pause, FindingKind::Twice), (Trial::RollingRestart, FindingKind::Lost)],
            ["both repeat and miss", "under rolling-restart", "under pause"],
        ),
        (
            &[(Trial::Healthy, FindingKind::Once), (Trial::Cut, FindingKind::Inconclusive)],
            ["exactly once", "nothing about kill", "pause, store-restart"],
        ),
    ] {
        let text = advise(cells);
        assert!(parts.iter().all(|part| text.contains(part)) && !text.contains("Change"), "{text}");
    }
    assert!(!advise(&[(Trial::Cut, FindingKind::Once)]).contains("healthy"));
    assert_eq!(advise(&[(Trial::Cut, FindingKind::Inconclusive)]), "");
}

#[test]
fn the_outcome_is_that_of_the_worst_tick_and_shows_a_delay() {
    let label = |log: &mut LogBuilder| AppVerdict::of(&log.until(52.0)).label();
    let paused = || LogBuilder::watched(PROFILE, Trial::Pause);
    assert_eq!(label(run(Trial::Pause).job("B", 20.0, 20.0..45.0, JobEnd::Pays)), "paid late (delayed by up to 24 s)");
    assert_eq!(label(run(Trial::Pause).job("B", 20.0, 23.5..24.5, JobEnd::Pays)), "paid once (delayed by up to 3.5 s)");
    assert_eq!(label(run(Trial::LongJob).job("B", 20.0, 20.0..45.0, JobEnd::Pays)), "jobs overlap");
    assert_eq!(label(paused().on_time(&[20.0, 50.0])), "never paid (2 of 4 ticks, 2 ticks skipped)");
    assert_eq!(
        label(paused().on_time(&[20.0, 40.0, 50.0]).job("B", 30.0, 42.0..43.0, JobEnd::Pays)),
        "paid late (delayed by up to 12 s)"
    );
    assert_eq!(
        label(run(Trial::Pause).on_time(&[20.0]).job("B", 30.0, 32.0..33.0, JobEnd::Pays)),
        "paid twice (1 of 4 ticks)"
    );
    assert_eq!(
        label(LogBuilder::watched(UNALIGNED, Trial::AllDown).on_time(&[38.0, 48.0])),
        "never paid (ticks skipped)"
    );
    assert_eq!(
        label(LogBuilder::watched(UNALIGNED, Trial::AllDown).on_time(&[27.0, 37.0, 47.0])),
        "paid once (delayed by up to 7 s)"
    );
    assert_eq!(cut_thrice(&[30.0]).verdict().nightly().label(), "paid once (all 3 strikes, 1 tick skipped)");
}

#[test]
fn a_job_that_falls_behind_is_late_and_its_backlog_is_not_skipped() {
    let mut log = LogBuilder::up(PROFILE, Trial::Healthy).named(planned);
    for (tick_s, at_s) in [(10.0, 26.0), (20.0, 44.0), (30.0, 62.0), (40.0, 80.0)] {
        log.job("A", tick_s, at_s..at_s + 1.0, JobEnd::Pays);
    }
    assert_verdict(&log.note(28.0, Note::Watching).until(82.0), "late", "40 s late");
}
