//! The state behind the network map: network faults, store processes and in-flight messages.
//!
//! All of it comes from logged events, so a reply appears only once the link has forwarded it.
//! [`super::view::topology`] computes each message's position on the map from its timestamps.

use borsh::{BorshDeserialize, BorshSerialize};
use locks::action::{Action, Direction};
use locks::event::{Event, Fault, Kind, ProcessName, ProcessState, Reply, StoreCommand};
use locks::ids::{AttemptId, CommandId, Endpoint, SinkName};

use super::replica::Process;
use super::wire::WireReply;

/// The maximum number of messages kept for the network map.
const MAX_PACKETS: usize = 96;
/// How long an answered message is kept for the network map, in microseconds.
const MESSAGE_RETENTION_US: u64 = 3_000_000;

/// The faults injected into one network link. Only links with a fault are stored. Times are in microseconds.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Link {
    /// The name of the replica at the client end of this network link. For Redis replication, the primary node's name.
    pub replica: String,
    pub endpoint: Endpoint,
    /// When this network link was cut. `None` if it is not cut.
    pub cut_us: Option<u64>,
    /// The injected network delay: the fixed part and the maximum jitter, in milliseconds.
    pub delay_ms: Option<(u64, u64)>,
    /// When the link started holding back requests.
    pub requests_us: Option<u64>,
    /// When the link started holding back replies.
    pub replies_us: Option<u64>,
    /// When the connections through the link were reset. Cleared once the link forwards another message.
    pub reset_us: Option<u64>,
}

impl Link {
    fn new(replica: &str, endpoint: Endpoint) -> Link {
        let replica = replica.to_owned();
        Link { replica, endpoint, cut_us: None, delay_ms: None, requests_us: None, replies_us: None, reset_us: None }
    }

    /// Whether the link currently holds back messages that travel in `direction`.
    pub fn holds_back(&self, direction: Direction) -> bool {
        let held = match direction {
            Direction::Request => self.requests_us,
            Direction::Reply => self.replies_us,
        };
        self.cut_us.or(held).is_some()
    }

    fn has_no_fault(&self) -> bool {
        let stamps = [self.cut_us, self.requests_us, self.replies_us, self.reset_us];
        stamps.iter().all(Option::is_none) && self.delay_ms.is_none()
    }
}

/// How a store recovered from an outage.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Recovery {
    /// The store restarted and lost all data.
    Empty,
    /// The store restarted with its committed data intact.
    Kept,
    /// The Redis node failed over to its replica.
    Promoted,
}

#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Store {
    pub endpoint: Endpoint,
    pub process: Process,
    /// Whether the lab manages the store's process. False for shared external stores, which log no process events.
    pub own: bool,
    /// When the store's process entered its current state, in microseconds.
    pub since_us: u64,
    /// How and when the store last recovered from an outage. The time is in microseconds.
    pub back: Option<(Recovery, u64)>,
    /// The sum of the jumps of the store's clock, in milliseconds.
    pub jumped_ms: i64,
    /// Whether the store is failing over to its replica or being restarted.
    pub changing: bool,
}

/// A command or effect sent over the network, together with its reply. Times are in microseconds.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Packet {
    /// The sequence number of the `Sent` or `EffectSent` event.
    pub seq: u64,
    pub replica: String,
    pub incarnation: u32,
    pub attempt: Option<AttemptId>,
    /// The lock that a command is for. Empty for an effect.
    pub lock: String,
    /// The command's id. `None` for an effect.
    pub command: Option<CommandId>,
    pub to: Endpoint,
    /// The message's label on the network map. Usually the command's first word, such as `SET`.
    pub verb: String,
    /// The fencing token (epoch) sent with an effect.
    pub epoch: Option<u64>,
    pub sent_us: u64,
    /// The injected network delay at the time the message was sent, in milliseconds.
    pub delay_ms: u64,
    /// When the link forwarded the request.
    pub passed_us: Option<u64>,
    /// When the link forwarded the reply.
    pub replied_us: Option<u64>,
    /// When the sender got the answer or timed out.
    pub answered_us: Option<u64>,
    pub answer: Option<WireReply>,
}

