//! What a matrix cell shows, and how the learner's prediction compares with the measured result.

use locks::matrix::{Coverage, Limit};
use serde::{Deserialize, Serialize};

use super::{Measured, PendingRun, Prediction, Row, ShownCell};
use crate::ui::agreement::Agreement;

pub(super) const NOT_APPLICABLE: &str = "this fault does not apply to this strategy";

/// The display state of a matrix cell.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CellState<'a> {
    /// The fault cannot happen to the strategy.
    NotApplicable,
    /// There is neither a prediction nor a result.
    Unpredicted,
    /// The learner has made a prediction, but the cell has not been run yet.
    Predicted(Prediction),
    Pending(PendingRun),
    Measured(&'a Measured),
}

fn compare(predicted_covered: bool, measured: Coverage) -> Agreement {
    match measured {
        Coverage::Covered | Coverage::NotCovered => {
            Agreement::between(predicted_covered, measured == Coverage::Covered)
        }
        Coverage::NotApplicable | Coverage::Inconclusive => Agreement::Open,
    }
}

/// Formats a result together with its limit, such as "covered up to 3 leases".
pub(super) fn coverage_text(coverage: Coverage, limit: Option<Limit>) -> String {
    limit.map_or_else(|| coverage.name().to_owned(), |limit| format!("{coverage} {limit}"))
}

impl ShownCell {
    pub fn state(&self) -> CellState<'_> {
        match (self.applies, self.pending_run, &self.measured, self.prediction) {
            (false, ..) => CellState::NotApplicable,
            (_, Some(pending_run), ..) => CellState::Pending(pending_run),
            (_, _, Some(measured), _) => CellState::Measured(measured),
            (.., Some(prediction)) => CellState::Predicted(prediction),
            _ => CellState::Unpredicted,
        }
    }

    /// Returns the latest result, or `None` while a rerun is queued or in progress.
    pub fn shown_result(&self) -> Option<&Measured> {
        match self.state() {
            CellState::Measured(result) => Some(result),
            _ => None,
        }
    }

    /// Compares the prediction with the result. `None` without a prediction.
    pub(super) fn agreement(&self) -> Option<Agreement> {
        let prediction = self.prediction?;
        let measured = self.measured.as_ref().filter(|measured| !measured.outdated);
        Some(measured.map_or(Agreement::Open, |measured| compare(prediction.covered, measured.coverage)))
    }

    /// Whether this matrix cell must be run: its result is missing, inconclusive or outdated.
    pub fn needs_run(&self) -> bool {
        match self.state() {
            CellState::Unpredicted | CellState::Predicted(_) => true,
            CellState::Measured(measured) => measured.outdated || measured.coverage == Coverage::Inconclusive,
            CellState::NotApplicable | CellState::Pending(_) => false,
        }
    }
}

/// Counts the learner's predictions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Score {
    pub predicted: usize,
    /// The number of predictions that could be checked against a conclusive result.
    pub revealed: usize,
    /// The number of correct predictions.
    pub right: usize,
}

impl Score {
    /// Adds one prediction to the score. `measured` is the cell's result, if known.
    pub fn count(&mut self, covered: bool, measured: Option<Coverage>) {
        self.predicted += 1;
        match measured.map(|measured| compare(covered, measured)) {
            Some(Agreement::Agrees) => {
                self.revealed += 1;
                self.right += 1;
            }
            Some(Agreement::Differs) => self.revealed += 1,
            Some(Agreement::Open) | None => {}
        }
    }
}

/// The totals of one matrix column, that is, of one strategy.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(super) struct ColumnTotals {
    pub covered: usize,
    /// How many faults the strategy covers only up to a limit, such as a pause of at most three lease durations.
    pub limited: usize,
    /// The number of cells in the column that have a conclusive result.
    pub all: usize,
}

impl ColumnTotals {
    pub(super) fn of(rows: &[Row], number: usize) -> ColumnTotals {
        let measured = rows.iter().filter_map(|row| row.cells.get(number)?.measured.as_ref());
        let mut column = ColumnTotals::default();
        for measured in measured.filter(|measured| !measured.outdated) {
            match measured.coverage {
                Coverage::Covered => {
                    column.covered += 1;
                    column.limited += usize::from(measured.limit().is_some());
                }
                Coverage::NotCovered => {}
                Coverage::NotApplicable | Coverage::Inconclusive => continue,
            }
            column.all += 1;
        }
        column
    }

    pub(super) fn text(self) -> String {
        match self {
            ColumnTotals { all: 0, .. } => "not measured yet".to_owned(),
            ColumnTotals { covered, limited: 0, all } => format!("{covered} of {all} covered"),
            ColumnTotals { covered, limited, all } => format!("{covered} of {all} covered, {limited} with a limit"),
        }
    }
}

