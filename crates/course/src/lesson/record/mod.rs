//! The log of one run, grouped so that each check of a lesson task needs only a few lines.
//!
//! This module only collects facts. It keeps the reports of replicas, stores and the sink separate, as the log does.
//! Task checks read the facts through the methods in `queries`.
//!
//! An attempt is one replica's try to run one slot. A slot is one firing of a schedule (a tick), and the sink is the
//! bank.

mod queries;

use std::collections::BTreeMap;
use std::ops::Deref;

use domain::event::{CommandName, Event, Kind, LoggedName, Problem, Reply};
use domain::guard::Guard;
use domain::ids::{AttemptId, CommandId, Endpoint};
use domain::judge::Judge;
pub use domain::log_model::Moment;
use domain::log_model::{Attempt, Faults, LockReading, SettledEffect};

/// The name of the cron job that the lesson uses as its example.
pub const SCHEDULE: &str = "settle-invoices";

/// A command that an attempt sent to a store.
#[derive(Clone, Debug, Default)]
pub struct AttemptCommand {
    pub name: Option<CommandName>,
    pub to: Option<Endpoint>,
    pub sent: Option<Moment>,
    /// The reply as the replica got it, or [`Reply::Unknown`] after a timeout.
    pub answered: Option<(Reply, Moment)>,
}

/// Extends [`Attempt`] with facts that only the lesson needs. Dereferences to the inner `Attempt`.
#[derive(Clone, Debug)]
pub struct AttemptRecord {
    attempt: Attempt,
    pub replica: String,
    /// When the slot became due on this replica. The attempt starts at this moment.
    pub due: Moment,
    pub commands: BTreeMap<CommandId, AttemptCommand>,
}

impl Deref for AttemptRecord {
    type Target = Attempt;

    fn deref(&self) -> &Attempt {
        &self.attempt
    }
}

impl AttemptRecord {
    /// The commands of the attempt that have this name, in order.
    pub fn commands(&self, name: CommandName) -> impl Iterator<Item = &AttemptCommand> {
        self.commands.values().filter(move |command| command.name == Some(name))
    }

    fn command_mut(&mut self, id: CommandId, name: &LoggedName) -> &mut AttemptCommand {
        self.commands.entry(id).or_insert_with(|| AttemptCommand { name: name.known(), ..AttemptCommand::default() })
    }
}

/// The log of one run, grouped by attempts, slots and faults.
#[derive(Clone, Debug, Default)]
pub struct RunRecord {
    /// The run's id.
    pub run: String,
    /// The part of the lesson that the run belongs to, such as `lesson/3/look-then-take`. Read from the first event.
    pub tag: String,
    /// The bank's checks when the run began.
    pub guards: Vec<Guard>,
    pub attempts: BTreeMap<AttemptId, AttemptRecord>,
    /// The payments that the bank accepted or rejected, in order of arrival.
    pub settled: Vec<SettledEffect>,
    /// What stores reported about locks, in order of arrival.
    pub lock_readings: Vec<LockReading>,
    pub faults: Faults,
    /// The number and the problem of the first scenario step that failed.
    pub failed_step: Option<(u32, Problem)>,
    /// The sequence number of the latest event.
    pub seq: u64,
    judge: Judge,
}

impl RunRecord {
    pub fn of<'a>(events: impl IntoIterator<Item = &'a Event>) -> RunRecord {
        let mut record = RunRecord::default();
        events.into_iter().for_each(|event| record.push(event));
        record
    }

    pub fn lab_failure(&self) -> Option<&str> {
        self.judge.lab_failure()
    }

    /// Returns the scenario name from the run's tag, such as `look-then-take` for `lesson/3/look-then-take`.
    pub fn script(&self) -> &str {
        self.tag.splitn(3, '/').nth(2).unwrap_or_default()
    }

    /// Updates the record with the next event of the log.
    pub fn push(&mut self, event: &Event) {
        if matches!(event.kind, Kind::Undone { .. }) {
            let RunRecord { run, tag, guards, .. } = std::mem::take(self);
            *self = RunRecord { run, tag, guards, ..RunRecord::default() };
        }
        self.judge.push(event);
        self.faults.apply(event);
        self.seq = event.seq;
        let at = Moment::of(event);
        match &event.kind {
            Kind::Began { run, tag, setup, .. } => {
                self.guards.clone_from(&setup.guard);
                self.run.clone_from(run);
                self.tag = tag.clone().unwrap_or_default();
            }
            Kind::StepEnded { step, problem: Some(problem) } if self.failed_step.is_none() => {
                self.failed_step = Some((*step, problem.clone()));
            }
            Kind::StoreSays { .. } => self.lock_readings.extend(LockReading::of(event)),
            Kind::EffectSettled { .. } => self.settled.extend(SettledEffect::of(event)),
            _ => self.push_attempt_event(event, at),
        }
    }

    fn push_attempt_event(&mut self, event: &Event, at: Moment) {
        let Some(id) = event.kind.attempt() else { return };
        let record = self.attempt_mut(id, at);
        match &event.kind {
            Kind::Sent { command, .. } => {
                let attempt_command = record.command_mut(command.command, &command.name);
                attempt_command.sent = Some(at);
                attempt_command.to = Some(command.to);
            }
            Kind::Answered { command, name, reply, .. } => {
                record.command_mut(*command, name).answered = Some((reply.clone(), at))
            }
            _ => record.attempt.apply(event),
        }
    }

    fn attempt_mut(&mut self, id: &AttemptId, at: Moment) -> &mut AttemptRecord {
        self.attempts.entry(id.clone()).or_insert_with(|| AttemptRecord {
            attempt: Attempt::default(),
            replica: id.replica.clone(),
            due: at,
            commands: BTreeMap::new(),
        })
    }
}
