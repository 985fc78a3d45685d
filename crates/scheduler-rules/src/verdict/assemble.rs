//! Puts the findings of a run together: its outcome, its counts and its sentences.
//!
//! ```text
//! 20  strike 1 has its witness     40  strike 2 misses     60  it is adapted, and misses again
//! If each tick was paid once, the run is inconclusive. If any was paid twice, it is "paid twice" all the same.
//! ```

use std::collections::{BTreeMap, BTreeSet};

use domain::application::{DesignTrait, TickNaming, Trial, UntriedReason, Witness};
use domain::event::Fault;
use domain::item;
use domain::lock_request::LockKind;
use domain::outcome::{Summary, TickNote, TickOutcome};

use super::blame::StrikeBlame;
use super::findings::{JudgedRun, TickFinding};
use super::{AppVerdict, FailureCause, FindingKind, IDLE_MACHINE_HINT, causes, unexplained};
use crate::advice::{self, ONE_REPLICA_NOTE};
use crate::check::Refusals;
use crate::history::History;
use crate::strikes::witness;
use crate::wording::{capitalised, quoted, seconds, tick_label, time_of_day};
use crate::{items, load};

const MAX_QUOTED_REFUSALS: usize = 3;

const REPEAT_AT_START_NOTE: &str =
    "While the replicas started, a tick was paid more than once. That was before the fault, so it does not count here.";
const WRONG_RELEASE_NOTE: &str = "The release is wrong, although no tick came to harm in the run without a fault.";
const HARM_IN_BASELINE_NOTE: &str = "A plain restart or kill, with no request disturbed, also harmed a tick. Harm of that \
     kind does not count here: rolling-restart and kill-in-job judge it.";

/// Judges a run that the lab could not bring to its end. A double payment after an earlier strike still counts.
pub(super) fn broken_off(run: &JudgedRun, why: &str) -> AppVerdict {
    if run.history.strikes.is_empty() || StrikeBlame::new(run).findings.is_empty() {
        return AppVerdict::inconclusive(why);
    }
    let mut verdict = AppVerdict { is_partly_tried: true, ..verdict(run) };
    verdict.sentences.push(format!("The run was broken off after that. {why}"));
    verdict
}

/// Judges a run whose job never began, because the store kept refusing the requests for its lock.
pub(super) fn never_granted(history: &History, refusals: &Refusals) -> AppVerdict {
    let Refusals { refused, holder } = refusals;
    let mut sentence = match holder {
        Some(grant) => format!(
            "The job never ran. One process of {} kept the lock all the time, but ran no job: it sent {}. The store \
             refused all {} requests of the others.",
            grant.replica,
            grant.quoted_with_reply(),
            refused.len()
        ),
        None => format!(
            "The job never ran. The replicas asked the store once in each period, and it refused all {} requests.",
            refused.len()
        ),
    };

    // Each process sends its own name, and the one that has the schedule may be any of them.
    let mut texts = BTreeSet::new();
    let examples = refused.iter().rev().filter(|request| texts.insert(&request.text));
    for request in examples.take(if holder.is_some() { MAX_QUOTED_REFUSALS } else { 1 }) {
        sentence += &format!(" {}.", request.in_words());
    }
    if let Some(failed) = history.requests.iter().find(|request| request.has_failed()) {
        sentence +=
            &format!(" The first request that failed was at {}: {}.", time_of_day(failed.at_ms), failed.in_words());
    }
    if let Some(line) = &history.last_output {
        sentence += &format!(" The last line of output was {}.", quoted(line));
    }
    let lock = refused.last().and_then(|last| Some(last.lock.as_ref()?.kind));
    let outcome = Summary::single(TickOutcome::Never, BTreeSet::new());
    AppVerdict {
        outcome: Some(outcome),
        causes: [FailureCause::NeverGranted].into(),
        first_cause: Some(FailureCause::NeverGranted),
        lock,
        ..AppVerdict::default()
    }
    .with_finding(FindingKind::Skipped, sentence)
}

