//! Matches the network messages that the links forward with the commands that the replicas report.
//!
//! A link only knows which connection a message belongs to. A replica reports each command and its connection before
//! sending it, but that report can arrive after the message. Unmatched messages are therefore buffered for a limited
//! time.
//!
//! This module does no I/O and never sleeps: callers pass in the current time. `traffic` uses it to write the log.

use std::collections::{HashMap, VecDeque};

use domain::action::Direction;
use domain::event::{CommandName, Kind, LoggedName, Reply};
use domain::ids::{AttemptId, CommandId, Endpoint, SinkName};

/// How long to buffer a network message until the replica reports the command that the message carries. Replicas report
/// events in order, so any later event from the same replica ends the wait.
pub const MATCH_TIMEOUT_US: u64 = 2_000_000;

/// Identifies a named connection from one replica process to a store or to the bank service.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SessionKey {
    pub replica: String,
    pub incarnation: u32,
    pub endpoint: Endpoint,
    /// The name that the replica gave the connection, such as `settle-invoices/lock`.
    pub session: String,
}

/// A request or reply that a link has started to forward.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LinkMessage {
    pub at_us: u64,
    /// How long the link delayed the message, in microseconds.
    pub kept_us: u64,
    pub replica: String,
    pub endpoint: Endpoint,
    /// The number that identifies the TCP connection.
    pub connection: u64,
    /// The replica's named connection that carried the message. `None` if the link does not know the name yet.
    pub session: Option<SessionKey>,
    pub direction: Direction,
}

impl LinkMessage {
    /// When the link received the message, before any injected delay.
    fn read_us(&self) -> u64 {
        self.at_us.saturating_sub(self.kept_us)
    }
}

/// Says which store command or job side effect a network message carries.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MessageLabel {
    /// The id of the store command, or `None` if the message carries a job's side effect, such as a payment.
    pub command: Option<CommandId>,
    pub name: LoggedName,
    pub attempt: Option<AttemptId>,
}

/// A network message and the command that it carries, or `None` if no reported command matched.
pub type LabelledMessage = (LinkMessage, Option<MessageLabel>);

struct ReportedCommand {
    at_us: u64,
    label: MessageLabel,
}

/// Replica, endpoint and connection number.
type ConnectionKey = (String, Endpoint, u64);

#[derive(Default)]
struct ConnectionState {
    /// The command in the latest request on this connection, if known.
    latest_label: Option<MessageLabel>,
    /// Whether the link has forwarded any part of the reply to the latest request.
    is_answered: bool,
}

/// Matches the network messages that the links forward with the commands that the replicas report.
#[derive(Default)]
pub struct Correlator {
    /// Commands that replicas have reported, but that are not yet matched to a network message.
    announced: HashMap<SessionKey, Vec<ReportedCommand>>,
    /// The time of the latest event of each process.
    last_event_us: HashMap<(String, u32), u64>,
    connections: HashMap<ConnectionKey, ConnectionState>,
    /// The pending messages of each connection, with their arrival times. Empty queues are removed, because this map is
    /// scanned for every event and a run has hundreds of connections.
    pending_messages: HashMap<ConnectionKey, VecDeque<(u64, LinkMessage)>>,
}

impl Correlator {
    /// Records a replica's event. Call [`Correlator::take_ready`] afterwards, because the event may identify the
    /// command in a buffered message.
    pub fn add_event(&mut self, replica: &str, incarnation: u32, at_us: u64, kind: &Kind) {
        let last_event_us = self.last_event_us.entry((replica.to_owned(), incarnation)).or_default();
        *last_event_us = at_us.max(*last_event_us);
        let key = |endpoint, session: &str| SessionKey {
            replica: replica.to_owned(),
            incarnation,
            endpoint,
            session: session.to_owned(),
        };
        match kind {
            Kind::Sent { attempt, command, .. } => {
                let label = MessageLabel {
                    command: Some(command.command),
                    name: command.name.clone(),
                    attempt: attempt.clone(),
                };
                self.announce(key(command.to, &command.session), at_us, label);
            }
            Kind::EffectSent { attempt, slot, sink, within, .. } => {
                let endpoint = match sink {
                    SinkName::Bank => Endpoint::Bank,
                    SinkName::Ledger => Endpoint::Postgres,
                };
                let label =
                    MessageLabel { command: None, name: CommandName::Effect.into(), attempt: Some(attempt.clone()) };
                let session = within.clone().unwrap_or_else(|| format!("{}/{sink}", slot.schedule));
                self.announce(key(endpoint, &session), at_us, label);
            }
            Kind::Answered { attempt, command, reply: Reply::NotSent, .. } => {
                for (key, announced) in &mut self.announced {
                    if key.replica == replica && key.incarnation == incarnation {
                        announced.retain(|a| a.label.command != Some(*command) || a.label.attempt != *attempt);
                    }
                }
            }
            _ => {}
        }
    }

