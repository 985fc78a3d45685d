//! Why a tick was never paid, or ran beside another.

use std::collections::BTreeSet;

use domain::application::{AppProblem, TickNaming, Trial};
use domain::event::Fault;
use domain::item;

use super::{CauseEvidence, FailureCause, releases};
use crate::history::{ClaimReply, FaultPeriod, StoreRequest};
use crate::strikes::{EARLY_MS, witness};
use crate::verdict::FindingKind;
use crate::verdict::findings::{JudgedRun, TickFinding};
use crate::wording::{join_with_and, seconds, tick_label, time_of_day};

const MAX_ITEMS_NAMED: usize = 5;

pub(super) fn find_causes(run: &JudgedRun, findings: &[TickFinding]) -> Vec<CauseEvidence> {
    let cause_of = |finding: &TickFinding| match finding.kind {
        FindingKind::Lost => cause_of_lost_tick(run, finding.tick_ms),
        FindingKind::Skipped => releases::left_held(run, run.missed_from_ms(finding))
            .or_else(|| cause_in_items(run, finding.tick_ms))
            .or_else(|| cause_of_skipped_tick(run, finding.tick_ms)),
        FindingKind::Gap => releases::left_held(run, run.missed_from_ms(finding))
            .or_else(|| unknown_item(run))
            .or_else(|| cause_of_gap(run, finding.tick_ms)),
        FindingKind::Overlap => {
            run.overlapping_ticks().and_then(|(long, next)| releases::cause_of_overlap(run, long, next))
        }
        _ => None,
    };

    // The items of a tick share their cause.
    let mut seen = BTreeSet::new();
    let tick_of = |finding: &TickFinding| finding.tick_ms / run.history.profile.period_ms();
    findings.iter().filter(|finding| seen.insert((finding.kind, tick_of(finding)))).filter_map(cause_of).collect()
}

/// Why a tick that a job had begun was never paid.
fn cause_of_lost_tick(run: &JudgedRun, tick_ms: i64) -> Option<CauseEvidence> {
    let history = run.history;
    let has_problem = |wanted: AppProblem| history.app_problems.iter().any(|(app_problem, _)| *app_problem == wanted);
    let Some(job) = run.jobs.iter().rfind(|job| job.tick_ms == tick_ms && !job.is_complete) else {
        return cause_in_items(run, tick_ms);
    };
    let replica = job.replica;
    let tick = time_of_day(tick_ms);
    let ended_ms = job.ended_ms?;
    let is_sigterm =
        |fault: &FaultPeriod| matches!(fault.what, Fault::Restart { .. }) && fault.overlaps(ended_ms, ended_ms);
    if job.is_refused && has_problem(AppProblem::KeyReused) {
        let sentence = format!("The bank ignored {replica}'s payment of {tick}, because it knew its idempotency key.");
        return Some((FailureCause::KeyReused, sentence));
    }
    if history.faults_on(job.replica).any(is_sigterm) {
        let (cause, what) = if has_problem(AppProblem::SigtermNotPassedOn) {
            (
                FailureCause::SigtermNotPassedOn,
                " did not pass SIGTERM on to its child processes, and its job ended unpaid",
            )
        } else if has_problem(AppProblem::IgnoredSigterm) {
            (FailureCause::IgnoredSigterm, " went on after SIGTERM, and was killed before its job had paid")
        } else {
            (FailureCause::JobCutShort, "'s job ended after SIGTERM, before it had paid")
        };
        return Some((cause, format!("{replica}{what}.")));
    }
    if let Some(evidence) = cause_in_items(run, tick_ms).filter(|_| !history.profile.is_poller) {
        return Some(evidence);
    }
    let is_struck = history.strikes.iter().any(|strike| strike.tick_ms == tick_ms);
    // The retry of a job that does not name its tick shows as the repeat of a later one.
    let may_be_retried = job.naming == TickNaming::Arrival && run.repeats().next().is_some();
    let is_retried = may_be_retried || !witness::retries_ms(history, tick_ms).is_empty();
    let work = tick_label(job.tick_and_item);
    let sentence = format!("{replica}'s job ended unpaid after the strike, and no replica began the {work} again.");
    (is_struck && !is_retried).then_some((FailureCause::NotRetried, sentence))
}

