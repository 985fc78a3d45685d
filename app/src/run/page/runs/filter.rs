//! Sorts runs into groups, and matches them against the text of the filter.

use domain::event::RunKind;

use crate::run::data::RunLine;
use crate::run::state::setup_period::with_titles;
use crate::ui::words;

/// The name of each group of runs, and the kinds of runs in it.
pub(super) const GROUPS: [(&str, &[RunKind]); 4] = [
    ("Matrix", &[RunKind::Matrix, RunKind::Race]),
    ("Lesson", &[RunKind::Lesson]),
    ("Homework", &[RunKind::Homework]),
    ("How can this break?", &[RunKind::Search]),
];

/// Returns the name of the run's group. `None` for runs started from the lab page or from a scenario file.
pub(super) fn group_of(run: &RunLine) -> Option<&'static str> {
    let kind = RunKind::of(run.tag.as_deref())?;
    GROUPS.iter().find(|(_, kinds)| kinds.contains(&kind)).map(|(name, _)| *name)
}

/// Whether the run's name, facts, outcome, strategies, tag, date or id contain every word of the filter.
pub(super) fn matches(run: &RunLine, filter: &str) -> bool {
    let RunLine { id, title, strategy, tag, .. } = run;
    let titles = with_titles(strategy);
    let outcome = run.outcome.as_ref().map(|summary| summary.words_among(run.replicas)).unwrap_or_default();
    let text = format!(
        "{title} {outcome} {titles} {strategy} {} {} {}",
        run.facts(),
        tag.as_deref().unwrap_or_default(),
        words::date(run.began_ms)
    )
    .to_lowercase();
    filter.to_lowercase().split_whitespace().all(|word| text.contains(word) || id.starts_with(word))
}
