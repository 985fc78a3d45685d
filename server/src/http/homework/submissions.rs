//! Grades submissions, one per learner at a time, and stores them with their results. The event log of a failed
//! schedule is stored as a run, so that the learner can open it.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use app::homework::data::Grading;
use course::homework::Exercise;
use engine::error::LabError;
use engine::lab::Lab;
use grader::{GradingProgress, SaveRun};
use parking_lot::Mutex;
use tokio::task::JoinHandle;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use crate::control::Control;
use crate::control::archive::{RunArchive, RunArchiveError};
use crate::control::submission::store_submission;
use crate::http::problem::ApiError;

pub struct Submissions {
    lab: Arc<Lab>,
    /// The exercise and progress of each submission that is being graded, keyed by learner id.
    grading: Mutex<BTreeMap<String, (&'static Exercise, GradingProgress)>>,
    tasks: TaskTracker,
    shutdown: CancellationToken,
}

/// Removes a learner's entry from [`Submissions::grading`] when dropped.
struct GradingGuard {
    submissions: Arc<Submissions>,
    learner: String,
}

impl Drop for GradingGuard {
    fn drop(&mut self) {
        self.submissions.grading.lock().remove(&self.learner);
    }
}

impl Submissions {
    pub fn new(lab: Arc<Lab>) -> Submissions {
        Submissions { lab, grading: Mutex::default(), tasks: TaskTracker::new(), shutdown: CancellationToken::new() }
    }

    /// Ends all gradings, so that none starts a store in a lab that has closed.
    pub async fn close(&self) {
        self.shutdown.cancel();
        self.tasks.close();
        self.tasks.wait().await;
    }

    pub async fn control(&self) -> Result<Arc<Control>, LabError> {
        Control::of(&self.lab).await
    }

    /// Returns `None` unless the learner's submission to this exercise is being graded.
    pub fn progress(&self, learner: &str, exercise: &Exercise) -> Option<Grading> {
        let grading = self.grading.lock();
        grading.get(learner).filter(|(graded, _)| graded.slug == exercise.slug).map(|(_, progress)| progress.get())
    }

    /// Starts a task that grades the text. The task stores the result even if the client
    /// disconnects.
    pub fn submit(
        self: &Arc<Self>,
        archive: RunArchive,
        learner: &str,
        exercise: &'static Exercise,
        text: String,
    ) -> Result<JoinHandle<Result<(), RunArchiveError>>, ApiError> {
        let progress = GradingProgress::of_learner(learner, save_run(archive.clone(), learner.to_owned()));
        match self.grading.lock().entry(learner.to_owned()) {
            Entry::Occupied(other) => {
                return Err(ApiError::Conflict(format!(
                    "Your submission to \u{201c}{}\u{201d} is still being graded. Wait for its result. Your draft is kept.",
                    other.get().0.title
                )));
            }
            Entry::Vacant(place) => _ = place.insert((exercise, progress.clone())),
        }
        let guard = GradingGuard { submissions: self.clone(), learner: learner.to_owned() };
        Ok(self.tasks.spawn(async move {
            let Submissions { lab, shutdown, .. } = &*guard.submissions;
            let learner = &guard.learner;
            let grading = grader::grade_with_progress(lab, exercise, text.as_bytes(), &progress);
            let Some(graded) = shutdown.run_until_cancelled(Box::pin(grading)).await else { return Ok(()) };
            let stored = store_submission(lab, &archive, learner, exercise, &text, graded).await;
            drop(guard);
            stored.map(drop).inspect_err(|error| tracing::error!(%error, "a homework result could not be stored"))
        }))
    }
}

fn save_run(archive: RunArchive, learner: String) -> SaveRun {
    Arc::new(move |log| {
        let archive = archive.clone();
        let learner = learner.clone();
        Box::pin(
            async move { archive.save(Some(&learner), &log).await.map_err(|error| LabError::Lab(error.to_string())) },
        )
    })
}