    /// Buffers a message that a link has forwarded. Call [`Correlator::take_ready`] afterwards.
    pub fn add_message(&mut self, now_us: u64, message: LinkMessage) {
        let connection = (message.replica.clone(), message.endpoint, message.connection);
        self.pending_messages.entry(connection).or_default().push_back((now_us, message));
    }

    /// Forgets a replica process. Call this when the process is gone and all its messages have arrived.
    pub fn remove_process(&mut self, replica: &str, incarnation: u32) {
        self.announced.retain(|key, _| key.replica != replica || key.incarnation != incarnation);
        self.last_event_us.insert((replica.to_owned(), incarnation), u64::MAX);
        self.connections.retain(|key, _| key.0 != replica || self.pending_messages.contains_key(key));
    }

    /// Removes and returns the messages that are matched to a command or can no longer be matched. Each connection's
    /// messages stay in order.
    pub fn take_ready(&mut self, now_us: u64) -> Vec<LabelledMessage> {
        let Correlator { announced, last_event_us, connections, pending_messages } = self;
        let mut ready = Vec::new();
        pending_messages.retain(|key, messages| {
            let connection = connections.entry(key.clone()).or_default();
            while let Some((arrived_us, message)) = messages.front() {
                let label = match message.direction {
                    Direction::Reply => {
                        connection.is_answered = true;
                        connection.latest_label.clone()
                    }
                    Direction::Request => {
                        // If no reply has arrived since the previous request, this message is a continuation of that
                        // request.
                        let continued_label = connection.latest_label.clone().filter(|_| !connection.is_answered);
                        let label = continued_label.or_else(|| take_announced(announced, message));
                        let may_be_announced_later = message.session.as_ref().is_none_or(|key| {
                            let last_event_us = last_event_us.get(&(key.replica.clone(), key.incarnation));
                            announces_commands(&key.session)
                                && last_event_us.is_none_or(|last_event_us| *last_event_us <= message.read_us())
                        });
                        if label.is_none()
                            && may_be_announced_later
                            && now_us < arrived_us.saturating_add(MATCH_TIMEOUT_US)
                        {
                            return true;
                        }
                        connection.is_answered = false;
                        connection.latest_label.clone_from(&label);
                        label
                    }
                };
                if let Some((_, message)) = messages.pop_front() {
                    ready.push((message, label));
                }
            }
            false
        });
        ready
    }

    pub fn is_waiting(&self) -> bool {
        !self.pending_messages.is_empty()
    }

    fn announce(&mut self, key: SessionKey, at_us: u64, label: MessageLabel) {
        let announced = self.announced.entry(key).or_default();
        announced.push(ReportedCommand { at_us, label });
    }
}

/// Whether the replica reports the requests that it sends on the connection named `session`. True for a schedule's
/// connections, such as `settle-invoices/lock` and `settle-invoices/bank`. False for `audit`.
fn announces_commands(session: &str) -> bool {
    session.contains('/')
}

/// Removes and returns the last command that the replica reported before the link received `message`. Also drops all
/// older reported commands: a connection carries one command at a time, so they never reached the link.
fn take_announced(
    announced: &mut HashMap<SessionKey, Vec<ReportedCommand>>,
    message: &LinkMessage,
) -> Option<MessageLabel> {
    let read_us = message.read_us();
    let session_commands = announced.get_mut(message.session.as_ref()?)?;
    let index = session_commands.iter().rposition(|announced| announced.at_us <= read_us)?;
    session_commands.drain(..=index).next_back().map(|announced| announced.label)
}

#[cfg(test)]
mod tests {
    use domain::event::StoreCommand;

    use super::*;

    fn key() -> SessionKey {
        SessionKey {
            replica: "A".to_owned(),
            incarnation: 1,
            endpoint: Endpoint::Postgres,
            session: "settle-invoices/lock".to_owned(),
        }
    }

