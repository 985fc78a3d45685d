//! What a matrix cell shows, and how the learner's guess compares with its result.
//!
//! A *cell* is one lock under one fault. The learner guesses how the tick is paid there, and a real run gives the
//! result.

use domain::capability::MissingCapability;
use domain::matrix::{Coverage, Figures, Limit};
use domain::outcome::{Summary, TickOutcome};
use serde::{Deserialize, Serialize};

use super::CellName;

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownCell {
    pub name: CellName,
    pub obstacle: Option<WhyImpossible>,
    /// Why this server cannot run the cell.
    pub lack: Option<MissingCapability>,
    pub guess: Option<Guess>,
    /// The latest result.
    pub measured: Option<CellResult>,
    pub pending_run: Option<PendingRun>,
}

/// Why a fault cannot happen to a lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum WhyImpossible {
    NeedsStore,
    NeedsLock,
    OtherKindOfLock,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Guess {
    Outcome(TickOutcome),
    /// Whether the lock covers the fault. Only the API takes such a guess.
    Covered(bool),
}

/// The result of one fault under one lock.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CellResult {
    pub coverage: Coverage,
    /// Why the result is inconclusive or not applicable. In the race of a run, also which replicas the faults hit.
    pub why: Option<String>,
    pub figures: Option<Figures>,
    /// The id of the run that produced the result.
    pub run: Option<String>,
    /// Whether the script or the lock has changed since.
    pub outdated: bool,
}

/// The state of an unfinished run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum PendingRun {
    Waits,
    Runs,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CellState<'a> {
    Impossible(WhyImpossible),
    Lacking(MissingCapability),
    /// The cell has no result, and takes a guess.
    Open,
    Pending(PendingRun),
    Measured(&'a CellResult),
}

/// Counts the guesses that have a result.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Score {
    pub checked: usize,
    pub right: usize,
}

impl Guess {
    /// Reads the last part of the form field `predict`.
    pub fn named(name: &str) -> Option<Guess> {
        match name {
            "covered" => Some(Guess::Covered(true)),
            "not-covered" => Some(Guess::Covered(false)),
            _ => TickOutcome::OF_A_TICK.into_iter().find(|outcome| outcome.name() == name).map(Guess::Outcome),
        }
    }

    pub fn outcome(self) -> Option<TickOutcome> {
        match self {
            Guess::Outcome(outcome) => Some(outcome),
            Guess::Covered(_) => None,
        }
    }

    pub fn expects_one_payment(self) -> bool {
        match self {
            Guess::Outcome(outcome) => outcome.is_good(),
            Guess::Covered(covered) => covered,
        }
    }

    /// `None` if the result decides nothing.
    pub fn is_right(self, result: &CellResult) -> Option<bool> {
        match self {
            _ if result.outdated || !result.coverage.is_conclusive() => None,
            Guess::Outcome(outcome) => Some(outcome == result.summary()?.outcome),
            Guess::Covered(covered) => Some(covered == (result.coverage == Coverage::Covered)),
        }
    }
}

impl CellResult {
    /// `None` if the run proves nothing.
    pub fn summary(&self) -> Option<&Summary> {
        self.figures.as_ref()?.summary.as_ref().filter(|_| self.coverage.is_conclusive())
    }

    pub fn limit(&self) -> Option<Limit> {
        self.figures.as_ref()?.limit
    }
}

impl ShownCell {
    pub fn state(&self) -> CellState<'_> {
        match (self.obstacle, self.pending_run, &self.measured) {
            (Some(obstacle), ..) => CellState::Impossible(obstacle),
            (None, Some(pending_run), _) => CellState::Pending(pending_run),
            (None, None, Some(measured)) if self.lack.is_none() || measured.summary().is_some() => {
                CellState::Measured(measured)
            }
            (None, None, _) => self.lack.map_or(CellState::Open, CellState::Lacking),
        }
    }

    /// The latest result, unless the cell is being run again.
    pub fn shown_result(&self) -> Option<&CellResult> {
        match self.state() {
            CellState::Measured(result) => Some(result),
            _ => None,
        }
    }

    /// Whether the outcome is missing or outdated, and a run could change that.
    pub fn needs_run(&self) -> bool {
        match self.state() {
            CellState::Open => true,
            CellState::Measured(result) if self.lack.is_none() => {
                result.outdated || (result.summary().is_none() && result.coverage != Coverage::NotApplicable)
            }
            CellState::Measured(_) | CellState::Impossible(_) | CellState::Lacking(_) | CellState::Pending(_) => false,
        }
    }

    /// Whether the cell has an outcome, but no longer the run that led to it.
    pub fn has_deleted_run(&self) -> bool {
        self.shown_result().is_some_and(|result| result.summary().is_some() && result.run.is_none())
    }

    /// Like [`ShownCell::needs_run`], for a lane of a race, which also needs the run itself.
    pub fn lane_needs_run(&self) -> bool {
        self.needs_run() || (self.has_deleted_run() && self.lack.is_none())
    }

    /// What the cell says about the learner's guess.
    pub(super) fn guess_label(&self) -> Option<String> {
        let guess = self.guess?;
        let words = match guess {
            _ if self.shown_result().and_then(|result| guess.is_right(result)) == Some(true) => {
                return Some("You were right".to_owned());
            }
            Guess::Outcome(outcome) => outcome.name(),
            Guess::Covered(true) => "covered",
            Guess::Covered(false) => "not covered",
        };
        Some(format!("You said “{words}”"))
    }
}
