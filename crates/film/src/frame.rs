//! What the stage shows at one moment of a run. Times are milliseconds since the Unix epoch on the run's clock, which
//! reads the tick's planned time when the tick fires.

use domain::event::{CommandName, Fault, ProcessName};
use domain::ids::Endpoint;
use domain::machine::{LockState, Outcome, TaskState};
use domain::outcome::TickOutcome;
use domain::strategy::Anchor;
use serde::{Deserialize, Serialize};

use crate::TickName;
use crate::clock::OPENING_MS;
use crate::{KeepReason, MessageAnswer, MessageVerb, ProgramJournal, StoreKind, Tally, WireMessage};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Frame {
    /// The sequence number of the event that began this frame, or 0 for the opening frame.
    pub seq: u64,
    pub time_ms: i64,
    /// How much of the time since the first tick the run has skipped.
    #[serde(default)]
    pub skipped_ms: u64,
    pub change: FrameChange,
    /// The replicas that the change is about.
    pub who: Vec<String>,
    /// One sentence about the change.
    pub caption: String,
    pub replicas: Vec<ReplicaSnapshot>,
    pub store: StoreSnapshot,
    pub messages: Vec<WireMessage>,
    /// The messages that stay on their wires until the next attempt.
    pub kept_messages: Vec<(KeepReason, WireMessage)>,
    pub bank: BankSnapshot,
    pub audit: Vec<AuditRow>,
    /// The planned times of the ticks that have fired, in order. Everything else names a tick by its index here.
    pub ticks: Vec<i64>,
    /// The times of those ticks on the stage's clock.
    #[serde(default)]
    pub tick_times: Vec<i64>,
    /// What each of those ticks has cost so far.
    #[serde(default)]
    pub tallies: Vec<Tally>,
    /// The faults in force, the oldest first.
    pub faults: Vec<Fault>,
    /// The faults that have ended during this tick, each once.
    #[serde(default)]
    pub past_faults: Vec<Fault>,
    /// The faults that begin or end with this frame.
    pub changed_faults: Vec<Fault>,
}

/// What is new in a frame.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum FrameChange {
    #[default]
    Opening,
    /// Opens a film whose tick is not a second away.
    Waiting,
    Due,
    Sent(MessageVerb),
    Replied(MessageVerb, MessageAnswer),
    TimedOut(MessageVerb),
    /// The command has arrived, and a link holds its reply back.
    ReplyStuck(MessageVerb),
    /// A link lets go of a request that it held back.
    ArrivesLate,
    Starts,
    /// The replica has done its work, and waits before its last check.
    WorkDone,
    Checked,
    /// The replica leaves the job before the bank has answered a payment.
    GivesUp,
    MarksDone,
    FindsDone,
    Ends,
    /// Replicas of a fleet move at once.
    FleetMove,
    /// A tick fires while the replica's previous attempt goes on.
    StillBusy,
    /// The replica's timer fires too late to run the tick.
    Misses,
    /// An application's tick ends without a payment.
    TickUnpaid,
    Paused,
    Resumed,
    Crashed,
    Restarted,
    Joined,
    Drains,
    Exited,
    Cancelled,
    /// The run skips this many milliseconds.
    TimeSkips(u64),
    /// The machine has slept for so many milliseconds.
    Slept(u64),
    /// Nothing moves but the clock and the lease.
    TimePasses,
    Expired,
    /// The store's content changed without a command that the stage shows.
    StoreChanged,
    StoreDown(Endpoint),
    StoreBack(Endpoint),
    /// Any other fault. [`Frame::changed_faults`] says which.
    FaultBegins,
    FaultEnds,
    /// A link is healed, and throws away what it held back.
    Dropped,
    /// The script sends a command of its own to a store.
    ExternalCommand(Endpoint),
    ScriptsLost(Endpoint),
    SetupChanged,
    /// A script calls a user's lock.
    Calls(CommandName),
    Returns(CommandName, MessageAnswer),
    /// A store answers a command of a user's lock.
    Traffic,
    TrafficStuck,
    ReportsLoss,
    AdapterFailed,
    AppFault(crate::AppFault),
}

