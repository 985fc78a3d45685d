//! The six counters that summarise a verdict. In a live run they restart when the strategy or guard changes, so that
//! the user sees what the change did.

use locks::judge::{Finding, Verdict};

use super::listed;
use crate::run::state::RunState;
use crate::ui::words;

/// Tooltip of the "overlaps" counter.
const OVERLAPS: &str = "Pairs of replicas that were in the critical section at the same time. A replica counts as \
     inside until its exit is logged";

/// Tooltip of the "effects per slot" counter.
const EFFECTS: &str = "The most payments that the bank has accepted for one tick. It should be 1";

/// Tooltip of the "stale effects" counter.
const STALE: &str = "Payments that were accepted from a former holder, after another replica had got the lock";

/// Tooltip of the "foreign releases" counter.
const FOREIGN: &str = "Commands that released or extended a lock which another replica held";

/// Tooltip of the "takeover" time.
pub const TAKEOVER: &str = "Time from the latest fault that hit a lock holder until another replica got the lock";

/// Tooltip of the "missed" counter.
pub const MISSED: &str = "Slots that were due, but whose job never took effect and no longer can";

/// Tooltip of the "missed" counter while a slot is pending.
const PENDING_TOOLTIP: &str = "A slot is due but has no accepted effect yet, so it may still be missed";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Figure {
    /// The number, with its unit.
    pub value: String,
    pub name: &'static str,
    /// The tooltip. Empty if the name needs no explanation.
    pub title: &'static str,
    /// Whether the value is a violation.
    pub harm: bool,
    /// The sequence number of the event that proves the latest violation of this kind.
    pub event: Option<u64>,
}

/// Compute the verdict's counters since the last change of strategy or guard.
pub fn figures(stage: &RunState) -> Vec<Figure> {
    figures_of(stage, &stage.verdict, stage.guard_seq)
}

/// Compute the verdict's counters for the whole run.
pub fn whole_figures(stage: &RunState) -> Vec<Figure> {
    figures_of(stage, &stage.whole_verdict(), 0)
}

/// Builds the verdict's counters. Each counter links to the event that proves its latest violation. Counting began at
/// event `first_seq`, so no link points to an earlier event.
fn figures_of(stage: &RunState, verdict: &Verdict, first_seq: u64) -> Vec<Figure> {
    let count = |found: &[Finding]| found.iter().filter(|found| found.certain).count() as u64;
    let figure = |n: u64, one: &'static str, many: &'static str, allowed: u64, event: Option<u64>| Figure {
        value: words::grouped(n),
        title: "",
        name: if n == 1 { one } else { many },
        harm: n > allowed,
        event: event.filter(|_| n > allowed).map(|seq| seq.max(first_seq)),
    };
    let found = |one, many, found: &[Finding]| {
        // Link to the violation's event with the highest sequence number. Do not compare timestamps, because events can
        // reach the log out of order.
        let proofs = found.iter().filter(|found| found.certain).flat_map(|found| &found.events);
        figure(count(found), one, many, 0, proofs.max().copied())
    };
    let takeover = verdict.takeover_ms.last().copied().flatten();
    let duplicate = worst_duplicate(stage, verdict);
    vec![
        Figure { title: OVERLAPS, ..found("overlap", "overlaps", &verdict.overlaps) },
        Figure {
            title: EFFECTS,
            ..figure(u64::from(verdict.most_effects()), "effect per slot", "effects per slot", 1, duplicate)
        },
        Figure { title: STALE, ..found("stale effect", "stale effects", &verdict.stale_effects) },
        Figure { title: FOREIGN, ..found("foreign release", "foreign releases", &verdict.foreign_releases) },
        Figure {
            value: takeover.map_or_else(|| "–".to_owned(), |ms| words::short(ms * 1000)),
            name: "takeover",
            title: TAKEOVER,
            harm: false,
            event: None,
        },
        missed(verdict),
    ]
}

/// The counter of missed slots. Shows a dash instead of 0 while a slot may still turn out to be missed.
fn missed(verdict: &Verdict) -> Figure {
    let count = verdict.missed_slots.len() as u64;
    let (value, title) = match count {
        0 if !verdict.open_slots.is_empty() => ("\u{2013}".to_owned(), PENDING_TOOLTIP),
        _ if verdict.has_unlisted_slots => (format!("at least {}", words::grouped(count)), MISSED),
        _ => (words::grouped(count), MISSED),
    };
    Figure { value, name: "missed", title, harm: count > 0, event: None }
}

/// Finds the slots with the most accepted effects, and returns the sequence number of the latest of those effects.
fn worst_duplicate(stage: &RunState, verdict: &Verdict) -> Option<u64> {
    let most = verdict.most_effects();
    let mut effects = stage.judge.accepted_effects().iter();
    effects.rfind(|effect| verdict.effects_per_slot.get(&effect.slot) == Some(&most)).map(|effect| effect.at.seq)
}

/// Returns the status text about pending slots. A live run always shows this text, so that the layout does not jump
/// when no slot is pending.
pub fn pending(stage: &RunState) -> Option<String> {
    stage.ended.is_none().then(|| match stage.verdict.open_slots.as_slice() {
        [] => "no slot pending".to_owned(),
        [slot] => format!("slot {} not settled yet", words::clock(slot.fire_ms)),
        more => format!("{} slots not settled yet", more.len()),
    })
}

/// Report how many slots have duplicate effects since the last change of strategy or guard. `None` if no slot has.
pub fn duplicates(stage: &RunState) -> Option<String> {
    let slots = stage.verdict.effects_per_slot.iter().filter(|(_, effects)| **effects > 1);
    let mut schedules: Vec<&str> = slots.map(|(slot, _)| slot.schedule.as_str()).collect();
    let slots = match schedules.len() {
        0 => return None,
        1 => "1 slot".to_owned(),
        count => format!("{count} slots"),
    };
    schedules.dedup();
    let is_fenced =
        stage.setup.guard.contains(&locks::guard::Guard::CurrentEpoch) && stage.verdict.stale_effects.is_empty();
    let remedy = if is_fenced { " (repeats need unique-slot)" } else { "" };
    Some(format!("{} settled {slots} of {} more than once{remedy}", stage.setup.sink, listed(&schedules)))
}

/// Describes which cron schedules and which period the verdict's counters cover. `None` in the simple case: one
/// schedule, and the whole run.
pub fn scope(stage: &RunState) -> Option<String> {
    let mut parts = Vec::new();
    if stage.catalog.len() > 1 {
        parts.push("all schedules so far".to_owned());
    }
    if stage.guard_us > stage.origin_us {
        parts.push(format!("since {}", stage.setup.strategy));
        if !stage.setup.guard.is_empty() {
            parts.push(format!("guard {}", words::guards(&stage.setup.guard)));
        }
    }
    (!parts.is_empty()).then(|| parts.join(", "))
}
