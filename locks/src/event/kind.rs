//! The kinds of events, grouped by their sources.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::{EffectAnswer, Fault, Param, Problem, ProcessName, ProcessState, Reply, Schedule, StoreCommand, WorkEnd};
use crate::action::{Action, Direction};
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
        /// The scenario's name, or `live`.
        name: String,
        title: String,
        /// What the run belongs to: a lesson step, an exercise, a matrix cell.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        tag: Option<String>,
        /// SHA-256 of the script, hexadecimal.
        script: String,
        /// Wall-clock time at `at_us`, in milliseconds since the Unix epoch.
        wall_ms: i64,
        setup: Box<Setup>,
        catalog: Vec<Schedule>,
    },
    /// The set-up was changed.
    Set {
        change: SetupChange,
        /// The complete set-up after the change.
        setup: Box<Setup>,
    },
    /// A schedule was added, edited or deleted.
    CatalogChanged {
        /// The complete catalog after the change.
        catalog: Vec<Schedule>,
    },
    /// A step of the script, or an action of a live session, began.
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
    /// The `fire` action triggered a slot on the replicas in `to`.
    SlotFired {
        slot: Slot,
        /// The lock for which the attempts compete.
        lock: LockName,
        to: Vec<String>,
    },
    /// A process of the arena was started, stopped, continued, or ended.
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
    /// An error to show to the user. Its cause may be the lab, the scenario file or a command.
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
    /// The replica has read the catalog and set its timers.
    CatalogBound {
        catalog: Vec<Schedule>,
    },
    /// A `time` step has set the simulated wall clock. The runner logs this event first. Each replica then logs it
    /// after firing its due slots.
    TimeSet {
        /// Milliseconds since the Unix epoch.
        time_ms: i64,
    },
    /// The offsets of the replica's clocks were changed.
    ClockSet {
        /// Offset of the replica's wall clock from the machine's clock.
        shift_ms: i64,
        /// How far the replica's lease clock was moved ahead.
        elapsed_ms: u64,
    },
    /// A replica opened a session (a named connection). During a change of the set-up, two sessions with the same name
    /// may be open at once.
    SessionOpened {
        endpoint: Endpoint,
        /// The session's name within the replica: `settle-invoices/lock`, or `audit` for the replica's own session.
        session: String,
        /// Parameters that the strategy set for the session.
        #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
        settings: BTreeMap<String, String>,
    },
    /// A session's connection was lost, or the replica closed it.
    SessionClosed {
        endpoint: Endpoint,
        session: String,
        why: String,
    },
    /// A slot became due, and an attempt begins.
    SlotDue {
        attempt: AttemptId,
        slot: Slot,
        /// The lock for which the attempt competes.
        lock: LockName,
        /// `true` if the replica's own timer fired the slot, `false` if the `fire` action did.
        by_timer: bool,
    },
    /// The attempt's task changed its state.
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
    /// An attempt waits at a gate.
    GateReached {
        attempt: AttemptId,
        gate: Gate,
        /// The request that the attempt will send after the gate. Empty if there is none.
        #[serde(default, skip_serializing_if = "String::is_empty")]
        text: String,
        /// Parameters of `text`.
        #[serde(default, skip_serializing_if = "Vec::is_empty")]
        params: Vec<Param>,
    },
    /// The attempt passed the gate, because a step let it pass or the gate was opened.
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
        name: String,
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
        /// The replica's deadline for this grant, on the monotonic clock. `None` if the grant does not expire.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        trusted_until_us: Option<u64>,
        /// The stores that granted the lock.
        nodes: Vec<Endpoint>,
    },
    /// The grant was extended.
    Extended {
        attempt: AttemptId,
        /// The replica's new deadline for the grant, on the monotonic clock.
        trusted_until_us: u64,
    },
    /// The replica believes that it holds the lock, and entered the critical section.
    Entered {
        attempt: AttemptId,
        lock: LockName,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<u64>,
    },
    /// The work was told to stop.
    StopAsked {
        attempt: AttemptId,
    },
    WorkEnded {
        attempt: AttemptId,
        how: WorkEnd,
    },
    /// The effect is sent to the sink. Logged before its first byte leaves.
    EffectSent {
        attempt: AttemptId,
        slot: Slot,
        sink: SinkName,
        /// The epoch that the effect carries.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<u64>,
        /// The session whose open transaction writes the effect. `None` if the sink uses its own session.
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
        why: String,
    },
    /// The attempt has its final outcome.
    Finished {
        attempt: AttemptId,
        slot: Slot,
        outcome: Outcome,
        why: String,
    },

    // Events reported by links, the proxies between replicas and stores.
    /// A link forwarded the first byte of a message.
    LinkPassed {
        /// `None` until the connection has sent its session's name.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        session: Option<String>,
        /// The session's pending command, if any. The forwarded message is its request or reply.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        command: Option<CommandId>,
        /// The command's name.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        name: Option<String>,
        #[serde(default, skip_serializing_if = "Option::is_none")]
        attempt: Option<AttemptId>,
        direction: Direction,
        /// How long the link delayed the message.
        kept_us: u64,
    },

    // Events about the adapter programs of user-supplied locks. Requests to an adapter and its replies are logged as
    // `sent` and `answered`.
    /// A link read a message between an adapter and a store.
    AdapterTraffic {
        connection: u64,
        /// The number of the request within its connection. A reply has the same number as its request.
        nth: u64,
        direction: Direction,
        text: String,
        /// Whether a `hold` fault stops this request or its reply.
        is_held: bool,
    },
    /// An adapter wrote a line that is not an answer, for example to standard error.
    AdapterOutput {
        text: String,
    },
    /// An adapter broke the protocol, exited, or hangs.
    AdapterFailed {
        /// The name of the adapter's replica.
        name: String,
        hangs: bool,
        text: String,
    },

    // Events about the content of the stores.
    /// The state of a lock, read from the store between `at_us` and `until_us`.
    StoreSays {
        lock: LockName,
        state: LockState,
        /// The token that the store has for the lock.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        token: Option<Token>,
        /// The attempt that the token belongs to, according to the log.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        owner: Option<AttemptId>,
        /// The lock's current epoch, as published for the guards.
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
        /// The row after the change; `None`: the row was deleted.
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
        /// `None`: there is no such key.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        value: Option<String>,
        /// Redis' answer to PTTL; -1: the key does not expire.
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
        /// The epoch that the effect carried.
        #[serde(default, skip_serializing_if = "Option::is_none")]
        epoch: Option<u64>,
        answer: EffectAnswer,
        /// The number of accepted effects of this slot, including this one.
        nth: u32,
    },

    /// A queue gave the replica a different slot from the one that was due. The attempt now works on `slot`.
    SlotTaken {
        attempt: AttemptId,
        slot: Slot,
        lock: LockName,
    },
}

/// Why a run ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum EndReason {
    /// All steps of the script are done.
    Done,
    /// A live session was closed, or suspended because no page showed it.
    Closed,
    /// A live session continues in a new segment of the log.
    Segment,
    /// A precondition was not met or a time limit ran out, so the run proves nothing.
    Inconclusive,
    /// An error of the lab itself.
    LabFailed,
    /// The lab was stopped during the run.
    Interrupted,
}
