//! The kinds of events, grouped by their sources.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{
    Blame, EffectAnswer, Fault, LoggedName, LoggedWhy, Param, Problem, ProcessName, ProcessState, Reply, Schedule,
    StoreCommand, WorkEnd,
};
use crate::action::{Action, Direction};
use crate::application::Note;
use crate::ids::{AttemptId, CommandId, Endpoint, Gate, LockName, SinkName, Slot, Token};
use crate::machine::{LockState, Outcome, TaskState};
use crate::setup::{Setup, SetupChange};

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(tag = "kind", rename_all = "snake_case")]
pub enum Kind {
    // Events reported by the scenario runner.
    /// The run began. This is always the first event.
    Began {
        /// The run's id: 128 bits, hexadecimal.
        run: String,
        /// The scenario's name, or `live` for an interactive run.
        name: String,
        title: String,
        /// Identifies the lesson step, exercise or cell of the failure matrix that started the run.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        tag: Option<String>,
        /// SHA-256 of the scenario's script, in hexadecimal.
        script: String,
        /// Wall-clock time at `at_us`, in milliseconds since the Unix epoch.
        wall_ms: i64,
        setup: Box<Setup>,
        catalog: Vec<Schedule>,
        /// Whether the run is a live session.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        is_live: Option<bool>,
    },
    /// The set-up was changed.
    Set {
        change: SetupChange,
        /// The complete set-up after the change.
        setup: Box<Setup>,
    },
    /// A schedule was added, edited or deleted.
    CatalogChanged {
        /// All schedules after the change.
        catalog: Vec<Schedule>,
    },
    /// A step of the scenario, or a user's action in an interactive run, began.
    StepBegan {
        /// The step's number, from 1.
        step: u32,
        action: Action,
    },
    StepEnded {
        step: u32,
        /// Why the step failed.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        problem: Option<Problem>,
    },
    /// The `fire` action made a scheduled job due on the replicas in `to`.
    SlotFired {
        slot: Slot,
        /// The lock for which the attempts compete.
        lock: LockName,
        to: Vec<String>,
    },
    /// The process of a replica or a store was started, paused or resumed, or it exited.
    Process {
        process: ProcessName,
        pid: u32,
        /// 1 for the first process with this name, 2 for the next, and so on.
        incarnation: u32,
        state: ProcessState,
    },
    FaultBegan {
        /// The fault's number, from 1.
        fault: u32,
        what: Fault,
    },
    FaultEnded {
        fault: u32,
        what: Fault,
    },
    /// The lab itself sent a statement to a store, either for a scenario step or to inject a fault.
    Outsider {
        to: Endpoint,
        /// SQL, or a Redis command.
        text: String,
        /// The store's reply, formatted for display.
        answer: String,
    },
    /// An error to show to the user. `problem` says who caused it.
    Trouble {
        problem: Problem,
    },
    /// The run ended. This is always the last event.
    Ended {
        why: EndReason,
    },

