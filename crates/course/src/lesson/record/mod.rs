//! The log of one run, grouped so that each check of a lesson task needs only a few lines.
//!
//! This module only collects facts. It keeps the reports of replicas, stores and the sink separate, as the log does.
//! Task checks read the facts through the methods in `queries`.

mod queries;

use std::collections::BTreeMap;
use std::ops::Deref;

use domain::action::Direction;
use domain::event::{CommandName, Event, Kind, LoggedName, Reply};
use domain::ids::{AttemptId, CommandId, Endpoint};
use domain::judge::{Finding, Judge};
use domain::log_model::{Attempt, Faults, LockReading, Processes, SettledEffect};
pub use domain::log_model::{FaultSpan as Span, Moment};
use domain::machine::TaskState;
use domain::setup::Setup;

/// The name of the cron job that the lesson uses as its example.
pub const SCHEDULE: &str = "settle-invoices";

/// The longest expected delay between an event and its arrival in the log.
const MAX_DELAY_US: u64 = 500_000;

/// A command that an attempt sent to a store.
#[derive(Clone, Debug, Default)]
pub struct Command {
    pub name: Option<CommandName>,
    pub to: Option<Endpoint>,
    pub sent: Option<Moment>,
    /// When the link forwarded the command to the store.
    pub passed: Option<Moment>,
    /// The reply as the replica got it, or [`Reply::Unknown`] after a timeout.
    pub answered: Option<(Reply, Moment)>,
}

impl Command {
    /// Whether the command timed out.
    pub fn is_unknown(&self) -> bool {
        matches!(self.answered, Some((Reply::Unknown, _)))
    }
}

/// Extends [`Attempt`] with facts that only the lesson needs. Dereferences to the inner `Attempt`.
#[derive(Clone, Debug)]
pub struct AttemptRecord {
    attempt: Attempt,
    pub replica: String,
    pub incarnation: u32,
    /// The replica's set-up when the attempt began.
    pub setup: Setup,
    /// When the slot became due on this replica. The attempt starts at this moment.
    pub due: Moment,
    /// The states that the attempt went through, in order.
    pub path: Vec<TaskState>,
    pub commands: BTreeMap<CommandId, Command>,
}

impl Deref for AttemptRecord {
    type Target = Attempt;

    fn deref(&self) -> &Attempt {
        &self.attempt
    }
}

impl AttemptRecord {
    /// The commands of the attempt that have this name, in order.
    pub fn commands(&self, name: CommandName) -> impl Iterator<Item = &Command> {
        self.commands.values().filter(move |command| command.name == Some(name))
    }

    fn command_mut(&mut self, id: CommandId, name: &LoggedName) -> &mut Command {
        self.commands.entry(id).or_insert_with(|| Command { name: name.known(), ..Command::default() })
    }

    /// Whether the attempt used this strategy and variant. `redis-set-nx` does not match `redis-set-nx/look-then-take`.
    pub fn is_under(&self, strategy: &str) -> bool {
        self.setup.strategy.to_string() == strategy
    }
}

/// The log of one run, grouped by attempts, slots and faults.
#[derive(Clone, Debug, Default)]
pub struct Record {
    /// The run's id.
    pub run: String,
    /// The part of the lesson that the run belongs to, such as `lesson/3/look-then-take`. Read from the first event.
    pub tag: String,
    /// The run's current settings, such as the strategy and the lease duration.
    pub setup: Setup,
    pub attempts: BTreeMap<AttemptId, AttemptRecord>,
    /// The payments that the bank accepted or rejected, in order of arrival.
    pub settled: Vec<SettledEffect>,
    /// What stores reported about locks, in order of arrival.
    pub lock_readings: Vec<LockReading>,
    pub faults: Faults,
    /// The number and error message of the first scenario step that failed.
    pub failed_step: Option<(u32, String)>,
    /// The sequence number of the latest event.
    pub seq: u64,
    pub ended: bool,
    /// When a replica last entered its critical section while another seemed to be inside. Cleared once later events
    /// confirm or rule out the overlap.
    possible_overlap: Option<Moment>,
    /// Maps the last event of each overlap to the event that confirmed the overlap. Both are given as sequence numbers.
    certain_since: BTreeMap<u64, u64>,
    /// The highest event timestamp so far, in microseconds.
    now_us: u64,
    processes: Processes,
    judge: Judge,
}

