//! What the rules need from a log: the `call` steps with their answers, the adapters' store requests, and the faults.
//! Times are microseconds of the machine's monotonic clock. Every list is sorted by time.

mod reader;
mod spans;

use std::collections::{BTreeMap, BTreeSet};

use domain::action::{Direction, Request};
use domain::ids::Endpoint;
use domain::strategy::own::protocol::AdapterReply;
use strum::VariantArray;

pub(crate) use self::spans::TimeSpans;

/// The end of something that did not end. It leaves room for adding leases and margins.
pub(crate) const NEVER: u64 = 1 << 62;
/// A run is too slow for the rules' margins if a process had to wait this long for the CPU.
pub(crate) const MAX_LAG_US: u64 = 300_000;
/// How long a new process may need to load its library and send its first request.
const MAX_STARTUP_US: u64 = 2_000_000;

#[derive(Debug, Default)]
pub struct Transcript {
    /// Every call but `cancel`, in the order in which they were sent.
    pub(crate) calls: Vec<LockCall>,
    pub(crate) messages: Vec<StoreMessage>,
    /// A replica has a new process after each start.
    pub(crate) processes: Vec<AdapterProcess>,
    /// For each replica, when one of its links was cut or slow, held a message back, or answered with an error.
    fault_times: BTreeMap<String, TimeSpans>,
    /// Those faults link by link, in the order in which they ended.
    pub(crate) link_faults: Vec<LinkFault>,
    /// What the adapters wrote outside the protocol.
    pub(crate) output: Vec<OutputLine>,
    pub(crate) injected_faults: Vec<InjectedFault>,
    pub(crate) losses: Vec<LossReport>,
    /// When Redis was made to forget its scripts.
    pub(crate) script_flushes: TimeSpans,
    locks: BTreeSet<String>,
    pub(crate) stores: BTreeSet<Endpoint>,
    /// Without this promise, an adapter may use one lock for all names.
    pub(crate) supports_several_locks: bool,
    /// Whether the log lacks some store requests, because there were too many.
    pub(crate) omits_messages: bool,
    pub(crate) end_us: u64,
    /// Whether the transcript ends early, at a fault under which a correct lock may fail too.
    pub is_cut_short: bool,
    /// When a step was more than [`MAX_LAG_US`] late.
    pub(crate) lags: TimeSpans,
}

#[derive(Debug)]
pub(crate) struct LockCall {
    pub replica: String,
    pub process: usize,
    pub lock: String,
    pub request: Request,
    pub seq: u64,
    pub sent_us: u64,
    pub answer: Option<CallAnswer>,
    pub was_cancelled: bool,
    messages: Vec<usize>,
}

#[derive(Debug)]
pub(crate) struct CallAnswer {
    pub seq: u64,
    pub at_us: u64,
    pub line: String,
    pub reply: AdapterReply,
    pub valid_until_us: Option<u64>,
}

/// A request from an adapter to a store.
#[derive(Debug)]
pub(crate) struct StoreMessage {
    pub replica: String,
    pub to: Endpoint,
    pub connection: u64,
    pub seq: u64,
    pub at_us: u64,
    pub text: String,
    /// The reply, and when the adapter got it.
    pub reply: Option<(u64, String)>,
    /// What the link held back of it.
    pub held: Option<Direction>,
    /// The index of the call during which it was sent. `None` if the library sent it by itself.
    pub call: Option<usize>,
}

