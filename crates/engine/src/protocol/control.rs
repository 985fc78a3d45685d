//! What the server sends to a replica: one JSON object per line on the replica's standard input. The first line is
//! always [`ControlMessage::Hello`]. Faults never touch this pipe.

use std::collections::BTreeMap;

use domain::action::Request;
use domain::ids::{AttemptId, CommandId, Endpoint, Gate, LockName, Slot};
use domain::setup::Setup;
use domain::strategy::your_lock::Scripts;
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(tag = "control", rename_all = "snake_case")]
pub enum ControlMessage {
    /// Configures the replica, which then connects, prepares its statements, sets its timers and reports `ready`.
    Hello {
        name: String,
        /// 1 for the replica's first process, increased with each restart.
        incarnation: u32,
        /// The set-up of the run. The replica applies its own overrides.
        setup: Box<Setup>,
        /// For each endpoint, the port of the replica's link on 127.0.0.1.
        ports: BTreeMap<Endpoint, u16>,
        postgres: PostgresLogin,
        redis: RedisLogin,
        #[serde(default)]
        adapters: Box<super::adapter::Adapters>,
    },
    /// Starts an attempt at a slot immediately, without waiting for the schedule's timer.
    Fire {
        slot: Slot,
        /// The lock that the attempt competes for.
        lock: LockName,
    },
    /// Resumes an attempt that waits at a gate. Ignored if the attempt is not waiting.
    Pass {
        attempt: AttemptId,
        /// The gate to pass, or `None` for the one at which the attempt has waited longest. The message is
        /// ignored if the attempt is no longer at that gate.
        gate: Option<Gate>,
    },
    /// Replaces the set-up. Attempts in progress keep the old set-up.
    Set {
        /// The complete set-up of the run.
        setup: Box<Setup>,
    },
    /// Reloads the catalog of schedules and resets the timers. Sent after the catalog has changed.
    Rebind,
    /// Sets the scripted clock, in milliseconds since the Unix epoch, and fires the slots that are due.
    Time { time_ms: i64 },
    /// Applies the misfire rules of `schedules` to the slots missed since the replica was killed at `since_ms`.
    CatchUp { schedules: Vec<String>, since_ms: i64 },
    /// Sends a request to the adapter of the first schedule, and logs it under the number `command`.
    Call { request: Request, lock: LockName, command: CommandId },
    /// Cancels all attempts under way.
    Cancel,
    /// Makes running handlers finish immediately, as if their work were done. Used to replay a learner's recorded
    /// actions.
    EndWork,
    /// Like `EndWork`, for the handler of one attempt.
    EndWorkOf { attempt: AttemptId },
    /// Sets the replica's wall clock.
    Clock {
        /// Offset from the machine's clock, in milliseconds.
        shift_ms: i64,
    },
    /// Says that the [skipped time](super::skipped_time) has grown, so that timers may be due.
    Elapsed,
    /// Makes the strategies' open commands time out now. Used to replay a timeout without waiting for it.
    TimeOut,
    /// Asks for a line of output, once the replica has dealt with everything that has reached it. The line has the time
    /// of its next timer, in milliseconds on the lease clock, and is empty if there is none.
    Flush,
    /// Release all locks, then exit.
    Shutdown,
    /// Take no more slots, finish the attempts under way without stopping at gates, then exit.
    Drain,
}

/// The exit status of a replica that cannot work safely. The replica logs the reason as an event before it exits.
pub const EXIT_REFUSED: u8 = 3;

/// How a replica logs in to Postgres through its link.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PostgresLogin {
    pub user: String,
    pub database: String,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
}

/// The key prefix and credentials that a replica uses for Redis.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedisLogin {
    /// The prefix of all keys that belong to this run.
    pub key_prefix: String,
    /// Credentials for the Redis nodes that require authentication.
    pub nodes: BTreeMap<Endpoint, RedisUser>,
    /// The scripts of `your-lock`. They come only with the login to a sandbox.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub scripts: Option<Box<Scripts>>,
}

/// How to log in to one Redis node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RedisUser {
    /// The Redis user name, or `None` for the default user.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub user: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub password: Option<String>,
    /// Number of the database.
    pub database: i64,
}