    // Events reported by replicas. They show a replica's own view, which may be outdated.
    /// The replica has opened its sessions, prepared its statements and set its timers.
    Ready,
    /// The replica has read the list of schedules and set their timers.
    CatalogBound {
        catalog: Vec<Schedule>,
    },
    /// A `time` step has set the simulated wall clock. The runner logs this event first. Each replica logs it again
    /// after firing the slots that became due.
    TimeSet {
        /// Milliseconds since the Unix epoch.
        time_ms: i64,
    },
    /// The replica has missed more slots of a schedule than it logs.
    SlotsUnlisted {
        /// The first missed slot that is not logged.
        first: Slot,
    },
    /// The offsets of the replica's clocks were changed.
    ClockSet {
        /// Offset of the replica's wall clock from the machine's clock.
        shift_ms: i64,
        /// How far the replica's lease clock was moved ahead, to simulate elapsed time.
        elapsed_ms: u64,
    },
    /// A replica opened a session (a named connection). During a change of the set-up, two sessions with the same name
    /// may be open at once.
    SessionOpened {
        endpoint: Endpoint,
        /// The connection's name, such as `settle-invoices/lock` for a schedule's lock, or `audit` for the audit table.
        session: String,
        /// The connection settings that the lock strategy asked for.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        settings: BTreeMap<String, String>,
    },
    /// A connection to a store was lost, or the replica closed it.
    SessionClosed {
        endpoint: Endpoint,
        session: String,
        why: LoggedWhy,
    },
    /// A scheduled job became due, and the replica begins an attempt to run it.
    SlotDue {
        attempt: AttemptId,
        slot: Slot,
        /// The lock for which the attempt competes.
        lock: LockName,
        /// `true` if the replica's own timer fired the slot, `false` if the `fire` action did.
        by_timer: bool,
    },
    /// The attempt moved from one [`TaskState`] to another.
    Task {
        attempt: AttemptId,
        from: TaskState,
        to: TaskState,
    },
    /// The strategy's state machine changed its state.
    Strategy {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        attempt: Option<AttemptId>,
        schedule: String,
        /// The previous state, as named in the strategy's transition table.
        from: String,
        /// The input that caused the change.
        on: String,
        to: String,
        /// How long the state machine stays in the new state if no other input arrives.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        timer_ms: Option<u64>,
    },
    /// An attempt is paused at a gate.
    GateReached {
        attempt: AttemptId,
        gate: Gate,
        /// The request that the attempt will send when it continues. Empty if there is none.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        text: String,
        /// The values for the placeholders in `text`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        params: Vec<Param>,
    },
    /// The attempt continued from a gate, because a scenario step advanced it or the gate was disabled.
    GatePassed {
        attempt: AttemptId,
        gate: Gate,
    },
    /// A command is sent. Logged before its first byte leaves.
    Sent {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        attempt: Option<AttemptId>,
        lock: LockName,
        #[serde(flatten)]
        command: StoreCommand,
    },
    /// A command was answered, or timed out.
    Answered {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        attempt: Option<AttemptId>,
        lock: LockName,
        command: CommandId,
        /// The command's name.
        name: LoggedName,
        reply: Reply,
        /// Time since the command was sent.
        took_us: u64,
    },
    /// The strategy concluded from a reply that it has acquired the lock.
    Granted {
        attempt: AttemptId,
        lock: LockName,
        token: Token,
        /// `None` if the strategy has no epochs.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<u64>,
        /// The time until which the replica assumes that it holds the lock, on the monotonic clock. `None` if the lock
        /// does not expire.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        trusted_until_us: Option<u64>,
        /// The stores that granted the lock.
        nodes: Vec<Endpoint>,
    },
    /// The replica renewed its lease.
    Extended {
        attempt: AttemptId,
        /// The time until which the replica now assumes that it holds the lock, on the monotonic clock.
        trusted_until_us: u64,
    },
    /// The replica believes that it holds the lock, and entered the critical section.
    Entered {
        attempt: AttemptId,
        lock: LockName,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<u64>,
    },
    /// The replica asked the job's handler to stop.
    StopAsked {
        attempt: AttemptId,
    },
    WorkEnded {
        attempt: AttemptId,
        how: WorkEnd,
    },
    /// The replica sends the job's side effect to its sink. Logged before the first byte leaves.
    EffectSent {
        attempt: AttemptId,
        slot: Slot,
        sink: SinkName,
        /// The fencing token that was sent with the effect.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<u64>,
        /// The connection whose open transaction writes the effect. `None` if the effect is not part of a replica's
        /// transaction.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        within: Option<String>,
        /// The exact text of the request.
        text: String,
    },
    /// The sink answered, or the request timed out.
    EffectAnswered {
        attempt: AttemptId,
        answer: EffectAnswer,
        /// Time since the effect was sent.
        took_us: u64,
    },
    /// The replica left the critical section. Logged before a release is sent.
    Left {
        attempt: AttemptId,
        lock: LockName,
        why: LoggedWhy,
    },
    /// The attempt has its final outcome.
    Finished {
        attempt: AttemptId,
        slot: Slot,
        outcome: Outcome,
        why: LoggedWhy,
    },

    // Events reported by links, the proxies between replicas and stores.
    /// A link started to forward a message.
    LinkPassed {
        /// The connection's name. `None` until the replica has sent that name on the connection.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<String>,
        /// The command that is pending on this connection, if any. The forwarded message is its request or reply.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        command: Option<CommandId>,
        /// The command's name.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<LoggedName>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        attempt: Option<AttemptId>,
        direction: Direction,
        /// How long the link delayed the message.
        kept_us: u64,
    },

    // Events about the adapter programs of user-supplied locks. Requests to an adapter and its replies are logged as
    // `sent` and `answered`.
    /// A link saw a message between a store and an adapter or a user's application.
    AdapterTraffic {
        connection: u64,
        /// The number of the request within its connection. A reply has the same number as its request.
        nth: u64,
        direction: Direction,
        text: String,
        /// Whether the link holds back this request or its reply, because of a `hold` fault.
        is_held: bool,
    },
    /// A user's lock adapter printed a line outside the protocol, for example to standard error.
    AdapterOutput {
        text: String,
    },
    /// A user's lock adapter violated the protocol, exited, or stopped responding.
    AdapterFailed {
        /// The name of the replica that runs the adapter.
        name: String,
        hangs: bool,
        text: String,
    },

