//! Computes the data for the details panel of the selected matrix cell.

use locks::event::EffectAnswer;
use locks::judge::Finding;

use super::cell::coverage_text;
use super::{CellName, Expected, Measured, OpenedCell, Row, ShownCell};
use crate::run::picture::timeline::FinishedRun;
use crate::run::state::RunState;

/// The width of the timeline in the details panel, in pixels.
const TIMELINE_WIDTH: f64 = 306.0;

impl OpenedCell {
    /// Builds the details panel of a matrix cell from the run that produced its result. `expected` is hidden until the
    /// result is conclusive, so that it does not spoil the learner's prediction.
    pub fn new(row: &Row, cell: &ShownCell, expected: Option<Expected>, run: Option<&FinishedRun>) -> OpenedCell {
        let result = cell.shown_result();
        let expected = expected.filter(|_| result.is_some_and(Measured::is_conclusive));
        let run = result.and(run);
        let timeline = result.zip(run).map(|(result, run)| {
            let coverage = coverage_text(result.coverage, result.limit());
            run.timeline(TIMELINE_WIDTH, format!("{} under {}: {coverage}", row.title, cell.strategy))
        });
        OpenedCell {
            title: row.title.clone(),
            name: CellName::new(&cell.strategy, &row.fault),
            cell: cell.clone(),
            expected: expected.map(|expected| Expected { why: as_sentence(&expected.why), ..expected }),
            timeline,
            foreign_releases: run.map(|run| certain(&run.stage.verdict.foreign_releases).count()),
            proof: run.and_then(|run| proof(&run.stage)),
        }
    }
}

fn certain(findings: &[Finding]) -> impl Iterator<Item = &Finding> {
    findings.iter().filter(|finding| finding.certain)
}

/// Finds the event that proves that the lock failed. Prefers a stale effect, then an overlap, then a duplicate effect.
/// If the proof consists of several events, returns the last one.
fn proof(stage: &RunState) -> Option<u64> {
    let verdict = &stage.verdict;
    let finding = certain(&verdict.stale_effects).chain(certain(&verdict.overlaps)).next();
    let second = stage.track.effects.iter().find(|effect| effect.nth > 1 && effect.answer == EffectAnswer::Accepted);
    finding.and_then(|finding| finding.events.last().copied()).or_else(|| second.map(|effect| effect.seq))
}

fn as_sentence(text: &str) -> String {
    let mut letters = text.chars();
    let first = letters.next().map(|first| first.to_uppercase().to_string()).unwrap_or_default();
    format!("{first}{}.", letters.as_str().trim_end_matches('.'))
}
