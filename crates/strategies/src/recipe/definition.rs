//! The traits that describe a lock as a series of store commands (a recipe), and the values that they exchange with the
//! shared state machine.

use std::fmt::Debug;
use std::hash::Hash;

use domain::event::Why;
use domain::ids::{At, AttemptId, Endpoint, LockName, Slot, Token};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;

use crate::contract::{Op, Param, Reply, Session, SessionSpec, WireCommand, took_effect};
use crate::epochs::{EpochStatement, EpochTables};

pub const LOCK: Session = Session("lock");

/// Identifies an attempt, and the slot and lock that it asks for.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RecipeRequest {
    pub attempt: AttemptId,
    pub slot: Slot,
    pub lock: LockName,
    pub token: Token,
}

/// One command of a recipe. The lock, slot and token in the command come from the [`RecipeRequest`].
pub trait RecipeAction: Clone + Eq + Hash + Debug + Send + 'static {
    /// The simulated state of the store, for the lock of one scheduled job. See [`Op::Store`].
    type Store: Clone + Eq + Hash + Debug + Default;

    fn wire(&self, request: &RecipeRequest) -> WireCommand;

    fn apply(&self, request: &RecipeRequest, store: &mut Self::Store, now: At) -> Reply;

    /// How long the command may block in the store, in addition to the usual timeout.
    fn blocks_ms(&self) -> u64 {
        0
    }

    /// Whether the command must not be sent on a new connection. See [`Op::needs_same_connection`].
    fn needs_same_connection(&self) -> bool {
        false
    }

    fn session(&self) -> Session {
        LOCK
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RecipeCommand<A> {
    Lock(RecipeRequest, A),
    Epoch(EpochStatement),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RecipeModel<T> {
    pub lock: T,
    pub epochs: EpochTables,
}

impl<A: RecipeAction> Op for RecipeCommand<A> {
    type Store = RecipeModel<A::Store>;

    fn wire(&self) -> WireCommand {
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

/// The store's reply to a command that was sent to acquire the lock.
pub struct AcquireResult<'a> {
    pub request: &'a RecipeRequest,
    pub reply: &'a Reply,
    pub sent: At,
    pub now: At,
    /// How much longer the attempt may wait for the lock.
    pub remaining_wait_ms: u64,
}

/// What the state machine does next while it acquires the lock.
pub enum NextStep<A> {
    Send(A),
    Granted {
        /// The start of the lease: when the replica sent the command that started or last renewed it.
        since: At,
        /// The grant's epoch, if the store provides one, such as an etcd revision.
        epoch: Option<u64>,
        /// For a queue, the slot that it handed out. This may differ from the slot that started the attempt.
        slot: Option<Slot>,
    },
    /// The lock is busy: try again later. If no time is left, skip the slot and report this reason.
    Busy(Why),
    /// The acquisition failed: skip the slot and report this reason.
    Failed(Why),
}

impl<A> NextStep<A> {
    /// The next step after an error, or after any other reply that the recipe does not expect.
    pub fn after_error(reply: &Reply) -> NextStep<A> {
        match reply {
            Reply::Busy => NextStep::Busy(Why::Busy),
            Reply::NotSent => NextStep::Failed(Why::NotSent),
            Reply::Unknown => NextStep::Failed(Why::NoAnswer),
            Reply::Rows { .. } | Reply::Redis(_) | Reply::Adapter { .. } | Reply::Refused { .. } => {
                NextStep::Failed(Why::Refused)
            }
        }
    }
}

/// How far an attempt got, which decides how the recipe releases the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AttemptProgress {
    NotGranted,
    /// The attempt held the lock, but has no confirmation that its effect was accepted.
    Unfinished,
    /// The job's effect was accepted, so the slot must not run again.
    Done,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RenewalResult {
    Renewed,
    Lost,
    TryAgain,
}

/// The strategy-specific commands that the shared state machine runs. If [`StrategyInfo`] declares no lease, the lock
/// is released when the connection `LOCK` closes.
pub trait LockRecipe: Clone + Eq + Hash + Debug + Send + 'static {
    type Action: RecipeAction;
    const INFO: &'static StrategyInfo;
    /// Whether the release commits a transaction. If so, an effect written on the lock's connection counts only after
    /// that commit.
    const COMMITS_EFFECT: bool = false;

    fn new(setup: &Setup, variant: Option<&'static str>, host: &str) -> Self;

    fn sessions(&self) -> Vec<SessionSpec>;

    /// Chooses the token that identifies the lock's owner. The default is `fresh`, which is unique to the attempt.
    fn token(&mut self, fresh: Token) -> Token {
        fresh
    }

    /// The first command of an attempt.
    fn start(&mut self) -> Self::Action;

    /// The first command of a retry after [`NextStep::Busy`].
    fn retry(&mut self, now: At, remaining_wait_ms: u64) -> Self::Action;

    fn next(&mut self, action: &Self::Action, answer: &AcquireResult) -> NextStep<Self::Action>;

    /// How long a grant or a renewal is valid.
    fn valid_ms(&self) -> u64;

    /// The command that renews the lock. It must fail if the lock was lost.
    fn renew(&self) -> Self::Action;

    /// Reads the reply to [`LockRecipe::renew`] or [`LockRecipe::between_slots`].
    fn read_renewal(&mut self, _action: &Self::Action, reply: &Reply, _now: At) -> RenewalResult {
        match took_effect(reply) {
            Some(true) => RenewalResult::Renewed,
            Some(false) => RenewalResult::Lost,
            None => RenewalResult::TryAgain,
        }
    }

    /// The command that releases the lock, or leaves the waiting queue. `None` if no command is needed.
    fn release(&self, progress: AttemptProgress) -> Option<Self::Action>;

    /// The command to send between attempts, once every third of the lease duration.
    fn between_slots(&self) -> Option<Self::Action> {
        None
    }

    /// The command that releases a lock kept between attempts, such as a Kubernetes leader's Lease. `is_working` is
    /// true if the job handler was told to stop but still runs.
    fn resign(&self, _is_working: bool) -> Option<Self::Action> {
        None
    }

    /// Whether the connection is reused after a timeout. Only deliberately broken variants do that.
    fn keeps_connection(&self) -> bool {
        false
    }

    /// Gives the recipe the wall-clock time. See
    /// [`Strategy::set_wall_clock`](crate::Strategy::set_wall_clock).
    fn set_wall_clock(&mut self, _wall_us: i64) {}
}

pub fn lock_session(to: Endpoint, prepare: Vec<&'static str>) -> SessionSpec {
    SessionSpec::new(LOCK, to, prepare)
}

pub fn reply_values(reply: &Reply) -> &[Param] {
    match reply {
        Reply::Rows { row, .. } => row,
        Reply::Redis(value) => std::slice::from_ref(value),
        _ => &[],
    }
}
