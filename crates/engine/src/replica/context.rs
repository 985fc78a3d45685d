//! What all parts of a replica share: its name, event writer, clocks, random numbers and the ports of its links. All
//! random numbers of a replica come from here, from one seeded source.
//!
//! Strategies read the *lease clock*: the machine's monotonic clock plus all the time that the run has skipped.

use std::cell::{Cell, RefCell};
use std::collections::BTreeMap;
use std::hash::{DefaultHasher, Hash, Hasher};
use std::path::Path;
use std::rc::{Rc, Weak};
use std::sync::OnceLock;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

use domain::event::{Blame, Kind, Param, Problem};
use domain::ids::{At, AttemptId, CommandName, Endpoint, Token};
use domain::strategy::your_lock::Script;
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use tokio::sync::{Mutex, Notify};
use tokio::time::Instant;

use super::event_writer::EventWriter;
use crate::clock::now_us;
use crate::protocol::control::{EXIT_REFUSED, PostgresLogin, RedisLogin, RedisUser};
use crate::protocol::session::SessionName;
use crate::protocol::skipped_time::SkippedTime;

pub(super) struct ReplicaContext {
    pub(super) name: String,
    pub(super) incarnation: u32,
    pub(super) postgres: PostgresLogin,
    redis: RedisLogin,
    pub(super) adapters: crate::protocol::adapter::Adapters,
    /// Ensures that only one Postgres connection is opened at a time, so that the caller can identify the new socket.
    pub(super) postgres_connect_lock: Mutex<()>,
    /// Notified when the strategies' open commands are to time out.
    pub(super) timeout_requested: Notify,
    /// Notified when the run has skipped time.
    pub(super) time_skipped: Notify,
    timers: RefCell<Vec<Weak<At>>>,
    events: EventWriter,
    ports: BTreeMap<Endpoint, u16>,
    random: RefCell<StdRng>,
    attempt_count: Cell<u32>,
    clock_shift_ms: Cell<i64>,
}

impl ReplicaContext {
    /// The same name, incarnation and seed produce the same random numbers.
    pub(super) fn new(
        name: String,
        incarnation: u32,
        seed: u64,
        ports: BTreeMap<Endpoint, u16>,
        postgres: PostgresLogin,
        redis: RedisLogin,
        events: EventWriter,
    ) -> ReplicaContext {
        REPLICA_NAME.get_or_init(|| name.clone());
        let mut hasher = DefaultHasher::new();
        (&name, incarnation, seed).hash(&mut hasher);
        let random = RefCell::new(StdRng::seed_from_u64(hasher.finish()));
        ReplicaContext {
            name,
            incarnation,
            postgres,
            redis,
            adapters: Default::default(),
            postgres_connect_lock: Mutex::new(()),
            timeout_requested: Notify::new(),
            time_skipped: Notify::new(),
            timers: RefCell::default(),
            events,
            ports,
            random,
            attempt_count: Cell::new(0),
            clock_shift_ms: Cell::new(0),
        }
    }

    /// Writes an event immediately and returns its timestamp. If the event announces an action, call this before the
    /// action.
    pub(super) fn emit(&self, kind: Kind) -> u64 {
        self.events.emit(kind)
    }

    /// Buffers an event and returns its timestamp. It is written at [`ReplicaContext::flush_deadline`] at the latest.
    ///
    /// An event that announces an action must be written before that action happens. If this task performs the action,
    /// use [`ReplicaContext::emit`] instead. If another task does, call [`ReplicaContext::flush`] before yielding.
    pub(super) fn emit_buffered(&self, kind: Kind) -> u64 {
        self.events.emit_buffered(kind)
    }

    /// Writes the buffered events.
    pub(super) fn flush(&self) {
        self.events.flush();
    }

    /// Answers `ControlMessage::Flush`.
    pub(super) fn confirm_flush(&self) {
        let next = self.timers.borrow().iter().filter_map(Weak::upgrade).min();
        self.events.emit_line(&next.map(|at| at.0.to_string()).unwrap_or_default());
    }

    /// Includes a timer in the answer to `ControlMessage::Flush`, until the result is dropped.
    pub(super) fn register_timer(&self, at: At) -> Rc<At> {
        let timer = Rc::new(at);
        let mut timers = self.timers.borrow_mut();
        timers.retain(|other| other.strong_count() > 0);
        timers.push(Rc::downgrade(&timer));
        timer
    }

    /// The deadline for flushing buffered events. `None` if the buffer is empty.
    pub(super) fn flush_deadline(&self) -> Option<Instant> {
        self.events.flush_deadline()
    }

    /// Reports why the replica cannot work safely, and ends the process.
    pub(super) fn refuse(&self, text: String) -> ! {
        self.emit(Kind::Trouble { problem: Problem { whose: Blame::Yours, text } });
        std::process::exit(i32::from(EXIT_REFUSED))
    }

