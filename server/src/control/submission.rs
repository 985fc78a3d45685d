//! Stores submissions with their results.

use std::sync::Arc;

use course::homework::{Exercise, Graded};
use engine::lab::Lab;

use super::Control;
use super::archive::{RunArchive, RunArchiveError};

/// Stores a submission, and returns its id and the stored grading result.
///
/// The event log of a failed test schedule is saved as one of the learner's runs, which can be opened and replayed like
/// any other. The stored result contains the run's id instead of the log.
pub async fn store_submission(
    lab: &Lab,
    archive: &RunArchive,
    learner: &str,
    exercise: &Exercise,
    text: &str,
    graded: Graded,
) -> Result<(i64, Graded), RunArchiveError> {
    let evidence_run = match &graded {
        Graded::Failed(failure) if !failure.evidence.is_empty() => {
            let events: Vec<_> = failure.evidence.iter().cloned().map(Arc::new).collect();
            Some(archive.save(Some(learner), &events).await?)
        }
        // There are no events to save. If the failure already refers to a stored run, keep that run's id.
        Graded::Failed(failure) => failure.run.clone(),
        _ => None,
    };
    let graded = graded.stored_as(evidence_run);
    let run = match &graded {
        Graded::Failed(failure) => failure.run.as_deref(),
        _ => None,
    };
    let id = Control::of(lab).await?.save_submission(learner, exercise.slug, text, graded.clone(), run).await?;
    Ok((id, graded))
}