#[cfg(test)]
mod tests {
    use locks::matrix::Figures;

    use super::*;

    fn cell() -> ShownCell {
        ShownCell { strategy: "redlock".to_owned(), applies: true, prediction: None, measured: None, pending_run: None }
    }

    fn prediction(covered: bool) -> Option<Prediction> {
        Some(Prediction { covered, at_ms: 0 })
    }

    fn measured(coverage: Coverage) -> Option<Measured> {
        Some(Measured { coverage, why: None, figures: None, run: None, outdated: false })
    }

    #[test]
    fn a_cell_is_predicted_then_run_then_shown() {
        assert_eq!(cell().state(), CellState::Unpredicted);
        let predicted = ShownCell { prediction: prediction(true), ..cell() };
        assert!(matches!(predicted.state(), CellState::Predicted(Prediction { covered: true, .. })));
        let running = ShownCell {
            pending_run: Some(PendingRun::Runs),
            measured: measured(Coverage::Covered),
            ..predicted.clone()
        };
        assert_eq!(running.state(), CellState::Pending(PendingRun::Runs), "a new run hides the old result");
        let shown = ShownCell { measured: measured(Coverage::Covered), ..predicted };
        assert!(matches!(shown.state(), CellState::Measured(_)));
        let not_applicable = ShownCell { applies: false, ..shown };
        assert_eq!(not_applicable.state(), CellState::NotApplicable);
    }

    #[test]
    fn a_prediction_is_compared_with_the_result() {
        for (covered, coverage, agreement) in [
            (true, Coverage::Covered, Agreement::Agrees),
            (false, Coverage::NotCovered, Agreement::Agrees),
            (true, Coverage::NotCovered, Agreement::Differs),
            (false, Coverage::Covered, Agreement::Differs),
            (true, Coverage::Inconclusive, Agreement::Open),
        ] {
            assert_eq!(compare(covered, coverage), agreement, "{covered} {coverage}");
        }
        assert_eq!(ShownCell { prediction: prediction(true), ..cell() }.agreement(), Some(Agreement::Open));
        assert_eq!(
            ShownCell { measured: measured(Coverage::Covered), ..cell() }.agreement(),
            None,
            "there is no prediction"
        );
    }

    #[test]
    fn an_inconclusive_cell_needs_another_run() {
        assert!(ShownCell { measured: measured(Coverage::Inconclusive), ..cell() }.needs_run());
        assert!(!ShownCell { measured: measured(Coverage::NotCovered), ..cell() }.needs_run());
        assert!(cell().needs_run());
        assert!(!ShownCell { applies: false, ..cell() }.needs_run());
    }

    #[test]
    fn an_outdated_result_needs_another_run() {
        let old = measured(Coverage::Covered).map(|measured| Measured { outdated: true, ..measured });
        let cell = ShownCell { prediction: prediction(false), measured: old, ..cell() };
        assert!(cell.needs_run());
        assert_eq!(cell.agreement(), Some(Agreement::Open), "an outdated result does not confirm a prediction");
        let row = Row { fault: String::new(), title: String::new(), group: String::new(), cells: vec![cell] };
        assert_eq!(ColumnTotals::of(&[row], 0), ColumnTotals::default());
    }

    #[test]
    fn only_predictions_with_a_result_count_as_revealed() {
        let mut score = Score::default();
        score.count(true, Some(Coverage::Covered));
        score.count(true, Some(Coverage::NotCovered));
        score.count(true, Some(Coverage::Inconclusive));
        score.count(false, None);
        assert_eq!(score, Score { predicted: 4, revealed: 2, right: 1 });
    }

    #[test]
    fn a_column_counts_covered_and_limited_cells() {
        let limited = Figures { limit: Some(Limit::UpToLeases(3)), ..Figures::default() };
        let rows: Vec<Row> = [
            measured(Coverage::Covered),
            measured(Coverage::Covered).map(|measured| Measured { figures: Some(limited), ..measured }),
            measured(Coverage::NotCovered),
            measured(Coverage::Inconclusive),
        ]
        .into_iter()
        .map(|measured| Row {
            fault: String::new(),
            title: String::new(),
            group: String::new(),
            cells: vec![ShownCell { measured, ..cell() }],
        })
        .collect();
        let column = ColumnTotals::of(&rows, 0);
        assert_eq!(column, ColumnTotals { covered: 2, limited: 1, all: 3 });
        assert_eq!(column.text(), "2 of 3 covered, 1 with a limit");
        assert_eq!(ColumnTotals::of(&rows[2..], 0).text(), "0 of 1 covered");
    }
}
