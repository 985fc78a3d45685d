//! Finds the harm that comes from how a lock ended: a release freed another's lock, freed its own too early, or left it
//! held, or the lease ran out.

use domain::application::Trial;
use domain::lock_request::{LockKind, Operation};

use super::{CauseEvidence, FailureCause};
use crate::history::{JobExecution, TransactionState};
use crate::holds::{EXPIRY_MARGIN_MS, LockHold, SAME_ATTEMPT_MS};
use crate::verdict::findings::JudgedRun;
use crate::wording::{quoted, seconds, short_duration, time_of_day};

/// Why `second` could get a lock that `first` had taken, while `first` was still at work.
pub(super) fn why_second_got_lock(
    run: &JudgedRun,
    first: &JobExecution,
    second: &JobExecution,
) -> Option<CauseEvidence> {
    let mut second_holds = run.holds_of(second);
    second_holds.retain(|other| other.grant.at_ms < first.worked_until_ms());
    let mut shared_holds = run.holds_of(first);
    shared_holds.retain(|hold| {
        second_holds
            .iter()
            .any(|other| other.lock.name == hold.lock.name && other.grant.reply_seq > hold.grant.reply_seq)
    });
    wrong_release(run, &shared_holds, first)
        .or_else(|| run.holds.iter().find_map(|hold| lease_ran_out(run, hold, first, second)))
}

/// A job that keeps one lock may need another only for a moment.
fn wrong_release(run: &JudgedRun, holds: &[&LockHold], job: &JobExecution) -> Option<CauseEvidence> {
    let keeps_a_lock = run.holds_of(job).iter().any(|hold| freed_too_soon(run, hold, job).is_none());
    let mut found = holds.iter().filter_map(|hold| freed_too_soon(run, hold, job));
    found.find(|(cause, _)| *cause != FailureCause::ReleasedEarly || !keeps_a_lock)
}

/// Whether the job's replica may have claimed the tick under a lock that it gave up before the job, at `ended_ms`.
fn guards_claim(run: &JudgedRun, hold: &LockHold, job: &JobExecution, ended_ms: i64) -> bool {
    let mut meanwhile =
        run.requests_before(job).filter(|request| request.seq > hold.grant.seq && request.at_ms <= ended_ms);
    ended_ms <= job.began_ms && meanwhile.any(|request| !request.is_for_lock(&hold.lock.name) && !request.only_reads())
}

/// Finds a lock that ended with its transaction before the job had paid.
fn committed_too_soon(run: &JudgedRun, hold: &LockHold, job: &JobExecution) -> Option<CauseEvidence> {
    let TransactionState::Committed { at_ms } = hold.grant.transaction else { return None };
    let early_ms = *job.paid_ms.last()? - at_ms;
    // A row is seen to be paid only after its commit.
    let is_timing_certain = !run.history.is_excerpt && !run.history.pays_by_rows() && !hold.grant.text.contains("; ");
    if early_ms <= 0 || !is_timing_certain || guards_claim(run, hold, job, at_ms) {
        return None;
    }
    let sentence = format!(
        "{}, in a transaction that ended {} before the payment.",
        hold.grant_in_words(),
        short_duration(early_ms)
    );
    Some((FailureCause::ReleasedEarly, sentence))
}

/// Finds a release or a commit that ended `hold` while `job` was still at work.
fn freed_too_soon(run: &JudgedRun, hold: &LockHold, job: &JobExecution) -> Option<CauseEvidence> {
    if hold.lock.kind == LockKind::Transaction {
        return committed_too_soon(run, hold, job);
    }
    let release = hold.successful_release().filter(|release| release.at_ms < job.worked_until_ms())?;
    let (holder, name, sender, sent) = (hold.holder(), hold.name(), &release.replica, release.quoted_with_reply());
    // A scheduler may clear the lock of a holder that it takes for dead, and then take over.
    if hold.is_takeover(release) {
        return None;
    }
    if hold.lock.kind != LockKind::Advisory && hold.follows_refusal(release) {
        let sentence = format!(
            "{holder} held {name} for its job. {sender} was refused, and freed it all the same: it sent {sent}."
        );
        return Some((FailureCause::FreedOthersLock, sentence));
    }
    if sender != holder {
        let just_before = release.at_ms - SAME_ATTEMPT_MS..=release.at_ms;
        let ends_job = |other: &JobExecution| {
            other.replica == sender && other.ended_ms.is_some_and(|ms| just_before.contains(&ms))
        };
        // ShedLock tells holders apart by their host, which only the replicas of a test share.
        let is_wrong = run.jobs.iter().any(ends_job) && !release.has_operation(Operation::ReleaseAfterMinimum);
        let sentence =
            format!("{holder} held {name} when an older job of {sender} ended and freed it: it sent {sent}.");
        return is_wrong.then_some((FailureCause::FreedOthersLock, sentence));
    }
    // The release may be the late one of an earlier job on this replica.
    let has_earlier_job = run.jobs.iter().any(|other| {
        other.replica == holder
            && other.seq < job.seq
            && other.tick_ms != job.tick_ms
            && other.worked_until_ms() > hold.grant.at_ms
    });
    if run.history.pays_by_rows() || guards_claim(run, hold, job, release.at_ms) || has_earlier_job {
        return None;
    }
    let early = short_duration(*job.paid_ms.last()? - release.at_ms);
    let sentence = format!("{holder} released the lock {name} in the job, {early} before the payment: it sent {sent}.");
    Some((FailureCause::ReleasedEarly, sentence))
}

