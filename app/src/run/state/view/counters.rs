//! The six counters of a verdict, for the timeline and for the comparison of two runs.

use domain::judge::{Finding, Verdict};

use crate::run::state::RunProjection;
use crate::ui::words;

/// Tooltip of the "overlaps" counter.
const OVERLAPS: &str = "Pairs of replicas that were running the job at the same time";

/// Tooltip of the "payments per tick" counter.
const EFFECTS: &str = "The most payments that the bank has accepted for one tick. It should be 1";

/// Tooltip of the "payments by a former holder" counter.
const STALE: &str = "Payments that were accepted from a former holder, after another replica had got the lock";

/// Tooltip of the "foreign releases" counter.
const FOREIGN: &str = "Commands that released or extended a lock which another replica held";

/// Tooltip of the "takeover" time.
pub const TAKEOVER: &str = "Time from the latest fault that hit a lock holder until another replica got the lock";

/// Tooltip of the "never paid" counter.
pub const MISSED: &str = "Ticks that were never paid, and that nobody will try again";

/// Tooltip of the "never paid" counter while a slot is pending.
const PENDING_TOOLTIP: &str = "A tick is not paid yet, but a replica may still pay it";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerdictCounter {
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

/// The counters that are about the lock and not about payments: foreign releases, and the takeover.
pub fn of_lock(run: &RunProjection) -> [VerdictCounter; 2] {
    let (foreign_releases, takeover_with_skips_ms) = run.judge.lock_findings_since(run.judge.restarted_us());
    let verdict = Verdict { foreign_releases, takeover_with_skips_ms, ..Verdict::default() };
    let [.., foreign, takeover, _] = counters_of(run, &verdict, run.undone_seq);
    // Here the value stands before the name, where a dash would look like punctuation.
    let value = if verdict.takeover_with_skips_ms.last().is_some_and(Option::is_some) {
        takeover.value
    } else {
        "no".to_owned()
    };
    [foreign, VerdictCounter { value, ..takeover }]
}

/// Compute the verdict's counters for the whole run.
pub fn whole_run_counters(run: &RunProjection) -> Vec<VerdictCounter> {
    counters_of(run, &run.whole_verdict(), 0).into()
}

/// Builds the verdict's counters. Each counter links to the event that proves its latest violation. Counting began at
/// event `first_seq`, so no link points to an earlier event.
fn counters_of(run: &RunProjection, verdict: &Verdict, first_seq: u64) -> [VerdictCounter; 6] {
    let count = |found: &[Finding]| found.iter().filter(|found| found.certain).count() as u64;
    let counter = |n: u64, one: &'static str, many: &'static str, allowed: u64, event: Option<u64>| VerdictCounter {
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
        counter(count(found), one, many, 0, proofs.max().copied())
    };
    let takeover = verdict.takeover_with_skips_ms.last().copied().flatten();
    let duplicate = worst_duplicate(run, verdict);
    [
        VerdictCounter { title: OVERLAPS, ..found("overlap", "overlaps", &verdict.overlaps) },
        VerdictCounter {
            title: EFFECTS,
            ..counter(u64::from(verdict.most_effects()), "payment per tick", "payments per tick", 1, duplicate)
        },
        VerdictCounter {
            title: STALE,
            ..found("payment by a former holder", "payments by a former holder", &verdict.stale_effects)
        },
        VerdictCounter { title: FOREIGN, ..found("foreign release", "foreign releases", &verdict.foreign_releases) },
        VerdictCounter {
            value: takeover.map_or_else(|| "–".to_owned(), |ms| words::short_duration(ms * 1000)),
            name: "takeover",
            title: TAKEOVER,
            harm: false,
            event: None,
        },
        missed(verdict),
    ]
}

/// The counter of missed slots. Shows a dash instead of 0 while a slot may still turn out to be missed.
fn missed(verdict: &Verdict) -> VerdictCounter {
    let count = verdict.missed_slots.len() as u64;
    let (value, title) = match count {
        0 if !verdict.open_slots.is_empty() => ("\u{2013}".to_owned(), PENDING_TOOLTIP),
        _ if verdict.has_unlisted_slots => (format!("at least {}", words::grouped(count)), MISSED),
        _ => (words::grouped(count), MISSED),
    };
    VerdictCounter { value, name: "never paid", title, harm: count > 0, event: None }
}

/// Finds the slots with the most accepted effects, and returns the sequence number of the latest of those effects.
fn worst_duplicate(run: &RunProjection, verdict: &Verdict) -> Option<u64> {
    let most = verdict.most_effects();
    let mut effects = run.judge.accepted_effects().iter();
    effects.rfind(|effect| verdict.effects_per_slot.get(&effect.slot) == Some(&most)).map(|effect| effect.at.seq)
}
