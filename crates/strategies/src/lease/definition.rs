//! The trait that lease strategies implement, with the types for their settings and replies.

use std::fmt::Debug;
use std::hash::Hash;

use domain::event::Why;
use domain::ids::{At, AttemptId, Endpoint, LockName, Token};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;

use crate::contract::{Op, Param, Reply, Session};
use crate::epochs::EpochStatement;

/// The lock that an attempt asks for, and the token that proves its ownership.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LeaseRequest {
    pub attempt: AttemptId,
    pub lock: LockName,
    pub token: Token,
}

/// The meaning of a reply to `acquire`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum AcquireReply {
    /// The lock was granted. Contains the epoch if the store generates epochs.
    Granted(Option<u64>),
    /// The lock was definitely not granted. Contains the reason.
    NotGranted(Why),
    /// The command never reached the store.
    NotSent,
    /// No reply arrived, so the lock may or may not have been granted.
    Unknown,
}

/// Switches for deliberate bugs in the shared lease state machine. Broken variants turn them on.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct Defects {
    /// Treats an unanswered `acquire` as a grant.
    pub takes_timeout_for_grant: bool,
    /// The holder keeps working after its lease has expired.
    pub ignores_deadline: bool,
    /// Starts the lease's countdown when the reply arrives, instead of when the request was sent.
    pub counts_lease_from_reply: bool,
    /// Repeats a release after the store answered that the lock belongs to somebody else.
    pub retries_foreign_release: bool,
    /// The replica retries without random jitter.
    pub skips_jitter: bool,
    /// Does not release the lock after a cancel.
    pub keeps_lock_when_cancelled: bool,
    /// After a failed acquisition, the replica does not release the lock on the stores that granted it.
    pub keeps_lock_after_failed_try: bool,
}

/// What each lease strategy must supply to the shared state machine: its commands, and how to read their replies.
pub trait LeaseStrategy: Clone + Eq + Hash + Debug + Send + 'static {
    type Op: Op;
    const INFO: &'static StrategyInfo;
    /// The stores that keep the lock, each with the name of its connection. Commands go to all stores in parallel.
    const STORES: &'static [(Endpoint, Session)];
    /// Creates the strategy or its `variant`, for a replica that runs on `host`.
    fn new(setup: &Setup, variant: Option<&'static str>, host: &str) -> Self;
    fn settings(&self, setup: &Setup) -> LeaseSettings {
        LeaseSettings::of(setup)
    }
    /// Returns the SQL statements to prepare and the Lua scripts to load when a session opens.
    fn texts(&self) -> Vec<&'static str>;
    /// Whether the replica refuses to start if a store is configured to evict keys.
    fn needs_all_keys(&self) -> bool {
        false
    }
    /// Chooses the lock token. The default is the random token `fresh`, but a broken variant may use another.
    fn token(&self, fresh: Token) -> Token {
        fresh
    }
    fn acquire(&self, request: &LeaseRequest, lease_ms: u64, store: Endpoint) -> Self::Op;
    /// Returns an optional command to send after `acquire`, on the same connection. The lock is held only if it
    /// succeeds.
    fn confirm(&self, _request: &LeaseRequest, _lease_ms: u64) -> Option<Self::Op> {
        None
    }
    /// Extend the lease to `lease_ms` from now.
    fn renew(&self, request: &LeaseRequest, lease_ms: u64, now: At, store: Endpoint) -> Self::Op;
    fn release(&self, request: &LeaseRequest, store: Endpoint) -> Self::Op;
    /// Takes the place of the release while `lock_at_least_ms` lasts: lets the lease expire `rest_ms` from now.
    fn release_after(&self, request: &LeaseRequest, rest_ms: u64, store: Endpoint) -> Self::Op;
    fn read_acquire_reply(&self, reply: &Reply) -> AcquireReply;
    fn read_confirm_reply(&self, reply: &Reply) -> AcquireReply {
        self.read_acquire_reply(reply)
    }
    /// Wraps a statement that generates or stores an epoch in the strategy's command type. Returns `None` if the
    /// strategy does not take its epochs from Postgres's sequence.
    fn epoch_command(&self, _statement: EpochStatement) -> Option<Self::Op> {
        None
    }
    /// The deliberate bugs that this variant of the strategy turns on.
    fn defects(&self) -> Defects {
        Defects::default()
    }
}

