//! The learner's lesson progress: answers to questions, and the events that prove completed tasks.

use std::collections::BTreeMap;

use course::lesson::{LessonStep, STEPS, Task, finale};

use crate::lesson::finale::NUMBER;
use crate::lesson::scenes::data::StepProgress;

/// Points to the logged event that shows that the learner reached a subgoal of a task.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct ProofEvent {
    pub run: String,
    /// The event's sequence number in the run's log.
    pub event: u64,
}

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LessonProgress {
    /// Answers by step and question, such as `1/p1`. An answer with several choices is a comma-separated list.
    pub answers: BTreeMap<String, String>,
    /// The event that proves each completed subgoal. Keys have the form `step/task/subgoal`, such as `1/a/done`.
    pub proofs: BTreeMap<String, ProofEvent>,
}

impl LessonProgress {
    pub fn proof(&self, step: u8, task: &str, mark: &str) -> Option<&ProofEvent> {
        self.proofs.get(&format!("{step}/{task}/{mark}"))
    }

    /// Returns whether the learner has reached every subgoal of the task.
    pub fn is_done(&self, step: u8, task: &Task) -> bool {
        task.marks.iter().all(|mark| self.proof(step, task.id, mark).is_some())
    }

    pub fn is_step_done(&self, step: &LessonStep) -> bool {
        self.count_done(step) == step.required.len() || self.proofs.contains_key(&step.finished_mark())
    }

    /// How many of the tasks that finish the step are done.
    fn count_done(&self, step: &LessonStep) -> usize {
        step.required.iter().filter_map(|id| step.task(id)).filter(|task| self.is_done(step.number, task)).count()
    }

    pub fn has_fixed_the_job(&self) -> bool {
        finale::NIGHTS.into_iter().all(|night| self.proofs.contains_key(&finale::mark(night)))
    }

    /// The numbered steps, and then the finale.
    pub fn steps(&self) -> Vec<StepProgress> {
        let steps = STEPS.iter().map(|step| {
            let (is_done, tasks) = (self.is_step_done(step), step.required.len());
            let done = if is_done { tasks } else { self.count_done(step) };
            StepProgress { number: step.number, title: step.title().to_owned(), is_done, done, tasks }
        });
        let is_done = self.has_fixed_the_job();
        let title = finale::TITLE.to_owned();
        steps.chain([StepProgress { number: NUMBER, title, is_done, done: is_done.into(), tasks: 1 }]).collect()
    }
}
