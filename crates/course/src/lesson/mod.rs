//! The guided lesson: the text, tasks and scenarios of each lesson step. Each step has its own folder.
//!
//! A task is checked against what really happened: the event log of the learner's own run, cells of the failure matrix,
//! scenarios that the learner wrote, or quiz answers. The checks are pure functions. They never trust a replica's
//! belief where the store or the sink can be asked, and they ignore findings that the judge marks as uncertain.
//!
//! A task consists of one or more subgoals, called *marks*. The task is done when every mark has been proved, possibly
//! by different runs.
//!
//! | module | what it holds |
//! |---|---|
//! | [`record`] | a run's event log, grouped by attempts, slots and faults |
//! | [`scene`] | a step's scenes: where they stop for a question, and how their runs are summarized |
//! | [`scripts`] | finds the scenario of a run by its name |
//! | [`puzzle`] | the goals that the learner reaches with the lab's controls |
//! | [`lease_choice`] | the nights that run with the lease that the learner chooses in step 5 |
//! | [`learner_test`] | the test that the learner builds in step 7 |
//! | [`tradeoffs`] | the texts of the table that compares the five locks |
//! | [`advice`] | the recommendation at the end of the lesson |
//! | [`times`] | the runs that try the user's own lock times |
//! | [`cost`] | what a strategy costs: grant time, commands, takeover time |
//! | [`minutes`] | how long a learner needs for a text and its clicks |
//! | `step1` … | one step: `text.md`, its tasks, and the scenario files that it opens |
//!
//! To add a step, create its folder, declare its module here, and list it in [`STEPS`].

pub mod advice;
pub mod cost;
#[cfg(test)]
mod film_tests;
pub mod finale;
pub mod learner_test;
pub mod lease_choice;
pub mod minutes;
pub mod puzzle;
pub mod record;
pub mod scene;
pub mod scripts;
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
pub mod times;
pub mod tradeoffs;

pub use cost::cost_of;
pub use record::RunRecord;
pub use scene::Scene;
use serde::{Deserialize, Serialize};

/// All lesson steps, in order.
pub const STEPS: &[LessonStep] =
    &[step1::STEP, step2::STEP, step3::STEP, step4::STEP, step5::STEP, step6::STEP, step7::STEP, step8::STEP];

/// The scenes of the short route, each with its step. The finale follows them.
pub const SHORT_ROUTE: [(u8, &str); 4] = [(1, "two"), (1, "key"), (5, "crash"), (5, "p")];

/// The lesson's glossary, as Markdown.
pub const GLOSSARY: &str = include_str!("../../../../docs/reference/glossary.md");

#[derive(Debug)]
pub struct LessonStep {
    /// Steps are numbered from 1, without gaps. The page's address (`/lesson/{number}`) and stored progress contain the
    /// number.
    pub number: u8,
    /// The step's Markdown, with embedded predictions, tasks and scenarios. `app::lesson::pages` parses it.
    pub text: &'static str,
    /// The step's scenario files, as (name, TOML). The text of any step can refer to a scenario by its name.
    pub scripts: &'static [(&'static str, &'static str)],
    pub tasks: &'static [Task],
    /// The ids of the tasks that finish the step. The others are extras.
    pub required: &'static [&'static str],
    /// The situations that the learner runs in this step. The page also has a tab for each task that needs no run.
    pub scenes: &'static [Scene],
    pub stage: &'static [StageOption],
}

/// A step can hide what a later one introduces, and mark what it is about.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StageOption {
    /// Leaves out the owner token, and the text of the last command.
    HideLockDetails,
    MarkCriticalSection,
}

#[derive(Debug)]
pub struct Task {
    /// The letter that identifies the task within its lesson step.
    pub id: &'static str,
    /// The id of the tab on which the learner does this task, if that is an activity.
    pub tab: &'static str,
    /// The names of the task's subgoals. The learner must reach each subgoal once. The names are stored with the
    /// learner's progress.
    pub marks: &'static [&'static str],
    /// The hint ids that [`Task::check`] may return for an unfinished task. The step's Markdown has a text for each
    /// hint that requires action from the learner.
    pub hints: &'static [&'static str],
    pub check: Check,
}

