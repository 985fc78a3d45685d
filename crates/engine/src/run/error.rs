//! Why an action failed. The messages are shown to users: what happened and what to do.

use std::path::Path;
use std::time::Duration;

use domain::event::{Blame, Problem};
use domain::ids::Endpoint;
use domain::situation::{Obstacle, Status};

use crate::disk;
use crate::error::LabError;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ActionError {
    #[error("{action} is not supported yet")]
    NotSupported { action: &'static str },
    #[error(transparent)]
    Impossible(#[from] Obstacle),
    #[error("{what}; at most {most} are allowed")]
    TooMany {
        /// The start of the message, such as "too many replicas".
        what: &'static str,
        most: usize,
    },
    /// The replica cannot be stepped, because it is still running its job.
    #[error(
        "{name} is running its job, so it cannot be stepped; the job ends within {} s. In a scenario file, a higher \
         `limit_ms` gives the step more time",
        left.as_millis().div_ceil(1000)
    )]
    AtWork {
        name: String,
        /// An upper bound on the job's remaining running time.
        left: Duration,
    },
    /// The action is impossible in this run. For example, the lab cannot kill a shared store, which it did not start.
    #[error("not applicable here: {0}")]
    NotApplicable(&'static str),
    /// The process of a store ended although no fault was injected.
    #[error("{text}; start it again first")]
    StoreCrashed { store: Endpoint, text: String },
    #[error("there is no schedule {name}; choose from {}", known_names.join(", "))]
    NoSchedule {
        name: String,
        /// The names of all existing schedules.
        known_names: Vec<String>,
    },
    #[error("no program is configured for the lock own/{0}; provide one with --lock {0}='COMMAND'")]
    NoOwnLock(String),
    /// The step refers to the latest slot, but none was fired yet.
    #[error("no tick has been fired yet; fire one first")]
    NothingFired,
    #[error("there is no move to undo yet")]
    NothingToTakeBack,
    #[error("the move could not be undone, so everything stays as it was: {0}")]
    NotUndone(String),
    /// The action has an invalid value.
    #[error("{0}")]
    BadValue(String),
    /// The shared Postgres has too few free connections.
    #[error("{0}")]
    NoConnections(String),
    /// A time limit ran out or a precondition was not met, so the run proves nothing.
    #[error("{0}")]
    Inconclusive(String),
    /// The replica cannot reach the requested gate, because it did not get the lock or its attempt has ended.
    /// This makes a run inconclusive, unless the run is a replay of a live session.
    #[error("{0}")]
    GateUnreachable(String),
    /// An `assert` step found an unexpected value.
    #[error("{0}")]
    Differs(String),
    #[error("this run has ended; open a new one")]
    Ended,
    #[error("the lab failed: {0}")]
    Lab(String),
}

impl ActionError {
    /// The answer to an Undo whose count does not fit the run's `moves`.
    pub fn bad_undo_count(moves: usize) -> ActionError {
        match moves {
            0 => ActionError::NothingToTakeBack,
            _ => ActionError::NotUndone(format!("`count` must be from 1 to {moves}, the number of moves")),
        }
    }

    /// Who caused the error: the user, an injected fault, the lab itself, or nobody.
    pub fn whose(&self) -> Blame {
        match self {
            ActionError::Lab(_) | ActionError::StoreCrashed { .. } => Blame::Lab,
            ActionError::Inconclusive(_) | ActionError::GateUnreachable(_) => Blame::Fault,
            ActionError::Ended => Blame::Nobody,
            _ => Blame::Yours,
        }
    }

    /// Converts the error to the form that the event log stores.
    pub fn problem(&self) -> Problem {
        Problem { whose: self.whose(), text: self.to_string() }
    }

    /// The error of a step that reached its `limit_ms`. `what` says what did not happen in time.
    pub fn timed_out(what: String) -> ActionError {
        ActionError::Inconclusive(format!("{what}. In a scenario file, a higher `limit_ms` gives the step more time"))
    }

    pub(crate) fn not_running(replica: &str) -> ActionError {
        Obstacle::Replica(replica.to_owned(), Status::Killed).into()
    }

    /// Wraps any error as an internal error (`ActionError::Lab`).
    pub fn lab(error: impl std::fmt::Display) -> ActionError {
        ActionError::Lab(error.to_string())
    }

    /// Names the disk of `folder` if it is short of space, and this is an internal error.
    pub fn or_full_disk(self, folder: &Path) -> ActionError {
        match self {
            ActionError::Lab(text) => ActionError::Lab(disk::with_low_space_hint(text, folder)),
            error => error,
        }
    }

    /// Converts an error from managing the run's stores. Every variant but `NotApplicable` becomes an internal error.
    pub fn arena(error: LabError) -> ActionError {
        match error {
            LabError::NotApplicable(what) => ActionError::NotApplicable(what),
            error => ActionError::lab(error),
        }
    }
}
