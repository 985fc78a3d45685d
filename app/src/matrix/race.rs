//! Computes the data for the side-by-side comparison of strategies: a timeline and a verdict for each strategy.

use std::fmt::Write;
use std::sync::Arc;

use locks::matrix::{Coverage, Figures};
use locks::strategy::{self, LockAt};

use super::cell::NOT_APPLICABLE;
use super::{CellState, Measured, PendingRun, Race, RaceLine, RacePictures, RaceVerdict, ShownCell};
use crate::run::picture::strip::{RaceScale, lane_names, strip};
use crate::run::picture::timeline::FinishedRun;
use crate::run::state::RunState;
use crate::ui::words;

/// The width of each strategy's timeline on a wide screen and on a phone, in pixels.
const WIDTHS: [f64; 2] = [1032.0, 326.0];

impl Race {
    /// Builds the strategy comparison. `cells` has one entry per strategy: the strategy's matrix cell, and the run that
    /// produced the cell's result. The run is `None` if it is not stored.
    pub fn new(script: String, title: String, setup: String, cells: &[(ShownCell, Option<Arc<FinishedRun>>)]) -> Race {
        let runs = || cells.iter().filter_map(|(_, run)| run.as_deref());
        let scales = WIDTHS.map(|width| RaceScale::new(runs(), width));
        let lines = cells.iter().map(|(cell, run)| line(cell, run.as_deref(), scales)).collect();
        Race { script, title, setup, axis: runs().next().map(|_| scales[0].axis()), lines }
    }
}

fn line(cell: &ShownCell, run: Option<&FinishedRun>, scales: [RaceScale; 2]) -> RaceLine {
    let reason = match cell.state() {
        CellState::Measured(result) => return measured_line(cell, result, run, scales),
        CellState::NotApplicable => NOT_APPLICABLE,
        CellState::Pending(PendingRun::Runs) => "runs …",
        CellState::Pending(PendingRun::Waits) => "waits for its turn",
        CellState::Unpredicted | CellState::Predicted(_) => "not run yet",
    };
    let notes = vec![lock_location(&cell.strategy)];
    RaceLine { cell: cell.clone(), notes, pictures: Err(reason.to_owned()), verdict: None }
}

fn measured_line(
    cell: &ShownCell,
    result: &Measured,
    run: Option<&FinishedRun>,
    [wide, narrow]: [RaceScale; 2],
) -> RaceLine {
    let mut notes = vec![match result.figures.as_ref().and_then(|figures| figures.takeover_ms) {
        Some(ms) => format!("takeover {}", words::short(ms * 1000)),
        None => lock_location(&cell.strategy),
    }];
    let run = match &result.why {
        // For an inconclusive run, show the reason instead of a timeline.
        Some(reason) if !result.is_conclusive() => Err(reason.as_str()),
        hit_replicas => {
            notes.extend(hit_replicas.clone());
            run.ok_or("the run is no longer stored")
        }
    };
    let verdict = RaceVerdict::of(result, run.ok().map(|run| &run.stage));
    let label = format!("{}: {}", cell.strategy, verdict.title);
    let pictures = run.map_err(str::to_owned).map(|run| RacePictures {
        lane_names: lane_names(&run.stage),
        wide: strip(run, wide, true, &label),
        narrow: strip(run, narrow, false, &label),
    });
    RaceLine { cell: cell.clone(), notes, pictures, verdict: Some(verdict) }
}

fn lock_location(strategy: &str) -> String {
    let Some(info) = strategy::info(strategy.split('/').next().unwrap_or_default()) else { return String::new() };
    match info.lock_at {
        LockAt::Nowhere => "no coordination".to_owned(),
        LockAt::Hidden => "your own lock".to_owned(),
        LockAt::LocksRow => "a row with a lease".to_owned(),
        LockAt::SlotRow => "the tick’s row".to_owned(),
        LockAt::RowLock => "a row lock".to_owned(),
        LockAt::Advisory => "a session’s lock".to_owned(),
        LockAt::JobRow => "a queue in a table".to_owned(),
        LockAt::Queue => "a queue in Redis".to_owned(),
        LockAt::LeaseObject => "a leader".to_owned(),
        LockAt::EtcdQueue => "a line of keys".to_owned(),
        LockAt::ZooKeeperQueue => "a line of nodes".to_owned(),
        LockAt::Keys { nodes: 1, .. } => "a key".to_owned(),
        LockAt::Keys { nodes, .. } => format!("keys on {nodes} nodes"),
    }
}

