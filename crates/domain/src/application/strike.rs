//! The ways in which a fault strikes. One run has several strikes, and the application recovers between them.

use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Strike {
    /// While the bank holds a job.
    InJob,
    /// From just before a tick until after it.
    AcrossTick,
    BetweenTicks,
    /// A replica is stopped just before one tick, and started just before a later one.
    RestartAtTick,
    /// Redis loses its keys, but keeps its connections.
    Flush,
    /// Like `InJob`, but so late that a retry falls into the next period.
    LateRetry,
    /// The phase is played with no request disturbed, to learn its requests and the harm that it does by itself.
    #[serde(rename = "rehearsal")]
    BaselineRun {
        phase: AppPhase,
    },
    /// One store request. In `text`, a `?` stands for what changes from one time to the next.
    Request {
        phase: AppPhase,
        text: String,
        /// Whether its sender has run the job of this tick.
        #[serde(default, skip_serializing_if = "std::ops::Not::not")]
        is_after_job: bool,
    },
    /// Shortly before the next run of a job that does not follow the clock.
    LateInInterval,
    /// Like `InJob`, which strikes the first item of a tick, at one in the middle.
    AtMiddleItem,
    AtLastItem,
}

impl Strike {
    /// Whether the bank holds a job for it.
    pub fn holds_job(&self) -> bool {
        matches!(self, Strike::InJob | Strike::LateRetry | Strike::AtMiddleItem | Strike::AtLastItem)
    }
}

/// A part of an application's life whose store requests are disturbed one by one.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum AppPhase {
    #[strum(to_string = "a start")]
    Start,
    #[strum(to_string = "a tick")]
    Tick,
    /// What the other replicas do after one was killed in its job.
    #[strum(to_string = "a takeover")]
    Takeover,
}

/// Why a run has left out strikes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::Display)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum UntriedReason {
    #[strum(to_string = "the application had not recovered from the strike before")]
    NotRecovered,
    #[strum(to_string = "the application sends more distinct requests than the lab tries")]
    OverCap,
    /// Only logs of the first rules have this. Since then, the witness of the strike says so.
    #[strum(to_string = "the application did not send the request to be struck")]
    NotSent,
}

/// When the bank answers a payment with an error.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum BankErrorTiming {
    BeforePaying,
    AfterPaying,
}

impl fmt::Display for Strike {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Strike::InJob => f.write_str("in the job"),
            Strike::AtMiddleItem => f.write_str("at an item in the middle"),
            Strike::AtLastItem => f.write_str("at the last item"),
            Strike::AcrossTick => f.write_str("across a tick"),
            Strike::BetweenTicks => f.write_str("between two ticks"),
            Strike::RestartAtTick => f.write_str("with a stop and a start just before a tick"),
            Strike::Flush => f.write_str("with a flush and no outage"),
            Strike::LateRetry => f.write_str("so late that the retry falls into the next period"),
            Strike::BaselineRun { phase } => write!(f, "in a baseline run of {phase}"),
            Strike::LateInInterval => f.write_str("late in an interval"),
            Strike::Request { text, is_after_job: true, .. } => write!(f, "at the request `{text}` after the job"),
            Strike::Request { phase, text, .. } => write!(f, "at the request `{text}` of {phase}"),
        }
    }
}
