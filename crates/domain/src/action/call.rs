//! The action `call`: one request of a script to the adapter of an own lock, without a job around it.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::command::Param;
use crate::ids::CommandName;
use crate::strategy::own::protocol;

/// How long a script waits for an answer beyond the call's `wait_ms`. It then goes on without one.
pub const ANSWER_LIMIT_MS: u64 = 10_000;

/// A request that a script sends through one replica to its adapter, the program that wraps a user's lock library.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Call {
    pub replica: String,
    #[serde(flatten)]
    pub request: Request,
    /// Whether the step ends as soon as the request is sent.
    #[serde(default)]
    pub background: bool,
    /// The lock's name. `None`: that of the first schedule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub lock: Option<String>,
}

/// A request of the adapter protocol, without the lock's name.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(tag = "op", rename_all = "snake_case")]
pub enum Request {
    Acquire {
        lease_ms: u64,
        wait_ms: u64,
        renew: bool,
    },
    Renew {
        lease_ms: u64,
    },
    Release,
    /// Ends the call that is under way.
    Cancel,
}

impl Request {
    pub fn name(self) -> CommandName {
        match self {
            Request::Acquire { .. } => CommandName::Acquire,
            Request::Renew { .. } => CommandName::Renew,
            Request::Release => CommandName::Release,
            Request::Cancel => CommandName::Cancel,
        }
    }

    /// How long the lock library may wait for a busy lock.
    pub fn wait_ms(self) -> u64 {
        match self {
            Request::Acquire { wait_ms, .. } => wait_ms,
            _ => 0,
        }
    }

    /// The line that the adapter gets.
    pub fn line(self, lock: &str) -> String {
        let lock = Param::Text(lock.to_owned());
        let int = |ms: u64| Param::Int(ms.cast_signed());
        match self {
            Request::Acquire { lease_ms, wait_ms, renew } => {
                protocol::request(protocol::ACQUIRE, &[lock, int(lease_ms), int(wait_ms), Param::Bool(renew)])
            }
            Request::Renew { lease_ms } => protocol::request(protocol::RENEW, &[lock, int(lease_ms)]),
            Request::Release => protocol::request(protocol::RELEASE, &[lock]),
            Request::Cancel => protocol::CANCEL.to_owned(),
        }
    }
}
