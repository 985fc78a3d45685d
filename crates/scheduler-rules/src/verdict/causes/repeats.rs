//! Why a tick was paid twice. What counts most is whether a fault had disturbed the first of its jobs.

use std::collections::BTreeSet;

use domain::application::{Naming, Trial};
use domain::event::{Fault, ProcessName};

use super::{Cause, Found, releases};
use crate::history::{Claim, Job, Request};
use crate::requests::{is_lookup, may_be_atomic};
use crate::verdict::Word;
use crate::verdict::findings::{Finding, Repeat, Run};
use crate::words::{quoted, seconds, tick_of};

/// A claim belongs to a job that begins within this time, and so does a fault that begins within this time after it.
const NEAR_MS: i64 = 1500;
/// Repeats have not ended if the run ends with so many repeated ticks in a row.
const ENDLESS_TICKS: usize = 3;

pub(super) fn of(run: &Run, findings: &[Finding]) -> Vec<Found> {
    let is_counted = |tick_ms| findings.iter().any(|one| one.word == Word::Twice && one.tick_ms == tick_ms);
    let repeats: Vec<Repeat> = run.repeats().filter(|repeat| is_counted(repeat.last.slot.fire_ms)).collect();
    let mut causes = Vec::new();
    if repeats.is_empty() {
        return causes;
    }
    let in_a_row = run.history.repeats_in_a_row();
    if in_a_row >= ENDLESS_TICKS {
        let sentence = format!(
            "The repeats never ended: ticks were paid once before the fault, and each of the last {in_a_row} more often."
        );
        causes.push((Cause::EndlessRepeats, sentence));
    }
    if run.history.trial == Trial::Healthy && repeats.len() > 1 && repeats.iter().all(has_same_payer) {
        let sentence = format!("In each of {} ticks, one replica paid more than once.", repeats.len());
        return vec![(Cause::SeveralPayments, sentence)];
    }
    if findings.iter().any(|finding| finding.word == Word::Lost) && sends_current_time(run) {
        let sentence = "Each `slot` was the time of its call. If your job sends the current time, a correct retry looks \
                        just like this.";
        causes.push((Cause::CurrentTime, sentence.to_owned()));
    }
    for repeat in &repeats {
        let (Some(first), Some(second)) = (run.job_of(repeat.first), run.job_of(repeat.last)) else { continue };
        // The job that a fault has held may be the last to pay.
        let (first, second) = if first.seq <= second.seq { (first, second) } else { (second, first) };
        causes.extend(why_accepted(run, first, second));
        if in_a_row < ENDLESS_TICKS {
            causes.extend(why_run_again(run, first, second));
        }
    }
    causes
}

/// Finds an overlap in which the bank would have accepted a repeat in spite of its idempotency key.
pub(super) fn keys_differ(run: &Run, findings: &[Finding]) -> Option<Found> {
    let (one, other) = run.at_once().find(|(one, other)| {
        let is_counted = findings.iter().any(|found| found.word == Word::Overlap && found.at_ms == other.began_ms);
        let have_keys = one.has_idempotency_key && other.has_idempotency_key;
        is_counted && one.slot == other.slot && have_keys && !one.shares_key_with(other)
    })?;
    let sentence = format!(
        "{} and {} had different idempotency keys for the {}, so the bank would have accepted both payments.",
        one.replica,
        other.replica,
        tick_of(one.slot)
    );
    Some((Cause::KeysDiffer, sentence))
}

fn has_same_payer(repeat: &Repeat) -> bool {
    let payers: BTreeSet<&String> = repeat.all.iter().map(|payment| &payment.attempt.replica).collect();
    payers.len() < repeat.all.len()
}

