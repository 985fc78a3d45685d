//! Finds the harm that comes from how a lock ended: a release freed another's lock, freed its own too early, or left it
//! held, or the lease ran out.

use domain::application::Trial;
use domain::lock_request::{LockKind, Operation};

use super::{Cause, Found};
use crate::history::{Job, Request, Transaction};
use crate::holds::{EXPIRY_MARGIN_MS, Hold, SAME_ATTEMPT_MS};
use crate::verdict::findings::Run;
use crate::words::{clock, quoted, seconds, short_time};

/// The holds of `first` on locks that `second` was granted while `first` was still at work.
fn shared<'a>(run: &'a Run, first: &Job, second: &Job) -> Vec<&'a Hold<'a>> {
    let mut others = run.holds_of(second);
    others.retain(|other| other.grant.at_ms < first.worked_until_ms());
    let is_shared = |hold: &&Hold| {
        others.iter().any(|one| one.lock.name == hold.lock.name && one.grant.reply_seq > hold.grant.reply_seq)
    };
    run.holds_of(first).into_iter().filter(is_shared).collect()
}

/// The release that let `second` in, although `first` had taken the same lock.
pub(super) fn let_in(run: &Run, first: &Job, second: &Job) -> Option<Found> {
    wrong_release(run, &shared(run, first, second), first)
}

/// A job that keeps one lock may need another only for a moment.
fn wrong_release(run: &Run, holds: &[&Hold], job: &Job) -> Option<Found> {
    let keeps_one = run.holds_of(job).iter().any(|hold| freed_too_soon(run, hold, job).is_none());
    let mut found = holds.iter().filter_map(|hold| hold.stray_unlock().or_else(|| freed_too_soon(run, hold, job)));
    found.find(|(cause, _)| *cause != Cause::ReleasedEarly || !keeps_one)
}

/// Whether the job's replica may have claimed the tick under a lock that it gave up before the job, at `ended_ms`.
fn guards_claim(run: &Run, hold: &Hold, job: &Job, ended_ms: i64) -> bool {
    let is_for_lock = |one: &Request| {
        one.lock.as_ref().is_some_and(|lock| lock.name == hold.lock.name)
            || one.text.to_ascii_uppercase().contains("WATCH")
    };
    let mut meanwhile = run.requests_before(job).filter(|one| one.seq > hold.grant.seq && one.at_ms <= ended_ms);
    ended_ms <= job.began_ms && meanwhile.any(|one| !is_for_lock(one) && !one.only_reads())
}

fn committed_too_soon(run: &Run, hold: &Hold, job: &Job) -> Option<Found> {
    let Transaction::Committed { at_ms } = hold.grant.transaction else { return None };
    let early_ms = *job.paid_ms.last()? - at_ms;
    // A row is seen to be paid only after its commit.
    if early_ms <= 0
        || run.history.is_excerpt
        || run.history.pays_by_rows()
        || hold.grant.text.contains("; ")
        || guards_claim(run, hold, job, at_ms)
    {
        return None;
    }
    let sentence = format!(
        "{} took its lock with {}, in a transaction that ended {} before the payment.",
        hold.holder(),
        quoted(&hold.grant.text),
        short_time(early_ms)
    );
    Some((Cause::ReleasedEarly, sentence))
}

fn freed_too_soon(run: &Run, hold: &Hold, job: &Job) -> Option<Found> {
    if hold.lock.kind == LockKind::Transaction {
        return committed_too_soon(run, hold, job);
    }
    let release = hold.freed_by().filter(|release| release.at_ms < job.worked_until_ms())?;
    let holder = hold.holder();
    let sender = &release.replica;
    let sent = release.with_reply();
    // A scheduler may clear the lock of a holder that it takes for dead, and then take over.
    if hold.is_takeover(release) {
        return None;
    }
    if hold.lock.kind != LockKind::Advisory && hold.follows_refusal(release) {
        let sentence = format!(
            "{holder} held {} for its job. {sender} was refused, and freed that lock all the same: it sent {sent}.",
            hold.name()
        );
        return Some((Cause::FreedOthersLock, sentence));
    }
    if sender != holder {
        let just_before = release.at_ms - SAME_ATTEMPT_MS..=release.at_ms;
        let ends_job =
            |other: &Job| other.replica == sender && other.ended_ms.is_some_and(|ms| just_before.contains(&ms));
        // ShedLock tells holders apart by their host, which only the replicas of a test share.
        let is_wrong = run.jobs.iter().any(ends_job) && !release.is(Operation::ReleaseAfterMinimum);
        let sentence = format!(
            "{holder} held {} when an older job of {sender} ended, and freed that lock: it sent {sent}.",
            hold.name()
        );
        return is_wrong.then_some((Cause::FreedOthersLock, sentence));
    }
    // The release may be the late one of an earlier job on this replica.
    let has_earlier_job = run.jobs.iter().any(|other| {
        other.replica == holder
            && other.seq < job.seq
            && other.tick != job.tick
            && other.worked_until_ms() > hold.grant.at_ms
    });
    if run.history.pays_by_rows() || guards_claim(run, hold, job, release.at_ms) || has_earlier_job {
        return None;
    }
    let early = short_time(*job.paid_ms.last()? - release.at_ms);
    let sentence = format!(
        "{holder} released the lock {} before the work had ended, {early} before the payment: it sent {sent}.",
        hold.name()
    );
    Some((Cause::ReleasedEarly, sentence))
}

