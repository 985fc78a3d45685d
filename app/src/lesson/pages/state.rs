//! The learner's lesson progress: answers to questions, and the events that prove completed tasks.

use std::collections::BTreeMap;

use course::lesson::{STEPS, Task};

use crate::lesson::scenes::data::StepProgress;

/// Points to the logged event that shows that the learner reached a subgoal of a task.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ProofAt {
    pub run: String,
    /// The event's sequence number in the run's log.
    pub event: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LessonProgress {
    /// Answers by step and question, such as `1/p1`. An answer with several choices is a comma-separated list.
    pub answers: BTreeMap<String, String>,
    /// The event that proves each completed subgoal. Keys have the form `step/task/subgoal`, such as `1/a/done`.
    pub proofs: BTreeMap<String, ProofAt>,
}

impl LessonProgress {
    pub fn proof(&self, step: u8, task: &str, mark: &str) -> Option<&ProofAt> {
        self.proofs.get(&format!("{step}/{task}/{mark}"))
    }

    /// Returns whether the learner has reached every subgoal of the task.
    pub fn is_done(&self, step: u8, task: &Task) -> bool {
        task.marks.iter().all(|mark| self.proof(step, task.id, mark).is_some())
    }

    pub fn steps(&self) -> Vec<StepProgress> {
        let steps = STEPS.iter().map(|step| StepProgress {
            number: step.number,
            title: step.title().to_owned(),
            done: step.tasks.iter().filter(|task| self.is_done(step.number, task)).count(),
            tasks: step.tasks.len(),
        });
        steps.collect()
    }
}