/// The network links, stores and messages that the network map draws.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Topology {
    /// The network links that currently have an injected fault.
    pub links: Vec<Link>,
    /// Stores that the log has mentioned.
    pub stores: Vec<Store>,
    /// Messages in the order in which they were sent.
    pub packets: Vec<Packet>,
    /// Replicas whose clocks are shifted, and by how much, in milliseconds.
    pub clocks: Vec<(String, i64)>,
}

impl Topology {
    /// The faults injected between `replica` and `endpoint`. `None` if there are none.
    pub fn link(&self, replica: &str, endpoint: Endpoint) -> Option<&Link> {
        self.links.iter().find(|link| link.endpoint == endpoint && link.replica == replica)
    }

    /// The state of a store, or `None` if the log has not mentioned it.
    pub fn store(&self, endpoint: Endpoint) -> Option<&Store> {
        self.stores.iter().find(|store| store.endpoint == endpoint)
    }

    pub fn process(&self, endpoint: Endpoint) -> Process {
        self.store(endpoint).map_or(Process::Running, |store| store.process)
    }

    /// Whether the lab manages the stores' processes. False if the run uses shared external stores.
    pub fn has_own_stores(&self) -> bool {
        self.stores.iter().any(|store| store.own)
    }

    /// The shift of a replica's clock, in milliseconds.
    pub fn clock(&self, replica: &str) -> i64 {
        self.clocks.iter().find(|(name, _)| name == replica).map_or(0, |(_, ms)| *ms)
    }

    fn link_mut(&mut self, replica: &str, endpoint: Endpoint, change: impl FnOnce(&mut Link)) {
        let found = self.links.iter().position(|link| link.endpoint == endpoint && link.replica == replica);
        let at = found.unwrap_or_else(|| {
            self.links.push(Link::new(replica, endpoint));
            self.links.len() - 1
        });
        change(&mut self.links[at]);
        if self.links[at].has_no_fault() {
            self.links.swap_remove(at);
        }
    }

    fn store_mut(&mut self, endpoint: Endpoint) -> &mut Store {
        let found = self.stores.iter().position(|store| store.endpoint == endpoint);
        let at = found.unwrap_or_else(|| {
            let process = Process::Running;
            let (own, changing) = (false, false);
            self.stores.push(Store { endpoint, process, own, since_us: 0, back: None, jumped_ms: 0, changing });
            self.stores.len() - 1
        });
        &mut self.stores[at]
    }

    pub(super) fn push_of_runner(&mut self, event: &Event) {
        let at = event.at_us;
        match &event.kind {
            Kind::Process { process: ProcessName::Store(endpoint), state, .. } => {
                self.push_process(*endpoint, *state, at)
            }
            Kind::Process { process: ProcessName::Replica(name), state: ProcessState::Gone, .. } => {
                // Drop the delivered requests of a dead replica, because it will never read the replies. Keep requests
                // that are still in transit, because they may yet arrive.
                self.packets.retain(|packet| packet.replica != *name || packet.passed_us.is_none());
            }
            Kind::FaultBegan { what, .. } => self.push_fault(what, true, at),
            Kind::FaultEnded { what, .. } => self.push_fault(what, false, at),
            Kind::StepBegan { action: Action::Heal { links, drop: true }, .. } => {
                for (replica, endpoint) in links.each() {
                    self.reset(&replica, endpoint, at);
                }
            }
            _ => {}
        }
    }