/// Judges a run in which judging has begun.
pub(super) fn verdict(run: &JudgedRun) -> AppVerdict {
    let history = run.history;
    let blame = StrikeBlame::new(run);
    let strikes = blame.strikes();
    let Some(first) = strikes.first() else {
        return AppVerdict::inconclusive("The fault found no request to strike.");
    };
    if run.results.is_empty() && blame.findings.is_empty() {
        return AppVerdict::inconclusive("The run ended before any tick could be judged.");
    }
    let mut causes = causes::find_all(run, &blame.findings);

    let mut verdict = AppVerdict {
        ticks: run.results.clone(),
        worst_tick: blame.findings.first().map(|finding| finding.tick_ms).or(first.tick_ms),
        skipped: count_ticks(blame.findings.iter().filter(|finding| run.is_skipped_tick(finding))),
        refused: run.ignored_repeats().count(),
        sends_idempotency_key: run.jobs.iter().any(|job| job.has_idempotency_key),
        is_by_arrival: run.jobs.iter().any(|job| job.naming == TickNaming::Arrival),
        pays_by_rows: history.pays_by_rows(),
        repeated_during_start: run.repeated_during_start(),
        is_under_load: blame.load.is_some(),
        uses_shedlock: uses_shedlock(history),
        untried: history.untried.iter().fold(0, |sum, (strikes, _)| sum.saturating_add(*strikes)),
        timer_late_ms: history.late_timers.iter().map(|timer| timer.late_ms).max(),
        causes: causes.keys().copied().collect(),
        first_cause: causes::first_to_remove(run, &blame.findings, &causes),
        lock: kind_of_lock(run),
        has_unknown_items: items::are_unknown(history),
        ..AppVerdict::default()
    };
    for same_kind in blame.findings.chunk_by(|one, other| one.kind == other.kind) {
        verdict = verdict.with_finding(same_kind[0].kind, describe_findings(run, &blame, same_kind, strikes.len()));
    }
    if verdict.kinds.is_empty() {
        let sentence = all_paid_sentence(run, &blame, &verdict);
        verdict = verdict.with_finding(FindingKind::Once, sentence);
    }
    verdict.strikes = strikes;
    if verdict.has(FindingKind::Gone) {
        verdict.never_back = history.down().into_iter().map(str::to_owned).collect();
    }
    if verdict.is_good() {
        if let Some(inconclusive_verdict) = inconclusive_verdict(history, &blame) {
            let AppVerdict { ticks, strikes, worst_tick, untried, sends_idempotency_key, .. } = verdict;
            return AppVerdict { ticks, strikes, worst_tick, untried, sends_idempotency_key, ..inconclusive_verdict };
        }
        verdict.delay_ms = run.delay_ms();
        if history.trial == Trial::Healthy {
            verdict.wrong_release =
                causes::releases::always_wrong_release(run).map(|evidence| format!("{WRONG_RELEASE_NOTE} {evidence}"));
        }
    } else {
        verdict.is_partly_tried = inconclusive_verdict(history, &blame).is_some();
        verdict.evidence = match verdict.first_cause {
            Some(cause) => causes.remove(&cause),
            None => blame.findings.first().and_then(|worst| unexplained::facts(run, worst, blame.strike_of(worst))),
        };
    }
    verdict.sentences.extend(verdict.evidence.clone());
    verdict.sentences.extend(causes.into_values());
    verdict.sentences.extend(verdict.wrong_release.clone());
    verdict.sentences.extend(blame.load.clone());
    verdict.sentences.extend(circumstance_sentences(run, &blame, &verdict));
    verdict.sentences.extend(witness_sentences(history, &verdict));
    AppVerdict { outcome: Some(summary(run, &verdict)), ..verdict }
}

/// The evidence and the remedy, if the lock of a job has blocked all further ones before judging could begin.
pub(crate) fn why_blocked(history: &History) -> Option<String> {
    let run = JudgedRun::new(history, history.now_ms);
    let (cause, evidence) =
        causes::releases::left_held(&run, run.jobs.last()?.began_ms + history.profile.period_ms() / 2)?;
    let verdict = AppVerdict {
        first_cause: Some(cause),
        lock: kind_of_lock(&run),
        uses_shedlock: uses_shedlock(history),
        ..AppVerdict::default()
    };
    Some(format!("{evidence} {}", advice::remedy(&verdict, "")?))
}

fn uses_shedlock(history: &History) -> bool {
    let mut locks = history.requests.iter().filter_map(|request| request.lock.as_ref());
    locks.any(|lock| lock.name.ends_with(" in shedlock") || lock.name.starts_with("job-lock:"))
}

fn kind_of_lock(run: &JudgedRun) -> Option<LockKind> {
    let mut kinds = run.jobs.iter().flat_map(|job| run.holds_of(job)).map(|hold| hold.lock.kind);
    let first = kinds.next()?;
    kinds.all(|kind| kind == first).then_some(first)
}

