//! The guided lesson: the text, tasks and stages of each step. One step is one folder.
//!
//! A task is checked against what really happened: the event log of the learner's own run, cells of the failure matrix,
//! scenarios that the learner wrote, or quiz answers. The checks are pure functions. They never trust a replica's
//! belief where the store or the sink can be asked, and only certain findings count.
//!
//! A task consists of one or more *marks*. It is done when each mark was proved once, possibly by different runs.
//!
//! | module | what it holds |
//! |---|---|
//! | [`record`] | a run's event log, grouped by attempts, slots and faults |
//! | [`film`] | a run's event log as a list of pictures |
//! | [`scene`] | the rows of a step's table: where the picture stops, and what a run has shown |
//! | [`turns`] | the next step of each replica, in a run that the learner steps by hand |
//! | [`cost`] | what a strategy costs: grant time, commands, takeover time |
//! | `step1` … | one step: `text.md`, its tasks, and the scenario files that it opens |
//!
//! To add a step, add its folder and its lines in this file.

pub mod cost;
pub mod film;
pub mod record;
pub mod scene;
mod step1;
mod step2;
mod step3;
mod step4;
mod step5;
mod step6;
mod step7;
mod step8;
#[cfg(test)]
mod test_log;
#[cfg(test)]
mod tests;
pub mod turns;

pub use cost::Cost;
pub use record::Record;
pub use scene::{RunResult, Scene};
use serde::{Deserialize, Serialize};

/// All steps, in order.
pub const STEPS: &[Step] =
    &[step1::STEP, step2::STEP, step3::STEP, step4::STEP, step5::STEP, step6::STEP, step7::STEP, step8::STEP];

/// The terms that the steps link to, as Markdown.
pub const GLOSSARY: &str = include_str!("glossary.md");

/// One step of the lesson.
#[derive(Debug)]
pub struct Step {
    /// Steps are numbered from 1, without gaps. The page's address (`/lesson/{number}`) and stored progress contain the
    /// number.
    pub number: u8,
    /// The text in the list of steps: one line.
    pub summary: &'static str,
    /// Markdown with embeds for predictions, tasks and stages, as `app::lesson` reads it.
    pub text: &'static str,
    /// Scenario files by name. The text opens a stage by this name, and may open those of other steps, too.
    pub stages: &'static [(&'static str, &'static str)],
    pub tasks: &'static [Task],
    /// The rows of the step's table that consist of runs. Tasks that need no event log add a row each.
    pub scenes: &'static [Scene],
}

/// One task of a step.
#[derive(Debug)]
pub struct Task {
    /// A letter, unique within the step.
    pub id: &'static str,
    /// The parts of the task. Each must be proved once. Their names are stored with the learner's progress.
    pub marks: &'static [&'static str],
    /// The reasons for which [`Task::check`] may find the task not done. Where the learner has to act, the step's text
    /// has hints for them.
    pub hints: &'static [&'static str],
    pub check: Check,
}

/// How a task is checked, and against what.
#[derive(Clone, Copy, Debug)]
pub enum Check {
    /// The event log of a run that was opened from the step.
    Log(fn(&Record) -> Evaluation),
    /// Cells of the failure matrix that the learner predicted or measured.
    Matrix(fn(&[Cell]) -> Evaluation),
    /// Runs of scenarios that the learner wrote.
    OwnRuns(fn(&[ScenarioRun]) -> Evaluation),
    /// The number of right answers in the step's quiz.
    Quiz(fn(usize) -> Evaluation),
}

/// A finished run of a scenario that the learner wrote.
///
/// It is stored as JSON with the learner's progress, hence the fixed field names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ScenarioRun {
    /// A hash of the script. Runs of one script under different strategies have the same hash.
    pub script: String,
    pub strategy: String,
    /// The exit status of `aegis run`: 0 all expectations held, 1 one failed, 2 invalid scenario, 3 inconclusive.
    pub exit: u8,
    /// The number of replicas.
    pub replicas: usize,
    /// Whether a fault hit the holder, or began while the store reported a holder.
    #[serde(rename = "hit")]
    pub is_holder_hit: bool,
    /// Whether the scenario has a seeded series of moves and faults.
    #[serde(rename = "chaos")]
    pub has_chaos: bool,
    /// The verdict's numbers as text, to compare two runs.
    pub figures: String,
    /// Whether the run was made on the command line and imported as a file.
    #[serde(rename = "imported")]
    pub is_imported: bool,
    /// The run's id.
    pub run: String,
    /// The number of the run's last event.
    pub event: u64,
}

/// A cell of the failure matrix, or a line of a race (one script under several strategies), as far as it is filled.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Cell {
    /// The fault, or the run whose script is raced.
    pub script: String,
    pub strategy: String,
    /// The guard, or `none`.
    pub guard: String,
    /// Whether the lock covers the fault. `None`: not measured, or inconclusive.
    pub covered: Option<bool>,
    /// Whether the learner predicted the result before measuring it.
    pub predicted_first: bool,
}

/// The result of checking a task.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Evaluation {
    pub proved: Vec<Proof>,
    /// The first condition that is not met yet, as one of [`Task::hints`]. `None` if nothing is missing.
    pub hint: Option<&'static str>,
}

/// A mark with the event that proves it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proof {
    pub mark: &'static str,
    /// The event that completes the proof, or 0 if the proof is in no event log.
    pub event: u64,
    /// The run's id, where the check looked at several runs.
    pub run: Option<String>,
}

impl Proof {
    fn new(mark: &'static str, event: u64) -> Proof {
        Proof { mark, event, run: None }
    }
}

impl Evaluation {
    /// Nothing is proved yet.
    fn hint(hint: &'static str) -> Evaluation {
        Evaluation { proved: Vec::new(), hint: Some(hint) }
    }

    /// This event proves the mark.
    fn proves(mark: &'static str, event: u64) -> Evaluation {
        Evaluation { proved: vec![Proof::new(mark, event)], hint: None }
    }
}

/// The hint for a run by hand in which the task can no longer be done without taking a move back.
pub const TOO_LATE: &str = "too-late";

/// The hint for a run by hand in which the learner has made the right moves, and only has to finish the run.
pub const NOT_CLOSED: &str = "not-closed";

/// The mark of tasks that have only one.
const DONE: &str = "done";
const DONE_ONLY: &[&str] = &[DONE];

/// The step with this number.
pub fn step(number: u8) -> Option<&'static Step> {
    STEPS.iter().find(|step| step.number == number)
}

/// The scenario file of a stage, whichever step it belongs to.
pub fn stage(name: &str) -> Option<&'static str> {
    STEPS.iter().flat_map(|step| step.stages).find(|(stage, _)| *stage == name).map(|(_, file)| *file)
}

impl Step {
    /// The heading of the step's text.
    pub fn title(&self) -> &'static str {
        self.text.lines().next().and_then(|line| line.strip_prefix("# ")).unwrap_or_default()
    }

    pub fn task(&self, id: &str) -> Option<&'static Task> {
        self.tasks.iter().find(|task| task.id == id)
    }

    pub fn scene(&self, id: &str) -> Option<&'static Scene> {
        self.scenes.iter().find(|scene| scene.id == id)
    }
}
