//! The commands that strategies send to stores, and the replies, as they appear in the event log.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::ids::{At, CommandId, Endpoint, LockName, LoggedName};

/// A command as it was sent.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct StoreCommand {
    pub command: CommandId,
    /// The command's name, such as `acquire`. A scenario can pause a replica before the command at gate `send:<name>`.
    pub name: LoggedName,
    pub to: Endpoint,
    /// The name of the connection that carries the command, as in its `session_opened` event.
    pub session: String,
    /// SQL, or a Redis command.
    pub text: String,
    pub params: Vec<Param>,
    pub timeout_ms: u64,
    /// What the sender's lock is bound to. `None` if others can change it, as they can a row or a key.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub binding: Option<Binding>,
}

/// Something that holds a lock, and that only its owner can end.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Binding {
    Transaction,
    /// A session of Postgres or ZooKeeper, or a worker's registration at a Redis queue.
    Session,
}

/// A parameter of a command, or a value of a reply.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Param {
    /// SQL null, Redis nil.
    Null,
    Int(i64),
    Text(String),
    Bool(bool),
    /// An instant, in microseconds since the Unix epoch (`timestamptz`).
    Time(i64),
    /// A placeholder for the replica's wall-clock time. The driver replaces it with a `Time` when it sends the command.
    WallClock,
    /// A placeholder for this lock's Redis key. When the command is sent, it is replaced with `Text`: the run's key
    /// prefix, [`Param::KEY`] and the lock's name.
    Key(LockName),
}

impl Param {
    /// The fixed middle part of a lock's Redis key: `<run's prefix>lock:<lock name>`.
    pub const KEY: &'static str = "lock:";
}

/// The result of a command.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Reply {
    /// Postgres, etcd or ZooKeeper replied.
    Rows {
        /// The number of rows that were changed or returned.
        affected: u64,
        /// The values of the first row; empty if there is none.
        row: Vec<Param>,
    },
    /// Redis replied.
    Redis(Param),
    /// The command conflicted with another session: serialisation failure (40001), deadlock, lock timeout, or lock not
    /// available.
    Busy,
    /// The store refused the command.
    Refused {
        /// SQLSTATE, or the first word of Redis' error.
        code: String,
        /// The store's message.
        message: String,
    },
    /// The store cannot have executed the command, because no byte of it was sent.
    NotSent,
    /// Timeout or lost connection. The store may or may not have executed the command.
    Unknown,
    /// A reply from the adapter program of a user-supplied lock.
    Adapter {
        line: String,
        /// The lock's expiry time as the adapter reported it (`valid_until_ms`), converted to the replica's lease
        /// clock.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        valid_until: Option<At>,
    },
}