    fn push_process(&mut self, endpoint: Endpoint, state: ProcessState, at: u64) {
        let store = self.store_mut(endpoint);
        let before = (store.process, store.own);
        store.own = true;
        store.since_us = at;
        store.process = match state {
            ProcessState::Started | ProcessState::Continued => Process::Running,
            ProcessState::Stopped => Process::Stopped,
            ProcessState::Gone => Process::Dead,
        };
        // Do not report a restarted standby as empty: a standby copies the data of its primary.
        let copies = endpoint.primary().is_some();
        if state == ProcessState::Started
            && !copies
            && (before.0 == Process::Dead || before == (Process::Running, true))
        {
            let back = match endpoint {
                _ if store.changing && (endpoint != Endpoint::Postgres || before.0 == Process::Dead) => {
                    Recovery::Promoted
                }
                Endpoint::Postgres | Endpoint::Etcd | Endpoint::ZooKeeper => Recovery::Kept,
                _ => Recovery::Empty,
            };
            store.back = Some((back, at));
            // A restart clears any injected clock jump.
            store.jumped_ms = 0;
        }
    }

    fn push_fault(&mut self, what: &Fault, begins: bool, at: u64) {
        let since = begins.then_some(at);
        match what {
            Fault::Cut { replica, endpoint } => self.link_mut(replica, *endpoint, |link| link.cut_us = since),
            Fault::Delay { replica, endpoint, ms, jitter_ms } => {
                let delay = begins.then_some((*ms, *jitter_ms));
                self.link_mut(replica, *endpoint, |link| link.delay_ms = delay);
            }
            Fault::Hold { replica, endpoint, direction } => {
                self.link_mut(replica, *endpoint, |link| match direction {
                    Direction::Request => link.requests_us = since,
                    Direction::Reply => link.replies_us = since,
                });
            }
            Fault::Clock { replica, shift_ms } => {
                self.clocks.retain(|(name, _)| name != replica);
                if begins {
                    self.clocks.push((replica.clone(), *shift_ms));
                }
            }
            Fault::Terminate { replica } if begins => self.reset(replica, Endpoint::Postgres, at),
            Fault::NodeClock { node, shift_ms } if begins => self.store_mut(*node).jumped_ms += shift_ms,
            Fault::Failover { node } => self.store_mut(*node).changing = begins,
            Fault::Restart { process: ProcessName::Store(endpoint) } => {
                let store = self.store_mut(*endpoint);
                store.changing = begins;
                // The lab sees no process events for a store that it does not manage, so infer the restart from the
                // fault event.
                if begins && !store.own {
                    store.back = Some((Recovery::Kept, at));
                }
            }
            Fault::Kill { process: ProcessName::Store(endpoint) } => {
                let store = self.store_mut(*endpoint);
                if !store.own {
                    store.process = if begins { Process::Dead } else { Process::Running };
                    store.since_us = at;
                    store.back = (!begins).then_some((Recovery::Empty, at));
                }
            }
            _ => {}
        }
    }

    /// Records a connection reset between `replica` and `endpoint`, and drops the messages in flight between them.
    fn reset(&mut self, replica: &str, endpoint: Endpoint, at: u64) {
        self.link_mut(replica, endpoint, |link| link.reset_us = Some(at));
        self.packets.retain(|packet| packet.replica != replica || packet.to != endpoint);
    }

    pub(super) fn push_replica_event(&mut self, event: &Event, name: &str, incarnation: u32) {
        let at = event.at_us;
        match &event.kind {
            // A user-supplied lock is served by a local adapter process. Requests to it do not cross the network, so
            // leave them off the network map.
            Kind::Sent { attempt, lock, command } if !locks::strategy::own::is_session(&command.session) => {
                let StoreCommand { command, name: called, to, text, .. } = command;
                let packet = self.packet(event, name, incarnation, *to);
                let (command, verb) = (Some(*command), verb(text, called.as_str()));
                self.push(Packet { attempt: attempt.clone(), lock: lock.clone(), command, verb, ..packet });
            }
            Kind::EffectSent { attempt, sink, epoch, text, .. } => {
                let to = if *sink == SinkName::Bank { Endpoint::Bank } else { Endpoint::Postgres };
                let packet = self.packet(event, name, incarnation, to);
                self.push(Packet {
                    attempt: Some(attempt.clone()),
                    epoch: *epoch,
                    verb: verb(text, "effect"),
                    ..packet
                });
            }
            Kind::Answered { lock, command, reply, .. } => {
                let found = self.packets.iter_mut().rev().find(|packet| {
                    packet.command == Some(*command)
                        && packet.lock == *lock
                        && packet.replica == name
                        && packet.incarnation == incarnation
                });
                if let Some(packet) = found {
                    packet.answered_us = Some(at);
                    packet.answer = Some(WireReply::Store(reply.clone()));
                }
                if *reply == Reply::NotSent {
                    self.packets.retain(|packet| packet.answer != Some(WireReply::Store(Reply::NotSent)));
                }
            }
            Kind::EffectAnswered { attempt, answer, .. } => {
                if let Some(packet) = self.effect_mut(attempt) {
                    packet.answered_us = Some(at);
                    packet.answer = Some(WireReply::Sink(answer.clone()));
                }
            }
            Kind::SessionOpened { endpoint, .. } => {
                self.link_mut(name, *endpoint, |link| link.reset_us = link.reset_us.filter(|reset| *reset > at));
            }
            _ => {}
        }
    }