    /// The local port of the link for `endpoint`.
    pub(super) fn port(&self, endpoint: Endpoint) -> Option<u16> {
        self.ports.get(&endpoint).copied()
    }

    /// The Redis key of a lock.
    pub(super) fn key_of(&self, lock: &str) -> String {
        format!("{}{}{lock}", self.redis.key_prefix, Param::KEY)
    }

    /// The prefix that separates this run's keys from those of other runs in a shared store.
    pub(super) fn key_prefix(&self) -> &str {
        &self.redis.key_prefix
    }

    /// The login for a Redis node.
    pub(super) fn redis_user(&self, node: Endpoint) -> RedisUser {
        self.redis.nodes.get(&node).cloned().unwrap_or_default()
    }

    /// The learner's script for this command, if the replica runs `your-lock`.
    pub(super) fn script(&self, command: CommandName) -> Option<&str> {
        Some(self.redis.scripts.as_ref()?.text(Script::of(command)?))
    }

    /// Prefixes a session's name with the replica's name and incarnation. Links report this full name.
    pub(super) fn session_name(&self, session: &str) -> String {
        let name =
            SessionName { replica: self.name.clone(), incarnation: self.incarnation, session: session.to_owned() };
        name.to_string()
    }

    pub(super) fn next_attempt(&self) -> AttemptId {
        let n = self.attempt_count.get() + 1;
        self.attempt_count.set(n);
        AttemptId { replica: self.name.clone(), incarnation: self.incarnation, n }
    }

    /// A new token of 160 random bits.
    pub(super) fn new_token(&self) -> Token {
        let bits: [u8; 20] = self.random.borrow_mut().random();
        Token(hex::encode(bits))
    }

    pub(super) fn random_jitter(&self) -> u16 {
        self.random.borrow_mut().random()
    }

    /// The replica's wall clock, in microseconds since the Unix epoch.
    pub(super) fn wall_us(&self) -> i64 {
        let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        // The fallback is unreachable in practice: an `i64` holds 290,000 years of microseconds.
        i64::try_from(since.as_micros())
            .unwrap_or(i64::MAX)
            .saturating_add(self.clock_shift_ms.get().saturating_mul(1000))
    }

    pub(super) fn emit_clocks(&self) {
        self.emit(Kind::ClockSet { shift_ms: self.clock_shift_ms.get(), elapsed_ms: elapsed_ms() });
    }

    pub(super) fn clock_shift_ms(&self) -> i64 {
        self.clock_shift_ms.get()
    }

    /// Sets the offset of the replica's wall clock from the machine's.
    pub(super) fn set_clock_shift(&self, shift_ms: i64) {
        self.clock_shift_ms.set(shift_ms);
    }
}

/// The name of the replica that this process runs.
static REPLICA_NAME: OnceLock<String> = OnceLock::new();

/// How far the lease clock is ahead of the machine's monotonic clock, in milliseconds. While time is being skipped, this
/// blocks the thread on purpose.
pub(super) fn elapsed_ms() -> u64 {
    skipped_time().total_ms
}

/// The skipped time that also counts towards timeouts.
pub(super) fn repeated_time() -> Duration {
    Duration::from_millis(skipped_time().repeated_ms)
}

pub(super) fn skipped_time() -> SkippedTime {
    loop {
        // A replica runs in the folder of its arena.
        let skipped = SkippedTime::read(Path::new(".")).expect("a replica cannot work without its lease clock");
        if REPLICA_NAME.get().is_none_or(|name| !skipped.waiting.contains(name)) {
            return skipped;
        }
        std::thread::sleep(Duration::from_millis(1));
    }
}

/// The lease clock that strategies read: the monotonic clock plus [`elapsed_ms`].
pub(super) fn now() -> At {
    // In this order, because the first may take a while.
    let elapsed_ms = elapsed_ms();
    At(now_us() / 1000 + elapsed_ms)
}

/// Converts a time of the machine's monotonic clock, in microseconds, to the lease clock.
pub(super) fn lease_time_at(machine_us: u64) -> At {
    At(machine_us / 1000 + elapsed_ms())
}

/// Converts a time of the lease clock to the machine's monotonic clock, in microseconds.
pub(super) fn to_machine_us(At(ms): At) -> u64 {
    ms.saturating_sub(elapsed_ms()) * 1000
}

/// Sleeps until the lease clock reaches `at`. Never completes if `at` is `None`.
pub(super) async fn sleep_until_lease_time(at: Option<At>) {
    match at {
        Some(at) => tokio::time::sleep_until(to_instant(to_machine_us(at))).await,
        None => std::future::pending().await,
    }
}

fn to_instant(at_us: u64) -> Instant {
    Instant::now() + Duration::from_micros(at_us.saturating_sub(now_us()))
}
