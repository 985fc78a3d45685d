//! What the server sends to a replica: one JSON object per line on the replica's standard input. The first line is
//! always [`Control::Hello`]. Faults never touch this pipe.

use std::collections::BTreeMap;

use locks::ids::{AttemptId, Endpoint, Gate, LockName, Slot};
use locks::setup::Setup;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "control", rename_all = "snake_case")]
pub enum Control {
    /// Configures the replica, which then connects, prepares its statements, sets its timers and reports `ready`.
    Hello {
        name: String,
        /// 1 for the replica's first process, increased with each restart.
        incarnation: u32,
        /// The set-up of the run. The replica applies its own overrides.
        setup: Box<Setup>,
        /// The ports of the replica's links on 127.0.0.1.
        ports: BTreeMap<Endpoint, u16>,
        postgres: PostgresLogin,
        redis: RedisLogin,
    },
    /// Runs a slot now, whatever the timers say.
    Fire {
        slot: Slot,
        /// The lock that the attempt competes for.
        lock: LockName,
    },
    /// Lets an attempt pass the gate at which it waits. Ignored if the attempt does not wait at a gate.
    Pass {
        attempt: AttemptId,
        /// The gate to pass. Ignored if the attempt does not wait at this gate any more. `None`: the gate at which the
        /// attempt has waited longest.
        gate: Option<Gate>,
    },
    /// Replaces the set-up. Attempts under way keep the old one.
    Set {
        /// The complete set-up of the run.
        setup: Box<Setup>,
    },
    /// The catalog has changed: load it again and reset the timers.
    Rebind,
    /// Cancels all attempts under way.
    Cancel,
    /// Ends the handlers that are running, as if their work were done. Used when moves are replayed.
    EndWork,
    /// Sets the replica's wall clock.
    Clock {
        /// Offset from the machine's clock, in milliseconds.
        shift_ms: i64,
    },
    /// Moves the replica's lease clock ahead.
    Elapsed {
        /// Total offset from the machine's monotonic clock, in milliseconds.
        elapsed_ms: u64,
    },
    /// Release all locks, then exit.
    Shutdown,
}

/// Exit status of a replica that refuses to work. It has reported the reason as an event.
pub const REFUSED: u8 = 3;

/// How a replica logs in to Postgres through its link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostgresLogin {
    pub user: String,
    pub database: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
}

/// How a replica uses the Redis nodes behind its links.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedisLogin {
    /// Prefix of every key of the arena.
    pub key_prefix: String,
    /// Logins of the nodes that need one.
    pub nodes: BTreeMap<Endpoint, RedisUser>,
}

/// How to log in to one Redis node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedisUser {
    /// `None` is the default user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// Number of the database.
    pub database: i64,
}