/// Why the job of a later tick could begin beside `long_job`.
pub(super) fn cause_of_overlap(
    run: &JudgedRun,
    long_job: &JobExecution,
    next_job: &JobExecution,
) -> Option<CauseEvidence> {
    if let Some(found) = why_second_got_lock(run, long_job, next_job) {
        return Some(found);
    }
    if run.history.stores_used.is_empty() {
        return Some((FailureCause::TicksOverlap, "Neither job asked a store for a lock.".to_owned()));
    }
    let [own, other] = run.different_locks(long_job, next_job)?;
    Some((FailureCause::TicksOverlap, format!("The two jobs took different locks, {own} and {other}.")))
}

/// A leader may have taken its lock long before the job, and renewed it until then.
fn lease_ran_out(run: &JudgedRun, hold: &LockHold, job: &JobExecution, rival: &JobExecution) -> Option<CauseEvidence> {
    let next = hold.next_grant.filter(|next| next.replica == rival.replica && next.at_ms <= rival.began_ms)?;
    let is_in_job = hold.grant.at_ms <= job.began_ms && (job.began_ms..job.worked_until_ms()).contains(&next.at_ms);
    let has_expired = match hold.expiry_ms(next.seq) {
        Some(expiry_ms) => (hold.grant.at_ms..=next.at_ms + EXPIRY_MARGIN_MS).contains(&expiry_ms),
        // The statement that has taken the row made sure of it.
        None => hold.lock.has_lease && next.at_ms > hold.grant.at_ms + SAME_ATTEMPT_MS,
    };
    let could_renew = hold.holder() == job.replica && !run.history.has_fault(job.replica, job.began_ms, next.at_ms);
    if !is_in_job
        || !has_expired
        || !could_renew
        || hold.successful_release().is_some()
        || !hold.is_untouched(job.began_ms)
    {
        return None;
    }
    let held = format!("{} held {} when its job began, and neither renewed nor released it", job.replica, hold.name());
    Some((
        FailureCause::LeaseRanOut,
        format!("{held}. {} got it {} later.", next.replica, seconds(next.at_ms - job.began_ms)),
    ))
}

/// Why the lock of a job that had ended still stood at the first tick after `from_ms`.
pub(in crate::verdict) fn left_held(run: &JudgedRun, from_ms: i64) -> Option<CauseEvidence> {
    let history = run.history;
    let period_ms = history.profile.period_ms();
    let job = run.jobs.iter().rfind(|job| job.began_ms < from_ms)?;
    let times_ms = from_ms.max(job.ended_ms?)..from_ms + period_ms * 9 / 10;
    run.holds_of(job).into_iter().find_map(|hold| {
        let refusal = hold.refusals().find(|refusal| times_ms.contains(&refusal.at_ms))?;
        if let Some(found) = hold.failed_release() {
            return Some(found);
        }
        // Under other faults, the holder may have had no chance to release. A leader keeps its lock on purpose.
        let could_release = matches!(history.trial, Trial::Healthy | Trial::BankError | Trial::BankErrorAfterPaying);
        if !could_release || hold.refusals().all(|request| request.replica != hold.holder()) {
            return None;
        }
        let refused = format!("At {}, nobody got the lock: {}.", time_of_day(refusal.at_ms), refusal.in_words());
        why_still_locked(run, hold).map(|(cause, why)| (cause, format!("{refused} {why}")))
    })
}

fn why_still_locked(run: &JudgedRun, hold: &LockHold) -> Option<CauseEvidence> {
    let holder = hold.holder();
    if let Some(last) = hold
        .expiry_updates()
        .last()
        .or(hold.successful_release().filter(|request| request.has_operation(Operation::ReleaseAfterMinimum)))
    {
        // Renewals that never stop are another bug.
        let is_final =
            hold.expiry_updates().all(|request| request.at_ms < hold.grant.at_ms + run.history.profile.period_ms() / 2);
        let sentence = format!("{holder} had last set its end with {}.", quoted(&last.text));
        return is_final.then_some((FailureCause::StillLocked, sentence));
    }
    if !hold.is_untouched(0) {
        return None;
    }
    let releases_otherwise =
        run.holds.iter().any(|other| other.lock.name == hold.lock.name && other.successful_release().is_some());
    let cause = if hold.lock.has_lease && !releases_otherwise {
        FailureCause::StillLocked
    } else {
        FailureCause::NeverReleased
    };
    Some((cause, format!("{}, and did not release it after its job.", hold.grant_in_words())))
}

/// What is wrong with the release of every job in a run without a fault, whether or not a tick came to harm.
pub(in crate::verdict) fn always_wrong_release(run: &JudgedRun) -> Option<String> {
    let wrong_release_evidence = |job: &JobExecution| {
        let holds = run.holds_of(job);
        let stray_unlock = holds.iter().find_map(|hold| hold.unlock_on_other_connection());
        let (_, evidence) = stray_unlock.or_else(|| wrong_release(run, &holds, job))?;
        Some(evidence)
    };
    // The run may end before the release of its last job.
    let (_, jobs) = run.jobs.split_last()?;
    let evidence_per_job: Option<Vec<String>> =
        jobs.iter().filter(|job| job.began_ms >= run.judging_began_ms).map(wrong_release_evidence).collect();
    evidence_per_job?.into_iter().next()
}