/// Why the receiver could not tell the repeat from a new payment.
fn why_accepted(run: &Run, first: &Job, second: &Job) -> Option<Found> {
    if let (Naming::Slot { given_ms: one }, Naming::Slot { given_ms: other }) = (first.naming, second.naming)
        && one != other
    {
        let sentence = format!(
            "The jobs of the {} sent values of `slot` that are {} ms apart, so a key that is made from it differs too.",
            tick_of(first.slot),
            one.abs_diff(other)
        );
        Some((Cause::OtherSlot, sentence))
    } else if may_be_older_tick(run, first, second) {
        None
    } else if run.history.pays_by_rows() {
        Some((Cause::RowRepeated, format!("Both jobs of the {} committed their row.", tick_of(first.slot))))
    } else if first.has_idempotency_key && second.has_idempotency_key {
        Some((
            Cause::OtherKey,
            format!("The two payments of the {} had different idempotency keys.", tick_of(first.slot)),
        ))
    } else {
        None
    }
}

fn why_run_again(run: &Run, first: &Job, second: &Job) -> Option<Found> {
    let history = run.history;
    let one = first.replica;
    let other = second.replica;
    let tick = tick_of(first.slot);

    if one != other && history.requests_in(first.tick - history.profile.period_ms()..=second.began_ms).next().is_none()
    {
        // An excerpt of a run lacks most requests, and a session can hold a lock without any.
        let is_sure = history.stores_used.is_empty() || history.trial == Trial::Healthy;
        // An excerpt may keep only the requests of an earlier tick, so all ticks that were watched count.
        let watched = run.jobs.iter().map(|job| job.tick).filter(|tick| *tick >= run.watching_ms);
        if is_sure && history.requests_in(watched.fold(first.tick, i64::min)..).next().is_none() {
            return Some((Cause::NoLock, format!("Neither {one} nor {other} asked a store before the {tick}.")));
        }
    }
    // The later grant can be the first to begin its job.
    if let Some(found) = releases::let_in(run, first, second).or_else(|| releases::let_in(run, second, first)) {
        return Some(found);
    }
    let is_struck_between =
        history.strikes.iter().any(|aimed| (first.began_ms..=second.began_ms).contains(&aimed.at_ms));
    let is_at_once = second.began_ms - first.began_ms < history.profile.work_ms_under(history.trial);
    if history.trial.loses_data() && is_struck_between && !is_at_once {
        return Some((
            Cause::Forgotten,
            format!("The store lost data after {one} had begun the {tick}, and {other} then began it again."),
        ));
    }
    if let Some([key, other_key]) = other_lock(run, first, second) {
        let sentence = format!("{one} and {other} locked different keys: {} and {}.", quoted(key), quoted(other_key));
        return Some((Cause::OtherLock, sentence));
    }
    if let Some(refused) = ignored_refusal(run, second, first).or_else(|| ignored_refusal(run, first, second)) {
        let sentence = format!(
            "{} ran the job after the store had refused it: it sent {}.",
            refused.replica,
            refused.with_reply()
        );
        return Some((Cause::IgnoredRefusal, sentence));
    }
    if let Some([name, other_name]) = other_claim(run, first, second) {
        let sentence = format!("{one} claimed the {tick} as `{name}`, and {other} as `{other_name}`.");
        return Some((Cause::OtherClaim, sentence));
    }
    // Jobs whose claims differ in more than a number may be two jobs that lack an `item`.
    let claim_of =
        |job: &Job| run.requests_before(job).filter(|one| one.claimed().is_some()).last().map(Request::pattern);
    if let Some((claim, other_claim)) = claim_of(first).zip(claim_of(second))
        && !claim.text.eq_ignore_ascii_case(&other_claim.text)
    {
        let sentence = format!(
            "One job of the {tick} followed {}, and the other {}.",
            quoted(&claim.text),
            quoted(&other_claim.text)
        );
        return (history.trial == Trial::Healthy).then_some((Cause::SeveralJobs, sentence));
    }
    if let Some((claim, ms)) = tiny_lease(run, first) {
        let sentence = format!("{one} took the {tick} for only {ms} ms, with {}.", quoted(&claim.text));
        return Some((Cause::TinyLease, sentence));
    }
    if is_at_once {
        let is_race = matches!(history.trial, Trial::Healthy | Trial::Race) && one != other;
        let check = quoted(&separate_check(run, first).and(separate_check(run, second))?.text);
        let sentence = format!("{one} and {other} both asked the store, as with {check}, and both began the {tick}.");
        return is_race.then_some((Cause::BothTook, sentence));
    }
    if is_disturbed(run, first) {
        return Some((Cause::Retried, format!("{other} ran the {tick} again after a fault had struck {one}'s job.")));
    }
    if !history.profile.is_aligned && one != other && keeps_own_interval(run, first) && keeps_own_interval(run, second)
    {
        let apart = seconds(second.began_ms - first.began_ms);
        let sentence = format!("{one} and {other} each ran the job once in every period, {apart} apart.");
        return Some((Cause::OwnInterval, sentence));
    }
    if may_be_older_tick(run, first, second) || first.naming != second.naming {
        return None;
    }
    let ended_ms = first.ended_ms.filter(|ended_ms| first.is_complete && *ended_ms <= second.began_ms)?;
    if history.started_ms(second.attempt) > Some(first.began_ms) {
        let sentence = format!("{one} had finished the {tick}, and {other} ran it again after its start.");
        return Some((Cause::CatchUp, sentence));
    }
    let delay = seconds(second.began_ms - ended_ms);
    let sentence = format!("{one} finished the {tick}, and {other} began it again {delay} later.");
    (one != other).then_some((Cause::FinishedTick, sentence))
}

