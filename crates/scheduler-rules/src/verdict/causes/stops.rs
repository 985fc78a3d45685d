//! Why a schedule has stopped. The requests at the end of the run tell a timer that has ended from one that asks in vain.

use domain::application::Trial;
use domain::event::Fault;
use domain::ids::Endpoint;
use domain::lock_request::LockKind;

use super::{Cause, Found, releases};
use crate::history::{Claim, Job, Request};
use crate::verdict::Word;
use crate::verdict::findings::{Finding, Run};
use crate::words::{listed, quoted, seconds};

/// Parts of the names of columns that hold the end of a lease.
const LEASE_COLUMNS: [&str; 3] = ["until", "lease", "expire"];

pub(super) fn of(run: &Run, findings: &[Finding]) -> Vec<Found> {
    let cause = |finding: &Finding| match finding.word {
        Word::Gone => Some((
            Cause::FailedRestart,
            format!("After the restart, the lab saw no sign of life from {}.", listed(run.history.down())),
        )),
        Word::Stopped if run.history.down().is_empty() => {
            releases::left_held(run, run.missed_from_ms(finding)).or_else(|| of_stop(run))
        }
        _ => None,
    };
    findings.iter().filter_map(cause).collect()
}

fn of_stop(run: &Run) -> Option<Found> {
    let history = run.history;
    let last = run.jobs.last()?;
    let recent: Vec<&Request> = history.requests_in(history.now_ms - 2 * history.profile.period_ms()..).collect();
    let is_killed = history.faults_on(last.replica).any(|span| matches!(span.what, Fault::Kill { .. }));
    if is_killed && !last.is_complete {
        return stuck_lock(run, last, &recent);
    }
    if history.trial.loses_data() && !recent.is_empty() {
        // A lock that still stands, or a request that keeps failing, is no lost schedule.
        let is_blocked =
            recent.iter().any(|one| one.has_failed()) || recent.iter().all(|one| one.claim() == Some(Claim::Refused));
        let sentence = "Since the store lost data, the replicas still talk to it, but begin no job.";
        return (!is_blocked).then(|| (Cause::ScheduleLost, sentence.to_owned()));
    }
    let has_ended = match run.requests_before(last).next() {
        Some(first) => recent.iter().all(|request| request.pattern() != first.pattern()),
        None => recent.is_empty(),
    };
    if !has_ended || history.is_excerpt {
        return None;
    }
    let cause = match history.trial {
        _ if history.bank_failed_ms.is_some() => Cause::JobErrorEndsTimer,
        Trial::StoreRestart | Trial::ConnectionReset | Trial::RequestFails => Cause::StoreErrorEndsTimer,
        _ => return None,
    };
    Some((cause, "All replicas are up, but none asks for a tick any more.".to_owned()))
}

/// Looks for the request with which a killed job took its lock, among those that the replicas keep sending.
fn stuck_lock(run: &Run, killed: &Job, recent: &[&Request]) -> Option<Found> {
    let replica = killed.replica;
    for taken in run.requests_before(killed) {
        if let Some(key) = taken.claimed()
            && recent.iter().any(|request| request.claimed() == Some(key))
        {
            let own = run.history.requests_in(taken.at_ms..=killed.ended_ms?).filter(|one| one.replica == replica);
            let of_key: Vec<&Request> = own.filter(|one| one.text.split(' ').any(|word| word == key)).collect();
            let (cause, lease) = match of_key.iter().rev().find_map(|request| request.lease_ms()) {
                Some(ms) if ms > run.history.now_ms - taken.at_ms => (Cause::LongLease, format!("for {}", seconds(ms))),
                None if of_key.len() == 1 && taken.text.split(' ').count() <= 4 => {
                    (Cause::NoExpiry, "without an expiry".to_owned())
                }
                _ => continue,
            };
            let sentence = format!("{replica} took `{key}` {lease} and was killed. The replicas keep asking for it.");
            return Some((cause, sentence));
        }
        let sql = taken.text.to_lowercase();
        let sets_lease = sql.contains("update ") && LEASE_COLUMNS.iter().any(|part| sql.contains(part));
        if taken.store == Endpoint::Postgres && sets_lease && recent.iter().any(|one| one.pattern() == taken.pattern())
        {
            let sentence = format!(
                "{replica} took a lease with {}, and was killed. The replicas keep asking for it.",
                quoted(&taken.text)
            );
            return Some((Cause::LongLease, sentence));
        }
    }
    row_without_lease(run, killed, recent)
}

/// If the replicas send nothing but the refused request, none of them would clear away an old row either.
fn row_without_lease(run: &Run, killed: &Job, recent: &[&Request]) -> Option<Found> {
    let hold = run.holds_of(killed).into_iter().find(|hold| hold.lock.kind == LockKind::Row)?;
    let only_ask = !recent.is_empty() && recent.iter().all(|one| hold.refusals().any(|refusal| refusal.seq == one.seq));
    let sentence = format!(
        "{} took its lock with {}, which compares no time, and was killed. The replicas keep asking for it.",
        killed.replica,
        quoted(&hold.grant.text)
    );
    (only_ask && !hold.grant.text.contains(['<', '>'])).then_some((Cause::NoExpiry, sentence))
}