/// Why no replica began a tick.
fn cause_of_skipped_tick(run: &JudgedRun, tick_ms: i64) -> Option<CauseEvidence> {
    let history = run.history;
    let period_ms = history.profile.period_ms();
    let faults_at_tick = || history.faults.values().filter(|fault| fault.overlaps(tick_ms, tick_ms + period_ms / 2));
    let tick = time_of_day(tick_ms);
    let claims: Vec<ClaimReply> = history
        .requests_in(tick_ms - EARLY_MS..tick_ms + period_ms / 2)
        .filter_map(StoreRequest::claim_reply)
        .collect();
    let running_job = run.jobs.iter().find(|job| (job.began_ms..job.worked_until_ms()).contains(&tick_ms));
    let was_locked = !claims.is_empty() && !claims.contains(&ClaimReply::Granted);
    match history.trial {
        Trial::Healthy | Trial::LateTimer => None,
        // An error of the bank keeps no replica from a later tick.
        Trial::BankError | Trial::BankErrorAfterPaying if running_job.is_none() => None,
        Trial::Race => {
            let holds = faults_at_tick().filter(|fault| matches!(fault.what, Fault::Hold { .. }));
            let writers: BTreeSet<&str> = holds.filter_map(|fault| fault.what.replica()).collect();
            let have_met = writers.len() > 1 && !was_locked;
            let sentence =
                format!("{} wrote to the store together at {tick}, and none began the job.", join_with_and(writers));
            have_met.then_some((FailureCause::BothYielded, sentence))
        }
        Trial::RollingRestart if history.replicas() > 1 => {
            let replaced = faults_at_tick().next()?.what.replica()?;
            let sentence = format!("{replaced} was being replaced at {tick}, and no other replica began the job.");
            Some((FailureCause::NoHandover, sentence))
        }
        _ if follows_fault(run, tick_ms) || (history.trial == Trial::LongJob && running_job.is_some()) => {
            let later = run.jobs.iter().find(|job| job.tick_ms > tick_ms)?;
            let when = match running_job {
                Some(job) => format!("while {}'s earlier job was still running", job.replica),
                None => "during the fault or the recovery from it".to_owned(),
            };
            let next = format!("{} went on with that of {}", later.replica, time_of_day(later.tick_ms));
            Some((FailureCause::NotMadeUp, format!("The tick of {tick} came {when}, and {next}.")))
        }
        _ => None,
    }
}

/// Whether the tick came during a strike, or while the application could still be recovering from one.
fn follows_fault(run: &JudgedRun, tick_ms: i64) -> bool {
    let history = run.history;
    let earliest_ms = tick_ms - history.profile.recover_ms();
    let is_struck = history.strikes.iter().any(|strike| (earliest_ms..=tick_ms).contains(&strike.since_ms()));
    is_struck || history.faults.values().any(|fault| fault.overlaps(earliest_ms, tick_ms))
}

/// `since_ms` is when the last job before the gap began.
fn cause_of_gap(run: &JudgedRun, since_ms: i64) -> Option<CauseEvidence> {
    let next = run.jobs.iter().find(|job| job.began_ms > since_ms)?;
    let started_ms = run.history.started_ms(next.attempt).filter(|ms| *ms > since_ms)?;
    let period_ms = run.history.profile.period_ms();
    let after_ms = next.began_ms - started_ms;
    let up_ms = run.history.ready_ms(next.attempt)?;
    // A replica that asks the store meanwhile may be waiting for a lock instead.
    let mut meanwhile = run.history.requests_in(up_ms + period_ms / 4..next.began_ms - period_ms / 4);
    let is_silent = meanwhile.all(|request| request.replica != next.replica);
    if after_ms < period_ms || (next.began_ms - up_ms - period_ms).abs() > period_ms / 4 || !is_silent {
        return None;
    }
    let sentence = format!("{} ran its first job {} after its start.", next.replica, seconds(after_ms));
    Some((FailureCause::IntervalFromStart, sentence))
}

fn cause_in_items(run: &JudgedRun, tick_ms: i64) -> Option<CauseEvidence> {
    if let Some(evidence) = unknown_item(run) {
        return Some(evidence);
    }
    let is_partly_paid = run.history.payments.iter().any(|payment| payment.slot.fire_ms == tick_ms);
    is_partly_paid
        .then(|| (FailureCause::PartlyPaid, format!("The tick of {} was paid in part.", time_of_day(tick_ms))))
}

fn unknown_item(run: &JudgedRun) -> Option<CauseEvidence> {
    let due = &run.history.due_items;
    let paid: BTreeSet<&str> = run.history.payments.iter().filter_map(|payment| item::of_slot(&payment.slot)).collect();
    let unknown = due.iter().find(|name| !paid.contains(name.as_str()))?;
    let mut sentence = format!("`items` lists `{unknown}`, which the job never paid.");
    let listed: BTreeSet<&str> = due.iter().map(String::as_str).collect();
    let unlisted = paid.difference(&listed);
    let unlisted: Vec<String> = unlisted.take(MAX_ITEMS_NAMED).map(|name| format!("`{name}`")).collect();
    if !unlisted.is_empty() {
        sentence += &format!(" It did pay {}.", join_with_and(unlisted.iter().map(String::as_str)));
    }
    Some((FailureCause::UnknownItem, sentence))
}
