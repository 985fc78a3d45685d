//! Upgrades a learner's results in the matrix, from the logs of their runs.

use std::sync::Arc;

use domain::event::{Event, Kind};
use domain::incident::Incident;
use domain::matrix::Figures;
use engine::error::LabError;
use engine::run::export::judged;
use serde_json::json;

use crate::control::Control;
use crate::control::matrix::{CellKey, MeasuredRow};
use crate::matrix::outdated;
use crate::matrix::queue::stored_name;

/// The scenes that are gone, and whose results filled cells: how the tags of their runs begin, their incident, and
/// whether they retried.
const REMOVED_SCENES: [(&str, Incident, bool); 8] = [
    ("lesson/1/both@", Incident::WakeTogether, false),
    ("lesson/2/m1@", Incident::WakeTogether, false),
    ("lesson/2/m2@", Incident::LateTimer, false),
    ("lesson/4/lost-reply", Incident::LostReply, false),
    ("lesson/5/long-job", Incident::LongJob, true),
    ("lesson/5/holder-dies", Incident::CrashBeforePaying, true),
    ("lesson/5/pause-at-effect", Incident::LongPause, true),
    ("lesson/6/race-before@", Incident::CrashBeforePaying, true),
];

/// The results that are new or have changed.
pub(super) async fn results(control: &Control, learner: &str) -> Result<Vec<(CellKey, MeasuredRow)>, LabError> {
    let stored = control.measured(learner).await?;
    let mut upgraded = Vec::new();

    // Results had no outcome.
    for (key, row) in &stored {
        if let Some(mut figures) = row.figures.clone()
            && figures.is_object()
            && figures["summary"].is_null()
            && row.coverage != "inconclusive"
            && let Some(run) = &row.run
            && let Some(summary) = judged(&log_of(control, run).await?).summary()
        {
            figures["summary"] = json!(summary);
            upgraded.push((key.clone(), MeasuredRow { figures: Some(figures), ..row.clone() }));
        }
    }

    for run in control.lesson_runs(learner).await? {
        // The last part of a tag names a file, and may add a lock with `@`.
        let is_of_scene = |start: &str| run.tag == start || (start.ends_with('@') && run.tag.starts_with(start));
        let Some(&(_, incident, retry)) = REMOVED_SCENES.iter().find(|(start, ..)| is_of_scene(start)) else {
            continue;
        };
        let log = log_of(control, &run.id).await?;
        if let Some((key, row)) = cell_of(&log, run.id, incident, retry)
            && stored.iter().all(|(other, _)| *other != key)
        {
            upgraded.push((key, row));
        }
    }
    Ok(upgraded)
}

fn cell_of(log: &[Arc<Event>], run: String, incident: Incident, retry: bool) -> Option<(CellKey, MeasuredRow)> {
    let Kind::Began { setup, .. } = &log.first()?.kind else { return None };
    let guard = setup.guard.first().copied();
    let key = CellKey { script: incident.name().to_owned(), strategy: setup.strategy.to_string(), guard, retry };

    let figures = Figures::of(&judged(log));
    let coverage = figures.coverage(guard.is_some());
    if !coverage.is_conclusive() {
        return None;
    }

    let row = MeasuredRow {
        coverage: stored_name(coverage),
        why: None,
        figures: Some(json!(figures)),
        run: Some(run),
        script_hash: outdated::current_hash(&key),
    };
    Some((key, row))
}

/// Empty if the log is gone or damaged, which must not keep the lab from starting.
async fn log_of(control: &Control, run: &str) -> Result<Vec<Arc<Event>>, LabError> {
    let text = control.load_log(run).await?.unwrap_or_default();
    Ok(super::stored_log(&text).unwrap_or_default())
}