/// What a replica's card shows in one frame. An `Anchor` names a line of the job's code on that card.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ReplicaSnapshot {
    pub name: String,
    /// The states of the current attempt, in order. Empty before the first tick.
    pub path: Vec<TaskState>,
    pub tick: Option<usize>,
    /// The indices of the states in the lock's outline, since the replica last began to ask.
    #[serde(default)]
    pub route: Vec<usize>,
    /// How often it has begun to ask.
    #[serde(default)]
    pub tries: u32,
    /// The next line to run. It stays on a call until that has returned.
    pub marker: Option<Anchor>,
    /// The line from which the wire to the store starts: the one that sent the latest command.
    pub sending_line: Option<Anchor>,
    /// The results beside the lines.
    pub notes: Vec<(Anchor, String)>,
    pub health: Health,
    /// The replica was granted the lock in this attempt. The store may have given it to another one since.
    pub has_grant: bool,
    pub is_running: bool,
    pub fencing_token: Option<u64>,
    /// The command that waits at the replica's gate.
    pub next: Option<String>,
    pub is_retry: bool,
    pub plans_retry: bool,
    /// The replica does not retry by itself, and somebody has fired an unpaid tick on it again.
    #[serde(default)]
    pub is_fired_again: bool,
    #[serde(default)]
    pub wait: LockWait,
    /// It got the lock, and found the tick's done mark.
    #[serde(default)]
    pub has_found_mark: bool,
    /// The replica has left the job because it could no longer trust its lock.
    pub has_lost_lock: bool,
    pub restarted_ms: Option<i64>,
    /// How long it was paused in this attempt, once it runs again.
    #[serde(default)]
    pub paused_ms: Option<i64>,
    /// When it passed its last check before the payment.
    #[serde(default)]
    pub checked_ms: Option<i64>,
    /// It never heard whether it got the lock, so it releases just in case.
    #[serde(default)]
    pub cleans_up: bool,
    /// How many stores have answered the command with which it gives up its lock. An error does not count.
    #[serde(default)]
    pub release_answers: u8,
    /// A deployment has asked the replica to finish up.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_draining: bool,
    #[serde(default, skip_serializing_if = "ProgramJournal::is_empty")]
    pub journal: ProgramJournal,
    /// The latest call of a script that the learner has written.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub script: Option<LearnerScriptCall>,
}

/// Whether an attempt has waited for a busy lock.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum LockWait {
    #[default]
    None,
    Waiting,
    Ended,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct LearnerScriptCall {
    /// Such as `your renew`.
    pub name: String,
    pub text: String,
    pub reply: Option<String>,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Health {
    #[default]
    Up,
    Paused {
        since_ms: i64,
    },
    Crashed,
    /// The process has ended without being killed.
    Exited,
}

/// The lock as the store reports it, whatever the replicas believe.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoreSnapshot {
    /// The states that the lock has gone through after the initial `Free`.
    pub path: Vec<LockState>,
    /// The latest holder. It stays after its lease has expired, and goes when the lock is released.
    pub last_holder: Option<LockHolder>,
    /// The last lease that ran out, as its owner and its end.
    pub expired: Option<(String, i64)>,
    #[serde(default)]
    pub was_renewed: bool,
    /// The holder whose token was overwritten by the current one.
    pub overwritten: Option<LockHolder>,
    /// The last holder, while the lock is free.
    pub deleted: Option<LockHolder>,
    /// The holder whose lock went with its Postgres session, without a release.
    #[serde(default)]
    pub lost_session: Option<String>,
    /// A replica whose release freed the lock of another, and that other one.
    #[serde(default)]
    pub foreign_release: Option<(String, String)>,
    /// The highest fencing token that the store has given out.
    pub fencing_token: Option<u64>,
    /// The rows of the ticks. The one that changed last is at the end.
    pub claims: Vec<ClaimSnapshot>,
    pub nodes: Vec<NodeSnapshot>,
    /// The ticks that are marked as done, each with the replica that marked it first. No fault reaches these marks.
    #[serde(default)]
    pub done_marks: Vec<(usize, String)>,
}