/// The meaning of a reply to `renew`, `release` or `publish`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub(super) enum ChangeReply {
    Applied,
    /// The lock does not belong to this replica any more.
    NotOwner,
    /// The store did not execute the command.
    NotExecuted,
    /// No reply arrived, so the store may or may not have applied the change.
    Unknown,
}

pub(super) fn read_change_reply(reply: &Reply) -> ChangeReply {
    match reply {
        Reply::Rows { affected: 0, .. } | Reply::Redis(Param::Int(0) | Param::Null) => ChangeReply::NotOwner,
        Reply::Rows { .. } | Reply::Redis(_) => ChangeReply::Applied,
        Reply::Busy | Reply::Refused { .. } | Reply::NotSent => ChangeReply::NotExecuted,
        Reply::Unknown | Reply::Adapter { .. } => ChangeReply::Unknown,
    }
}

/// The settings of a lease, taken from the run's set-up.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct LeaseSettings {
    pub lease_ms: u64,
    /// How long before the end of its lease the replica stops trusting a grant.
    pub margin_ms: u64,
    /// The timeout of commands to the stores that hold the lock.
    pub timeout_ms: u64,
    /// The timeout of the Postgres statements that generate and store epochs (fencing tokens).
    pub epoch_timeout_ms: u64,
    /// How long to retry while the lock is busy.
    pub acquire_timeout_ms: u64,
    /// How long the lock stays taken even if the job ends sooner.
    pub at_least_ms: u64,
    /// Whether to renew the lease during the work.
    pub renew: bool,
    /// The time from one request that was granted to the next renewal.
    pub renew_after_ms: u64,
    /// Whether a lock that has been renewed is released at once, even if `at_least_ms` is not over.
    pub renewal_drops_minimum: bool,
    /// Whether each grant needs an epoch (fencing token) from the Postgres sequence.
    pub epochs: bool,
    /// Whether the handler ignores deadlines.
    pub stubborn: bool,
    /// How many stores must grant the lock.
    pub quorum: usize,
}

impl LeaseSettings {
    /// Builds the settings for a lock that is kept in a single store, so the quorum is 1.
    pub fn of(setup: &Setup) -> LeaseSettings {
        LeaseSettings {
            lease_ms: setup.lease_ms,
            margin_ms: setup.margin_ms,
            timeout_ms: setup.store_timeout_ms,
            epoch_timeout_ms: setup.store_timeout_ms,
            acquire_timeout_ms: setup.acquire_timeout_ms,
            at_least_ms: setup.lock_at_least_ms,
            renew: setup.renew,
            renew_after_ms: setup.lease_ms / if setup.renews_like_shedlock { 2 } else { 3 },
            renewal_drops_minimum: setup.renews_like_shedlock,
            epochs: setup.needs_epochs(),
            stubborn: setup.handler.is_stubborn(),
            quorum: 1,
        }
    }

    /// Returns the delay before the next retry. The base delay is a fraction of the lease, so that retries fit into a
    /// short lease. `backoff` doubles the delay on each of the first five retries. `jitter` keeps replicas from all
    /// retrying at the same time.
    pub(crate) fn retry_delay_ms(&self, tries: u16, jitter: Option<u16>, backoff: bool) -> u64 {
        let base = (self.lease_ms / 4).clamp(1, 50);
        let delay = if backoff { base << tries.min(5) } else { base };
        delay + jitter.map_or(0, |jitter| u64::from(jitter.rotate_left(u32::from(tries))) % base)
    }
}
