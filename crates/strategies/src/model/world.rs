//! The state that the model checker explores: clock, store, replicas, messages in flight, and the services that receive
//! the job's writes (sinks).

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::Hash;

use domain::action::Direction;
use domain::guard::Guard;
use domain::ids::{At, CommandId, Endpoint, Slot};
use domain::machine::Outcome;

use crate::contract::{Op, Reply, Session, Strategy};

pub const NAMES: [&str; 2] = ["A", "B"];
/// The name of the only lock.
pub const LOCK: &str = "settle-invoices";

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World<S: Strategy> {
    pub now: At,
    pub store: <S::Op as Op>::Store,
    /// The data replicated to the Redis standby. Only failover checks have a standby.
    pub standby: Option<<S::Op as Op>::Store>,
    pub replicas: Vec<ModelReplica<S>>,
    pub in_flight: BTreeMap<MessageId, ModelMessage<S::Op>>,
    /// One simulated sink of the job's writes for each entry of [`GUARDS`]. Every write is sent to all of them.
    pub sinks: [ModelSink; GUARDS.len()],
    pub observed: Observations,
    pub deaths: u8,
    pub faults: u8,
    /// The node that is offline, and the time at which it comes back.
    pub offline_node: Option<(Endpoint, At)>,
}

/// A replica in the model: the state machine of its lock strategy, and the progress of its attempt.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ModelReplica<S> {
    pub strategy: S,
    pub is_alive: bool,
    /// Whether the slot has fired on this replica.
    pub has_fired: bool,
    /// Whether the replica is in its critical section.
    pub is_inside: bool,
    pub position: AttemptStage,
    /// The slot that a job queue handed to the replica, if it differs from the one that was due.
    pub taken_slot: Option<Slot>,
    /// The id, send time and deadline of each pending command.
    pub unanswered: Vec<(CommandId, At, At)>,
    pub awaits_effect_reply: bool,
    pub outcome: Option<Outcome>,
    /// Whether the replica has skipped the slot, and would ask again because the set-up has `retry`.
    pub plans_retry: bool,
}

/// An attempt's progress in the model: about to enter the critical section, working, about to send its effect, or none
/// of these.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum AttemptStage {
    Nowhere,
    AtEnter { not_after: Option<At> },
    Working,
    AtEffect { epoch: Option<u64>, within: Option<Session> },
}

/// Identifies a message in flight. Two messages in flight never have the same id.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct MessageId {
    pub replica: usize,
    pub direction: Direction,
    /// The command that the message belongs to, or `None` if the message carries the effect.
    pub command: Option<CommandId>,
}

/// The command id in the [`MessageId`] of a [`ModelMessage::Close`]. It cannot clash, because real command ids start at
/// 1.
pub const CLOSE: CommandId = CommandId(0);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum ModelMessage<O> {
    Command {
        op: O,
        to: Endpoint,
        session: Session,
        sent: At,
        retry: bool,
    },
    Reply {
        reply: Reply,
        from: Endpoint,
        session: Session,
        /// When the command was sent.
        sent: At,
    },
    Effect {
        epoch: Option<u64>,
    },
    /// Tells the store that the replica has closed this connection.
    Close {
        session: Session,
    },
}

/// The guards to test. Each has its own modelled sink. One search can test them all, because a rejected write changes
/// nothing but the attempt's outcome.
pub const GUARDS: [Option<Guard>; 4] = [None, Some(Guard::MaxSeen), Some(Guard::CurrentEpoch), Some(Guard::UniqueSlot)];

/// A modelled sink of the job's writes (effects). Counts the writes that it accepted for the model's only slot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct ModelSink {
    pub effects: u32,
    pub highest_epoch: Option<u64>,
    /// The number of effects that were accepted although a newer grant existed. Grants are ordered by epoch, or by time
    /// if they have no epochs.
    pub stale: u32,
}

/// The ground truth about grants and critical sections. Only invariants read it, so it does not influence the model.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Observations {
    /// When each grant expires, keyed by replica and store. An entry remains even if the store loses its data.
    pub votes: BTreeMap<(usize, Endpoint), At>,
    pub latest_holder: Option<usize>,
    /// The replicas that ever received a grant.
    pub granted: [bool; NAMES.len()],
    /// The highest epoch in any grant that was received.
    pub newest_epoch: Option<u64>,
    /// Whether the lock was granted while another grant was valid.
    pub grants_overlapped: bool,
    /// Whether one replica reached a quorum while the other still held the lock on more nodes than a quorum needs.
    pub wide_grants_overlapped: bool,
    /// Whether two replicas were ever in their critical sections at the same time.
    pub sections_overlapped: bool,
    /// Whether a replica entered its critical section when its grant was no longer valid.
    pub entered_without_lock: bool,
    /// Whether a release or renewal changed another replica's grant.
    pub foreign_change: bool,
    /// Set if one replica crashed while the other was waiting for the lock. Contains the waiting replica and the time
    /// of the crash.
    pub pending_takeover: Option<(usize, At)>,
}

impl Observations {
    /// The number of stores whose grant to a replica is still valid.
    pub fn votes_for(&self, replica_index: usize, now: At) -> usize {
        self.votes.iter().filter(|((voter, _), until)| *voter == replica_index && **until > now).count()
    }
}

impl<S: Strategy> World<S> {
    /// How many replicas are in their critical sections.
    pub fn inside(&self) -> usize {
        self.replicas.iter().filter(|replica| replica.is_alive && replica.is_inside).count()
    }

    pub fn sink(&self, guard: Option<Guard>) -> &ModelSink {
        let index = GUARDS.iter().position(|other| *other == guard);
        &self.sinks[index.unwrap_or_default()]
    }

    /// Drop all messages on their way to a replica.
    pub fn drop_replies(&mut self, replica_index: usize) {
        self.in_flight.retain(|id, _| id.replica != replica_index || id.direction == Direction::Request);
    }
}