#[derive(Debug, Default)]
pub(crate) struct AdapterProcess {
    pub calls: Vec<usize>,
    pub resets: TimeSpans,
    pub error_replies: TimeSpans,
    pub death: Option<Death>,
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Death {
    pub seq: u64,
    pub at_us: u64,
    /// Whether the adapter exited or broke the protocol. Otherwise it was killed.
    pub is_crash: bool,
}

/// An adapter's report that it has lost a lock.
#[derive(Debug)]
pub(crate) struct LossReport {
    /// The index of the call that had asked for the lock.
    pub acquire: usize,
    pub seq: u64,
    pub at_us: u64,
}

#[derive(Debug)]
pub(crate) struct OutputLine {
    pub replica: String,
    pub seq: u64,
    pub at_us: u64,
    pub text: String,
}

/// A time in which one link did not work as usual.
#[derive(Debug)]
pub(crate) struct LinkFault {
    pub replica: String,
    pub endpoint: Endpoint,
    pub state: LinkState,
    pub from_us: u64,
    pub until_us: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum LinkState {
    Cut,
    Holding(Direction),
    Slow {
        round_trip_us: u64,
    },
    /// The store answers every request with an error.
    Failing,
}

/// A fault that was injected.
#[derive(Debug)]
pub(crate) struct InjectedFault {
    pub kind: FaultKind,
    /// Empty if it concerns all replicas.
    pub replica: String,
    pub at_us: u64,
    /// The index of the request that it struck.
    pub message: Option<usize>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, strum::IntoStaticStr, VariantArray)]
#[strum(serialize_all = "kebab-case")]
pub enum FaultKind {
    Kill,
    Cut,
    LateRequest,
    SlowReply,
    Reset,
    ErrorReply,
    ScriptsForgotten,
    Cancel,
    SlowLink,
}

impl FaultKind {
    pub const ALL: [FaultKind; Self::VARIANTS.len()] = *Self::VARIANTS.first_chunk().unwrap();

    /// The name in reports.
    pub fn name(self) -> &'static str {
        self.into()
    }
}

/// Converts milliseconds. The cap keeps sums from overflowing, whatever an adapter or an imported log says.
pub(crate) fn micros(ms: u64) -> u64 {
    ms.saturating_mul(1000).min(NEVER >> 6)
}

impl Transcript {
    pub fn has_calls(&self) -> bool {
        !self.calls.is_empty()
    }

    pub fn call_count(&self) -> usize {
        self.calls.len()
    }

    pub fn was_too_slow(&self) -> bool {
        self.lags.overlaps(0, NEVER)
    }

    /// The first calls of processes that were slow to reach the store. A JVM that loads classes on a busy machine is late
    /// by seconds, although the lab's own steps, which need little CPU, are punctual.
    pub(crate) fn slow_starts(&self) -> impl Iterator<Item = &LockCall> {
        let first_calls = self.processes.iter().filter_map(|process| Some(&self.calls[*process.calls.first()?]));
        first_calls.filter(|call| {
            let first_us = self.messages_of(call).next().map_or(0, |message| message.at_us);
            first_us > call.sent_us + MAX_STARTUP_US
                && !self.fault_times_of(&call.replica).overlaps(call.sent_us, call.sent_us + MAX_STARTUP_US)
        })
    }

    /// Whether a link has held back a request or its reply.
    pub fn has_held_message(&self) -> bool {
        self.messages.iter().any(|message| message.held.is_some())
    }

    /// One entry for each fault that was injected.
    pub fn injected_fault_kinds(&self) -> Vec<FaultKind> {
        self.injected_faults.iter().map(|injected| injected.kind).collect()
    }

    pub(crate) fn fault_times_of(&self, replica: &str) -> &TimeSpans {
        self.fault_times.get(replica).unwrap_or(TimeSpans::NONE)
    }

    /// The faults of a replica's links that overlap the given time.
    pub(crate) fn link_faults_of(&self, replica: &str, from_us: u64, until_us: u64) -> Vec<&LinkFault> {
        let overlaps =
            |fault: &&LinkFault| fault.replica == replica && fault.from_us <= until_us && fault.until_us >= from_us;
        self.link_faults.iter().filter(overlaps).collect()
    }

