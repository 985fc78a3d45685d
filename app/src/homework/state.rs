//! The learner's submissions and progress.

use std::collections::BTreeMap;

use course::homework::{Exercise, Graded, counted};

/// The learner's progress with one exercise.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ExerciseProgress {
    /// The number of submissions, except those that could not be graded because of an internal error.
    pub attempts: u32,
    pub passed: Option<BestPass>,
}

/// The best submission that passed.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct BestPass {
    /// When the learner first passed the exercise, in milliseconds since the Unix epoch.
    pub at_ms: i64,
    /// The number of test cases that the submission passed.
    pub schedules: u32,
    /// The submission's number, as used in `?attempt=`. `None` if the submission is too old to be listed on the page.
    pub best: Option<u32>,
    /// The score, where lower is better. Only some exercises have one.
    pub score: Option<u32>,
}

/// The learner's progress with all exercises.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct HomeworkProgress {
    /// Progress by the exercise's slug. Exercises without a submission are missing.
    pub exercises: BTreeMap<String, ExerciseProgress>,
}

impl HomeworkProgress {
    pub fn of(&self, exercise: &Exercise) -> ExerciseProgress {
        self.exercises.get(exercise.slug).cloned().unwrap_or_default()
    }

    pub fn has_begun(&self) -> bool {
        self.exercises.values().any(|exercise| exercise.attempts > 0)
    }

    /// The number of passed exercises, without the extras.
    pub fn passed(&self) -> usize {
        counted().filter(|exercise| self.of(exercise).passed.is_some()).count()
    }

    /// The first exercise that is not passed, and no extra.
    pub fn next(&self) -> Option<&'static Exercise> {
        counted().find(|exercise| self.of(exercise).passed.is_none())
    }
}

/// A submission with its result.
#[derive(Clone, Debug, PartialEq)]
pub struct SubmissionView {
    /// The submission's number among all submissions of the learner for this exercise, from 1.
    pub number: u32,
    /// The submission's number, from 1, counting only graded submissions. `None` if an internal error prevented
    /// grading.
    pub counted: Option<u32>,
    /// The time of the submission, in milliseconds since the Unix epoch.
    pub at_ms: i64,
    pub graded: Graded,
    /// The submitted text.
    pub text: String,
}

impl SubmissionView {
    /// The submission's label, such as "attempt 3".
    pub fn name(&self) -> String {
        self.counted.map_or_else(|| "not counted".to_owned(), |number| format!("attempt {number}"))
    }
}

/// The text of the latest submission that has passed, by the exercise's slug.
pub type PassedAnswers = BTreeMap<String, String>;
