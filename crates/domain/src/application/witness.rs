//! What the log says about whether a strike has hit. A fault that misses its moment looks like one that the application
//! has survived, so a good result counts only with a witness.

use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// The evidence that one strike (one injection of a fault) brought about the situation that it was meant to test.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Witness {
    /// The log shows the situation.
    Seen(IntendedSituation),
    /// The application's design makes the situation impossible.
    RuledOut(DesignTrait),
    /// The log does not show the situation, so the strike proves nothing.
    Missed(IntendedSituation),
}

/// What a strike must bring about.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum IntendedSituation {
    InJob,
    AcrossTick,
    BeforeTick,
    LateInInterval,
    BankFailed,
    LateRetry,
    NamedRetry,
    LongJob,
    TickDuringStart,
    JobFinished,
    LockReleased,
    BothRead,
    ConnectionOpen,
    RequestStruck,
}

/// A trait of the application that keeps a situation from arising.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum DesignTrait {
    NoRival,
    NoWrite,
    OneCommand,
    NoRetry,
    CancelsJob,
    NoConnection,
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

impl fmt::Display for Witness {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Witness::Seen(situation) => write!(f, "the log shows that {situation}"),
            Witness::RuledOut(design) => write!(f, "the test could not go any further here, because {design}"),
            Witness::Missed(situation) => write!(f, "a strike missed, as the log does not show that {situation}"),
        }
    }
}

impl fmt::Display for IntendedSituation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            IntendedSituation::InJob => "the job was running when the fault began",
            IntendedSituation::AcrossTick => "the outage covered a tick",
            IntendedSituation::BeforeTick => "SIGTERM came just before a tick",
            IntendedSituation::LateInInterval => "SIGTERM came in the last quarter of an interval",
            IntendedSituation::BankFailed => "the job got the bank's error",
            IntendedSituation::LateRetry => "the retry came in the next period",
            IntendedSituation::NamedRetry => "a retry in the next period keeps its idempotency key",
            IntendedSituation::LongJob => "the job was still running when the next tick was due",
            IntendedSituation::TickDuringStart => "a tick ran before the new replica reached the store",
            IntendedSituation::JobFinished => "another replica had finished the tick before the late one woke",
            IntendedSituation::LockReleased => "the request that follows the job was sent before the late replica woke",
            IntendedSituation::BothRead => "two replicas asked for the tick before either wrote",
            IntendedSituation::ConnectionOpen => "an open connection was reset",
            IntendedSituation::RequestStruck => "the chosen request was disturbed",
        })
    }
}

impl fmt::Display for DesignTrait {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            DesignTrait::NoRival => "one replica had the tick to itself, and no other competed for it",
            DesignTrait::NoWrite => "the replica that ran the tick did not write to the store to take it",
            DesignTrait::OneCommand => "the tick is taken with a single Redis command, and nothing is read before it",
            DesignTrait::NoRetry => "no retry came within `recover_s`",
            DesignTrait::CancelsJob => "the application ended the job before the next tick was due",
            DesignTrait::NoConnection => "the replica had no connection open between two ticks",
            DesignTrait::OneOffRequest => "a request of the baseline run was not sent again",
        })
    }
}
