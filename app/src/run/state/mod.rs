//! The state of a run as pages show it, computed from its event log.
//!
//! A [`RunProjection`] is the state after applying all events up to a given one, so the live view, rewinding and replaying use
//! the same code. Nothing here draws or uses a browser: [`view`] computes pictures from a `RunProjection`.
//!
//! | module | what it holds |
//! |---|---|
//! | `fold` | applies events: which event changes which part |
//! | [`replica`] | each replica's process, and what it believes |
//! | [`setup_period`] | the strategies and guards that the run had |
//! | [`lock`] | locks as the stores report them |
//! | [`recent`] | the latest payments and moves |
//! | [`command_log`] | commands and effects with their answers |
//! | [`controls`] | what the buttons on the stage do, or why they cannot |
//! | [`tables`] | rows and keys as the stores report them |
//! | [`menu`] | the actions that a replica, a network link or a store offers |
//! | [`history`] | a log in memory, with checkpoints for fast seeking |

use std::collections::BTreeMap;
use std::sync::OnceLock;

use borsh::{BorshDeserialize, BorshSerialize};

use domain::event::{CloseReason, EndReason, Event, Problem, Schedule};
use domain::ids::{Endpoint, LockName, Slot};
use domain::incident::Incident;
use domain::judge::{Judge, Verdict};
use domain::log_model::RunClock;
use domain::machine::LockState;
use domain::setup::{Gated, Setup};
use domain::situation::Situation;
use domain::strategy::StrategyInfo;

pub mod command_log;
pub mod controls;
mod fold;
pub mod history;
pub mod lock;
pub mod menu;
pub mod recent;
pub mod replica;
pub mod setup_period;
pub mod tables;
pub mod view;

use command_log::CommandLog;
use lock::LockStatus;
use recent::RecentActivity;
use replica::LabReplica;
use setup_period::SetupPeriod;
use tables::StoreTables;

/// The state of a run as of one event in its log. Times are in microseconds on the server's monotonic clock.
#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct RunProjection {
    pub title: String,
    /// Whether a learner drove the run in the lab.
    pub is_lab: bool,
    /// The incident with which the run began.
    pub incident: Option<Incident>,
    /// When the run began by the wall clock, in milliseconds since the Unix epoch.
    pub wall_ms: i64,
    /// The sequence number of the last applied event, or 0 before the first event.
    pub seq: u64,
    /// The latest time of any event.
    pub at_us: u64,
    pub setup: Setup,
    /// The event of the last Undo, or 0.
    pub undone_seq: u64,
    /// When a strategy change last moved the locks to another store, table or key.
    pub lock_store_since_us: u64,
    /// The strategies and guards so far, in order. The last entry is the current one.
    pub setup_periods: Vec<SetupPeriod>,
    pub catalog: Vec<Schedule>,
    pub replicas: BTreeMap<String, LabReplica>,
    /// Locks as their stores report them.
    pub locks: BTreeMap<LockName, LockStatus>,
    /// Whether a lease has passed since a replica last asked a store for anything but a release.
    has_lease_passed: bool,
    /// The latest slot of each cron schedule, by the schedule's name.
    pub slots: BTreeMap<String, Slot>,
    pub recent: RecentActivity,
    pub command_log: CommandLog,
    pub tables: StoreTables,
    pub situation: Situation,
    /// The latest tick that was paid again after a newer one had fired, with the event of that payment.
    pub late_repeat: Option<(u64, Slot)>,
    judge: Judge,
    /// Computed when it is first read, because the cost grows with the number of attempts.
    #[borsh(skip)]
    verdict: OnceLock<Verdict>,
    /// The number of the scenario step that began most recently.
    pub steps: u32,
    /// The sequence number of the latest `StepBegan` event.
    step_seq: u64,
    /// The latest reported problem, with the sequence number of the event that reported it.
    pub trouble: Option<(u64, Problem)>,
    /// Why the run ended. `None` while it is in progress.
    pub ended: Option<EndReason>,
    is_broken_off: bool,
    pub close_reason: Option<CloseReason>,
}

impl RunProjection {
    /// How long the run has lasted, with the time that it has skipped. An Undo repeats the time before it, so that
    /// counts once.
    pub fn ms_with_skips(&self) -> u64 {
        self.clock().ms_between(self.setup_periods.first().map_or(self.at_us, |period| period.from_us), self.at_us)
    }

    pub fn clock(&self) -> &RunClock {
        self.judge.clock()
    }

    /// Compute a run's state from all of its events.
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> RunProjection {
        let mut run = RunProjection::default();
        run.extend(events);
        run
    }

    /// Apply the next events.
    pub fn extend<'a>(&mut self, events: impl IntoIterator<Item = &'a Event>) {
        events.into_iter().for_each(|event| self.push(event));
    }

    /// The violations and metrics since the last Undo.
    pub fn verdict(&self) -> &Verdict {
        self.verdict.get_or_init(|| match self.ended {
            Some(_) => self.judge.verdict(),
            None => self.judge.verdict_since(0, 0),
        })
    }

    /// The verdict on the whole run.
    pub fn whole_verdict(&self) -> Verdict {
        self.judge.verdict()
    }

    /// The description of the strategy, or `None` if this build does not contain it.
    pub fn strategy(&self) -> Option<StrategyInfo> {
        self.setup.info(&self.setup.strategy)
    }

    /// The stores in the middle of the stage. Without a lock that is Postgres, which has the schedules.
    pub fn lock_stores(&self) -> &'static [Endpoint] {
        self.strategy().map(|info| info.uses).filter(|stores| !stores.is_empty()).unwrap_or(&[Endpoint::Postgres])
    }

    /// Whether there may be a lease left to run out. Some locks are not readable, and some leave keys behind although
    /// nobody holds them.
    pub fn may_have_lease(&self) -> bool {
        if self.locks.values().any(|lock| lock.state == LockState::Held) {
            return true;
        }

        let attempts = || self.replicas.values().flat_map(|replica| replica.attempts.values());
        let holders = || attempts().filter(|attempt| attempt.granted.is_some());
        let is_read_as_free =
            self.lock_stores().len() == 1 && self.locks.values().any(|lock| lock.state == LockState::Free);
        let is_released = is_read_as_free && holders().count() > 0 && holders().all(|holder| holder.left.is_some());
        let has_asked = !self.has_lease_passed && attempts().any(|attempt| attempt.has_asked);
        has_asked && !is_released && self.verdict().ticks.iter().any(|tick| !tick.is_over)
    }

    /// Whether copies of a user's application ran in place of the lab's replicas.
    pub fn is_of_application(&self) -> bool {
        self.setup.application.is_some()
    }

    /// Whether this is a step-by-step run, in which attempts stop at gates.
    pub fn is_gated(&self) -> bool {
        self.setup.gated != Gated::No
    }
}
