//! Why a tick was paid twice. What counts most is whether a fault had disturbed the first of its jobs.
//!
//! Throughout, `first` and `second` are the two jobs that paid the same tick, in the order in which they began.

use std::collections::BTreeSet;

use domain::application::{TickNaming, Trial};
use domain::event::{Fault, ProcessName};

use super::{CauseEvidence, FailureCause, releases};
use crate::history::{JobExecution, StoreRequest};
use crate::verdict::FindingKind;
use crate::verdict::findings::{JudgedRun, Repeat, TickFinding};
use crate::wording::{quoted, seconds, short_duration, tick_label};

/// A fault that begins within this time after a job still belongs to it.
const NEAR_JOB_MS: i64 = 1500;
/// Repeats have not ended if the run ends with so many repeated ticks in a row.
const MIN_ENDLESS_REPEATS: usize = 3;
const MAX_EXAMINED_ITEMS: usize = 3;

pub(super) fn find_causes(run: &JudgedRun, findings: &[TickFinding]) -> Vec<CauseEvidence> {
    let twice = findings.iter().filter(|finding| finding.kind == FindingKind::Twice);
    let counted_ticks: BTreeSet<i64> = twice.map(|finding| finding.tick_ms).collect();
    let repeats: Vec<Repeat> =
        run.repeats().filter(|repeat| counted_ticks.contains(&repeat.last.slot.fire_ms)).collect();
    let mut causes = Vec::new();
    if repeats.is_empty() {
        return causes;
    }
    let in_a_row = run.history.repeats_in_a_row();
    if in_a_row >= MIN_ENDLESS_REPEATS {
        let sentence = format!(
            "The repeats never ended: ticks were paid once before the fault, and each of the last {in_a_row} more often."
        );
        causes.push((FailureCause::EndlessRepeats, sentence));
    }
    if run.history.trial == Trial::Healthy && repeats.len() > 1 && repeats.iter().all(has_same_payer) {
        let sentence = format!("In each of {} ticks, one replica paid more than once.", repeats.len());
        return vec![(FailureCause::SeveralPayments, sentence)];
    }
    if findings.iter().any(|finding| finding.kind == FindingKind::Lost) && sends_current_time(run) {
        let sentence = "Each `slot` was the time of its call. If your job sends the current time, a correct retry looks \
                        just like this.";
        causes.push((FailureCause::CurrentTime, sentence.to_owned()));
    }
    // A few items of each tick show its causes as well as a thousand.
    let period_ms = run.history.profile.period_ms();
    let by_tick = repeats.chunk_by(|one, next| one.last.slot.fire_ms / period_ms == next.last.slot.fire_ms / period_ms);
    for repeat in by_tick.flat_map(|repeats| repeats.iter().take(MAX_EXAMINED_ITEMS)) {
        let (Some(first), Some(second)) = (run.job_of(repeat.first), run.job_of(repeat.last)) else { continue };
        // The job that a fault has held may be the last to pay.
        let (first, second) = if first.seq <= second.seq { (first, second) } else { (second, first) };
        causes.extend(why_accepted(run, first, second));
        if in_a_row < MIN_ENDLESS_REPEATS {
            causes.extend(why_run_again(run, first, second));
        }
    }
    causes
}

/// Finds an overlap in which the bank would have accepted a repeat in spite of its idempotency key.
pub(super) fn keys_differ(run: &JudgedRun, findings: &[TickFinding]) -> Option<CauseEvidence> {
    let overlaps = findings.iter().filter(|found| found.kind == FindingKind::Overlap);
    let overlaps_ms: BTreeSet<i64> = overlaps.map(|found| found.at_ms).collect();
    let (one, other) = run.overlapping_jobs().find(|(one, other)| {
        let is_counted = overlaps_ms.contains(&other.began_ms);
        let have_keys = one.has_idempotency_key && other.has_idempotency_key;
        is_counted && one.tick_and_item == other.tick_and_item && have_keys && !one.shares_key_with(other)
    })?;
    let seen = format!(
        "{} and {} had different idempotency keys for the {}",
        one.replica,
        other.replica,
        tick_label(one.tick_and_item)
    );
    Some((FailureCause::KeysDiffer, seen + ", so the bank would have accepted both payments."))
}

