//! What happened to a tick, in the words that every page and command uses.
//!
//! [`TickOutcome::of`] is the one rule. The judge applies it to each tick of a log, and lists the results in
//! [`Verdict::ticks`](crate::judge::Verdict::ticks). A [`Summary`] stands for several ticks.

use std::collections::BTreeSet;
use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::ids::{AttemptId, Slot};

/// How a tick was paid. Ordered from best to worst.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum TickOutcome {
    Once,
    Late,
    /// An application paid each tick once, but ran two jobs at the same time. Only a whole run has this outcome.
    Overlap,
    /// An application paid each tick once, but a replica never came back. Only a whole run has this outcome.
    Gone,
    Never,
    Twice,
    /// An application's schedule never came back. Only a whole run has this outcome.
    Stopped,
}

/// A payment that the bank accepted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Payment {
    pub attempt: AttemptId,
    /// The sequence number of the event in which the bank accepted it.
    pub event: u64,
    /// How long after the job would normally have paid. Includes time that the run skipped.
    pub delay_ms: u64,
    /// Whether the replica had tried the tick before, or took it over from one that had died or given up.
    pub is_retry: bool,
}

impl TickOutcome {
    /// The outcomes of a single tick, in the order in which a learner is offered them.
    pub const OF_A_TICK: [TickOutcome; 4] =
        [TickOutcome::Once, TickOutcome::Late, TickOutcome::Twice, TickOutcome::Never];

    /// Judges a tick that nobody will try again. `late_ms` is the lease, or an application's period.
    pub fn of(payments: &[Payment], late_ms: u64) -> TickOutcome {
        match payments {
            [] => TickOutcome::Never,
            [only] if only.is_retry || only.delay_ms >= late_ms => TickOutcome::Late,
            [_] => TickOutcome::Once,
            [_, _, ..] => TickOutcome::Twice,
        }
    }

    /// The name in JSON, forms and style sheets.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn title(self) -> &'static str {
        match self {
            TickOutcome::Once => "Paid once",
            TickOutcome::Late => "Paid late",
            TickOutcome::Overlap => "Jobs overlap",
            TickOutcome::Gone => "Replica gone",
            TickOutcome::Never => "Never paid",
            TickOutcome::Twice => "Paid twice",
            TickOutcome::Stopped => "Stopped",
        }
    }

    /// The title of one tick. It gives the number of payments if there were more than two.
    pub fn title_with_payments(self, payments: u32) -> String {
        match self {
            TickOutcome::Twice if payments > 2 => format!("Paid {payments} times"),
            _ => self.title().to_owned(),
        }
    }

    /// The title of several ticks that were paid again, but not equally often.
    pub fn paid_up_to(payments: u32) -> String {
        format!("Paid up to {payments} times")
    }

    /// Whether there was exactly one payment, and nothing else went wrong.
    pub fn is_good(self) -> bool {
        matches!(self, TickOutcome::Once | TickOutcome::Late)
    }
}

/// The title as it stands within a sentence.
impl fmt::Display for TickOutcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.title().to_ascii_lowercase())
    }
}

/// What else happened. A note never changes the outcome.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum TickNote {
    /// Two replicas ran the tick at the same time.
    BothRan,
    /// The bank recognised a payment by its idempotency key.
    RepeatIgnored,
    /// The bank accepted a payment after another replica had got the lock.
    ByFormerHolder,
    /// The tick began while another tick of the same job was running.
    TicksOverlap,
    /// An application left out ticks. Only a whole run has this note.
    TicksSkipped,
}

impl TickNote {
    pub fn title(self) -> &'static str {
        match self {
            TickNote::BothRan => "both ran",
            TickNote::RepeatIgnored => "repeat ignored",
            TickNote::ByFormerHolder => "by a former holder",
            TickNote::TicksOverlap => "ticks overlap",
            TickNote::TicksSkipped => "ticks skipped",
        }
    }
}

/// The judge's result for one tick.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct TickResult {
    pub slot: Slot,
    /// `None` if the tick is unpaid, and a replica may still pay it or the run was broken off.
    pub outcome: Option<TickOutcome>,
    pub notes: BTreeSet<TickNote>,
    /// In order of time.
    pub payments: Vec<Payment>,
    /// Whether no replica works on the tick or plans to retry it. Until then the outcome can get worse.
    pub is_over: bool,
}

/// The worst outcome of some ticks, with the notes of all of them.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Summary {
    pub outcome: TickOutcome,
    pub notes: BTreeSet<TickNote>,
    /// How many ticks had that outcome.
    pub count: u32,
    /// How many ticks had any outcome.
    pub ticks: u32,
    /// The number of payments, if all ticks with that outcome had the same number, and "twice" would understate it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub times: Option<u32>,
    /// In place of `times`, the highest number of payments if those ticks may differ in it.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub up_to: Option<u32>,
}

impl Summary {
    /// The summary of one tick.
    pub fn single(outcome: TickOutcome, notes: BTreeSet<TickNote>) -> Summary {
        Summary { outcome, notes, count: 1, ticks: 1, times: None, up_to: None }
    }

