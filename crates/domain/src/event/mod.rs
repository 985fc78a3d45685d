//! The event log. Pages and verdicts are computed from the log alone.
//!
//! `seq` is the order of arrival and only identifies an event. Events are drawn and judged in the order of (`at_us`,
//! source, `seq`), where `at_us` is the machine's monotonic time at the source. Each source reports only what it can
//! know. Replicas report what they believe, and stores report their contents. Sinks report the effects that they
//! accepted, and links report the messages that they forwarded.

mod effect;
mod fault;
mod kind;
mod problem;
mod process;
mod run_kind;
mod source;
mod why;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

pub use crate::catalog::Schedule;
pub use crate::command::{Binding, Param, Reply, StoreCommand};
pub use crate::ids::{CommandName, LoggedName};
pub use effect::{EffectAnswer, WorkEnd};
pub use fault::Fault;
pub use kind::{CloseReason, EndReason, Kind};
pub use problem::{Blame, Problem};
pub use process::{ProcessName, ProcessState};
pub use run_kind::RunKind;
pub use source::Source;
pub use why::{LoggedWhy, Why};

/// One entry of the log.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Event {
    /// The event's number, in order of arrival: from 1, without gaps.
    pub seq: u64,
    /// When the event happened, on the machine's monotonic clock. If `until_us` is set, this is only a lower bound.
    pub at_us: u64,
    /// The latest time at which the event can have happened. `None` if `at_us` is exact.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub until_us: Option<u64>,
    pub source: Source,
    #[serde(flatten)]
    pub kind: Kind,
}

impl Event {
    /// The key by which events are sorted before they are drawn or judged.
    pub fn order(&self) -> (u64, &Source, u64) {
        (self.at_us, &self.source, self.seq)
    }

    /// The replica that the event comes from or is about.
    pub fn replica(&self) -> Option<&str> {
        match &self.source {
            Source::Replica { name, .. } | Source::Link { replica: name, .. } => Some(name),
            _ => match &self.kind {
                Kind::EffectSettled { attempt, .. } | Kind::Audited { attempt, .. } => Some(&attempt.replica),
                Kind::Process { process: ProcessName::Replica(name), .. } => Some(name),
                Kind::StoreSays { owner, .. } => owner.as_ref().map(|attempt| attempt.replica.as_str()),
                _ => None,
            },
        }
    }
}

/// The part of a log that has not been undone. It begins with `began` or `undone`.
pub fn in_force<E: std::borrow::Borrow<Event>>(log: &[E]) -> &[E] {
    let undone = log.iter().rposition(|event| matches!(event.borrow().kind, Kind::Undone { .. }));
    &log[undone.unwrap_or(0)..]
}

/// The name of a pseudo-table, and of its only column. `row` events use it to report the replicas that wait for a lock,
/// or the slots that wait in a job queue.
pub const WAITING: &str = "waiting";

/// One line of a replica's output, as JSON. The server adds `seq` and `source` when the line arrives.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Line {
    /// The time of the event on the machine's monotonic clock.
    pub at_us: u64,
    #[serde(flatten)]
    pub kind: Kind,
}