fn has_same_payer(repeat: &Repeat) -> bool {
    let payers: BTreeSet<&String> = repeat.all.iter().map(|payment| &payment.attempt.replica).collect();
    payers.len() < repeat.all.len()
}

/// Why the receiver could not tell the repeat from a new payment.
fn why_accepted(run: &JudgedRun, first: &JobExecution, second: &JobExecution) -> Option<CauseEvidence> {
    let tick = tick_label(first.tick_and_item);
    if let (TickNaming::Slot { given_ms: first_ms }, TickNaming::Slot { given_ms: second_ms }) =
        (first.naming, second.naming)
        && first_ms != second_ms
    {
        let seen =
            format!("The jobs of the {tick} sent values of `slot` that are {} ms apart", first_ms.abs_diff(second_ms));
        Some((FailureCause::OtherSlot, seen + ", so a key that is made from it differs too."))
    } else if may_be_older_tick(run, first, second) {
        None
    } else if run.history.pays_by_rows() {
        Some((FailureCause::RowRepeated, format!("Both jobs of the {tick} committed their row.")))
    } else if first.has_idempotency_key && second.has_idempotency_key {
        Some((FailureCause::OtherKey, format!("Two payments of the {tick} had different idempotency keys.")))
    } else {
        None
    }
}

/// Why `second` ran a tick that `first` had already begun. The first explanation that the log supports wins.
fn why_run_again(run: &JudgedRun, first: &JobExecution, second: &JobExecution) -> Option<CauseEvidence> {
    let history = run.history;
    let (first_replica, second_replica, tick) = (first.replica, second.replica, tick_label(first.tick_and_item));
    // An excerpt of a run lacks most requests, and a session can hold a lock without any.
    let has_all_requests = history.stores_used.is_empty() || (history.trial == Trial::Healthy && !history.is_excerpt);
    let since_ms = run.judging_began_ms.min(first.tick_ms - history.profile.period_ms());
    if first_replica != second_replica && has_all_requests && history.requests_in(since_ms..).next().is_none() {
        return Some((
            FailureCause::NoLock,
            format!("Neither {first_replica} nor {second_replica} asked a store before the {tick}."),
        ));
    }
    let is_struck_between =
        history.strikes.iter().any(|strike| (first.began_ms..=second.began_ms).contains(&strike.at_ms));
    let is_at_once = second.began_ms - first.began_ms < history.profile.work_ms_under(history.trial);
    if history.trial.loses_data() && is_struck_between && !is_at_once {
        let sentence = format!(
            "The store lost data after {first_replica} had begun the {tick}, and {second_replica} then began it again."
        );
        return Some((FailureCause::Forgotten, sentence));
    }
    let ended_ms = first.ended_ms.filter(|ended_ms| *ended_ms <= second.began_ms);
    // A job that is still running has not been retried, unless the others could no longer hear from it.
    let is_silenced = history.faults_on(first_replica).any(|fault| fault.overlaps(first.began_ms, second.began_ms));
    let is_broken_off = ended_ms.is_some() && !(history.trial == Trial::LongJob && first.is_complete);
    if is_disturbed(run, first) && !is_at_once && (is_silenced || is_broken_off) {
        return Some((
            FailureCause::Retried,
            format!("{second_replica} ran the {tick} again after a fault had struck {first_replica}'s job."),
        ));
    }
    if let Some(found) = cause_in_lock(run, first, second) {
        return Some(found);
    }
    // If the undisturbed tick at the end was repeated too, then no fault or chance explains this one.
    let is_rare = run.results.last().is_some_and(|result| result.payments.len() == 1);
    if is_at_once && ended_ms.is_none() {
        return both_took(run, first, second, is_rare);
    }
    let ended_ms = ended_ms.filter(|_| first.is_complete && !is_disturbed(run, first))?;
    let holds = run.holds_of(first);
    let had_lock =
        !holds.is_empty() && holds.iter().all(|hold| hold.next_grant.is_some_and(|next| next.at_ms >= ended_ms));
    if !history.profile.is_aligned
        && first_replica != second_replica
        && keeps_own_interval(run, first)
        && keeps_own_interval(run, second)
    {
        let apart = seconds(second.began_ms - first.began_ms);
        let sentence =
            format!("{first_replica} and {second_replica} each ran the job once in every period, {apart} apart.");
        return had_lock.then_some((FailureCause::OwnInterval, sentence));
    }
    if may_be_older_tick(run, first, second) || first.naming != second.naming || !(had_lock || is_rare) {
        return None;
    }
    if history.started_ms(second.attempt) > Some(first.began_ms) {
        let sentence =
            format!("{first_replica} had finished the {tick}, and {second_replica} ran it again after its start.");
        return Some((FailureCause::CatchUp, sentence));
    }
    let delay = seconds(second.began_ms - ended_ms);
    let sentence = format!("{first_replica} finished the {tick}, and {second_replica} began it again {delay} later.");
    (first_replica != second_replica).then_some((FailureCause::FinishedTick, sentence))
}

