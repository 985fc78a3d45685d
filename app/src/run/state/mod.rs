//! The state of a run as pages show it, computed from its event log.
//!
//! A [`RunState`] is the state after applying all events up to a given one, so the live view, rewinding and replaying use
//! the same code. Nothing here draws or uses a browser: [`view`] computes pictures from a `RunState`.
//!
//! | module | what it holds |
//! |---|---|
//! | `fold` | applies events: which event changes which part |
//! | [`replica`] | each replica's process, and what it believes |
//! | [`caller`] | what a replica knows from a scenario's `call` steps |
//! | [`setup_period`] | the strategies and guards that the run had |
//! | [`lock`] | locks as the stores report them |
//! | [`track`] | the intervals and points of the timeline |
//! | [`wire`] | commands and effects with their answers |
//! | [`topology`] | network links, stores, and messages in flight |
//! | [`tables`] | rows and keys as the stores report them |
//! | [`menu`] | the actions that a replica, a network link or a store offers |
//! | [`history`] | a log in memory, with checkpoints for fast seeking |

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};

use locks::event::{EffectAnswer, EndReason, Event, Kind, Problem, Schedule};
use locks::ids::{LockName, Slot};
use locks::judge::{Finding, Judge, Verdict};
use locks::setup::{Gated, Setup, StrategyName};
use locks::strategy::{Info, LockAt};

pub mod caller;
mod fold;
pub mod history;
pub mod lock;
pub mod menu;
pub mod replica;
pub mod setup_period;
pub mod tables;
pub mod topology;
pub mod track;
pub mod view;
pub mod wire;

use lock::Lock;
use replica::{AttemptView, Replica};
use setup_period::SetupPeriod;
use tables::Tables;
use topology::Topology;
use track::Track;
use wire::Wire;

/// The state of a run as of one event in its log. Times are in microseconds on the server's monotonic clock.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct RunState {
    pub run: String,
    pub title: String,
    /// When the run began.
    pub origin_us: u64,
    /// When the run began by the wall clock, in milliseconds since the Unix epoch.
    pub wall_ms: i64,
    /// The sequence number of the last applied event, or 0 before the first event.
    pub seq: u64,
    /// The latest time of any event.
    pub at_us: u64,
    pub setup: Setup,
    /// When the strategy was last changed.
    pub strategy_us: u64,
    /// When the strategy or the guard was last changed.
    pub guard_us: u64,
    /// The sequence number of the last strategy or guard change, or 0 if neither has changed.
    pub guard_seq: u64,
    /// When a strategy change last moved the locks to another store, table or key.
    pub store_us: u64,
    /// The strategies and guards so far, in order. The last entry is the current one.
    pub history: Vec<SetupPeriod>,
    pub catalog: Vec<Schedule>,
    pub replicas: BTreeMap<String, Replica>,
    /// Locks as their stores report them.
    pub locks: BTreeMap<LockName, Lock>,
    /// The latest slot of each cron schedule, by the schedule's name.
    pub slots: BTreeMap<String, Slot>,
    pub track: Track,
    pub wire: Wire,
    pub tables: Tables,
    pub topology: Topology,
    judge: Judge,
    /// The violations and metrics since the last change of strategy or guard. Only updated by [`RunState::judge`].
    #[borsh(skip)]
    pub verdict: Verdict,
    /// The stale effects of the whole run, including those before the last change of strategy or guard. Only updated by
    /// [`RunState::judge`].
    #[borsh(skip)]
    stale: Vec<Finding>,
    /// The number of the scenario step that began most recently.
    pub steps: u32,
    /// The sequence number of the latest `StepBegan` event.
    step_seq: u64,
    /// The latest reported problem, with the sequence number of the event that reported it.
    pub trouble: Option<(u64, Problem)>,
    /// Why the run ended. `None` while it is in progress.
    pub ended: Option<EndReason>,
}

impl RunState {
    /// Compute a run's state from all of its events.
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> RunState {
        let mut stage = RunState::default();
        stage.extend(events);
        stage
    }