impl RaceVerdict {
    fn of(measured: &Measured, stage: Option<&RunState>) -> RaceVerdict {
        if measured.outdated {
            return RaceVerdict { is_harm: false, title: "Older script".to_owned(), note: "run it again".to_owned() };
        }
        let overlaps = stage.iter().flat_map(|stage| stage.verdict.overlaps.iter().filter(|found| found.certain));
        let longest = overlaps.map(|found| found.until_us.saturating_sub(found.from_us)).max();
        let overlap = longest.map(words::short);
        let figures = measured.figures.clone().unwrap_or_default();
        let is_harm = measured.coverage == Coverage::NotCovered;
        let limited = measured.limit().map(|limit| format!("Covered {limit}"));
        let (title, note) = match (measured.coverage, overlap) {
            (Coverage::NotCovered, Some(overlap)) if figures.overlaps > 0 => {
                (format!("Both ran for {overlap}"), effects_text(&figures))
            }
            (Coverage::NotCovered, _) => ("Not covered".to_owned(), effects_text(&figures)),
            (Coverage::Covered, Some(overlap)) => {
                (limited.unwrap_or_else(|| "Covered".to_owned()), format!("both ran for {overlap}, harmless"))
            }
            (Coverage::Covered, None) => {
                (limited.unwrap_or_else(|| "One at a time".to_owned()), effects_text(&figures))
            }
            (Coverage::Inconclusive, _) => ("Inconclusive".to_owned(), "run it again".to_owned()),
            (Coverage::NotApplicable, _) if measured.run.is_none() => {
                ("Not run".to_owned(), "not possible here".to_owned())
            }
            (Coverage::NotApplicable, _) => ("Not comparable".to_owned(), "the script does not apply".to_owned()),
        };
        RaceVerdict { is_harm, title, note }
    }
}

/// Summarizes the accepted effects, such as "2 payments, 1 late".
fn effects_text(figures: &Figures) -> String {
    let effects = figures.effects_per_slot;
    let mut text = format!("{effects} {}", if effects == 1 { "payment" } else { "payments" });
    for (n, what) in [(figures.stale_effects, "late"), (figures.missed_slots, "missed")] {
        if n > 0 {
            _ = write!(text, ", {n} {what}");
        }
    }
    text
}

#[cfg(test)]
mod tests {
    use locks::matrix::Limit;

    use super::*;

    fn measured(coverage: Coverage, figures: Figures) -> Measured {
        Measured { coverage, why: None, figures: Some(figures), run: None, outdated: false }
    }

    #[test]
    fn race_line_ends_with_its_worst_finding() {
        let harmed = Figures { effects_per_slot: 2, stale_effects: 1, ..Figures::default() };
        let verdict = RaceVerdict::of(&measured(Coverage::NotCovered, harmed), None);
        assert_eq!(
            (verdict.is_harm, verdict.title.as_str(), verdict.note.as_str()),
            (true, "Not covered", "2 payments, 1 late")
        );
        let harmless = Figures { effects_per_slot: 1, ..Figures::default() };
        let verdict = RaceVerdict::of(&measured(Coverage::Covered, harmless), None);
        assert_eq!(
            (verdict.is_harm, verdict.title.as_str(), verdict.note.as_str()),
            (false, "One at a time", "1 payment")
        );
        let limited = Figures { effects_per_slot: 1, limit: Some(Limit::UpToLeases(3)), ..Figures::default() };
        let verdict = RaceVerdict::of(&measured(Coverage::Covered, limited), None);
        assert_eq!((verdict.title.as_str(), verdict.note.as_str()), ("Covered up to 3 leases", "1 payment"));
    }
}
