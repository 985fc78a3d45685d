//! Puts the findings of a run together: its outcome, its counts and its sentences.

use std::collections::{BTreeMap, BTreeSet};

use domain::application::{Naming, Trial};
use domain::item;
use domain::outcome::{Summary, TickNote, TickOutcome};

use super::blame::Blame;
use super::findings::{Finding, Run};
use super::{Struck, Verdict, Word, causes};
use crate::words::{listed, seconds, tick_of};

const REPEAT_AT_START: &str =
    "While the replicas started, a tick was paid more than once. That was before the fault, so it does not count here.";
const SEVERAL: &str = "If these are different payments or different jobs, name each with `item` in its request, as in /run?item=invoice-7.";
const EXCUSED: &str = "A plain restart or kill, with no request disturbed, also harmed a tick. Harm of that kind does not \
     count here: rolling-restart and kill-in-job judge it.";

pub(super) fn verdict(run: &Run) -> Verdict {
    let history = run.history;
    let blame = Blame::new(run);
    let strikes = blame.strikes();
    let Some(worst) = strikes.iter().rev().max_by_key(|struck| (struck.outcome, !struck.is_good)) else {
        return Verdict::inconclusive("The fault found no request to strike.");
    };
    if run.results.is_empty() && blame.findings.is_empty() {
        return Verdict::inconclusive("The run ended before any tick could be judged.");
    }
    let causes = causes::of(run, &blame.findings);
    let harm = blame.findings.first().filter(|finding| matches!(finding.word, Word::Twice | Word::Lost));
    let mut verdict = Verdict {
        ticks: run.results.clone(),
        worst_tick: harm.map(|finding| finding.tick_ms).or(worst_tick(run, worst)),
        skipped: count_ticks(blame.findings.iter().filter(|finding| finding.word == Word::Skipped)),
        refused: run.ignored().count(),
        sends_idempotency_key: run.jobs.iter().any(|job| job.has_idempotency_key),
        is_by_arrival: run.jobs.iter().any(|job| job.naming == Naming::Arrival),
        pays_by_rows: history.pays_by_rows(),
        repeated_during_start: run.repeated_during_start(),
        never_back: history.down().into_iter().map(str::to_owned).collect(),
        untried: history.untried.iter().fold(0, |sum, (strikes, _)| sum.saturating_add(*strikes)),
        timer_late_ms: history.late_timers.iter().map(|timer| timer.late_ms).max(),
        causes: causes.keys().copied().collect(),
        ..Verdict::default()
    };
    for alike in blame.findings.chunk_by(|one, other| one.word == other.word) {
        verdict = verdict.with(alike[0].word, sentence(run, &blame, alike, strikes.len()));
    }
    if verdict.words.is_empty() {
        verdict = verdict.with(Word::Once, all_paid(run, &blame));
    }
    verdict.sentences.extend(causes.into_values().flatten());
    verdict.sentences.extend(circumstances(run, &blame, &verdict));
    Verdict { outcome: Some(summary(run, &verdict, worst.outcome)), strikes, ..verdict }
}

/// A fault that is not aimed at one tick may have got its outcome from any.
fn worst_tick(run: &Run, worst: &Struck) -> Option<i64> {
    let alike = run.results.iter().filter(|result| result.outcome == Some(worst.outcome));
    alike.map(|result| result.slot.fire_ms).find(|tick_ms| Some(*tick_ms) >= worst.tick_ms).or(worst.tick_ms)
}

fn count_ticks<'a>(findings: impl IntoIterator<Item = &'a Finding>) -> usize {
    findings.into_iter().map(|finding| finding.tick_ms).collect::<BTreeSet<_>>().len()
}

/// Tells the first of some findings with the same word, and counts the others.
fn sentence(run: &Run, blame: &Blame, alike: &[Finding], strikes: usize) -> String {
    let first = &alike[0];
    let mut text = first.sentence.clone();
    if let Some(aimed) = blame.strike_of(first).filter(|_| strikes > 1 && !first.word.is_good()) {
        let whom = aimed.replica.as_ref().map(|replica| format!(" {replica}")).unwrap_or_default();
        text += &format!(" The fault had struck{whom} {}.", aimed.strike);
    }
    let what = match first.word {
        Word::Twice => "paid more than once",
        Word::Lost => "never paid",
        Word::Skipped => "skipped",
        Word::Late => "late",
        _ => return text,
    };
    let things = if count_ticks(alike) < alike.len() || !run.history.due_items.is_empty() { "items" } else { "ticks" };
    if alike.len() > 1 { format!("{text} In all, {} {things} were {what}.", alike.len()) } else { text }
}