/// The inconclusive verdict of a run that shows no certain harm, but does not prove that there is none.
fn inconclusive_verdict(history: &History, blame: &StrikeBlame) -> Option<AppVerdict> {
    let under_load = |what: &str, load: &str| AppVerdict {
        is_under_load: true,
        ..AppVerdict::inconclusive(format!("{what} {load} {IDLE_MACHINE_HINT}"))
    };
    if let (Some(finding), Some(load)) = (blame.explained_by_load.first(), &blame.load) {
        return Some(under_load(&finding.sentence, load));
    }
    for strike in history.strikes.iter().filter(|strike| !strike.is_tried_again) {
        let Some(Witness::Missed(situation)) = strike.witness else { continue };
        let missed = format!(
            "No tick came to harm, but the strike {} missed: the log does not show that {situation}.",
            strike.kind
        );
        return Some(match load::starvation(history, strike.at_ms, strike.at_ms + history.profile.period_ms()) {
            Some(load) => under_load(&missed, &load),
            None => AppVerdict::inconclusive(format!("{missed} {}", witness::remedy(history, strike, situation))),
        });
    }
    if history.profile.is_poller && !history.gets_items(history.now_ms) {
        return Some(AppVerdict::inconclusive("No item came to harm, but `enqueue` added none at the end of the run."));
    }
    if let Some(tick_ms) = blame.dropped_in_race_ms {
        return Some(AppVerdict::inconclusive(format!(
            "Nobody ran the tick of {}, for which the lab had stopped all replicas to make them meet. Let the scheduler \
             run a tick that is a few seconds late, or let the replicas poll more often.",
            time_of_day(tick_ms)
        )));
    }
    if history.untried.iter().any(|(_, why)| *why == UntriedReason::NotRecovered) {
        return Some(AppVerdict::inconclusive(
            "No tick came to harm, but the job was not back on time for the next strike. Raise `recover_s`, or lengthen \
             the job's period and `period_s`.",
        ));
    }
    None
}

/// What a good result rests on, and which strikes of a bad one have missed.
fn witness_sentences(history: &History, verdict: &AppVerdict) -> Vec<String> {
    let last_tries = history.strikes.iter().filter(|strike| !strike.is_tried_again);
    let mut witnesses: Vec<Witness> = last_tries.filter_map(|strike| strike.witness).collect();
    let invites_retry = matches!(history.trial, Trial::KillAfterEffect | Trial::BankErrorAfterPaying);
    let is_retried = verdict.refused > 0
        || history.strikes.iter().any(|strike| !witness::retries_ms(history, strike.tick_ms).is_empty());
    if invites_retry && !is_retried && !witnesses.is_empty() {
        witnesses.push(Witness::RuledOut(DesignTrait::NoRetry));
    }
    let mut sentences = Vec::new();
    for witness in witnesses {
        let sentence = capitalised(&format!("{witness}."));
        if (verdict.is_good() || matches!(witness, Witness::Missed(_))) && !sentences.contains(&sentence) {
            sentences.push(sentence);
        }
    }
    sentences
}

/// How long no replica was up under `all-down`.
fn downtime_ms(history: &History) -> Option<i64> {
    let killed = history.faults.values().rfind(|fault| matches!(fault.what, Fault::Kill { .. }))?;
    Some(history.first_up_ms(killed.asked_ms)? - killed.asked_ms)
}

fn count_ticks<'a>(findings: impl IntoIterator<Item = &'a TickFinding>) -> usize {
    findings.into_iter().map(|finding| finding.tick_ms).collect::<BTreeSet<_>>().len()
}

/// Describes the first of some findings of the same kind, and counts the others.
fn describe_findings(run: &JudgedRun, blame: &StrikeBlame, same_kind: &[TickFinding], strike_count: usize) -> String {
    let first = &same_kind[0];
    let mut text = first.sentence.clone();
    if let Some(strike) = blame.strike_of(first).filter(|_| strike_count > 1 && !first.kind.is_good()) {
        let whom = strike.replica.as_ref().map(|replica| format!(" {replica}")).unwrap_or_default();
        text += &format!(" The fault had struck{whom} {}.", strike.kind);
        if first.tick_ms >= strike.tick_ms + run.history.profile.period_ms() {
            text += " That strike was aimed at an earlier tick.";
        }
    }
    let harm = match first.kind {
        FindingKind::Twice => "paid more than once",
        FindingKind::Lost => "never paid",
        FindingKind::Skipped => "skipped",
        FindingKind::Late => "late",
        _ => return text,
    };
    let unit = if run.history.names_items() { "items" } else { "ticks" };
    if same_kind.len() > 1 { format!("{text} In all, {} {unit} were {harm}.", same_kind.len()) } else { text }
}

