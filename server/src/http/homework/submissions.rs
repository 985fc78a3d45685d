//! Grades submissions, one per learner at a time, and stores them with their results. The event log of a failed
//! schedule is stored as a run, so that the learner can open it.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::{Arc, Mutex, PoisonError};

use locks::homework::Exercise;

use crate::control::Control;
use crate::error::LabError;
use crate::homework;
use crate::lab::Lab;
use crate::run::store::{RunStore, RunStoreError};

pub struct Submissions {
    lab: Arc<Lab>,
    /// Maps each learner with a pending submission to the title of the exercise being graded.
    grading: Mutex<BTreeMap<String, &'static str>>,
}

#[derive(Debug, thiserror::Error)]
pub enum HandInError {
    #[error(
        "Your submission to \u{201c}{0}\u{201d} is still being graded. Wait for its result. Your text is saved as \
         the draft."
    )]
    UnderWay(&'static str),
    /// The control plane failed, so the draft or the result could not be stored.
    #[error(transparent)]
    Lab(#[from] LabError),
    #[error(transparent)]
    Shelf(#[from] RunStoreError),
}

/// A learner's entry in [`Submissions::grading`]. Removed when dropped.
struct Grading<'a>(&'a Submissions, String);

impl Drop for Grading<'_> {
    fn drop(&mut self) {
        self.0.grading.lock().unwrap_or_else(PoisonError::into_inner).remove(&self.1);
    }
}

impl Submissions {
    pub fn new(lab: Arc<Lab>) -> Submissions {
        Submissions { lab, grading: Mutex::default() }
    }

    pub async fn control(&self) -> Result<&Control, LabError> {
        self.lab.control().await
    }

    /// Grade a submission and store the result. The text also becomes the draft.
    pub async fn hand_in(
        &self,
        run_store: &RunStore,
        learner: &str,
        exercise: &'static Exercise,
        text: &str,
    ) -> Result<(), HandInError> {
        // Save the draft first, so that the text is not lost if another submission is still being graded.
        self.control().await?.save_draft(learner, exercise.slug, text).await?;
        match self.grading.lock().unwrap_or_else(PoisonError::into_inner).entry(learner.to_owned()) {
            Entry::Occupied(other) => return Err(HandInError::UnderWay(other.get())),
            Entry::Vacant(place) => _ = place.insert(exercise.title),
        }
        let _grading = Grading(self, learner.to_owned());
        let graded = homework::grade(&self.lab, exercise, text.as_bytes()).await;
        homework::store_submission(&self.lab, run_store, learner, exercise, text, graded).await?;
        Ok(())
    }
}
