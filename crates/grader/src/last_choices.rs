//! Remembers each learner's latest answer to `choose` with its results, so that only the changed stories run again.
//! Learners share nothing here, because a failure's run belongs to its learner.

use course::homework::Graded;
use course::homework::choose::choices::LockChoice;
use hashlink::LruCache;
use parking_lot::Mutex;

const MAX_LEARNERS: usize = 1000;

/// How many scenarios a story has passed, or why it did not pass.
pub(super) type StoryResult = Result<u32, Box<Graded>>;

pub(super) struct LastChoices(Mutex<LruCache<String, Vec<(LockChoice, StoryResult)>>>);

impl Default for LastChoices {
    fn default() -> LastChoices {
        LastChoices(Mutex::new(LruCache::new(MAX_LEARNERS)))
    }
}

impl LastChoices {
    pub fn remember(&self, learner: &str, choices: &[LockChoice], results: &[StoryResult]) {
        self.0.lock().insert(learner.to_owned(), choices.iter().cloned().zip(results.iter().cloned()).collect());
    }

    /// Returns the remembered result of the story with this index, or `None` if the story has to run. A stalled machine
    /// can fail a good choice, so a learner who submits the very same answer gets new runs of the failed stories.
    pub fn reusable_result(&self, learner: &str, choices: &[LockChoice], index: usize) -> Option<StoryResult> {
        let mut cache = self.0.lock();
        let last_results = cache.get(learner)?;
        let is_same_answer = last_results.iter().map(|(choice, _)| choice).eq(choices);
        let (last_choice, result) = last_results.get(index)?;
        if Some(last_choice) != choices.get(index) {
            return None;
        }
        match result {
            Err(graded) if is_same_answer || !matches!(**graded, Graded::Failed(_)) => None,
            _ => Some(result.clone()),
        }
    }
}

#[cfg(test)]
mod tests {
    use course::homework::choose::{EXERCISE, choices};

    use super::*;

    #[test]
    fn a_story_runs_again_if_it_has_changed_or_has_no_verdict() {
        let mut choices = choices::read(EXERCISE.model).unwrap()[..4].to_vec();
        let failed = Err(Box::new(Graded::Failed(Box::default())));
        let not_graded = Err(Box::new(Graded::LabFailed { why: String::new() }));
        let last = LastChoices::default();
        last.remember("ann", &choices, &[Ok(2), failed.clone(), not_graded, Ok(1)]);
        let known =
            |learner, choices: &[LockChoice]| [0, 1, 2, 3].map(|index| last.reusable_result(learner, choices, index));

        assert_eq!(known("ann", &choices), [Some(Ok(2)), None, None, Some(Ok(1))]);
        assert_eq!(known("bob", &choices), [None, None, None, None]);
        choices[3].lease_ms += 1;
        assert_eq!(known("ann", &choices), [Some(Ok(2)), Some(failed), None, None]);
    }
}
