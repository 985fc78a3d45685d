//! The judge: computes a verdict from a run's event log, and from nothing else.
//!
//! Events are pushed in order of arrival and judged in order of time. `facts` collects the facts from the events, and
//! each kind of finding has its own file that reads these facts. A finding is uncertain if the log leaves the order of
//! events open. The cost of a verdict grows with the number of attempts, not of events.
//!
//! ```
//! use domain::event::{EndReason, Event, Kind, Source};
//! use domain::judge::Judge;
//!
//! let mut judge = Judge::default();
//! assert!(judge.verdict().provisional);
//! let kind = Kind::Ended { why: EndReason::Done };
//! judge.push(&Event { seq: 1, at_us: 10, until_us: None, source: Source::Runner, kind });
//! assert!(!judge.verdict().provisional);
//! assert!(judge.verdict().overlaps.is_empty());
//! ```

mod catalog;
mod disturbances;
mod effects;
mod facts;
mod foreign;
mod job;
mod outcomes;
mod overlap;
mod stale;
mod takeover;
#[cfg(test)]
mod tests;
mod ticks;
mod timing;

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::event::Event;
use crate::ids::{AttemptId, Slot};
use crate::log_model::{Grant, RunClock, SettledEffect};
use crate::machine::Outcome;
use crate::outcome::{Summary, TickResult};
pub use disturbances::Disturbance;
use facts::{AttemptFacts, Facts};
pub use job::Job;
use overlap::OpenSections;

/// Version of the judge's rules. Raise it with every change that can change a log's verdict, so that stored
/// verdicts are computed again.
pub const VERSION: i32 = 10;

/// Computes a verdict from a run's events, which are pushed one by one. Clone it to keep a checkpoint.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Judge {
    facts: Facts,
}

impl Judge {
    /// Adds an event. Events must be pushed in order of arrival.
    pub fn push(&mut self, event: &Event) {
        self.facts.apply(event);
    }

    /// The verdict on the whole log so far. Provisional until the run has ended.
    pub fn verdict(&self) -> Verdict {
        self.verdict_of(FactsView::new(&self.facts, 0, 0), OpenSections::UntilLastReport)
    }

    /// Returns the verdict for the time since the last set-up change.
    ///
    /// Ignores attempts that began before the last strategy change (`attempts_since_us`), and violations that ended
    /// before the last guard change (`findings_since_us`).
    ///
    /// A replica is assumed to be in its critical section until the log says that it left. An overlap therefore counts
    /// as soon as the second replica enters.
    pub fn verdict_since(&self, attempts_since_us: u64, findings_since_us: u64) -> Verdict {
        self.verdict_of(FactsView::new(&self.facts, attempts_since_us, findings_since_us), OpenSections::UntilNow)
    }

    /// The foreign releases and the takeovers, with skips, of the verdict. They cost far less than the rest.
    pub fn lock_findings(&self) -> (Vec<Finding>, Vec<Option<u64>>) {
        let view = FactsView::new(&self.facts, 0, 0);
        (foreign::find(&view), view.takeovers_with_skips_ms())
    }

    fn verdict_of(&self, view: FactsView, open_sections: OpenSections) -> Verdict {
        let (missed_slots, open_slots) = outcomes::slots_without_effect(&view);
        let verdict = Verdict {
            provisional: self.facts.ended.is_none(),
            overlaps: overlap::find(&view, open_sections),
            effects_per_slot: effects::count(&view),
            stale_effects: stale::find(&view),
            foreign_releases: foreign::find(&view),
            takeover_ms: takeover::measure(&view, |from_us, until_us| (until_us - from_us) / 1000),
            takeover_with_skips_ms: view.takeovers_with_skips_ms(),
            missed_slots,
            has_unlisted_slots: self.facts.last_unlisted_slots_us
                >= Some(view.attempts_since_us.max(view.findings_since_us)),
            open_slots,
            outcomes: outcomes::by_replica(&view),
            ticks: Vec::new(),
            disturbances: disturbances::find(&view),
            lab_failure: self.lab_failure().map(str::to_owned),
        };
        Verdict { ticks: ticks::judge(&self.facts, &verdict), ..verdict }
    }

    /// The judge's clock moves only with events. If a slot is open only because a payment or a replica may be a moment
    /// late, this is the time from which any event decides it.
    pub fn waits_until_us(&self) -> Option<u64> {
        let mut later = self.facts.clone();
        later.now_us = later.now_us.saturating_add(outcomes::GRACE_US);
        let open_slots = |facts| outcomes::slots_without_effect(&FactsView::new(facts, 0, 0)).1;
        (open_slots(&later) != open_slots(&self.facts)).then_some(later.now_us)
    }