    fn message(at_us: u64, direction: Direction) -> LinkMessage {
        LinkMessage {
            at_us,
            kept_us: 0,
            replica: "A".to_owned(),
            endpoint: Endpoint::Postgres,
            connection: 1,
            session: Some(key()),
            direction,
        }
    }

    fn sent(n: u32) -> Kind {
        Kind::Sent {
            attempt: None,
            lock: "settle-invoices".to_owned(),
            command: StoreCommand {
                command: CommandId(n),
                name: CommandName::Acquire.into(),
                to: Endpoint::Postgres,
                session: key().session,
                text: String::new(),
                params: Vec::new(),
                timeout_ms: 200,
                binding: None,
            },
        }
    }

    fn commands(due: &[LabelledMessage]) -> Vec<Option<u32>> {
        due.iter().map(|(_, label)| label.as_ref().and_then(|l| l.command).map(|command| command.0)).collect()
    }

    #[test]
    fn request_and_reply_get_the_reported_command() {
        let mut correlator = Correlator::default();
        for n in 1..=2 {
            let at_us = u64::from(n) * 1000;
            correlator.add_event("A", 1, at_us, &sent(n));
            correlator.add_message(at_us + 10, message(at_us + 10, Direction::Request));
            correlator.add_message(at_us + 20, message(at_us + 20, Direction::Reply));
            assert_eq!(commands(&correlator.take_ready(at_us + 20)), [Some(n), Some(n)]);
        }
    }

    #[test]
    fn a_message_waits_for_a_late_report() {
        let mut correlator = Correlator::default();
        correlator.add_message(110, message(110, Direction::Request));
        correlator.add_message(120, message(120, Direction::Reply));
        assert!(correlator.take_ready(120).is_empty());
        assert!(correlator.is_waiting());
        correlator.add_event("A", 1, 100, &sent(1));
        assert_eq!(commands(&correlator.take_ready(130)), [Some(1), Some(1)]);
    }

    #[test]
    fn a_message_without_a_report_waits_only_for_a_limited_time() {
        let mut correlator = Correlator::default();
        correlator.add_message(110, message(110, Direction::Request));
        correlator.add_message(120, message(120, Direction::Reply));
        assert!(correlator.take_ready(110 + MATCH_TIMEOUT_US - 1).is_empty());
        assert_eq!(commands(&correlator.take_ready(110 + MATCH_TIMEOUT_US)), [None, None]);
    }

    #[test]
    fn a_command_that_was_sent_later_does_not_match() {
        let mut correlator = Correlator::default();
        correlator.add_message(110, message(110, Direction::Request));
        correlator.add_event("A", 1, 115, &sent(1));
        assert_eq!(
            commands(&correlator.take_ready(120)),
            [None],
            "the link read the message before the command was sent"
        );
    }

    #[test]
    fn a_later_event_ends_the_wait() {
        let mut correlator = Correlator::default();
        correlator.add_message(110, message(110, Direction::Request));
        correlator.add_event("A", 1, 105, &Kind::Ready);
        assert!(correlator.take_ready(120).is_empty(), "the report may be the next event");
        correlator.add_event("A", 1, 130, &Kind::Ready);
        assert_eq!(commands(&correlator.take_ready(130)), [None]);
    }

    #[test]
    fn a_lost_command_does_not_label_the_next_message() {
        let mut correlator = Correlator::default();
        correlator.add_event("A", 1, 100, &sent(1));
        correlator.add_event("A", 1, 200, &sent(2));
        let second = LinkMessage { connection: 2, ..message(210, Direction::Request) };
        correlator.add_message(210, second);
        assert_eq!(commands(&correlator.take_ready(210)), [Some(2)]);
    }

    #[test]
    fn a_delayed_message_gets_the_command_that_was_sent_before_the_link_read_it() {
        let mut correlator = Correlator::default();
        correlator.add_event("A", 1, 100, &sent(1));
        correlator.add_event("A", 1, 5000, &sent(2));
        correlator.add_message(9000, LinkMessage { kept_us: 8890, ..message(9000, Direction::Request) });
        assert_eq!(commands(&correlator.take_ready(9000)), [Some(1)]);
    }

    #[test]
    fn messages_of_unreported_sessions_do_not_wait() {
        let mut correlator = Correlator::default();
        let audit = Some(SessionKey { session: "audit".to_owned(), ..key() });
        correlator.add_message(10, LinkMessage { session: audit, ..message(10, Direction::Request) });
        assert_eq!(commands(&correlator.take_ready(10)), [None]);
    }
}