/// A replica that a store names as the owner of a lock or key.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct LockHolder {
    pub replica: String,
    /// The first characters of its token.
    pub token: String,
    pub since_ms: i64,
    /// The earliest time at which the lease can end. `None` if the lock does not expire.
    pub until_ms: Option<i64>,
    /// How much later it can end. The store counted the time left at some moment between request and reply.
    pub margin_ms: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ClaimSnapshot {
    pub tick: usize,
    /// The values that the column `state` has had, in order.
    pub path: Vec<ClaimState>,
    pub owner: Option<String>,
    pub version: u64,
}

/// The column `state` of the table `slot_claims`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize, strum::IntoStaticStr)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum ClaimState {
    #[default]
    Due,
    Claimed,
    Sending,
    Done,
    Doubtful,
    Failed,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NodeSnapshot {
    pub holder: Option<LockHolder>,
    /// The replica whose key the node lost when it crashed.
    pub lost_key_of: Option<String>,
    /// The node counts towards two grants at once.
    pub has_voted_twice: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct BankSnapshot {
    /// Accepted and refused payments, in order of arrival.
    pub payments: Vec<PaymentSnapshot>,
    /// The highest fencing token among the accepted payments, also those of other ticks.
    pub highest_token: Option<u64>,
    /// The judge's outcome of the film's worst tick, once it cannot change any more.
    pub outcome: Option<TickOutcome>,
    /// The ticks that were never paid, in a film that has several.
    #[serde(default)]
    pub unpaid: Vec<usize>,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct PaymentSnapshot {
    /// The event in which the bank decided.
    pub seq: u64,
    pub time_ms: i64,
    pub replica: String,
    pub tick: usize,
    pub fencing_token: Option<u64>,
    /// How many payments of this tick the bank had accepted with this one, or why it did not.
    pub nth: Result<u32, BankRefusal>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum BankRefusal {
    /// The bank knew the idempotency key. For the job, that is a success.
    Repeat,
    OlderToken,
    NotCurrent,
    /// The bank could not ask the store for the current fencing token.
    CannotCheck,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct AuditRow {
    pub replica: String,
    pub tick: usize,
    pub outcome: Outcome,
    pub is_ignored_repeat: bool,
}

impl Frame {
    pub fn replica(&self, name: &str) -> Option<&ReplicaSnapshot> {
        self.replicas.iter().find(|replica| replica.name == name)
    }

    /// Whether this frame shows `change`, and the change is about the replica `name`.
    pub fn shows(&self, change: FrameChange, name: &str) -> bool {
        self.change == change && self.who.iter().any(|who| who == name)
    }

    /// The commands to the lock's store that are on their way, and their replies. A rollback is left out, because the
    /// refused command before it says more.
    pub fn commands(&self) -> impl DoubleEndedIterator<Item = &WireMessage> {
        let was_sent =
            |message: &&WireMessage| !message.is_stuck && message.reply.as_deref() != Some(crate::short_text::NOT_SENT);
        let is_rollback = |message: &WireMessage| message.verb == Some(MessageVerb::Auxiliary(CommandName::Rollback));
        self.messages
            .iter()
            .filter(was_sent)
            .filter(move |message| !message.statement.is_empty() && !is_rollback(message))
    }

    /// The number of replicas that are in their critical section, paused ones included.
    pub fn running(&self) -> usize {
        self.replicas.iter().filter(|replica| replica.is_running).count()
    }

    /// The name of a tick on the stage. One that has not fired is about to.
    pub fn tick_name(&self, tick: usize) -> String {
        match self.tick_times.get(tick) {
            Some(time_ms) => TickName::after(&self.tick_times[..tick], *time_ms).to_string(),
            None => TickName::At(self.time_ms.saturating_add(OPENING_MS)).to_string(),
        }
    }

    pub fn is_down(&self, store: Endpoint) -> bool {
        let process = ProcessName::Store(store);
        self.faults.contains(&Fault::Kill { process: process.clone() })
            || self.faults.contains(&Fault::Restart { process })
    }

    pub fn is_frozen(&self, store: Endpoint) -> bool {
        self.faults.contains(&Fault::Pause { process: ProcessName::Store(store) })
    }
}

impl ReplicaSnapshot {
    pub fn is_alive(&self) -> bool {
        !matches!(self.health, Health::Crashed | Health::Exited)
    }

    pub fn state(&self) -> TaskState {
        self.path.last().copied().unwrap_or_default()
    }

    /// The states up to the one that belongs to the marked line. A replica that waits before a line has not yet
    /// reported that state.
    pub fn shown_path(&self) -> Vec<TaskState> {
        let mut path = if self.path.is_empty() { vec![TaskState::Scheduled] } else { self.path.clone() };
        if self.was_too_late_to_start() {
            path.retain(|state| *state < TaskState::Running);
            path.extend([TaskState::Running, TaskState::Releasing]);
            path.extend(self.state().is_final().then_some(TaskState::Lost));
            return path;
        }
        let state_of_line = match self.marker {
            _ if self.has_found_mark => return path,
            Some(Anchor::Look | Anchor::Acquire | Anchor::ReadMark) => TaskState::Acquiring,
            Some(Anchor::Work | Anchor::Check | Anchor::Pay | Anchor::Mark) => TaskState::Running,
            Some(Anchor::Release) => TaskState::Releasing,
            Some(Anchor::Tick | Anchor::Skip | Anchor::Audit) | None => return path,
        };
        if self.state() < state_of_line {
            path.push(state_of_line);
        }
        path
    }

    /// Whether its lease ran out while it stood at the job's first line. The log calls that skipped. The stage has shown
    /// it as running, so there it ends as lost.
    pub(crate) fn was_too_late_to_start(&self) -> bool {
        self.has_grant
            && !self.has_found_mark
            && self.state() != TaskState::Failed
            && self.marker == Some(Anchor::Release)
            && !self.path.contains(&TaskState::Running)
    }

    /// Whether the store has answered its release. Of several nodes, a majority must have.
    pub(crate) fn is_release_confirmed(&self, store: StoreKind) -> bool {
        match store {
            StoreKind::Nodes(nodes) => self.release_answers > nodes / 2,
            _ => self.release_answers > 0,
        }
    }

    pub fn is_paused(&self) -> bool {
        matches!(self.health, Health::Paused { .. })
    }

    pub fn note(&self, anchor: Anchor) -> Option<&str> {
        self.notes.iter().find(|(at, _)| *at == anchor).map(|(_, text)| text.as_str())
    }
}

impl StoreSnapshot {
    pub fn state(&self) -> LockState {
        self.path.last().copied().unwrap_or_default()
    }

    /// The last holder, if it still holds the lock.
    pub fn holder(&self) -> Option<&LockHolder> {
        self.last_holder.as_ref().filter(|_| self.state() == LockState::Held)
    }

    pub fn is_held_by(&self, replica: &str) -> bool {
        self.holder().is_some_and(|holder| holder.replica == replica)
    }

    /// The number of nodes that have the replica's key.
    pub fn votes(&self, replica: &str) -> usize {
        self.nodes.iter().filter(|node| node.holder.as_ref().is_some_and(|holder| holder.replica == replica)).count()
    }
}

impl LockHolder {
    pub fn left_ms(&self, now_ms: i64) -> Option<i64> {
        Some(self.until_ms?.saturating_sub(now_ms).max(0))
    }

    /// The end of the lease as the stage names it. The earliest end would make the lease look shorter than it is.
    pub fn end_ms(&self) -> Option<i64> {
        Some(self.until_ms?.saturating_add_unsigned(self.margin_ms))
    }
}

impl ClaimSnapshot {
    pub fn state(&self) -> ClaimState {
        self.path.last().copied().unwrap_or_default()
    }
}

impl ClaimState {
    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl BankSnapshot {
    pub fn accepted(&self) -> impl Iterator<Item = &PaymentSnapshot> {
        self.payments.iter().filter(|payment| payment.nth.is_ok())
    }

    pub fn has_paid(&self, replica: &str) -> bool {
        self.accepted().any(|payment| payment.replica == replica)
    }

    /// The highest number of accepted payments of any tick.
    pub fn most_per_tick(&self) -> u32 {
        self.payments.iter().filter_map(|payment| payment.nth.ok()).max().unwrap_or_default()
    }
}