fn all_paid(run: &Run, blame: &Blame) -> String {
    if blame.excused.iter().any(|finding| !finding.word.is_good()) {
        return "No disturbed request did harm of its own.".to_owned();
    }
    let ticks: BTreeSet<i64> = run.results.iter().map(|result| result.slot.fire_ms).collect();
    match run.results.iter().any(|result| item::of(&result.slot).is_some()) {
        true => format!("Each item of {} ticks was paid once.", ticks.len()),
        false => format!("Each of {} ticks was paid once.", ticks.len()),
    }
}

/// What a reader must know to weigh the result.
fn circumstances(run: &Run, blame: &Blame, verdict: &Verdict) -> Vec<String> {
    let history = run.history;
    let names_items = history.payments.iter().any(|payment| item::of(&payment.slot).is_some());
    let may_be_items = history.trial == Trial::Healthy && verdict.has(Word::Twice) && !names_items;
    let fixed = [
        (may_be_items && !history.profile.store.is_empty(), SEVERAL),
        (verdict.repeated_during_start, REPEAT_AT_START),
        (blame.excused.iter().any(|finding| !finding.word.is_good()), EXCUSED),
    ];
    let mut sentences: Vec<String> =
        fixed.iter().filter(|(holds, _)| *holds).map(|(_, text)| text.to_string()).collect();
    sentences.extend(run.ignored().next().map(|repeat| {
        format!("{} ran the {} again, and the bank ignored the repeat.", repeat.attempt.replica, tick_of(&repeat.slot))
    }));
    if let Some(late_ms) = verdict.timer_late_ms {
        let timers = history.late_timers.iter().map(|timer| {
            let alone = if timer.is_after_job { "" } else { " (no other replica had finished the tick)" };
            format!("{}'s timer was {} late{alone}", timer.replica, seconds(timer.late_ms))
        });
        sentences.push(listed(timers.collect::<Vec<_>>().iter().map(String::as_str)) + ".");
        sentences
            .extend(verdict.is_good().then(|| format!("A delay of more than {} was not tried.", seconds(late_ms))));
    }
    sentences.extend(verdict.never_back.iter().map(|name| {
        format!("{name} never came back: it was not up when the run ended, so its restart was not tested.")
    }));
    sentences
}

fn summary(run: &Run, verdict: &Verdict, outcome: TickOutcome) -> Summary {
    let notes = [
        (TickNote::BothRan, run.results.iter().any(|tick| tick.notes.contains(&TickNote::BothRan))),
        (TickNote::RepeatIgnored, verdict.refused > 0),
        (TickNote::TicksOverlap, run.ticks_overlap().is_some()),
        (TickNote::TicksSkipped, verdict.has(Word::Skipped) || verdict.has(Word::Gap)),
    ];
    let notes = notes.into_iter().filter(|(_, holds)| *holds).map(|(note, _)| note).collect();
    let begun: BTreeSet<i64> = run.jobs.iter().map(|job| job.tick).collect();
    let is_aimed = run.history.trial.strikes_one_tick();
    // A tick has the outcome of its worst item.
    let mut ticks: BTreeMap<i64, Option<TickOutcome>> = BTreeMap::new();
    for result in run.results.iter().filter(|result| !is_aimed || begun.contains(&result.slot.fire_ms)) {
        let worst = ticks.entry(result.slot.fire_ms).or_default();
        *worst = result.outcome.max(*worst);
    }
    // Without a fault, a repeat from before the judging counts too.
    ticks.extend(run.repeats().map(|repeat| (repeat.last.slot.fire_ms, Some(TickOutcome::Twice))));
    match ticks.values().filter(|worst| **worst == Some(outcome) && !outcome.is_good()).count() {
        0 => Summary { outcome, notes, count: 1, ticks: 1 },
        count => Summary { outcome, notes, count: count as u32, ticks: ticks.len() as u32 },
    }
}
