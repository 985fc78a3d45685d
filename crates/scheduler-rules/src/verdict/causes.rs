//! Reads from the log why a tick came to harm, so that the advice can follow the cause.

use std::collections::{BTreeMap, BTreeSet};

use domain::application::{Mishap, Naming, Trial};
use domain::item;
use serde::{Deserialize, Serialize};

use super::Word;
use super::findings::{Finding, Repeat, Run};
use crate::history::Job;
use crate::words::{clock, listed, seconds, tick_of};

/// A claim belongs to a job that begins within this time.
const CLAIM_BEFORE_MS: i64 = 1500;
const MAX_ITEMS_NAMED: usize = 5;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Cause {
    /// Without a fault, each tick has more payments than it has payers.
    SeveralPayments,
    /// Two replicas claimed one tick under names that differ in a number.
    OtherClaim,
    /// A process that had just started ran a tick that was finished.
    CatchUp,
    /// A replica paid a tick that another had just finished.
    FinishedTick,
    /// A retry could not be told from the next tick.
    CurrentTime,
    SigtermNotPassedOn,
    IgnoredSigterm,
    KeyReused,
    /// Some items of a tick were paid, and others were not.
    PartlyPaid,
    /// `aegis.toml` lists an item that the job never paid.
    UnknownItem,
}

/// The causes of the findings, each with a sentence that gives its evidence.
pub(super) fn of(run: &Run, findings: &[Finding]) -> BTreeMap<Cause, Option<String>> {
    let has = |word| findings.iter().any(|finding| finding.word == word);
    let repeated: BTreeSet<i64> =
        findings.iter().filter(|one| one.word == Word::Twice).map(|one| one.tick_ms).collect();
    let repeats: Vec<Repeat> = run.repeats().filter(|repeat| repeated.contains(&repeat.last.slot.fire_ms)).collect();
    let mut causes = BTreeMap::new();
    for (cause, sentence) in repeats.iter().filter_map(|repeat| of_repeat(run, repeat)) {
        causes.entry(cause).or_insert(Some(sentence));
    }
    if run.history.trial == Trial::Healthy && repeats.len() > 1 && repeats.iter().all(has_same_payer) {
        causes.insert(Cause::SeveralPayments, None);
    }
    if has(Word::Twice) && has(Word::Lost) && sends_current_time(run) {
        let sentence = "Each `slot` was the time of its call. If your job sends the current time, a correct retry looks \
                        just like this, so send the planned time.";
        causes.insert(Cause::CurrentTime, Some(sentence.to_owned()));
    }
    let of_items = unknown_item(run).or_else(|| partly_paid(run, findings));
    causes.extend(of_items.map(|(cause, sentence)| (cause, Some(sentence))));
    // The remarks have the evidence for these.
    let mishaps = run.history.mishaps.iter().filter_map(|(mishap, _)| match mishap {
        Mishap::SigtermNotPassedOn => Some(Cause::SigtermNotPassedOn),
        Mishap::IgnoredSigterm => Some(Cause::IgnoredSigterm),
        Mishap::KeyReused => Some(Cause::KeyReused),
        _ => None,
    });
    if has(Word::Lost) {
        causes.extend(mishaps.map(|cause| (cause, None)));
    }
    causes
}

fn unknown_item(run: &Run) -> Option<(Cause, String)> {
    let due = &run.history.due_items;
    let paid: BTreeSet<&str> = run.history.payments.iter().filter_map(|payment| item::of(&payment.slot)).collect();
    let unknown = due.iter().find(|name| !paid.contains(name.as_str()))?;
    let mut sentence = format!("`items` lists `{unknown}`, which the job never paid.");
    let unlisted = paid.into_iter().filter(|name| due.iter().all(|due| due != name));
    let unlisted: Vec<String> = unlisted.take(MAX_ITEMS_NAMED).map(|name| format!("`{name}`")).collect();
    if !unlisted.is_empty() {
        sentence += &format!(" It did pay {}.", listed(unlisted.iter().map(String::as_str)));
    }
    Some((Cause::UnknownItem, sentence))
}

fn partly_paid(run: &Run, findings: &[Finding]) -> Option<(Cause, String)> {
    let paid: BTreeSet<i64> = run.history.payments.iter().map(|payment| payment.slot.fire_ms).collect();
    let mut unpaid = findings.iter().filter(|finding| matches!(finding.word, Word::Lost | Word::Skipped));
    let tick_ms = unpaid.find(|finding| paid.contains(&finding.tick_ms))?.tick_ms;
    Some((Cause::PartlyPaid, format!("The tick of {} was paid in part.", clock(tick_ms))))
}

fn has_same_payer(repeat: &Repeat) -> bool {
    let payers: BTreeSet<&String> = repeat.all.iter().map(|payment| &payment.attempt.replica).collect();
    payers.len() < repeat.all.len()
}

/// Explains a repeat that is no retry.
fn of_repeat(run: &Run, repeat: &Repeat) -> Option<(Cause, String)> {
    let first = run.job_of(repeat.first).filter(|job| job.is_complete)?;
    let second = run.job_of(repeat.last)?;
    let one = first.replica;
    let other = second.replica;
    let tick = tick_of(&repeat.last.slot);
    if let Some([name, other_name]) = other_claim(run, first, second) {
        return Some((
            Cause::OtherClaim,
            format!("{one} claimed the {tick} as `{name}`, and {other} as `{other_name}`."),
        ));
    }
    let ended_ms = first.ended_ms.filter(|ended_ms| *ended_ms <= second.began_ms)?;
    if run.history.started_ms(second.attempt) > Some(first.began_ms) {
        return Some((
            Cause::CatchUp,
            format!("{one} had finished the {tick}, and {other} ran it again after its start."),
        ));
    }
    let delay = seconds(second.began_ms - ended_ms);
    let sentence = format!("{one} finished the {tick}, and {other} began it again {delay} later.");
    let is_soon = second.began_ms < first.began_ms + run.history.profile.period_ms();
    (one != other && is_soon).then_some((Cause::FinishedTick, sentence))
}

/// Finds the names under which two jobs claimed their tick, if they had none in common.
fn other_claim<'a>(run: &Run<'a>, first: &Job, second: &Job) -> Option<[&'a str; 2]> {
    let history = run.history;
    let [ones, others] = [first, second].map(|job| {
        let just_before = job.began_ms - CLAIM_BEFORE_MS..=job.began_ms;
        let own =
            history.claims.iter().filter(|claim| claim.replica == job.replica && just_before.contains(&claim.at_ms));
        own.map(|claim| claim.name.as_str()).collect::<BTreeSet<_>>()
    });
    // A job that does not name its tick may have claimed an earlier one, and only be late.
    let is_same_tick = second.naming != Naming::Arrival || matches!(history.trial, Trial::Healthy | Trial::LateTimer);
    if !is_same_tick || first.replica == second.replica || !ones.is_disjoint(&others) {
        return None;
    }
    let letters = |name: &str| name.replace(|c: char| c.is_ascii_digit(), "");
    ones.iter().find_map(|one| Some([*one, *others.iter().find(|other| letters(other) == letters(one))?]))
}

/// Whether each job's `slot` is the time of its call. A planned time would be older in a retry.
fn sends_current_time(run: &Run) -> bool {
    let is_now = |job: &Job| matches!(job.naming, Naming::Slot { given_ms } if job.began_ms - given_ms < 1500);
    run.jobs.iter().all(is_now)
}
