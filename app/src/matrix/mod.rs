//! The matrix page. It shows which failures each lock covers, the learner's predictions, and a side-by-side comparison
//! of strategies ([`Race`]). The page consists of links and one form, so it works without JavaScript. After hydration,
//! the same links and buttons fetch a new [`MatrixPage`] instead of a new document.
//!
//! | module | what it holds |
//! |---|---|
//! | [`place`] | the part of the page's state that is stored in its address |
//! | `cell` | what a cell shows, and how predictions compare with results |
//! | `opened`, `race` | compute the data of the details panel and of the strategy comparison; server only |
//! | `state` | the page's data in the browser, and the requests that update it |
//! | `focus` | moves the keyboard focus, and keeps it when the data changes |
//! | `view` | the components |

use locks::matrix::{Coverage, Figures, Limit};
use serde::{Deserialize, Serialize};

use crate::run::picture::{Picture, Timeline};
use crate::ui::root::Root;

mod cell;
mod focus;
#[cfg(feature = "ssr")]
mod opened;
pub mod place;
#[cfg(feature = "ssr")]
mod race;
mod state;
mod view;

pub use cell::{CellState, Score};
pub use place::{CellName, Columns, MatrixQuery};

pub(crate) const ROOT: Root<MatrixPage> = Root { id: "matrix-page", view: view::matrix_page };

/// The data of the matrix page. All of it is sent to the browser, so it must not reveal results that the learner has
/// yet to predict.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct MatrixPage {
    pub place: MatrixQuery,
    /// The strategies, one per column.
    pub strategies: Vec<String>,
    /// One row per fault. Rows of the same group are adjacent.
    pub rows: Vec<Row>,
    /// The learner's prediction score. Each guard has its own matrix, and the score covers all of them.
    pub score: Score,
    pub opened: Option<OpenedCell>,
    pub race: Race,
}

impl MatrixPage {
    fn cells(&self) -> impl Iterator<Item = &ShownCell> {
        self.rows.iter().flat_map(|row| &row.cells)
    }

    /// Returns the status of every queued or active run, in both the matrix and the strategy comparison.
    fn unfinished_runs(&self) -> impl Iterator<Item = PendingRun> {
        // If the strategies are compared on a fault from the matrix, the comparison shares the runs of that matrix row.
        // Do not count those runs twice.
        let is_row = self.rows.iter().any(|row| row.fault == self.race.script);
        let race = self.race.lines.iter().filter(move |_| !is_row).map(|line| &line.cell);
        self.cells().chain(race).filter_map(|cell| cell.pending_run)
    }

    /// The strategy to display on narrow screens, which fit only one column. Defaults to the first strategy other than
    /// `none`.
    fn selected_strategy(&self) -> String {
        let opened = self.place.cell.as_ref().map(|cell| &cell.strategy);
        let named = self.place.strategy.as_ref().or(opened).filter(|name| self.strategies.contains(name));
        named.or_else(|| self.strategies.iter().find(|name| *name != "none")).cloned().unwrap_or_default()
    }
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    /// The fault's name, as used in URLs.
    pub fault: String,
    pub title: String,
    /// The heading of the group of faults that this row belongs to.
    pub group: String,
    /// The row's cells, in the order of the columns.
    pub cells: Vec<ShownCell>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ShownCell {
    pub strategy: String,
    /// Whether the fault can happen to the strategy.
    pub applies: bool,
    pub prediction: Option<Prediction>,
    /// The latest result.
    pub measured: Option<Measured>,
    /// Whether a run for this matrix cell is queued or in progress. `None` if there is no such run.
    pub pending_run: Option<PendingRun>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Prediction {
    pub covered: bool,
    /// The time of the prediction, in milliseconds since the Unix epoch.
    pub at_ms: i64,
}

/// The result of running one fault scenario against one lock strategy.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Measured {
    pub coverage: Coverage,
    /// Why the result is inconclusive or not applicable. The strategy comparison also uses this field for conclusive
    /// results, to list the replicas that the faults hit.
    pub why: Option<String>,
    pub figures: Option<Figures>,
    /// The id of the run that produced the result.
    pub run: Option<String>,
    /// Whether the fault scenario or the lock has changed since this result was measured. If so, the run must be
    /// repeated.
    pub outdated: bool,
}

impl Measured {
    /// The limit beyond which the lock no longer withstands the fault, such as a maximum pause length.
    pub fn limit(&self) -> Option<Limit> {
        self.figures.as_ref().and_then(|figures| figures.limit)
    }

    /// Whether the result is "covered" or "not covered", as opposed to inconclusive or not applicable.
    pub fn is_conclusive(&self) -> bool {
        matches!(self.coverage, Coverage::Covered | Coverage::NotCovered)
    }
}

/// The state of an unfinished run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum PendingRun {
    /// The run is queued.
    Waits,
    Runs,
}

/// The result that the lab expects for one strategy under one fault.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expected {
    pub coverage: Coverage,
    pub limit: Option<Limit>,
    pub why: String,
}

/// The matrix cell whose details are shown beside the table.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OpenedCell {
    /// The title of the cell's row.
    title: String,
    name: CellName,
    cell: ShownCell,
    /// The result that the lab expects. Withheld until the measured result is conclusive.
    expected: Option<Expected>,
    /// The run's timeline. Like the next two fields, it is `None` if no run is stored.
    timeline: Option<Timeline>,
    foreign_releases: Option<usize>,
    /// The sequence number of the event that proves that the lock failed.
    proof: Option<u64>,
}

/// A side-by-side comparison of strategies that all run the same fault scenario.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Race {
    /// The name of the fault scenario, as used in URLs.
    script: String,
    title: String,
    /// A short summary of the settings that all compared runs share.
    setup: String,
    /// The shared time axis. `None` if no strategy has a run to draw.
    axis: Option<Picture>,
    lines: Vec<RaceLine>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct RaceLine {
    cell: ShownCell,
    /// Short texts below the strategy's name.
    notes: Vec<String>,
    /// The run's timelines, or a message that explains why they are missing.
    pictures: Result<RacePictures, String>,
    verdict: Option<RaceVerdict>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct RacePictures {
    lane_names: Picture,
    wide: Picture,
    narrow: Picture,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
struct RaceVerdict {
    is_harm: bool,
    title: String,
    note: String,
}
