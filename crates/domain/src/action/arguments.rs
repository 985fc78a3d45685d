//! The arguments of those actions that take more than a name or a number.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::EventPattern;
use crate::catalog::Change;
use crate::ids::{Endpoint, Gate};
use crate::machine::LockState;

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Advance {
    pub replica: Vec<String>,
    /// The gate at which the replicas pause again. With `None`, they pass only their current gate.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until: Option<Gate>,
    /// The step's timeout. Exceeding it makes the run inconclusive.
    pub limit_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Assert {
    /// The lock of the most recently fired job must be in this state.
    Lock(LockState),
    /// This replica must hold the lock of the most recently fired job.
    Holder(String),
    /// The first value that `sql` returns must equal `is`.
    Sql {
        sql: String,
        #[borsh(serialize_with = "crate::packed::value::write", deserialize_with = "crate::packed::value::read")]
        is: Value,
    },
    /// The reply to a Redis command must equal `is`.
    Redis {
        redis: String,
        node: Endpoint,
        #[borsh(serialize_with = "crate::packed::value::write", deserialize_with = "crate::packed::value::read")]
        is: Value,
    },
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Fire {
    pub schedule: String,
    /// The replicas on which the job becomes due. `None` means all running replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Vec<String>>,
    /// Whether to repeat the schedule's latest firing (the same slot) instead of creating a new one.
    #[serde(default)]
    pub again: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum NodeAction {
    /// Kill the node. A Redis node loses all keys. etcd and ZooKeeper keep their data on disk.
    Kill(Endpoint),
    Start(Endpoint),
    /// Stop the node's process (SIGSTOP).
    Pause(Endpoint),
    /// Continue the node's process (SIGCONT).
    Resume(Endpoint),
    /// Remove the node's cached scripts.
    ScriptFlush(Endpoint),
    /// Simulate a jump of the node's clock: lock keys expire `ms` earlier.
    ClockShift {
        clock_shift: Endpoint,
        ms: i64,
    },
    /// Kill the node, delete its data, and start it again.
    Wipe(Endpoint),
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum PostgresAction {
    /// Immediate shutdown and start: every session is lost, committed data stays.
    Restart,
    /// Kill the postmaster and all backends.
    Kill,
    Start,
    /// Stop the postmaster and all backends (SIGSTOP).
    Pause,
    /// Continue the postmaster and all backends (SIGCONT).
    Resume,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct RoleStep {
    /// The alias by which later steps refer to the matching replica.
    pub replica: String,
    /// The state to wait for, such as holding the lock.
    pub is: Role,
    /// Only consider this schedule's lock. `None` matches any schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub schedule: Option<String>,
    /// How long to wait for a matching replica. A timeout makes the run inconclusive.
    pub limit_ms: u64,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct CatalogUpdate {
    pub changes: Vec<Change>,
    /// The replicas that reload the catalog. Naming only some simulates a rolling deploy. `None` means all replicas.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub to: Option<Vec<String>>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Wait {
    /// Sleep for this many milliseconds.
    Ms(u64),
    /// Wait until the store reports one of `states` for the lock of the job that was fired last.
    Lock { states: Vec<LockState>, limit_ms: u64 },
    /// Wait until Postgres reports that another session's lock blocks the replica.
    Blocked { replica: String, limit_ms: u64 },
    /// Wait until the log has `count` events that match. Events from before this step count too.
    Event { event: EventPattern, count: u64, limit_ms: u64 },
    /// Wait until every lease of the replica has been released or has expired.
    Lease { replica: String, limit_ms: u64 },
    /// Wait until the adapter has answered the replica's `call`, or hangs.
    Answer { replica: String },
}

/// What a replica is doing with a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Role {
    /// The replica's current attempt got the lock, or entered the critical section under a strategy without a lock.
    Holder,
    /// The replica has asked for the lock and does not have it yet.
    Waiter,
    /// The replica does not use the lock at the moment.
    Idle,
}

impl Role {
    pub const ALL: [Role; 3] = [Role::Holder, Role::Waiter, Role::Idle];

    /// The role's keyword in scenario files.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Stops replicas as a deployment does: they take no new slots, finish their attempts, and leave the run.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Drain {
    pub replica: Vec<String>,
    /// How long the replicas may take. Those that still run then are killed.
    pub grace_ms: u64,
}

impl Drain {
    pub const DEFAULT_GRACE_MS: u64 = 20_000;

    /// Drains replicas with the default grace period.
    pub fn of(replica: Vec<String>) -> Drain {
        Drain { replica, grace_ms: Drain::DEFAULT_GRACE_MS }
    }
}