/// What the requests for a lock show, if their shapes are known.
fn cause_in_lock(run: &JudgedRun, first: &JobExecution, second: &JobExecution) -> Option<CauseEvidence> {
    let (first_replica, second_replica, tick) = (first.replica, second.replica, tick_label(first.tick_and_item));
    for hold in [first, second].into_iter().flat_map(|job| run.holds_of(job)) {
        let (cause, lease) = match hold.lock.lease_ms {
            Some(ms @ ..0) => (FailureCause::LeaseInPast, format!("that had ended {} earlier", short_duration(-ms))),
            Some(ms @ ..1000) if hold.expiry_updates().next().is_none() => {
                (FailureCause::TinyLease, format!("of only {ms} ms"))
            }
            _ => continue,
        };
        let sent = hold.grant.quoted_with_reply();
        return Some((cause, format!("{} took the {tick} with a lease {lease}: it sent {sent}.", hold.holder())));
    }
    // The later grant can be the first to begin its job.
    if let Some(found) =
        releases::why_second_got_lock(run, first, second).or_else(|| releases::why_second_got_lock(run, second, first))
    {
        return Some(found);
    }
    if let Some(refused) = ignored_refusal(run, second, first).or_else(|| ignored_refusal(run, first, second)) {
        let sent = refused.quoted_with_reply();
        let sentence = format!("{} ran the job after the store had refused it: it sent {sent}.", refused.replica);
        return Some((FailureCause::IgnoredRefusal, sentence));
    }
    // A job that does not name its tick may have claimed an earlier one, and only be late.
    let is_same_tick =
        second.naming != TickNaming::Arrival || matches!(run.history.trial, Trial::Healthy | Trial::LateTimer);
    let [name, other_name] = run.different_locks(first, second).filter(|_| is_same_tick)?;
    Some((
        FailureCause::OtherLock,
        format!("For the {tick}, {first_replica} locked {name}, and {second_replica} locked {other_name}."),
    ))
}

/// The last request before a job, if the store refused it a lock that it had granted to `rival`.
fn ignored_refusal<'a>(run: &JudgedRun<'a>, job: &JobExecution, rival: &JobExecution) -> Option<&'a StoreRequest> {
    let last = run.requests_before(job).filter(|request| !request.is_unconditional_write()).last()?;
    let is_rivals = last.is_refusal() && run.holds_of(rival).iter().any(|hold| last.is_for_lock(&hold.lock.name));
    let has_no_lock = run.holds_of(job).is_empty() && run.are_requests_recognised(job);
    (is_rivals && has_no_lock && !is_disturbed(run, job) && !is_disturbed(run, rival)).then_some(last)
}

