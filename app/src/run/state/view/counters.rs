//! The six counters of a verdict, for the timeline and for the comparison of two runs.

use domain::judge::{Finding, Verdict};
use domain::outcome::TickOutcome;

use crate::run::state::RunProjection;
use crate::ui::words;

const OVERLAPS_TOOLTIP: &str = "Pairs of replicas that were running the job at the same time";

const PAYMENTS_TOOLTIP: &str = "The most payments that the bank has accepted for one tick. It should be 1";

const FORMER_HOLDER_TOOLTIP: &str =
    "Payments that were accepted from a former holder, after another replica had got the lock";

const FOREIGN_RELEASES_TOOLTIP: &str = "Commands that released or extended a lock which another replica held";

pub const TAKEOVER_TOOLTIP: &str =
    "Time from the latest fault that hit a lock holder until another replica got the lock";

pub const NEVER_PAID_TOOLTIP: &str = "Ticks that were never paid, and that nobody will try again";

const UNDECIDED_TOOLTIP: &str = "A tick has no outcome: it may still be paid, or the run could not decide it";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct VerdictCounter {
    /// The number, with its unit.
    pub value: String,
    pub name: &'static str,
    /// The tooltip. Empty if the name needs no explanation.
    pub title: &'static str,
    /// Whether the value is a violation.
    pub is_violation: bool,
    /// The sequence number of the event that proves the latest violation of this kind.
    pub event: Option<u64>,
}

/// The counters that are about the lock and not about payments: foreign releases, and the takeover.
pub fn of_lock(run: &RunProjection) -> [VerdictCounter; 2] {
    let (foreign_releases, takeover_with_skips_ms) = run.judge.lock_findings();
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
    let count_certain = |findings: &[Finding]| findings.iter().filter(|finding| finding.certain).count() as u64;
    let counter =
        |value: u64, singular: &'static str, plural: &'static str, allowed: u64, event: Option<u64>| VerdictCounter {
            value: words::grouped(value),
            title: "",
            name: if value == 1 { singular } else { plural },
            is_violation: value > allowed,
            event: event.filter(|_| value > allowed).map(|seq| seq.max(first_seq)),
        };
    let findings_counter = |singular, plural, findings: &[Finding]| {
        // Link to the violation's event with the highest sequence number. Do not compare timestamps, because events can
        // reach the log out of order.
        let proofs = findings.iter().filter(|finding| finding.certain).flat_map(|finding| &finding.events);
        counter(count_certain(findings), singular, plural, 0, proofs.max().copied())
    };
    let takeover = verdict.takeover_with_skips_ms.last().copied().flatten();
    let duplicate = worst_duplicate(run, verdict);
    [
        VerdictCounter { title: OVERLAPS_TOOLTIP, ..findings_counter("overlap", "overlaps", &verdict.overlaps) },
        VerdictCounter {
            title: PAYMENTS_TOOLTIP,
            ..counter(u64::from(verdict.most_effects()), "payment per tick", "payments per tick", 1, duplicate)
        },
        VerdictCounter {
            title: FORMER_HOLDER_TOOLTIP,
            ..findings_counter("payment by a former holder", "payments by a former holder", &verdict.stale_effects)
        },
        VerdictCounter {
            title: FOREIGN_RELEASES_TOOLTIP,
            ..findings_counter("foreign release", "foreign releases", &verdict.foreign_releases)
        },
        VerdictCounter {
            value: takeover.map_or_else(|| "–".to_owned(), film::rounded_span),
            name: "takeover",
            title: TAKEOVER_TOOLTIP,
            is_violation: false,
            event: None,
        },
        missed(verdict),
    ]
}

/// The counter of the ticks that were never paid. It has a dash instead of 0 if a tick has no outcome.
fn missed(verdict: &Verdict) -> VerdictCounter {
    let count = verdict.ticks.iter().filter(|tick| tick.outcome == Some(TickOutcome::Never)).count() as u64;
    let (value, title) = match count {
        0 if verdict.ticks.iter().any(|tick| tick.outcome.is_none()) => ("–".to_owned(), UNDECIDED_TOOLTIP),
        _ if verdict.has_unlisted_slots => (format!("at least {}", words::grouped(count)), NEVER_PAID_TOOLTIP),
        _ => (words::grouped(count), NEVER_PAID_TOOLTIP),
    };
    VerdictCounter { value, name: "never paid", title, is_violation: count > 0, event: None }
}

/// Finds the slots with the most accepted effects, and returns the sequence number of the latest of those effects.
fn worst_duplicate(run: &RunProjection, verdict: &Verdict) -> Option<u64> {
    let most = verdict.most_effects();
    let mut effects = run.judge.accepted_effects().iter();
    effects.rfind(|effect| verdict.effects_per_slot.get(&effect.slot) == Some(&most)).map(|effect| effect.at.seq)
}