/// The claim before an undisturbed job and its lease, if that was under a second and never renewed.
fn tiny_lease<'a>(run: &Run<'a>, job: &Job) -> Option<(&'a Request, i64)> {
    let claim = run.requests_before(job).filter(|request| request.claimed().is_some()).last()?;
    let ms = claim.lease_ms()?;
    let key = claim.claimed()?;
    let mut meanwhile = run.history.requests_in(claim.at_ms + 1..job.ended_ms?);
    let is_renewed = meanwhile.any(|request| request.replica == job.replica && request.text.contains(key));
    (ms < 1000 && !is_renewed && !is_disturbed(run, job)).then_some((claim, ms))
}

/// The lookup or the plain write that came before a job, if no request could check and take the tick in one step.
fn separate_check<'a>(run: &Run<'a>, job: &Job) -> Option<&'a Request> {
    // A statement that only makes sure that a row exists guards nothing.
    let mut effective = run.requests_before(job).filter(|request| request.rows_written() != Some(0));
    if effective.any(|request| may_be_atomic(request.store, &request.text)) {
        return None;
    }
    let lookup = run.requests_before(job).find(|request| is_lookup(&request.text));
    lookup.or_else(|| run.requests_before(job).find(|request| request.is_unconditional_write()))
}

/// The last request before a job, if the store refused it but had granted the same to `rival`.
fn ignored_refusal<'a>(run: &Run<'a>, job: &Job, rival: &Job) -> Option<&'a Request> {
    let is_refused = |request: &Request| request.claim() == Some(Claim::Refused);
    let last = run.requests_before(job).filter(|request| !request.is_unconditional_write()).last()?;
    let is_alike = |request: &Request| request.pattern() == last.pattern();
    // A granted `UPDATE … RETURNING` is answered with its row.
    let is_grant = |request: &Request| is_alike(request) && request.reply.is_some() && !is_refused(request);
    let has_own_grant = run.requests_before(job).any(|one| is_grant(one) || one.claim() == Some(Claim::Granted));
    let is_ignored = is_refused(last) && !has_own_grant && run.requests_before(rival).any(is_grant);
    (is_ignored && !is_disturbed(run, job) && !is_disturbed(run, rival)).then_some(last)
}

