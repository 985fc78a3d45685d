//! How far the grading of a homework submission is. The grader reports it, and the browser shows it.
//!
//! The exercise `your-lock` is graded in *nights*. Each night is one run of a nightly job, with one fault.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::event::Event;
use crate::outcome::TickOutcome;

/// The progress of a submission that is being graded.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Grading {
    pub running: Vec<RunningSchedule>,
    pub done: usize,
    /// The number of test cases, or 0 before the first one starts.
    pub total: usize,
    /// Whether a randomly generated test case has failed, and the grader is shrinking it.
    pub is_reducing: bool,
    /// The place in the queue, from 1. `None` once the grading has begun.
    pub place: Option<usize>,
    /// The nights of `your-lock` that are over.
    pub nights: Vec<NightResult>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RunningSchedule {
    pub name: String,
    pub title: String,
}

/// A run of the exercise `your-lock`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Night {
    WakeTogether,
    Crash,
    LongJob,
    LateRenewal,
    LateRelease,
    BusyLock,
    LongPause,
    LostReply,
    /// The same night again, in which the payments have an idempotency key.
    LostReplyWithKey,
}

impl Night {
    pub const GRADED: [Night; 6] =
        [Night::WakeTogether, Night::Crash, Night::LongJob, Night::LateRenewal, Night::LateRelease, Night::BusyLock];

    /// These follow a pass, and show what the lock does not cover.
    pub const UNGRADED: [Night; 3] = [Night::LongPause, Night::LostReply, Night::LostReplyWithKey];

    pub fn all() -> impl Iterator<Item = Night> {
        Night::GRADED.into_iter().chain(Night::UNGRADED)
    }

    pub fn is_graded(self) -> bool {
        Night::GRADED.contains(&self)
    }

    pub fn number(self) -> u8 {
        if self == Night::LostReplyWithKey { Night::LostReply.number() } else { self as u8 + 1 }
    }

    /// The number, made unique for the names of runs.
    pub fn id(self) -> String {
        format!("{}{}", self.number(), if self == Night::LostReplyWithKey { "-key" } else { "" })
    }

    pub fn title(self) -> &'static str {
        match self {
            Night::WakeTogether => "Both wake together",
            Night::Crash => "The holder crashes",
            Night::LongJob => "The job takes longer than the lease",
            Night::LateRenewal => "A’s renewal is held up until B has taken over",
            Night::LateRelease => "A’s release arrives while B holds the lock for the next tick",
            Night::BusyLock => "The next tick fires 10 s before the job ends",
            Night::LongPause => "A long pause, just before the payment",
            Night::LostReply => "The bank pays, but its reply is lost",
            Night::LostReplyWithKey => "The same lost reply, with an idempotency key",
        }
    }

    pub fn rule(self) -> &'static str {
        match self {
            Night::WakeTogether => "A and B get the same tick, and only one of them may pay it.",
            Night::Crash => "B must stop waiting within a minute, and a later try must get the lock within 10 minutes.",
            Night::LongJob => "A must keep the lock, and B must not pay the same tick.",
            Night::LateRenewal => "B’s key and its expiry must not change, and A’s renewal must be refused.",
            Night::LateRelease => "C must not get in while B works, or pay B’s tick again.",
            Night::BusyLock => "B must run the next tick, but not while A works.",
            Night::LongPause | Night::LostReply | Night::LostReplyWithKey => "The tick should be paid once.",
        }
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct NightResult {
    pub night: Night,
    pub is_passed: bool,
    /// What happened. Backticks mark code.
    pub finding: String,
    /// The setting that `finding` ends by blaming.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub blamed: Option<BlamedSetting>,
    /// The highest number of payments for one tick.
    pub payments: usize,
    /// The outcome of the worst tick.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<TickOutcome>,
    /// The id of the stored run.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub run: Option<String>,
    /// The run's log. It is no part of a stored result.
    #[serde(skip)]
    pub log: Vec<Event>,
}

impl NightResult {
    /// Leaves it to the reader to find out which setting is to blame.
    #[must_use]
    pub fn without_setting(mut self) -> NightResult {
        if let Some(blamed) = self.blamed.take() {
            self.finding = blamed.symptom;
        }
        self
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct BlamedSetting {
    pub setting: WrongSetting,
    /// The finding without its sentence about the setting.
    pub symptom: String,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WrongSetting {
    LongLease,
    LongWait,
    NoWait,
    NoDoneMark,
}