/// Either no request of the run can take a lock, or only the ticks at which the lab let both replicas read first repeat.
fn both_took(run: &JudgedRun, first: &JobExecution, second: &JobExecution, is_rare: bool) -> Option<CauseEvidence> {
    let history = run.history;
    let has_no_lock = !history.is_excerpt && history.requests.iter().all(StoreRequest::takes_no_lock);
    let is_provoked = history.trial == Trial::Race && is_rare && run.holds_of(first).is_empty();
    let lock_check_before =
        |job| run.requests_before(job).find(|request| has_no_lock || (is_provoked && request.only_reads()));
    if first.replica == second.replica || lock_check_before(first).is_none() {
        return None;
    }
    let sent = quoted(&lock_check_before(second)?.text);
    let (first_replica, second_replica, tick) = (first.replica, second.replica, tick_label(first.tick_and_item));
    Some((
        FailureCause::BothTook,
        format!(
            "{first_replica} and {second_replica} both asked the store, as with {sent}, and both began the {tick}."
        ),
    ))
}

/// Whether the job's replica also ran a period earlier or later, in a tick that it shared with another as well.
fn keeps_own_interval(run: &JudgedRun, job: &JobExecution) -> bool {
    let period_ms = run.history.profile.period_ms();
    let own = run.jobs.iter().filter(|other| other.replica == job.replica && other.item == job.item);
    let mut neighbours = own.filter(|other| ((other.began_ms - job.began_ms).abs() - period_ms).abs() < period_ms / 2);
    neighbours.any(|own| {
        run.jobs.iter().any(|other| other.tick_and_item == own.tick_and_item && other.replica != own.replica)
    })
}

/// Whether the lab has broken the job off, held it, or may have kept it from recording its end.
fn is_disturbed(run: &JudgedRun, job: &JobExecution) -> bool {
    let history = run.history;
    let until_ms = job.ended_ms.unwrap_or(history.now_ms) + NEAR_JOB_MS;
    let is_aimed_at = history.strikes.iter().any(|strike| strike.tick_ms == job.tick_ms);
    match history.trial {
        Trial::Healthy | Trial::Race | Trial::LateTimer | Trial::SlowStart => false,
        Trial::LongJob | Trial::RequestFails => is_aimed_at,
        _ if !job.is_complete => is_aimed_at,
        _ => history.faults.values().any(|fault| {
            let is_graceful = matches!(fault.what, Fault::Restart { process: ProcessName::Replica(_) });
            let concerns_it = fault.what.replica().is_none_or(|name| name == job.replica);
            concerns_it && !is_graceful && fault.overlaps(job.began_ms, until_ms)
        }),
    }
}

/// A job that does not name its tick may be the retry of an earlier one, unless its replica has only just woken.
fn may_be_older_tick(run: &JudgedRun, first: &JobExecution, second: &JobExecution) -> bool {
    let just_before = second.began_ms - NEAR_JOB_MS..=second.began_ms;
    let has_woken = run.history.faults_on(second.replica).any(|fault| {
        matches!(fault.what, Fault::Pause { .. } | Fault::Cut { .. }) && just_before.contains(&fault.until_ms)
    });
    second.naming == TickNaming::Arrival
        && !has_woken
        && run.jobs.iter().any(|job| job.tick_ms < first.tick_ms && is_disturbed(run, job))
}

/// Whether each job's `slot` is the time of its call. A planned time would be older in a retry.
fn sends_current_time(run: &JudgedRun) -> bool {
    run.jobs.iter().all(|job| match job.naming {
        TickNaming::Slot { given_ms } => job.began_ms - given_ms < NEAR_JOB_MS,
        TickNaming::Key | TickNaming::Arrival => false,
    })
}