    /// Adds the number of payments of the worst tick, unless the summary has one.
    pub fn with_payments(self, payments: u32) -> Summary {
        if payments <= 2 || self.outcome != TickOutcome::Twice || self.most_payments().is_some() {
            self
        } else if self.count == 1 {
            Summary { times: Some(payments), ..self }
        } else {
            Summary { up_to: Some(payments), ..self }
        }
    }

    /// `None` unless a tick was paid more than twice.
    fn most_payments(&self) -> Option<u32> {
        self.times.or(self.up_to)
    }

    /// Returns `None` if no tick has an outcome.
    pub fn of<'a>(ticks: impl IntoIterator<Item = &'a TickResult>) -> Option<Summary> {
        let single = |tick: &TickResult| {
            Some(Summary::single(tick.outcome?, tick.notes.clone()).with_payments(tick.payments.len() as u32))
        };
        ticks.into_iter().filter_map(single).reduce(Summary::and)
    }

    /// The summary of the ticks of both.
    pub fn and(self, other: Summary) -> Summary {
        let outcome = self.outcome.max(other.outcome);
        let count = [&self, &other].iter().filter(|part| part.outcome == outcome).map(|part| part.count).sum();
        let worst_times = [&self, &other].into_iter().filter(|part| part.outcome == outcome).map(|part| part.times);
        let times = worst_times.reduce(|one, other| if one == other { one } else { None }).flatten();
        let up_to = if times.is_some() { None } else { self.most_payments().max(other.most_payments()) };
        Summary { outcome, notes: &self.notes | &other.notes, count, ticks: self.ticks + other.ticks, times, up_to }
    }

    /// The outcome's title, with the number of payments if "twice" would understate it.
    pub fn title(&self) -> String {
        match self.up_to {
            Some(payments) => TickOutcome::paid_up_to(payments),
            None => self.outcome.title_with_payments(self.times.unwrap_or_default()),
        }
    }

    /// As in "paid twice (1 of 3 ticks, both ran)", for a run with so many replicas.
    pub fn words_among(&self, replicas: usize) -> String {
        let outcome = self.title().to_ascii_lowercase();
        match self.details_among(replicas).as_slice() {
            [] => outcome,
            details => format!("{outcome} ({})", details.join(", ")),
        }
    }

    /// What stands beside the outcome: its count if there were several ticks, and the notes.
    pub fn details(&self) -> Vec<String> {
        self.details_among(2)
    }

    /// Like [`Summary::details`], for a run with so many replicas.
    pub fn details_among(&self, replicas: usize) -> Vec<String> {
        let count = match (self.count, self.ticks) {
            (_, ..=1) => None,
            (2, 2) => Some("both ticks".to_owned()),
            (count, ticks) if count == ticks => Some(format!("all {ticks} ticks")),
            (count, ticks) => Some(format!("{count} of {ticks} ticks")),
        };
        let mut notes: Vec<TickNote> = self.notes.iter().copied().collect();
        // Before "by a former holder", it would read as if the repeat had been that holder's.
        if self.notes.contains(&TickNote::ByFormerHolder) {
            notes.sort_by_key(|note| *note == TickNote::RepeatIgnored);
        }
        let title = |note: TickNote| match note {
            TickNote::BothRan if replicas > 2 || self.most_payments().is_some() => "ran side by side",
            _ => note.title(),
        };
        count.into_iter().chain(notes.into_iter().map(|note| title(note).to_owned())).collect()
    }
}

/// As in "paid twice (1 of 3 ticks, both ran)".
impl fmt::Display for Summary {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.words_among(2))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ticks_with_the_same_number_of_payments_are_summed_up_with_that_number() {
        let paid = |payments| Summary::single(TickOutcome::Twice, BTreeSet::new()).with_payments(payments);
        let once = Summary::single(TickOutcome::Once, BTreeSet::new());
        assert_eq!(paid(5).and(once).and(paid(5)).to_string(), "paid 5 times (2 of 3 ticks)");
        assert_eq!(paid(5).and(paid(2)).and(paid(5)).times, None);
    }

    #[test]
    fn ticks_with_different_numbers_of_payments_are_summed_up_with_the_highest() {
        let paid = |payments| Summary::single(TickOutcome::Twice, [TickNote::BothRan].into()).with_payments(payments);
        assert_eq!(paid(2).and(paid(2)).to_string(), "paid twice (both ticks, both ran)");
        assert_eq!(paid(2).and(paid(5)).and(paid(3)).to_string(), "paid up to 5 times (all 3 ticks, ran side by side)");
        assert_eq!(paid(5).and(paid(2)).and(paid(5)).title(), "Paid up to 5 times");
    }

    #[test]
    fn a_stored_summary_gets_a_number_of_payments_only_if_it_has_none() {
        let stored = |fields: &str| {
            let text = format!(r#"{{ "outcome": "twice", "notes": [], "ticks": 3, {fields} }}"#);
            serde_json::from_str::<Summary>(&text).unwrap().with_payments(5).title()
        };
        assert_eq!(stored(r#""count": 1"#), "Paid 5 times");
        assert_eq!(stored(r#""count": 2"#), "Paid up to 5 times");
        assert_eq!(stored(r#""count": 2, "times": 5"#), "Paid 5 times");
    }
}