/// A task's check function. The variant determines which data the function receives.
#[derive(Clone, Copy, Debug)]
pub enum Check {
    /// A mark is reached when the runs of a scene that names it have ended as the scene's text says.
    Scenes,
    /// Checks the two runs of the test that the learner has built: first under the broken lock, then under the other.
    LearnerTest(fn(&RunRecord, &RunRecord) -> Evaluation),
    /// Done when the learner has solved the [`puzzle`] with this id.
    Puzzle(&'static str),
    /// Checks the cells of the failure matrix that the learner predicted or measured.
    Matrix(fn(&[MatrixAnswer]) -> Evaluation),
    /// Checks the runs of scenarios that the learner wrote.
    OwnRuns(fn(&[ScenarioRun]) -> Evaluation),
    /// Checks the number of correct answers in the step's quiz.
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
    pub replicas: usize,
    /// Whether a fault began while a replica held the lock, according to the store.
    #[serde(rename = "hit")]
    pub is_holder_hit: bool,
    /// Whether the scenario has a `chaos` step, which generates random actions and faults from a seed.
    #[serde(rename = "chaos")]
    pub has_chaos: bool,
    /// Whether all faults of its `chaos` steps came while nobody held the lock.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_chaos_idle: bool,
    /// The verdict's counts, formatted as text. Used to check whether two runs had the same result.
    pub figures: String,
    /// Whether the run was made on the command line and imported as a file.
    #[serde(rename = "imported")]
    pub is_imported: bool,
    pub run: String,
    /// The sequence number of the run's last event.
    pub event: u64,
}

/// The learner's prediction and the measured result for one fault under one strategy. It comes from the failure matrix,
/// or from replaying a recorded run under several strategies.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct MatrixAnswer {
    /// Identifies what was run: the name of a fault in the failure matrix, or the recorded run that was replayed.
    pub script: String,
    pub strategy: String,
    /// The name of the check that the bank applies to each payment, such as `unique-slot`, or `none`.
    pub guard: String,
    /// Whether the strategy withstood the fault. `None` if it was not measured, or if the run was inconclusive.
    pub covered: Option<bool>,
    /// Whether the learner predicted the result before measuring it.
    pub predicted_first: bool,
}

/// The result of checking a task.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Evaluation {
    pub proved: Vec<Proof>,
    /// The id of a hint about the task's first unmet condition, from [`Task::hints`]. `None` if nothing is missing.
    pub hint: Option<&'static str>,
}

/// Evidence that the learner has reached one subgoal of a task. `mark` is the subgoal's name.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Proof {
    pub mark: &'static str,
    /// The sequence number of the event at which the subgoal was reached, or 0 if the task is not checked against a
    /// log.
    pub event: u64,
    /// The id of the run that contains the event. Set only by checks that examine several runs.
    pub run: Option<String>,
}

impl Proof {
    fn new(mark: &'static str, event: u64) -> Proof {
        Proof { mark, event, run: None }
    }
}

impl Evaluation {
    /// Returns an evaluation in which no subgoal is reached. `hint` is the id of the hint to show to the learner.
    fn hint(hint: &'static str) -> Evaluation {
        Evaluation { proved: Vec::new(), hint: Some(hint) }
    }

    /// Returns an evaluation that records the subgoal `mark` as reached at `event`.
    fn proves(mark: &'static str, event: u64) -> Evaluation {
        Evaluation { proved: vec![Proof::new(mark, event)], hint: None }
    }
}

/// The subgoal name for tasks that have a single subgoal.
const DONE: &str = "done";
const DONE_ONLY: &[&str] = &[DONE];

pub fn step(number: u8) -> Option<&'static LessonStep> {
    STEPS.iter().find(|step| step.number == number)
}

impl Task {
    /// A task that is done when the learner has seen scenes that prove these marks.
    const fn of_scenes(id: &'static str, marks: &'static [&'static str]) -> Task {
        Task { id, tab: id, marks, hints: &[], check: Check::Scenes }
    }

    const fn of_puzzle(id: &'static str, puzzle: &'static str) -> Task {
        Task { id, tab: id, marks: DONE_ONLY, hints: &[], check: Check::Puzzle(puzzle) }
    }

    const fn of_check(id: &'static str, marks: &'static [&'static str], check: Check) -> Task {
        Task { id, tab: id, marks, hints: &[], check }
    }

    const fn with_hints(self, hints: &'static [&'static str]) -> Task {
        Task { hints, ..self }
    }

    const fn on_tab(self, tab: &'static str) -> Task {
        Task { tab, ..self }
    }
}

impl LessonStep {
    /// Returns the first heading of the lesson step's Markdown.
    pub fn title(&self) -> &'static str {
        self.text.lines().next().and_then(|line| line.strip_prefix("# ")).unwrap_or_default()
    }

    /// With a proof of this mark, the step counts as finished whichever of its tasks are done.
    pub fn finished_mark(&self) -> String {
        format!("{}/finished", self.number)
    }

    pub fn task(&self, id: &str) -> Option<&'static Task> {
        self.tasks.iter().find(|task| task.id == id)
    }

    /// The task of the activity on this tab.
    pub fn task_of_tab(&self, tab: &str) -> Option<&'static Task> {
        self.tasks.iter().find(|task| task.tab == tab)
    }

    /// Whether a scene or activity is a side trip, which does not count for finishing the step.
    pub fn is_extra(&self, id: &str) -> bool {
        match self.scene(id) {
            Some(scene) => !scene.marks().any(|(task, _)| self.required.contains(&task)),
            None => self.task_of_tab(id).is_some_and(|task| !self.required.contains(&task.id)),
        }
    }

    pub fn scene(&self, id: &str) -> Option<&'static Scene> {
        self.scenes.iter().find(|scene| scene.id == id)
    }
}
