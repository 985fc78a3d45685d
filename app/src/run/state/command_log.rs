//! Records store commands and effects with their replies, for the Commands tab.

use borsh::{BorshDeserialize, BorshSerialize};
use std::collections::VecDeque;

use domain::action::Direction;
use domain::event::{EffectAnswer, Event, Kind, Param, Reply, Schedule};
use domain::ids::{AttemptId, CommandId, Endpoint, SinkName};
use domain::machine::TaskState;
use domain::strategy::own;

/// How many rows are kept.
const MAX_ROWS: usize = 80;

/// The reply of a store or sink.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum CommandReply {
    Store(Reply),
    Sink(EffectAnswer),
}

/// The sender and the receiver of a request.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum CommandRoute {
    ReplicaToStore,
    ReplicaToAdapter,
    AdapterToStore { connection: u64, nth: u64 },
}

/// One request (a store command or a job's side effect), with its reply.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct CommandRecord {
    /// The `seq` of the event that logged the request.
    pub seq: u64,
    /// When the command or effect was sent, in microseconds.
    pub at_us: u64,
    pub replica: String,
    pub incarnation: u32,
    pub attempt: Option<AttemptId>,
    /// The lock's name for a store command, or the schedule's name for a side effect.
    pub lock_or_schedule: String,
    /// The command's id. `None` for an effect.
    pub command: Option<CommandId>,
    pub name: String,
    pub to: Endpoint,
    pub route: CommandRoute,
    /// The statement or request as it was sent.
    pub text: String,
    pub params: Vec<Param>,
    /// The reply and its latency in microseconds. `None` while the reply is pending.
    pub answer: Option<(CommandReply, u64)>,
    /// The state of the strategy's state machine when the message was sent.
    pub machine: String,
    /// How the attempt's `TaskState` changed between this request and the attempt's next request, as `(from, to)`.
    pub task: Option<(TaskState, TaskState)>,
}

impl CommandRecord {
    fn new(event: &Event, replica: &str, lock_or_schedule: &str) -> CommandRecord {
        CommandRecord {
            seq: event.seq,
            at_us: event.at_us,
            replica: replica.to_owned(),
            incarnation: 0,
            attempt: None,
            lock_or_schedule: lock_or_schedule.to_owned(),
            command: None,
            name: String::new(),
            to: Endpoint::Bank,
            route: CommandRoute::ReplicaToStore,
            text: String::new(),
            params: Vec::new(),
            answer: None,
            machine: String::new(),
            task: None,
        }
    }
}

/// The most recent requests that replicas sent to stores and sinks.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct CommandLog {
    /// The commands and effects, in the order in which they were sent.
    pub rows: VecDeque<CommandRecord>,
    /// How many commands and effects were sent, including those that are no longer kept.
    pub total: u32,
}

impl CommandLog {
    fn push(&mut self, row: CommandRecord) {
        if self.rows.len() >= MAX_ROWS {
            self.rows.pop_front();
        }
        self.rows.push_back(row);
        self.total += 1;
    }

    fn record_reply(&mut self, is_request: impl Fn(&CommandRecord) -> bool, answer: CommandReply, took_us: u64) {
        if let Some(row) = self.rows.iter_mut().rev().find(|row| row.answer.is_none() && is_request(row)) {
            row.answer = Some((answer, took_us));
        }
    }

    /// Update the rows from a replica's event. `machine` is the lock strategy's current state, which is recorded with a
    /// new request.
    pub(super) fn push_replica_event(&mut self, event: &Event, name: &str, incarnation: u32, machine: Option<String>) {
        let machine = machine.unwrap_or_default();
        let row = |lock_or_schedule: &str, attempt: Option<&AttemptId>| CommandRecord {
            incarnation,
            attempt: attempt.cloned(),
            machine: machine.clone(),
            ..CommandRecord::new(event, name, lock_or_schedule)
        };
        match &event.kind {
            Kind::Sent { attempt, lock, command } => self.push(CommandRecord {
                command: Some(command.command),
                name: command.name.to_string(),
                to: command.to,
                route: if own::is_session(&command.session) {
                    CommandRoute::ReplicaToAdapter
                } else {
                    CommandRoute::ReplicaToStore
                },
                text: command.text.clone(),
                params: command.params.clone(),
                ..row(lock, attempt.as_ref())
            }),
            Kind::Answered { lock, command, reply, took_us, .. } => {
                let is_request = |row: &CommandRecord| {
                    row.command == Some(*command)
                        && row.replica == name
                        && row.incarnation == incarnation
                        && row.lock_or_schedule == *lock
                };
                self.record_reply(is_request, CommandReply::Store(reply.clone()), *took_us);
            }
            Kind::EffectSent { attempt, slot, sink, text, .. } => {
                let to = if *sink == SinkName::Bank { Endpoint::Bank } else { Endpoint::Postgres };
                self.push(CommandRecord {
                    to,
                    name: "pay".to_owned(),
                    text: text.clone(),
                    ..row(&slot.schedule, Some(attempt))
                });
            }
            Kind::EffectAnswered { attempt, answer, took_us } => {
                let is_request = |row: &CommandRecord| row.command.is_none() && row.attempt.as_ref() == Some(attempt);
                self.record_reply(is_request, CommandReply::Sink(answer.clone()), *took_us);
            }
            Kind::Task { attempt, from, to } => {
                let is_of_attempt = |row: &&mut CommandRecord| row.attempt.as_ref() == Some(attempt);
                if let Some(row) = self.rows.iter_mut().rev().find(is_of_attempt) {
                    row.task = Some((row.task.map_or(*from, |(first, _)| first), *to));
                }
            }
            _ => {}
        }
    }

    /// Record a message between a user's lock adapter and a store. A request whose text contains a schedule's name is
    /// listed under that schedule.
    pub(super) fn push_adapter_event(&mut self, event: &Event, replica: &str, to: Endpoint, catalog: &[Schedule]) {
        let Kind::AdapterTraffic { connection, nth, direction, text, .. } = &event.kind else { return };
        let route = CommandRoute::AdapterToStore { connection: *connection, nth: *nth };
        if *direction == Direction::Request {
            let mentioned_names =
                catalog.iter().map(|schedule| schedule.name.as_str()).filter(|name| text.contains(name));
            let lock_or_schedule = mentioned_names.max_by_key(|name| name.len()).unwrap_or_default();
            return self.push(CommandRecord {
                to,
                route,
                text: text.clone(),
                ..CommandRecord::new(event, replica, lock_or_schedule)
            });
        }
        // No request has the number 0. It marks the error with which a store ends an idle connection.
        if *nth == 0 {
            self.push(CommandRecord {
                to,
                route,
                text: "(no request)".to_owned(),
                ..CommandRecord::new(event, replica, "")
            });
        }
        let sent_us = self.rows.iter().rfind(|row| row.route == route).map_or(event.at_us, |row| row.at_us);
        let reply = Reply::Adapter { line: text.clone(), valid_until: None };
        self.record_reply(|row| row.route == route, CommandReply::Store(reply), event.at_us.saturating_sub(sent_us));
    }
}
