//! The traits that a recipe implements, and the values that it exchanges with the state machine.

use std::fmt::Debug;
use std::hash::Hash;

use crate::ids::{At, AttemptId, Endpoint, LockName, Slot, Token};
use crate::setup::Setup;
use crate::strategy::epochs::{EpochStatement, EpochTables};
use crate::strategy::{Info, Op, Param, Reply, Session, SessionSpec, Wire};

pub const LOCK: Session = Session("lock");

/// What an attempt asks for.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct Request {
    pub attempt: AttemptId,
    pub slot: Slot,
    pub lock: LockName,
    pub token: Token,
}

/// One command of a recipe. The [`Request`] supplies the names in it.
pub trait Action: Clone + Eq + Hash + Debug + Send + 'static {
    /// See [`Op::Store`]. The models know one schedule.
    type Store: Clone + Eq + Hash + Debug + Default;

    fn wire(&self, request: &Request) -> Wire;

    fn apply(&self, request: &Request, store: &mut Self::Store, now: At) -> Reply;

    /// How long the command may block in the store, in addition to the usual timeout.
    fn blocks_ms(&self) -> u64 {
        0
    }

    /// See [`Op::needs_same_connection`].
    fn needs_same_connection(&self) -> bool {
        false
    }

    fn session(&self) -> Session {
        LOCK
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RecipeCommand<A> {
    Lock(Request, A),
    Epoch(EpochStatement),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RecipeModel<T> {
    pub lock: T,
    pub epochs: EpochTables,
}

impl<A: Action> Op for RecipeCommand<A> {
    type Store = RecipeModel<A::Store>;

    fn wire(&self) -> Wire {
        match self {
            RecipeCommand::Lock(request, action) => action.wire(request),
            RecipeCommand::Epoch(statement) => statement.wire(),
        }
    }

    fn apply(&self, store: &mut Self::Store, now: At) -> Reply {
        match self {
            RecipeCommand::Lock(request, action) => action.apply(request, &mut store.lock, now),
            RecipeCommand::Epoch(statement) => statement.apply(&mut store.epochs),
        }
    }

    fn needs_same_connection(&self) -> bool {
        matches!(self, RecipeCommand::Lock(_, action) if action.needs_same_connection())
    }
}

/// The reply to a command of the acquisition.
pub struct Answer<'a> {
    pub request: &'a Request,
    pub reply: &'a Reply,
    pub sent: At,
    pub now: At,
    /// How much longer the attempt may wait for the lock.
    pub patience_ms: u64,
}

/// How the acquisition goes on.
pub enum Next<A> {
    Send(A),
    Granted {
        /// When the command was sent from which the store counts the grant's time.
        since: At,
        /// The store's own number for this grant.
        epoch: Option<u64>,
        /// The slot that a queue handed out.
        slot: Option<Slot>,
    },
    /// Try again later, or skip the slot for this reason if no time is left.
    Busy(&'static str),
    /// Skip the slot for this reason.
    Failed(&'static str),
}

impl<A> Next<A> {
    /// The step after a reply that the recipe has no use for.
    pub fn after_error(reply: &Reply) -> Next<A> {
        match reply {
            Reply::Busy => Next::Busy("busy"),
            Reply::NotSent => Next::Failed("not sent"),
            Reply::Unknown => Next::Failed("no answer"),
            Reply::Rows { .. } | Reply::Redis(_) | Reply::Adapter { .. } | Reply::Refused { .. } => {
                Next::Failed("the store refused")
            }
        }
    }
}

/// How far an attempt got before it ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    NotGranted,
    /// The attempt had the lock, but does not know of an accepted effect.
    Unfinished,
    /// The sink has the slot's effect.
    Done,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Renewal {
    Renewed,
    Lost,
    TryAgain,
}

/// The part of a strategy that differs from recipe to recipe. A recipe whose [`Info`] has no lease is bound to the
/// connection of its session [`LOCK`].
pub trait Recipe: Clone + Eq + Hash + Debug + Send + 'static {
    type Action: Action;
    const INFO: &'static Info;
    /// Whether an effect on the lock's connection counts only when the release has committed it.
    const COMMITS_EFFECT: bool = false;

    fn new(setup: &Setup, mutant: Option<&'static str>, host: &str) -> Self;

    fn sessions(&self) -> Vec<SessionSpec>;

    /// Chooses the token of an attempt.
    fn token(&mut self, fresh: Token) -> Token {
        fresh
    }

    /// The first command of an attempt.
    fn start(&mut self) -> Self::Action;

    /// The first command of a further try, after [`Next::Busy`].
    fn retry(&mut self, now: At, patience_ms: u64) -> Self::Action;

    fn next(&mut self, action: &Self::Action, answer: &Answer) -> Next<Self::Action>;

    /// How long a grant or a renewal is valid.
    fn valid_ms(&self) -> u64;

    /// The command that extends the grant, and fails if the grant is over.
    fn renew(&self) -> Self::Action;

    /// Reads the reply to [`Recipe::renew`] or [`Recipe::between_slots`].
    fn read_renewal(&mut self, _action: &Self::Action, reply: &Reply, _now: At) -> Renewal {
        match took_effect(reply) {
            Some(true) => Renewal::Renewed,
            Some(false) => Renewal::Lost,
            None => Renewal::TryAgain,
        }
    }

    /// The command that gives up what the attempt has in the store. `None`: there is nothing to give up.
    fn release(&self, ending: Ending) -> Option<Self::Action>;

    /// The command to send every third of a lease while no attempt runs.
    fn between_slots(&self) -> Option<Self::Action> {
        None
    }

    /// The command that gives up what the replica keeps between slots. `is_working`: the handler was told to stop, but
    /// still runs.
    fn resign(&self, _is_working: bool) -> Option<Self::Action> {
        None
    }

    /// A defect: the connection is used again after a timeout.
    fn keeps_connection(&self) -> bool {
        false
    }

    /// See [`Strategy::set_wall_clock`](crate::strategy::Strategy::set_wall_clock).
    fn set_wall_clock(&mut self, _wall_us: i64) {}
}

pub fn lock_session(to: Endpoint, prepare: Vec<&'static str>) -> SessionSpec {
    SessionSpec { session: LOCK, to, prepare, settings: Vec::new(), needs_all_keys: false }
}

/// Whether the store said yes or no. `None` after an error or a timeout.
pub fn took_effect(reply: &Reply) -> Option<bool> {
    match reply {
        Reply::Rows { affected, .. } => Some(*affected > 0),
        Reply::Redis(value) => Some(!matches!(value, Param::Null | Param::Int(0))),
        _ => None,
    }
}

pub fn values(reply: &Reply) -> &[Param] {
    match reply {
        Reply::Rows { row, .. } => row,
        Reply::Redis(value) => std::slice::from_ref(value),
        _ => &[],
    }
}

pub fn found(row: Vec<Param>) -> Reply {
    Reply::Rows { affected: 1, row }
}

pub fn nothing() -> Reply {
    Reply::Rows { affected: 0, row: Vec::new() }
}

pub fn int(number: u64) -> Param {
    Param::Int(i64::try_from(number).unwrap_or(i64::MAX))
}

pub fn text(value: impl ToString) -> Param {
    Param::Text(value.to_string())
}