    pub fn clock(&self) -> &RunClock {
        &self.facts.clock
    }

    pub fn lab_failure(&self) -> Option<&str> {
        self.facts.lab_failure.as_ref().map(|(_, why)| why.as_str())
    }

    /// The number of attempts in the log so far.
    pub fn attempts(&self) -> usize {
        self.facts.attempts.len()
    }

    /// The job's writes (effects) that the sink accepted during the whole run, in order of arrival.
    pub fn accepted_effects(&self) -> &[SettledEffect] {
        &self.facts.accepted
    }

    /// Finds the writes that were accepted under an outdated grant, in the whole run and across all set-up changes.
    #[cfg(test)]
    pub fn stale_effects(&self) -> Vec<Finding> {
        stale::find(&FactsView::new(&self.facts, 0, 0))
    }
}

/// The facts of a run, restricted to the period that is being judged.
struct FactsView<'a> {
    facts: &'a Facts,
    /// Attempts that began before this time are not judged.
    attempts_since_us: u64,
    /// Violations that ended before this time are ignored.
    findings_since_us: u64,
    /// All confirmed grants, keyed by the job schedule's name and in time order. Includes grants from before the judged
    /// period.
    grants: BTreeMap<&'a str, Vec<AttemptGrant<'a>>>,
    /// All confirmed grants, by lock. Each grant is paired with the highest epoch that its lock had issued up to then.
    epochs: BTreeMap<&'a str, Vec<(Option<u64>, AttemptGrant<'a>)>>,
}

/// A grant, and the attempt that got it.
#[derive(Clone, Copy)]
struct AttemptGrant<'a> {
    id: &'a AttemptId,
    attempt: &'a AttemptFacts,
    lock: &'a str,
    grant: &'a Grant,
}

