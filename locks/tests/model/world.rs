//! A state of the model.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::Hash;

use locks::action::Direction;
use locks::guard::Guard;
use locks::ids::{At, CommandId, Endpoint};
use locks::machine::Outcome;
use locks::strategy::{Op, Reply, Session, Strategy};

pub const NAMES: [&str; 2] = ["A", "B"];
/// The name of the only lock.
pub const LOCK: &str = "settle-invoices";

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct World<S: Strategy> {
    pub now: At,
    pub store: <S::Op as Op>::Store,
    /// In checks of a failover: the data that the node's replica has received.
    pub standby: Option<<S::Op as Op>::Store>,
    pub replicas: Vec<Replica<S>>,
    pub in_flight: BTreeMap<MessageId, Message<S::Op>>,
    /// One sink for each entry of [`GUARDS`]. Every effect is sent to all of them.
    pub sinks: [Sink; GUARDS.len()],
    pub observed: Observations,
    pub deaths: u8,
    pub faults: u8,
    /// A node that does not answer before this time.
    pub away: Option<(Endpoint, At)>,
}

/// A replica: its strategy's state machine, and what its driver keeps track of.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Replica<S> {
    pub strategy: S,
    pub alive: bool,
    /// Whether the replica was given the slot.
    pub fired: bool,
    /// Whether the replica is in its critical section.
    pub inside: bool,
    pub position: Position,
    /// Commands without an answer: the number, when it was sent, and when it times out.
    pub unanswered: Vec<(CommandId, At, At)>,
    /// Whether the effect was sent and has no answer.
    pub effect_open: bool,
    pub outcome: Option<Outcome>,
}

/// Where an attempt is: at a gate, or working.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Position {
    Nowhere,
    AtEnter { not_after: Option<At> },
    Working,
    AtEffect { epoch: Option<u64> },
}

/// Identifies a message. Each replica has at most one message of a kind in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct MessageId {
    pub replica: usize,
    pub direction: Direction,
    /// The command that the message belongs to. `None`: the effect.
    pub command: Option<CommandId>,
}

/// Stands for the end of a connection in a [`MessageId`]. Commands are counted from 1.
pub const CLOSE: CommandId = CommandId(0);

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Message<O> {
    Command {
        op: O,
        to: Endpoint,
        session: Session,
        sent: At,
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
    /// A session's connection was closed.
    Close {
        session: Session,
    },
}

/// The guards of the sinks. The answer of a sink only decides how an attempt ends, so a single search shows what each
/// guard would have accepted.
pub const GUARDS: [Option<Guard>; 4] = [None, Some(Guard::MaxSeen), Some(Guard::CurrentEpoch), Some(Guard::UniqueSlot)];

/// The effects that a sink has accepted. There is one slot.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Sink {
    pub effects: u32,
    pub highest_epoch: Option<u64>,
    /// Effects that were accepted after a newer grant. A grant is newer if its epoch is higher, or, without epochs, if
    /// it was given later.
    pub stale: u32,
}

/// What an observer with full knowledge has recorded. It is only used by invariants and does not influence the model.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Observations {
    /// For each replica and store: until when the store has granted the lock. This survives a loss of the store's
    /// memory.
    pub votes: BTreeMap<(usize, Endpoint), At>,
    /// The replica that received the latest grant.
    pub latest: Option<usize>,
    /// The replicas that ever received a grant.
    pub granted: [bool; NAMES.len()],
    /// The highest epoch in any grant that was received.
    pub newest_epoch: Option<u64>,
    /// Whether the lock was granted while another grant was valid.
    pub grants_overlapped: bool,
    /// Whether the lock was granted while another grant was valid that had more votes than it needed.
    pub wide_grants_overlapped: bool,
    /// Whether a replica entered its critical section while another one was in its own.
    pub sections_overlapped: bool,
    /// Whether a replica entered when its grant was no longer valid.
    pub entered_without_lock: bool,
    /// Whether a release or renewal changed another replica's grant.
    pub foreign_change: bool,
    /// The replica that waits for a lock which a crashed replica may hold, and the time when the wait began.
    pub awaits_lock_of_dead: Option<(usize, At)>,
}

impl Observations {
    /// The number of stores whose grant to a replica is still valid.
    pub fn votes_for(&self, r: usize, now: At) -> usize {
        self.votes.iter().filter(|((of, _), until)| *of == r && **until > now).count()
    }
}

/// A step of the model. The numbers are indexes into [`World::replicas`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Step {
    /// The clock moves on by one moment.
    Time,
    /// A replica gets the slot.
    Fire(usize),
    Tick(usize),
    Enter(usize),
    /// The handler ends its work.
    Finish(usize),
    SendEffect(usize),
    Arrive(MessageId),
    TimedOut(usize),
    EffectTimedOut(usize),
    Die(usize),
    /// The store fault that is configured for this check occurs.
    Fault,
    /// The node's replica receives everything that was written.
    CatchUp,
}

impl<S: Strategy> World<S> {
    /// How many replicas are in their critical sections.
    pub fn inside(&self) -> usize {
        self.replicas.iter().filter(|replica| replica.alive && replica.inside).count()
    }

    /// The sink with this guard.
    pub fn sink(&self, guard: Option<Guard>) -> &Sink {
        let place = GUARDS.iter().position(|other| *other == guard);
        &self.sinks[place.unwrap_or_default()]
    }

    /// Drop all messages on their way to a replica.
    pub fn drop_replies(&mut self, r: usize) {
        self.in_flight.retain(|id, _| id.replica != r || id.direction == Direction::Request);
    }
}
