//! The matrix page: how the tick is paid under each fault and lock, beside the learner's guesses. With a [`Race`], the
//! page plays one of its rows instead. It consists of links and one form, so it works without JavaScript.
//! After hydration, the same links and buttons fetch a new [`MatrixPage`] instead of a new document.
//!
//! | module | what it holds |
//! |---|---|
//! | [`query`] | the part of the page's state that is stored in its address |
//! | `cell` | what a cell shows, and how a guess compares with its result |
//! | `state` | the page's data in the browser, and the requests that update it |
//! | `focus` | moves the keyboard focus, and keeps it when the data changes |
//! | `selection` | keeps the selected cell in sight |
//! | `tradeoffs` | the excerpt of the matrix with which the lesson compares its locks; server only |
//! | `view` | the components |

use domain::incident::Incident;
use domain::strategy::pg_claim;
use film::Animation;
use film::timeline::Timeline;
use serde::{Deserialize, Serialize};

mod cell;
pub(crate) mod focus;
pub mod query;
pub(crate) mod selection;
mod state;
#[cfg(feature = "ssr")]
pub mod tradeoffs;
pub(crate) mod view;

pub use cell::{CellResult, CellState, Guess, PendingRun, Score, ShownCell, WhyImpossible};
pub use query::{CellName, MatrixQuery, Retry, Subset};

/// The data of the matrix page. All of it is sent to the browser, so it must not reveal results that the learner has
/// yet to guess.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct MatrixPage {
    pub query: MatrixQuery,
    /// The strategies, one per column.
    pub strategies: Vec<String>,
    /// The rows that are shown. A race has one.
    pub rows: Vec<MatrixRow>,
    /// Counts the learner's guesses under all set-ups.
    pub score: Score,
    /// How many of the learner's runs wait or run, also for cells that are not shown.
    pub unfinished: usize,
    /// How many cells under "More faults" have a guess or a result.
    pub tried_extra_cells: usize,
    /// Why the selected cell has its result, in whole sentences.
    pub explanation: String,
    /// What happened in the run of the selected cell.
    #[serde(default)]
    pub timeline: Option<Timeline>,
    /// The position of the selected cell among the waiting runs of all learners, from 1.
    pub position: Option<usize>,
    pub race: Option<Race>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct MatrixRow {
    pub heading: RowHeading,
    /// In the order of the columns.
    pub cells: Vec<ShownCell>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct RowHeading {
    /// The fault's name in addresses, or the id of the run that is raced.
    pub fault: String,
    pub title: String,
    /// What happens, and what the script assumes.
    pub detail: String,
    pub kind: RowKind,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum RowKind {
    /// A fault of the first view, which follows the Retry switch.
    #[default]
    Incident,
    /// One of "More faults", whose script decides what B does.
    Scripted,
    /// The moves of an earlier run.
    Run,
}

/// The runs of one row, as timelines on one axis.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Race {
    /// One track for each column.
    pub animation: Animation,
    /// The faults that can be raced instead.
    pub others: Vec<RowHeading>,
}

/// The indices of a cell's row and column.
pub type Position = (usize, usize);

impl MatrixPage {
    fn cells(&self) -> impl Iterator<Item = &ShownCell> {
        self.rows.iter().flat_map(|row| &row.cells)
    }

    fn cell(&self, (row, column): Position) -> Option<&ShownCell> {
        self.rows.get(row)?.cells.get(column)
    }

    pub fn selected(&self) -> Option<&ShownCell> {
        self.cells().find(|cell| self.query.cell.as_ref() == Some(&cell.name))
    }

    /// The cell that offers its guesses unasked: the first open one from the selected cell on. Without a selection, the
    /// search starts at a cell near the top that the lesson does not ask about.
    fn next_open(&self) -> Option<&CellName> {
        let suggested = CellName::new(pg_claim::INFO.name, Incident::LongJob.name());
        let start = self.query.cell.as_ref().unwrap_or(&suggested);
        let from_start = self.cells().skip_while(|cell| cell.name != *start);
        from_start.chain(self.cells()).find(|cell| cell.state() == CellState::Open).map(|cell| &cell.name)
    }

    /// The index of the one row that a phone shows.
    fn current_row(&self) -> usize {
        self.rows.iter().position(|row| self.query.named_fault() == Some(&row.heading.fault)).unwrap_or(0)
    }
}
