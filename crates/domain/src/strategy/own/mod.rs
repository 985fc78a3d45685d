//! `own/NAME`: a user's lock, which runs in a separate program called its adapter. `docs/own-lock.md` describes the
//! protocol. The strategy is not in the registry, because it exists only if the command line names an adapter.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{EpochSource, LockAt, LockScope, StrategyInfo, epochs, redlock};
use crate::ids::{CommandName, Endpoint};

pub mod protocol;

/// The name of the connection that leads to the user's adapter program instead of a store.
pub const SESSION: &str = "adapter";

/// Whether a connection name from the event log, such as `mail/adapter`, refers to an adapter program.
pub fn is_session(name: &str) -> bool {
    name.rsplit('/').next() == Some(SESSION)
}

/// Allows only names that are safe in URLs and file names.
pub fn is_valid_name(name: &str) -> bool {
    (1..=30).contains(&name.len()) && name.chars().all(|c| matches!(c, 'a'..='z' | '0'..='9' | '-' | '_'))
}

/// An adapter's capabilities, as detected by the protocol check. The event log contains this profile, but never the
/// adapter's command line.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct AdapterProfile {
    /// The adapter's own description, such as `redis-py 8.2.1`.
    pub title: String,
    /// The stores that the adapter uses. The lock itself is in the first store.
    pub uses: Vec<Endpoint>,
    /// The lock's Redis key, with the placeholder `{lock}`. `None` if the lab cannot read the lock.
    pub key: Option<String>,
    pub has_lease: bool,
    /// Whether the adapter reports when each grant expires (`valid_until_ms`).
    pub has_deadline: bool,
    pub has_fence: bool,
    /// Whether the adapter ends a call when it gets `cancel`.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub can_cancel: bool,
    /// Whether one adapter process takes several lock names, and can hold them at the same time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub several_locks: bool,
}

impl AdapterProfile {
    pub fn info(&self) -> StrategyInfo {
        let (uses, key_location): (&[Endpoint], _) = match self.uses.first() {
            Some(Endpoint::Redis(_)) if self.uses.contains(&Endpoint::Redis(2)) => {
                (redlock::INFO.uses, redlock::INFO.lock_at)
            }
            Some(Endpoint::Redis(_)) => (&[Endpoint::Redis(1)], LockAt::Keys { nodes: 1, quorum: 1 }),
            Some(Endpoint::Etcd) => (&[Endpoint::Etcd], LockAt::Hidden),
            Some(Endpoint::ZooKeeper) => (&[Endpoint::ZooKeeper], LockAt::Hidden),
            _ => (&[Endpoint::Postgres], LockAt::Hidden),
        };
        StrategyInfo {
            uses,
            lock_at: if self.key.is_some() { key_location } else { LockAt::Hidden },
            has_lease: self.has_lease,
            epochs: if self.has_fence { EpochSource::Minted } else { EpochSource::None },
            ..INFO
        }
    }

    pub fn key_of(&self, lock: &str) -> Option<String> {
        Some(self.key.as_ref()?.replace("{lock}", lock))
    }
}

/// The description that all user-supplied locks share. [`AdapterProfile::info`] describes a particular one.
pub const INFO: StrategyInfo = StrategyInfo {
    name: crate::ids::StrategyName::OWN,
    text: "Your own lock. Each replica asks your adapter program to acquire, renew and release it.",
    variants: &[],
    scope: LockScope::Schedule,
    has_lease: false,
    epochs: EpochSource::None,
    lock_at: LockAt::Hidden,
    uses: &[],
    transitions: &[
        ("idle", "slot due", "acquiring"),
        ("acquiring", "granted; the guard needs an epoch", "publishing"),
        ("acquiring", "granted", "entering"),
        ("acquiring", "granted too late, or attempt cancelled", "releasing"),
        ("acquiring", "refused, an error, or no answer", "idle"),
        ("publishing", "fence published", "entering"),
        ("publishing", "not published, or attempt cancelled", "releasing"),
        ("entering", "entered", "working"),
        ("entering", "entered after the lock was lost", "stopping"),
        ("entering", "grant expired, or attempt cancelled", "releasing"),
        ("working", "work done", "effecting"),
        ("working", "lock lost, or attempt cancelled", "stopping"),
        ("working", "handler failed", "leaving"),
        ("stopping", "handler stopped", "leaving"),
        ("effecting", "effect sent", "effect sent"),
        ("effecting", "lock lost, or attempt cancelled", "leaving"),
        ("effect sent", "answered, or lock lost", "leaving"),
        ("leaving", "left", "releasing"),
        ("releasing", "answered, or gave up", "idle"),
        ("releasing", "the effect is still unanswered", "settling"),
        ("settling", "effect answered", "idle"),
    ],
    commands: &[
        (CommandName::Acquire, protocol::ACQUIRE),
        (CommandName::Renew, protocol::RENEW),
        (CommandName::Release, protocol::RELEASE),
        (CommandName::Publish, epochs::PUBLISH),
    ],
    short_commands: &[],
    listings: &[],
};