    /// Records that the bank has an application's effect. No link lies between the two that could log this.
    pub(super) fn deliver_effect(&mut self, attempt: &AttemptId, at: u64) {
        if let Some(packet) = self.effect_mut(attempt) {
            packet.passed_us = Some(at.max(packet.sent_us));
        }
    }

    fn effect_mut(&mut self, attempt: &AttemptId) -> Option<&mut Packet> {
        self.packets
            .iter_mut()
            .rev()
            .find(|packet| packet.command.is_none() && packet.attempt.as_ref() == Some(attempt))
    }

    fn packet(&self, event: &Event, name: &str, incarnation: u32, to: Endpoint) -> Packet {
        Packet {
            seq: event.seq,
            replica: name.to_owned(),
            incarnation,
            attempt: None,
            lock: String::new(),
            command: None,
            to,
            verb: String::new(),
            epoch: None,
            sent_us: event.at_us,
            delay_ms: self.link(name, to).and_then(|link| link.delay_ms).map_or(0, |(ms, _)| ms),
            passed_us: None,
            replied_us: None,
            answered_us: None,
            answer: None,
        }
    }

    fn push(&mut self, packet: Packet) {
        let now = packet.sent_us;
        self.packets.retain(|old| {
            let last = old.answered_us.map(|answered| answered.max(old.passed_us.unwrap_or(0)));
            last.is_none_or(|last| last + MESSAGE_RETENTION_US > now)
        });
        if self.packets.len() >= MAX_PACKETS {
            self.packets.remove(0);
        }
        self.packets.push(packet);
    }

    pub(super) fn push_link_event(&mut self, event: &Event, replica: &str, endpoint: Endpoint) {
        let Kind::LinkPassed { command, name, attempt, direction, .. } = &event.kind else { return };
        if self.link(replica, endpoint).is_some_and(|link| link.reset_us.is_some_and(|reset| reset < event.at_us)) {
            self.link_mut(replica, endpoint, |link| link.reset_us = None);
        }
        if name.is_none() {
            return;
        }
        let found = self.packets.iter_mut().rev().find(|packet| {
            packet.to == endpoint
                && packet.replica == replica
                && packet.command == *command
                && packet.attempt == *attempt
                && packet.sent_us <= event.at_us
        });
        if let Some(packet) = found {
            let stamp = match direction {
                Direction::Request => &mut packet.passed_us,
                Direction::Reply => &mut packet.replied_us,
            };
            // The link may forward a message in several chunks. Keep the time of the first one.
            stamp.get_or_insert(event.at_us);
        }
    }
}

/// Returns a message's label, which is normally the first word of `text`. Lua scripts and SQL `with` queries have no
/// useful first word, so they are labelled with `name`.
fn verb(text: &str, name: &str) -> String {
    match text.split_whitespace().next().unwrap_or_default() {
        "with" | "if" | "local" => name.to_owned(),
        word => word.to_ascii_uppercase(),
    }
}