    /// Whether all faults that struck a replica up to `until_us` were of this kind.
    pub(crate) fn had_only_fault(&self, replica: &str, kind: FaultKind, until_us: u64) -> bool {
        let mut injected_faults =
            self.injected_faults.iter().filter(|injected| injected.replica == replica || injected.replica.is_empty());
        injected_faults.all(|injected| injected.kind == kind || injected.at_us > until_us)
    }

    pub(crate) fn all_fault_times(&self) -> impl Iterator<Item = (&String, &TimeSpans)> {
        self.fault_times.iter()
    }

    pub(crate) fn process_of(&self, call: &LockCall) -> &AdapterProcess {
        &self.processes[call.process]
    }

    /// When the call was answered, or could no longer be.
    pub(crate) fn finished_us(&self, call: &LockCall) -> u64 {
        call.end_us().min(self.process_of(call).died_us())
    }

    /// Whether a fault or a cancellation touched the call.
    pub(crate) fn is_disturbed(&self, call: &LockCall) -> bool {
        call.was_cancelled || self.fault_times_of(&call.replica).overlaps(call.sent_us, self.finished_us(call))
    }

    /// The store requests of one of the transcript's calls.
    pub(crate) fn messages_of(&self, call: &LockCall) -> impl DoubleEndedIterator<Item = &StoreMessage> {
        call.messages.iter().map(|index| &self.messages[*index])
    }

    pub(crate) fn messages_between(&self, from_us: u64, until_us: u64) -> &[StoreMessage] {
        let later = &self.messages[self.messages.partition_point(|message| message.at_us < from_us)..];
        &later[..later.partition_point(|message| message.at_us <= until_us)]
    }

    pub(crate) fn call_of(&self, message: &StoreMessage) -> Option<&LockCall> {
        message.call.map(|index| &self.calls[index])
    }

    pub(crate) fn has_several_locks(&self) -> bool {
        self.locks.len() > 1
    }

    /// Whether the request mentions `lock`, and not just a longer name that contains it.
    pub(crate) fn mentions_lock(&self, message: &StoreMessage, lock: &str) -> bool {
        let mut longer_names = self.locks.iter().filter(|other| other.len() > lock.len() && other.contains(lock));
        message.text.contains(lock) && !longer_names.any(|other| message.text.contains(other))
    }

    /// Whether the request clearly belongs to another lock than `lock`.
    pub(crate) fn is_for_other_lock(&self, message: &StoreMessage, lock: &str) -> bool {
        !self.mentions_lock(message, lock)
            && (self.call_of(message).is_some_and(|call| call.lock != lock)
                || self.locks.iter().any(|other| message.text.contains(other)))
    }

    /// Whether the store itself ends a lock with its holder's session.
    pub(crate) fn has_sessions(&self) -> bool {
        self.stores.contains(&Endpoint::Etcd) || self.stores.contains(&Endpoint::ZooKeeper)
    }
}

impl AdapterProcess {
    pub fn died_us(&self) -> u64 {
        self.death.map_or(NEVER, |death| death.at_us)
    }
}

impl LockCall {
    pub fn end_us(&self) -> u64 {
        self.answer.as_ref().map_or(NEVER, |answer| answer.at_us)
    }

    pub fn reported_success(&self) -> Option<bool> {
        self.answer.as_ref()?.reply.success
    }

    pub fn is_error(&self) -> bool {
        self.answer.as_ref().is_some_and(|answer| answer.reply.is_error)
    }

    pub fn is_acquire(&self) -> bool {
        matches!(self.request, Request::Acquire { .. })
    }

    pub fn wait_us(&self) -> u64 {
        micros(self.request.wait_ms())
    }
}

impl StoreMessage {
    /// The request's first word, such as `SET`.
    pub fn command(&self) -> &str {
        self.text.split(' ').next().unwrap_or_default()
    }

    pub fn replied_us(&self) -> u64 {
        self.reply.as_ref().map_or(NEVER, |(at_us, _)| *at_us)
    }
}
