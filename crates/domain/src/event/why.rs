//! Why an attempt left its critical section or finished, and why a session was closed.

use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Defines [`Why`], with the text that stands for each variant in the log.
macro_rules! reasons {
    ($($name:ident = $text:literal,)*) => {
        /// A reason that a replica reports.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, BorshSerialize, BorshDeserialize)]
        pub enum Why {
            $($name,)*
        }

        impl fmt::Display for Why {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(match self { $(Why::$name => $text,)* })
            }
        }

        impl From<String> for LoggedWhy {
            fn from(text: String) -> LoggedWhy {
                match text.as_str() {
                    $($text => LoggedWhy::Known(Why::$name),)*
                    _ => LoggedWhy::Other(text),
                }
            }
        }
    };
}

reasons! {
    Unstated = "",
    EffectAccepted = "effect accepted",
    EffectRejected = "effect rejected",
    EffectUnanswered = "effect unanswered",
    GuardUnreachable = "guard unreachable",
    HandlerFailed = "handler failed",
    Cancelled = "cancelled",
    NotCommitted = "not committed",
    CommitUnanswered = "commit unanswered",
    GrantExpired = "grant expired",
    ExpiredBeforeEntering = "grant expired before entering",
    GrantedTooLate = "granted too late",
    ClaimedTooLate = "claimed too late",
    LockLost = "lock lost",
    SessionLost = "connection lost, which ended the lock",
    Missed = "missed: the replica was stopped, or its clock was set ahead",
    StillRunning = "previous slot still running",
    AnotherAttempt = "another attempt is running",
    Busy = "busy",
    NoQuorum = "no quorum",
    NotLeader = "not the leader",
    NoDueSlot = "no due slot is free",
    QueueEmpty = "the queue is empty",
    AlreadyDone = "already done",
    NotSent = "not sent",
    NoAnswer = "no answer",
    Refused = "the store refused",
    AdapterError = "the adapter reported an error",
    NoRow = "no row",
    NotReplicated = "the lock was not replicated",
    InvalidEntry = "the queue entry is not a valid slot id",
    LeaseExpired = "the lease expired while waiting for the lock",
    SessionExpired = "the session expired while waiting for the lock",
    ClaimFailed = "the claim got no reply and did not take effect",
    InDoubt = "the effect may have been sent, so the slot is not run again",
    UnhandledError = "an unhandled error stopped the scheduler",
    LoopEnded = "the loop has ended",
    NoEpoch = "no epoch",
    Overtaken = "overtaken by a newer epoch",
    RowOvertaken = "overtaken",
    EpochNotPublished = "the epoch was not published",
    RowEpochNotPublished = "epoch not published",
    FenceNotPublished = "the fencing token could not be published",
    NotNeeded = "no longer needed",
}

impl Why {
    /// Whether asking again can help a replica that skipped a slot for this reason.
    pub fn is_worth_a_retry(self) -> bool {
        !matches!(
            self,
            Why::AlreadyDone | Why::InDoubt | Why::Cancelled | Why::Missed | Why::UnhandledError | Why::LoopEnded
        )
    }
}

/// The field `why` of an event. In JSON it is a text, which is translated when the log is read.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(from = "String", into = "String")]
pub enum LoggedWhy {
    Known(Why),
    /// A text that is only displayed, such as the error of a connection.
    Other(String),
}

impl From<Why> for LoggedWhy {
    fn from(why: Why) -> LoggedWhy {
        LoggedWhy::Known(why)
    }
}

impl From<LoggedWhy> for String {
    fn from(why: LoggedWhy) -> String {
        why.to_string()
    }
}

impl fmt::Display for LoggedWhy {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            LoggedWhy::Known(why) => why.fmt(f),
            LoggedWhy::Other(text) => f.write_str(text),
        }
    }
}