    // Events about the content of the stores.
    /// The state of a lock, read from the store between `at_us` and `until_us`.
    StoreSays {
        lock: LockName,
        state: LockState,
        /// The holder's token, as recorded in the store.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        token: Option<Token>,
        /// The attempt that the token belongs to, according to the log.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        owner: Option<AttemptId>,
        /// The lock's current fencing token, against which the `current-epoch` guard checks effects.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<u64>,
        /// Time until the lock expires, by the store's clock; `None`: the lock does not expire.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        ttl_ms: Option<i64>,
    },
    /// A row changed, as the database reports it.
    Row {
        table: String,
        /// The row's key, as text.
        key: String,
        /// The row after the change, or `None` if the row was deleted.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        #[borsh(
            serialize_with = "crate::packed::maybe_fields::write",
            deserialize_with = "crate::packed::maybe_fields::read"
        )]
        row: Option<BTreeMap<String, Value>>,
    },
    /// A key and its value, read from a Redis node.
    Key {
        key: String,
        /// The key's value, or `None` if the key does not exist.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        value: Option<String>,
        /// The key's remaining time to live (`PTTL`), or -1 if the key does not expire.
        pttl_ms: i64,
    },
    /// A row of the audit table was committed.
    Audited {
        attempt: AttemptId,
        slot: Slot,
        outcome: Outcome,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<u64>,
    },

    // Events reported by sinks, which accept or reject effects.
    /// The sink accepted or rejected an effect.
    EffectSettled {
        attempt: AttemptId,
        /// The lock under which the effect was sent.
        lock: LockName,
        slot: Slot,
        /// The fencing token that was sent with the effect.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<u64>,
        answer: EffectAnswer,
        /// How many effects the sink has accepted for this slot so far. More than 1 means a duplicate.
        nth: u32,
    },

    /// The replica took a job from a queue, but the job is for a different slot than the one that started the attempt.
    /// The attempt now works on `slot`.
    SlotTaken {
        attempt: AttemptId,
        slot: Slot,
        lock: LockName,
    },

    /// An event that only the run of a user's application has.
    Application {
        note: Note,
    },

    // Events of replicas whose set-up has `retry`.
    /// The attempt did not run its slot, and the replica will ask again. Logged before the attempt's `finished`. The
    /// plan lasts until the replica's next `slot_due` or `retry_dropped` for that slot, or until its process ends.
    RetryPlanned {
        attempt: AttemptId,
        slot: Slot,
    },
    /// The replica will not retry the slot after all.
    RetryDropped {
        /// The attempt after which the retry was planned.
        attempt: AttemptId,
        slot: Slot,
        /// Whether the reason is that the slot is marked as done.
        is_done: bool,
    },
    /// The replica has heard from the sink that the slot has its effect, and marks the slot as done.
    MarkedDone {
        attempt: AttemptId,
        slot: Slot,
    },
    /// The attempt has the lock, and finds its slot marked as done. So it does not enter.
    FoundDone {
        attempt: AttemptId,
        slot: Slot,
    },

    // Events of runs that a learner plays.
    /// The learner has taken a move back. No earlier event counts any more: the run begins again on new stores, as after
    /// `began`, and the other moves follow once more.
    Undone {
        wall_ms: i64,
        setup: Box<Setup>,
        catalog: Vec<Schedule>,
    },
    /// The run is left as it stands. The processes that exit from here on do so only for that reason.
    BrokenOff {
        #[serde(default, skip_serializing_if = "Option::is_none")]
        cause: Option<CloseReason>,
    },
    /// Real time has passed since the learner's last move. A replay takes `action` in place of that time.
    TimePassed {
        action: Action,
    },
    /// A replay skips this much of the time that really passed in the original run.
    TimeRepeated {
        ms: u64,
    },
    /// The machine slept, or the lab's processes stood still. The event has the last time before the sleep.
    Slept {
        /// How long the sleep lasted on the wall clock.
        ms: u64,
        /// The part of it that the log's time lacks. The stores have made this skip by themselves.
        skipped_ms: u64,
    },
}

impl Kind {
    /// What has failed, if this event says that the lab itself has. No result can be trusted from then on.
    pub fn lab_failure(&self) -> Option<&str> {
        match self {
            Kind::Trouble { problem } if problem.whose == Blame::Lab => Some(&problem.text),
            _ => None,
        }
    }

    /// The attempt that a replica or a sink reports on.
    pub fn attempt(&self) -> Option<&AttemptId> {
        match self {
            Kind::Sent { attempt, .. } | Kind::Answered { attempt, .. } | Kind::Strategy { attempt, .. } => {
                attempt.as_ref()
            }
            Kind::SlotDue { attempt, .. }
            | Kind::SlotTaken { attempt, .. }
            | Kind::Task { attempt, .. }
            | Kind::GateReached { attempt, .. }
            | Kind::GatePassed { attempt, .. }
            | Kind::Granted { attempt, .. }
            | Kind::Extended { attempt, .. }
            | Kind::Entered { attempt, .. }
            | Kind::WorkEnded { attempt, .. }
            | Kind::EffectSent { attempt, .. }
            | Kind::EffectAnswered { attempt, .. }
            | Kind::EffectSettled { attempt, .. }
            | Kind::Left { attempt, .. }
            | Kind::Finished { attempt, .. } => Some(attempt),
            _ => None,
        }
    }
}

/// Why a run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum EndReason {
    /// All steps of the script are done.
    Done,
    /// An interactive run was closed, or suspended because no browser was showing it.
    Closed,
    /// This segment of the log ended. The interactive run continues in a new segment.
    Segment,
    /// A precondition was not met or a time limit ran out, so the run proves nothing.
    Inconclusive,
    /// An error of the lab itself.
    LabFailed,
    /// The lab was stopped during the run.
    Interrupted,
}

/// Why a lab was closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum CloseReason {
    EndedByOwner,
    /// Its owner has started another run.
    Replaced,
    Idle,
    ServerStopped,
    /// Its stores were closed to make room for new ones, and those could not be started.
    StoresLost,
}
