//! What the log says about whether a strike has hit. A fault that misses its moment looks like one that the application
//! has survived, so a good result counts only with a witness.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// The evidence that one strike (one injection of a fault) brought about the situation that it was meant to test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Witness {
    /// The log shows the situation.
    #[strum(to_string = "the log shows that {0}")]
    Seen(IntendedSituation),
    /// The application's design makes the situation impossible.
    #[strum(to_string = "the test could not go any further here, because {0}")]
    RuledOut(DesignTrait),
    /// The log does not show the situation, so the strike proves nothing.
    #[strum(to_string = "a strike missed, as the log does not show that {0}")]
    Missed(IntendedSituation),
}

/// What a strike must bring about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum IntendedSituation {
    #[strum(to_string = "the job was running when the fault began")]
    InJob,
    #[strum(to_string = "the outage covered a tick")]
    AcrossTick,
    #[strum(to_string = "SIGTERM came just before a tick")]
    BeforeTick,
    #[strum(to_string = "SIGTERM came in the last quarter of an interval")]
    LateInInterval,
    #[strum(to_string = "the job got the bank's error")]
    BankFailed,
    #[strum(to_string = "the retry came in the next period")]
    LateRetry,
    #[strum(to_string = "a retry in the next period keeps its idempotency key")]
    NamedRetry,
    #[strum(to_string = "the job was still running when the next tick was due")]
    LongJob,
    #[strum(to_string = "a tick ran before the new replica reached the store")]
    TickDuringStart,
    #[strum(to_string = "another replica had finished the tick before the late one woke")]
    JobFinished,
    #[strum(to_string = "the request that follows the job was sent before the late replica woke")]
    LockReleased,
    #[strum(to_string = "two replicas asked for the tick before either wrote")]
    BothRead,
    #[strum(to_string = "an open connection was reset")]
    ConnectionOpen,
    #[strum(to_string = "the chosen request was disturbed")]
    RequestStruck,
}

/// A trait of the application that keeps a situation from arising.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum DesignTrait {
    #[strum(to_string = "one replica had the tick to itself, and no other competed for it")]
    NoRival,
    #[strum(to_string = "the replica that ran the tick did not write to the store to take it")]
    NoWrite,
    #[strum(to_string = "the tick is taken with a single Redis command, and nothing is read before it")]
    OneCommand,
    #[strum(to_string = "no retry came within `recover_s`")]
    NoRetry,
    #[strum(to_string = "the application ended the job before the next tick was due")]
    CancelsJob,
    #[strum(to_string = "the replica had no connection open between two ticks")]
    NoConnection,
    #[strum(to_string = "a request of the baseline run was not sent again")]
    OneOffRequest,
}

/// What became of the store request, or of the connections, that a strike was aimed at.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum TargetStatus {
    Struck,
    /// It was not there, and the application can do without it.
    Absent,
    /// It was not there, although it is a write that belongs to the phase being played.
    Overdue,
}