impl Record {
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> Record {
        let mut record = Record::default();
        events.into_iter().for_each(|event| record.push(event));
        record
    }

    /// Returns the scenario name from the run's tag, such as `look-then-take` for `lesson/3/look-then-take`.
    pub fn script(&self) -> &str {
        self.tag.splitn(3, '/').nth(2).unwrap_or_default()
    }

    /// Updates the record with the next event of the log.
    pub fn push(&mut self, event: &Event) {
        self.judge.push(event);
        self.processes.apply(event);
        self.faults.apply(event);
        self.seq = event.seq;
        self.now_us = self.now_us.max(event.at_us);
        let at = Moment::of(event);
        match &event.kind {
            Kind::Began { run, tag, setup, .. } => {
                self.run.clone_from(run);
                self.tag = tag.clone().unwrap_or_default();
                self.setup = (**setup).clone();
            }
            Kind::Set { setup, .. } => self.setup = (**setup).clone(),
            Kind::StepEnded { step, problem: Some(problem) } if self.failed_step.is_none() => {
                self.failed_step = Some((*step, problem.text.clone()));
            }
            Kind::Ended { .. } => self.ended = true,
            Kind::StoreSays { .. } => self.lock_readings.extend(LockReading::of(event)),
            Kind::EffectSettled { .. } => self.settled.extend(SettledEffect::of(event)),
            _ => self.push_of_attempt(event, at),
        }
        self.track_overlaps(&event.kind, at);
    }

    /// For each overlap of critical sections, records which event confirmed it. Finding overlaps needs a verdict, which
    /// is expensive to compute. So the search runs only while an overlap is suspected.
    fn track_overlaps(&mut self, kind: &Kind, at: Moment) {
        if let Kind::Entered { attempt, .. } = kind {
            let another_is_inside = self.attempts.iter().any(|(id, one)| id != attempt && one.is_inside());
            self.possible_overlap = another_is_inside.then_some(at).or(self.possible_overlap);
        }
        let Some(entered) = self.possible_overlap else { return };
        for finding in self.overlaps() {
            self.certain_since.entry(finding.completed_by()).or_insert(at.seq);
        }
        if self.certain_since.contains_key(&entered.seq) || at.at_us > entered.at_us.saturating_add(MAX_DELAY_US) {
            self.possible_overlap = None;
        }
    }

    /// Returns the sequence number of the event that confirmed `overlap`. The UI shows the overlap from that event on.
    pub fn shown_at(&self, overlap: &Finding) -> u64 {
        let completed = overlap.completed_by();
        self.certain_since.get(&completed).copied().unwrap_or(completed)
    }

    fn push_of_attempt(&mut self, event: &Event, at: Moment) {
        if let Kind::LinkPassed {
            attempt: Some(id),
            command: Some(command),
            name: Some(name),
            direction: Direction::Request,
            ..
        } = &event.kind
        {
            self.attempt_mut(id, at).command_mut(*command, name).passed = Some(at);
        }
        let Some(id) = event.kind.attempt() else { return };
        let record = self.attempt_mut(id, at);
        match &event.kind {
            Kind::Task { to, .. } => record.path.push(*to),
            Kind::Sent { command, .. } => {
                let known = record.command_mut(command.command, &command.name);
                known.sent = Some(at);
                known.to = Some(command.to);
            }
            Kind::Answered { command, name, reply, .. } => {
                record.command_mut(*command, name).answered = Some((reply.clone(), at))
            }
            _ => record.attempt.apply(event),
        }
    }

    fn attempt_mut(&mut self, id: &AttemptId, at: Moment) -> &mut AttemptRecord {
        let setup = &self.setup;
        self.attempts.entry(id.clone()).or_insert_with(|| AttemptRecord {
            attempt: Attempt::default(),
            replica: id.replica.clone(),
            incarnation: id.incarnation,
            setup: setup.of_replica(&id.replica),
            due: at,
            path: Vec::new(),
            commands: BTreeMap::new(),
        })
    }
}