/// The keys that two jobs locked, if neither replica ever asked for the other's.
fn other_lock<'a>(run: &Run<'a>, first: &Job, second: &Job) -> Option<[&'a str; 2]> {
    let key = run.requests_before(first).filter_map(Request::claimed).last()?;
    let other_key = run.requests_before(second).filter_map(Request::claimed).last()?;
    let [ones, others] = [first, second].map(|job| {
        let own = run.history.requests.iter().filter(|request| request.replica == job.replica);
        own.filter_map(Request::claimed)
            .filter(|one| [key, other_key].map(letters).contains(&letters(one)))
            .collect::<Vec<_>>()
    });
    // A number that changes from tick to tick is probably a time.
    let is_constant = ones.len() > 1 && ones.iter().all(|one| *one == key);
    let differ_in_time = letters(key) == letters(other_key) && !is_constant;
    let are_apart = !ones.contains(&other_key) && !others.contains(&key);
    (are_apart && !differ_in_time).then_some([key, other_key])
}

fn letters(name: &str) -> String {
    name.replace(|c: char| c.is_ascii_digit(), "")
}

/// Whether the job's replica also ran a period earlier or later, in a tick that it shared with another as well.
fn keeps_own_interval(run: &Run, job: &Job) -> bool {
    let period_ms = run.history.profile.period_ms();
    let own = run.jobs.iter().filter(|other| other.replica == job.replica);
    let mut neighbours = own.filter(|other| ((other.began_ms - job.began_ms).abs() - period_ms).abs() < period_ms / 2);
    neighbours.any(|own| run.jobs.iter().any(|other| other.slot == own.slot && other.replica != own.replica))
}

/// Whether the lab has broken the job off, held it, or may have kept it from recording its end.
fn is_disturbed(run: &Run, job: &Job) -> bool {
    let history = run.history;
    let until_ms = job.ended_ms.unwrap_or(history.now_ms) + NEAR_MS;
    let is_aimed_at = history.strikes.iter().any(|aimed| aimed.tick_ms == job.tick);
    match history.trial {
        Trial::Healthy | Trial::Race | Trial::LateTimer | Trial::SlowStart => false,
        Trial::LongJob | Trial::RequestFails => is_aimed_at,
        _ if !job.is_complete => is_aimed_at,
        _ => history.faults.values().any(|span| {
            let is_graceful = matches!(span.what, Fault::Restart { process: ProcessName::Replica(_) });
            let concerns_it = span.what.replica().is_none_or(|name| name == job.replica);
            concerns_it && !is_graceful && span.overlaps(job.began_ms, until_ms)
        }),
    }
}

/// A job that does not name its tick may be the retry of an earlier one, unless its replica has only just woken.
fn may_be_older_tick(run: &Run, first: &Job, second: &Job) -> bool {
    let just_before = second.began_ms - NEAR_MS..=second.began_ms;
    let has_woken = run.history.faults_on(second.replica).any(|span| {
        matches!(span.what, Fault::Pause { .. } | Fault::Cut { .. }) && just_before.contains(&span.until_ms)
    });
    second.naming == Naming::Arrival
        && !has_woken
        && run.jobs.iter().any(|job| job.tick < first.tick && is_disturbed(run, job))
}

/// Finds the names under which two jobs claimed their tick, if they had none in common.
fn other_claim<'a>(run: &Run<'a>, first: &Job, second: &Job) -> Option<[&'a str; 2]> {
    let history = run.history;
    let [ones, others] = [first, second].map(|job| {
        let own = history.requests_in(job.began_ms - NEAR_MS..=job.began_ms).filter(|one| one.replica == job.replica);
        own.filter_map(Request::claimed).collect::<BTreeSet<_>>()
    });
    // A job that does not name its tick may have claimed an earlier one, and only be late.
    let is_same_tick = second.naming != Naming::Arrival || matches!(history.trial, Trial::Healthy | Trial::LateTimer);
    if !is_same_tick || first.replica == second.replica || !ones.is_disjoint(&others) {
        return None;
    }

    ones.iter().find_map(|one| Some([*one, *others.iter().find(|other| letters(other) == letters(one))?]))
}

/// Whether each job's `slot` is the time of its call. A planned time would be older in a retry.
fn sends_current_time(run: &Run) -> bool {
    let is_now = |job: &Job| matches!(job.naming, Naming::Slot { given_ms } if job.began_ms - given_ms < NEAR_MS);
    run.jobs.iter().all(is_now)
}