/// Why the job of a later tick could begin beside a `long` one.
pub(super) fn of_overlap(run: &Run, long: &Job, next: &Job) -> Option<Found> {
    if let Some(found) = let_in(run, long, next) {
        return Some(found);
    }
    if run.history.stores_used.is_empty() {
        return Some((Cause::TicksOverlap, "Neither job asked a store for a lock.".to_owned()));
    }
    let mut kept = shared(run, long, next);
    kept.retain(|hold| hold.freed_by().is_none_or(|release| release.at_ms > long.began_ms));
    if !kept.is_empty() {
        return kept.into_iter().find_map(ran_out);
    }
    let others = run.holds_of(next);
    run.holds_of(long).into_iter().find_map(|own| {
        let other = others
            .iter()
            .find(|other| own.lock.name != other.lock.name && own.grant.pattern() == other.grant.pattern())?;
        Some((Cause::TicksOverlap, format!("The two jobs took different locks, {} and {}.", own.name(), other.name())))
    })
}

fn ran_out(hold: &Hold) -> Option<Found> {
    let next = hold.next_grant?;
    let has_expired = match hold.lock.kind {
        LockKind::Key => hold.expiry_ms(next.seq)? <= next.at_ms + EXPIRY_MARGIN_MS,
        LockKind::Row => next.text.contains('<'),
        LockKind::Advisory | LockKind::Transaction => false,
    };
    let sentence = format!(
        "{} took {}, and neither renewed nor released it. {} got it {} later.",
        hold.holder(),
        hold.name(),
        next.replica,
        seconds(next.at_ms - hold.grant.at_ms)
    );
    (has_expired && hold.is_untouched() && hold.freed_by().is_none()).then_some((Cause::LeaseRanOut, sentence))
}

/// Why the lock of a job that had ended still stood at the first tick after `from_ms`.
pub(in crate::verdict) fn left_held(run: &Run, from_ms: i64) -> Option<Found> {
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
        if !could_release || hold.refusals().all(|one| one.replica != hold.holder()) {
            return None;
        }
        let refused = format!("At {}, nobody got the lock: {}.", clock(refusal.at_ms), refusal.in_words());
        why_still_locked(run, hold).map(|(cause, why)| (cause, format!("{refused} {why}")))
    })
}

fn why_still_locked(run: &Run, hold: &Hold) -> Option<Found> {
    let holder = hold.holder();
    let taken = quoted(&hold.grant.text);
    let has_lease =
        hold.grant.lease_ms().is_some() || (hold.lock.kind == LockKind::Row && hold.grant.text.contains('<'));
    if let Some(last) = hold.expiries().last().or(hold.freed_by().filter(|one| one.is(Operation::ReleaseAfterMinimum)))
    {
        // Renewals that never stop are another bug.
        let is_final = hold.expiries().all(|one| one.at_ms < hold.grant.at_ms + run.history.profile.period_ms() / 2);
        let sentence = format!("{holder} had last set its end with {}.", quoted(&last.text));
        return is_final.then_some((Cause::StillLocked, sentence));
    }
    if !hold.is_untouched() {
        return None;
    }
    let releases_otherwise =
        run.holds.iter().any(|other| other.lock.name == hold.lock.name && other.freed_by().is_some());
    let cause = if has_lease && !releases_otherwise { Cause::StillLocked } else { Cause::NeverReleased };
    Some((cause, format!("{holder} had taken it with {taken}, and did not release it after its job.")))
}

/// What is wrong with the release of every job in a run without a fault, whether or not a tick came to harm.
pub(in crate::verdict) fn habit(run: &Run) -> Option<String> {
    let of_job = |job: &Job| Some(wrong_release(run, &run.holds_of(job), job)?.1);
    // The run may end before the release of its last job.
    let (_, jobs) = run.jobs.split_last()?;
    let all: Option<Vec<String>> = jobs.iter().filter(|job| job.began_ms >= run.watching_ms).map(of_job).collect();
    all?.into_iter().next()
}
