//! Why a schedule has stopped. The requests at the end of the run tell a timer that has ended from one that asks in vain.

use domain::application::Trial;
use domain::event::Fault;
use domain::lock_request::LockKind;

use super::{CauseEvidence, FailureCause, releases};
use crate::history::{ClaimReply, StoreRequest};
use crate::verdict::FindingKind;
use crate::verdict::findings::{JudgedRun, TickFinding};
use crate::wording::{join_with_and, quoted};

pub(super) fn find_causes(run: &JudgedRun, findings: &[TickFinding]) -> Vec<CauseEvidence> {
    let cause_of = |finding: &TickFinding| match finding.kind {
        FindingKind::Gone => Some((
            FailureCause::FailedRestart,
            format!("After the restart, the lab saw no sign of life from {}.", join_with_and(run.history.down())),
        )),
        FindingKind::Stopped if run.history.down().is_empty() => {
            releases::left_held(run, run.missed_from_ms(finding)).or_else(|| cause_of_stop(run))
        }
        _ => None,
    };
    findings.iter().filter_map(cause_of).collect()
}

fn cause_of_stop(run: &JudgedRun) -> Option<CauseEvidence> {
    let history = run.history;
    let last_job = run.jobs.last()?;
    let recent_requests: Vec<&StoreRequest> =
        history.requests_in(history.now_ms - 2 * history.profile.period_ms()..).collect();
    let stuck = stuck_lock(run, &recent_requests);
    if stuck.is_some() || (!last_job.is_complete && was_killed(run, last_job.replica, last_job.began_ms)) {
        return stuck;
    }
    if history.trial.loses_data() && !recent_requests.is_empty() {
        // A lock that still stands, or a request that keeps failing, is no lost schedule.
        let is_blocked = recent_requests.iter().any(|request| request.has_failed())
            || recent_requests.iter().all(|request| request.claim_reply() == Some(ClaimReply::Refused));
        let sentence = "Since the store lost data, the replicas still talk to it, but begin no job.";
        return (!is_blocked).then(|| (FailureCause::ScheduleLost, sentence.to_owned()));
    }
    let asks_again = |earlier: &StoreRequest| recent_requests.iter().any(|request| request.is_same_kind_as(earlier));
    let has_timer_ended = recent_requests.is_empty()
        || (!run.holds_of(last_job).is_empty() && !run.requests_before(last_job).any(asks_again));
    if !has_timer_ended || history.is_excerpt {
        return None;
    }
    let cause = match history.trial {
        _ if history.bank_failed_ms.is_some() => FailureCause::JobErrorEndsTimer,
        Trial::StoreRestart | Trial::ConnectionReset | Trial::RequestFails => FailureCause::StoreErrorEndsTimer,
        _ => return None,
    };
    Some((cause, "All replicas are up, but none asks for a tick any more.".to_owned()))
}

fn was_killed(run: &JudgedRun, replica: &str, since_ms: i64) -> bool {
    run.history.faults_on(replica).any(|fault| matches!(fault.what, Fault::Kill { .. }) && fault.asked_ms >= since_ms)
}

/// Looks for a lock that nobody has touched for a long time, and that the replicas keep asking for.
fn stuck_lock(run: &JudgedRun, recent_requests: &[&StoreRequest]) -> Option<CauseEvidence> {
    let recent_ms = recent_requests.first()?.at_ms;
    let hold = run.holds.iter().rfind(|hold| hold.refusals().any(|request| request.at_ms >= recent_ms))?;
    // Replicas that also read the lock may clear it away once it is old enough.
    let only_get_refusals =
        recent_requests.iter().all(|request| request.is_refusal() || !hold.may_be_affected_by(request));
    if !only_get_refusals
        || hold.successful_release().is_some()
        || !matches!(hold.lock.kind, LockKind::Key | LockKind::Row)
    {
        return None;
    }
    let is_dead = was_killed(run, hold.holder(), hold.grant.at_ms) && hold.is_untouched(recent_ms);
    let (cause, detail) = match (hold.expiry_ms(u64::MAX), hold.expiry_updates().last()) {
        (Some(ms), Some(last_update))
            if ms < recent_ms && !hold.lock.has_lease && last_update.has_succeeded().is_none() =>
        {
            (FailureCause::NoExpiry, format!("which sets no expiry, and its {} failed", quoted(&last_update.text)))
        }
        _ if !is_dead => return None,
        (None, None) if !hold.lock.has_lease => {
            (FailureCause::NoExpiry, "which sets no expiry, and was killed".to_owned())
        }
        (Some(ms), _) if ms < run.history.now_ms => return None,
        _ => (FailureCause::LongLease, "and was killed".to_owned()),
    };
    Some((cause, format!("{}, {detail}. The replicas keep asking for it.", hold.grant_in_words())))
}