fn all_paid_sentence(run: &JudgedRun, blame: &StrikeBlame, verdict: &AppVerdict) -> String {
    if blame.also_in_baseline.iter().any(|finding| !finding.kind.is_good()) {
        return "No disturbed request did harm of its own.".to_owned();
    }
    if run.history.profile.is_poller {
        return format!("Each of {} items was paid once.", run.results.len());
    }
    if verdict.has_unknown_items {
        return "No payment was repeated. Aegis could not judge whether a tick was complete, because it did not know \
                which items were due."
            .to_owned();
    }

    let ticks: BTreeSet<i64> = run.results.iter().map(|result| result.slot.fire_ms).collect();
    let has_items = run.results.iter().any(|result| item::of_slot(&result.slot).is_some());
    format!("Each {}of {} ticks was paid once.", if has_items { "item " } else { "" }, ticks.len())
}

/// What a reader must know to weigh the result.
fn circumstance_sentences(run: &JudgedRun, blame: &StrikeBlame, verdict: &AppVerdict) -> Vec<String> {
    let history = run.history;
    let mut sentences = Vec::new();
    if history.trial == Trial::RollingRestart && history.replicas() == 1 {
        sentences.push(ONE_REPLICA_NOTE.to_owned());
    }
    if verdict.repeated_during_start {
        sentences.push(REPEAT_AT_START_NOTE.to_owned());
    }
    if blame.also_in_baseline.iter().any(|finding| !finding.kind.is_good()) {
        sentences.push(HARM_IN_BASELINE_NOTE.to_owned());
    }
    if let Some(repeat) = run.ignored_repeats().next() {
        let tick = tick_label(&repeat.slot);
        sentences.push(format!("{} ran the {tick} again, and the bank ignored the repeat.", repeat.attempt.replica));
    }
    if let Some(late_ms) = verdict.timer_late_ms {
        let timers = history.late_timers.iter().map(|timer| {
            let alone = if timer.is_after_job { "" } else { " (no other replica had finished the tick)" };
            format!("{}'s timer by {}{alone}", timer.replica, seconds(timer.late_ms))
        });
        sentences.push(format!("Aegis delayed {}.", timers.collect::<Vec<_>>().join(", then ")));
        if verdict.is_good() {
            sentences.push(format!("A delay of more than {} was not tried.", seconds(late_ms)));
        }
    }
    if history.trial == Trial::AllDown
        && let Some(down_ms) = downtime_ms(history)
    {
        sentences.push(format!("It took {} until a replica was seen to be up again.", seconds(down_ms)));
    }
    sentences
}

fn summary(run: &JudgedRun, verdict: &AppVerdict) -> Summary {
    let outcome = FindingKind::worst(&verdict.kinds);
    let notes = [
        (TickNote::BothRan, run.results.iter().any(|tick| tick.notes.contains(&TickNote::BothRan))),
        (TickNote::RepeatIgnored, verdict.refused > 0),
        (TickNote::TicksOverlap, run.overlapping_ticks().is_some()),
        (TickNote::TicksSkipped, verdict.skipped > 0 || verdict.has(FindingKind::Gap)),
    ];
    let notes = notes.into_iter().filter(|(_, applies)| *applies).map(|(note, _)| note).collect();

    if run.history.profile.is_poller {
        return Summary::single(outcome, notes);
    }

    // A tick has the outcome of its worst item.
    let mut ticks: BTreeMap<i64, Option<TickOutcome>> = BTreeMap::new();
    for result in &run.results {
        let worst = ticks.entry(result.slot.fire_ms).or_default();
        *worst = result.outcome.max(*worst);
    }
    // Without a fault, a repeat from before the judging counts too.
    ticks.extend(run.repeats().map(|repeat| (repeat.last.slot.fire_ms, Some(TickOutcome::Twice))));
    match ticks.values().filter(|worst| **worst == Some(outcome) && !outcome.is_good()).count() {
        0 => Summary::single(outcome, notes),
        count => Summary { count: count as u32, ticks: ticks.len() as u32, ..Summary::single(outcome, notes) },
    }
}