impl<'a> FactsView<'a> {
    fn new(facts: &'a Facts, attempts_since_us: u64, findings_since_us: u64) -> FactsView<'a> {
        // A grant from a quorum of several stores counts as confirmed, even if other stores did not answer.
        let is_granted_by_quorum =
            |attempt: &AttemptFacts| attempt.granted.as_ref().is_some_and(|grant| grant.nodes.len() > 1);
        let confirmed =
            facts.attempts.iter().filter(|(_, attempt)| !attempt.is_grant_unconfirmed || is_granted_by_quorum(attempt));
        let mut all: Vec<AttemptGrant> = confirmed
            .filter_map(|(id, attempt)| {
                let (lock, grant) = (attempt.lock.as_deref()?, attempt.granted.as_ref()?);
                Some(AttemptGrant { id, attempt, lock, grant })
            })
            .collect();
        all.sort_by_key(|granted| (granted.grant.at.at_us, granted.grant.at.seq));
        let (mut grants, mut epochs) = (BTreeMap::new(), BTreeMap::new());
        for granted in all {
            let schedule_grants: &mut Vec<AttemptGrant> =
                grants.entry(Job::of_lock(granted.lock).schedule).or_default();
            schedule_grants.push(granted);
            let lock_epochs: &mut Vec<(Option<u64>, AttemptGrant)> = epochs.entry(granted.lock).or_default();
            let highest = lock_epochs.last().and_then(|(highest, _)| *highest);
            lock_epochs.push((highest.max(granted.grant.epoch), granted));
        }
        FactsView { facts, attempts_since_us, findings_since_us, grants, epochs }
    }

    /// The attempts that began in the judged period.
    fn attempts(&self) -> impl Iterator<Item = (&'a AttemptId, &'a AttemptFacts)> {
        let attempts_since_us = self.attempts_since_us;
        let all = self.facts.attempts.iter().map(|(id, attempt)| (id, &**attempt));
        all.filter(move |(_, attempt)| attempt.began_us >= attempts_since_us)
    }

    fn takeovers_with_skips_ms(&self) -> Vec<Option<u64>> {
        takeover::measure(self, |from_us, until_us| self.facts.clock.ms_between(from_us, until_us))
    }

    /// Whether the attempt began in the judged period. An unknown attempt counts too.
    fn is_in_period(&self, id: &AttemptId) -> bool {
        self.facts.attempts.get(id).is_none_or(|attempt| attempt.began_us >= self.attempts_since_us)
    }

    /// Drop violations that ended before the judged period, and sort the rest by their end time.
    fn findings_in_period(&self, mut found: Vec<Finding>) -> Vec<Finding> {
        found.retain(|finding| finding.until_us >= self.findings_since_us);
        found.sort_by_key(|finding| (finding.until_us, finding.last_event_seq()));
        found
    }

    /// The grants since `since_us`, in time order, of every lock that protects the same job as `lock`.
    fn grants(&self, lock: &'a str, since_us: u64) -> impl Iterator<Item = &AttemptGrant<'a>> {
        let job = Job::of_lock(lock);
        let schedule_grants = self.grants.get(job.schedule).map_or(&[][..], Vec::as_slice);
        let from = schedule_grants.partition_point(|granted| granted.grant.at.at_us < since_us);
        schedule_grants[from..].iter().filter(move |granted| job.collides(Job::of_lock(granted.lock)))
    }
}

/// Returns display names for two attempts: their replicas' names, or the full attempt ids if the replica is the same.
fn display_names(a: &AttemptId, b: &AttemptId) -> (String, String) {
    if a.replica == b.replica { (a.to_string(), b.to_string()) } else { (a.replica.clone(), b.replica.clone()) }
}

/// The violations and measurements that the judge derived from a run's log.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Verdict {
    /// Whether the run is still in progress, so the verdict may change.
    pub provisional: bool,
    /// Cases in which two attempts at the same [`Job`] were in their critical sections at once.
    pub overlaps: Vec<Finding>,
    /// The number of accepted effects of each slot. Slots without any have no entry.
    pub effects_per_slot: BTreeMap<Slot, u32>,
    /// Writes that the sink accepted although the store had already confirmed a newer grant.
    pub stale_effects: Vec<Finding>,
    /// Cases in which an attempt released, renewed or expired a lock that another attempt held.
    pub foreign_releases: Vec<Finding>,
    /// For each fault on a lock holder, the milliseconds until another replica got the lock. `None` if nobody took
    /// over.
    pub takeover_ms: Vec<Option<u64>>,
    /// The same, with the time that the run skipped meanwhile. Pages show these, and scenario files expect the real times.
    #[serde(default)]
    pub takeover_with_skips_ms: Vec<Option<u64>>,
    /// Slots that were fired but have no accepted effect, and will not get one.
    pub missed_slots: Vec<Slot>,
    /// Whether a replica missed more slots than it logged, so that `missed_slots` may be incomplete.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub has_unlisted_slots: bool,
    /// Slots that were fired and have no accepted effect yet, but may still get one, or might have had the run not been
    /// broken off.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub open_slots: Vec<Slot>,
    /// The outcomes of each replica's attempts, ordered by slot.
    pub outcomes: BTreeMap<String, Vec<Outcome>>,
    /// How each slot was paid, in the order of their fire times.
    #[serde(default)]
    pub ticks: Vec<TickResult>,
    /// The kinds of faults that the run had, in order.
    #[serde(default)]
    pub disturbances: Vec<Disturbance>,
    /// Why the lab itself has failed. The run then proves nothing, and only the ticks that were over have an outcome.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lab_failure: Option<String>,
}

impl Verdict {
    /// The worst outcome of the run's ticks. `None` if no tick has an outcome, or the lab has failed.
    pub fn summary(&self) -> Option<Summary> {
        Summary::of(&self.ticks).filter(|_| self.lab_failure.is_none())
    }

    /// The titles of the run's faults, or "No fault".
    pub fn disturbances_in_words(&self) -> String {
        let titles: Vec<&str> = self.disturbances.iter().map(|disturbance| disturbance.title()).collect();
        if titles.is_empty() { "No fault".to_owned() } else { titles.join(", ") }
    }

    /// The largest number of accepted effects of any one slot.
    pub fn most_effects(&self) -> u32 {
        self.effects_per_slot.values().copied().max().unwrap_or(0)
    }

    /// The number of missed slots, with "at least" if the count was cut.
    pub fn missed_in_words(&self) -> String {
        format!("{}{}", if self.has_unlisted_slots { "at least " } else { "" }, self.missed_slots.len())
    }
}

/// A safety violation, with the events that prove it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Finding {
    /// The sequence numbers of the events that show the violation, in time order. The last event establishes it.
    pub events: Vec<u64>,
    /// False if the exact order of the events is unknown: then the finding may be wrong.
    pub certain: bool,
    /// When the violation began, in microseconds.
    pub from_us: u64,
    /// When the violation ended, in microseconds.
    pub until_us: u64,
    /// Describes the violation to the user in one sentence.
    pub text: String,
}

impl Finding {
    pub fn last_event_seq(&self) -> u64 {
        self.events.last().copied().unwrap_or_default()
    }
}