    /// Apply the next events, then recompute the verdict so that it includes them.
    pub fn extend<'a>(&mut self, events: impl IntoIterator<Item = &'a Event>) {
        events.into_iter().for_each(|event| self.push(event));
        self.judge();
    }

    /// Update the verdict. This is not done for each event, because the cost grows with the number of attempts.
    pub fn judge(&mut self) {
        self.verdict = self.judge.verdict_since(self.strategy_us, self.guard_us);
        self.stale = self.judge.stale_effects();
    }

    /// The verdict on the whole run, not only since the last change of strategy or guard.
    pub fn whole_verdict(&self) -> Verdict {
        self.judge.verdict()
    }

    /// Picks the event at which the page of a finished run opens: the first violation, or else the first critical
    /// section. For an overlap, this is the last event before the overlap ends. Returns `None` to open at the end of
    /// the run, for example if the only violation is a missed slot.
    pub fn opening<'a>(&self, events: impl IntoIterator<Item = &'a Event>) -> Option<u64> {
        let verdict = self.whole_verdict();
        let certain = |found: &&Finding| found.certain;
        let overlap =
            verdict.overlaps.iter().find(certain).map(|found| (found.events.iter().max().copied(), found.until_us));
        let late = [&verdict.stale_effects, &verdict.foreign_releases].into_iter().flatten().filter(certain);
        let late = late.filter_map(|found| found.events.iter().max().copied()).min();
        let (mut overlapping, mut duplicate, mut entered) = (None, None, None);
        for event in events {
            if let Some((began, until_us)) = overlap
                && Some(event.seq) >= began
                && event.at_us < until_us
            {
                overlapping = Some(event.seq);
            }
            match &event.kind {
                Kind::EffectSettled { answer: EffectAnswer::Accepted, nth: 2.., .. } => {
                    duplicate = duplicate.or(Some(event.seq));
                }
                Kind::Entered { .. } => entered = entered.or(Some(event.seq)),
                _ => {}
            }
        }
        let entered = entered.filter(|_| verdict.missed_slots.is_empty());
        [overlapping, late, duplicate].into_iter().flatten().min().or(entered)
    }

    /// Whether this event reports a stale effect.
    pub fn is_stale(&self, seq: u64) -> bool {
        self.stale.iter().any(|found| found.certain && found.events.contains(&seq))
    }

    /// Returns the strategy that was active when `attempt` began, or `None` if the strategy has not changed since.
    pub fn begun_under(&self, attempt: &AttemptView) -> Option<&StrategyName> {
        if attempt.began_us >= self.strategy_us {
            return None;
        }
        let setup_period = self.history.iter().rev().find(|setup_period| setup_period.from_us <= attempt.began_us);
        setup_period.map(|setup_period| &setup_period.strategy)
    }

    /// Whether the lock states that the current store reports apply to `attempt`. They do not if the attempt began
    /// before a strategy change that moved the locks elsewhere.
    pub fn concerns(&self, attempt: &AttemptView) -> bool {
        attempt.began_us >= self.store_us
    }

    /// The description of the strategy, or `None` if this build does not contain it.
    pub fn strategy(&self) -> Option<Info> {
        self.setup.info(&self.setup.strategy)
    }

    /// Whether the log shows who holds the lock. False if the strategy has no lock, or if it is a user-supplied lock
    /// whose key the lab does not know.
    pub fn shows_the_lock(&self) -> bool {
        self.uses_store() && self.strategy().is_none_or(|info| info.lock_at != LockAt::Hidden)
    }

    /// Whether there is a lock, but the lab cannot read it in the store.
    pub fn hides_the_lock(&self) -> bool {
        self.uses_store() && !self.shows_the_lock()
    }

    /// The note that the UI shows instead of the lock's holder when [`RunState::shows_the_lock`] is false.
    pub fn no_lock_note(&self) -> String {
        let strategy = &self.setup.strategy;
        if self.uses_store() { "not readable".to_owned() } else { format!("{strategy} asks no store") }
    }

    /// Whether the strategy uses a store.
    pub fn uses_store(&self) -> bool {
        self.strategy().is_none_or(|info| !info.uses.is_empty())
    }

    /// Whether the scenario calls the lock directly and runs no job, so that the verdict has nothing to count.
    pub fn has_only_calls(&self) -> bool {
        let replicas = || self.replicas.values();
        replicas().any(|replica| replica.caller.is_some()) && replicas().all(|replica| replica.attempts.is_empty())
    }

    /// Whether copies of a user's application ran in place of the lab's replicas.
    pub fn is_of_application(&self) -> bool {
        self.setup.application.is_some()
    }

    /// Whether this is a step-by-step run, in which attempts stop at gates.
    pub fn is_gated(&self) -> bool {
        self.setup.gated != Gated::No
    }

    /// The name of the lock that protects the latest slot of a cron schedule.
    pub fn lock_of(&self, schedule: &str) -> LockName {
        let slot = self.slots.get(schedule).zip(self.strategy());
        slot.map_or_else(|| schedule.to_owned(), |(slot, info)| info.scope.lock_of(slot))
    }
}
