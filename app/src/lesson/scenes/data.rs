//! The data of a lesson step's page. The server embeds all of it in the page. After each change, it resends only
//! [`LearnerState`].

use std::collections::{BTreeMap, BTreeSet};

use film::turns::Turn;
use film::{Cost, Detail, Frame, RunResult};
use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ScenePage {
    pub step: u8,
    pub title: String,
    /// The question below the title, as HTML.
    pub question: String,
    /// The step's introduction, as HTML.
    pub intro: String,
    /// The explanation to read after the runs, as HTML. It includes real-world examples and references.
    pub explanation: String,
    pub scenes: Vec<SceneData>,
    pub learned: LearnerState,
}

/// One row of a lesson step's results table: either a scene with runs to watch, or an activity.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SceneData {
    /// The scene's id (see `course::lesson::Scene`). An activity uses the id of its task.
    pub id: String,
    pub title: String,
    /// The description of the scene or activity, as HTML.
    pub html: String,
    pub prediction: Option<Question>,
    /// The scenario name of the run whose outcome the learner predicts. `None` if the prediction covers all runs of the
    /// scene.
    pub predicted_run: Option<String>,
    /// The question that interrupts playback of the scene's first run. Playback resumes once the learner answers it.
    pub key: Option<Question>,
    /// The id of the diagram row to highlight while playback is paused for the `key` question.
    pub look: String,
    pub runs: Vec<RunData>,
    /// The conclusion shown once the scene or activity is complete, as HTML.
    pub after: String,
    pub is_by_hand: bool,
    pub detail: Detail,
    pub activity: Option<Activity>,
}

/// A task that the learner solves on the failure matrix page, in the scenario editor or in a quiz.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Activity {
    /// The learner predicts which strategy survives which fault, and checks it on the failure matrix page.
    Matrix,
    /// The learner writes and runs a scenario.
    Editor {
        example: String,
        strategies: Vec<String>,
    },
    Quiz(Vec<Question>),
}

/// One run of a scene, shown as one cell in the results table.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RunData {
    /// The name of the scenario to run. It may override strategy and guard: `name@strategy+guard`.
    pub stage: String,
    pub label: String,
    /// The explanation of this run's result, as HTML. May be empty.
    pub after: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Question {
    /// A name that is unique within the step. Answers are stored under it.
    pub id: String,
    pub html: String,
    /// Whether several choices can be selected.
    pub several: bool,
    pub choices: Vec<Choice>,
    /// An explanation that is shown with the right answer, as HTML.
    pub after: String,
    /// A hint as HTML. May be empty.
    pub hint: String,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Choice {
    /// The identifier that is submitted and stored when the learner picks this choice.
    pub value: String,
    pub html: String,
    /// Optional extra text. In a prediction, it is shown below the choice. In other questions, it is the feedback for
    /// picking this choice.
    pub note: String,
    pub right: bool,
}

/// The part of the page's data that changes while the learner works.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct LearnerState {
    pub steps: Vec<StepProgress>,
    /// The id of the selected scene or activity.
    pub scene: String,
    /// The learner's answers by the question's id. An answer with several choices is a comma-separated list.
    pub answers: BTreeMap<String, String>,
    /// The results of finished runs, by scenario name (`RunData::stage`).
    pub results: BTreeMap<String, StoredResult>,
    /// The ids of the step's tasks that are done.
    pub done: BTreeSet<String>,
    pub run: Option<OpenRun>,
    /// Hints for the current activity or manually stepped run. `None` once the task's requirements are met.
    pub hints: Option<Hints>,
    /// The scenario that the learner ran last in the editor.
    pub own: Option<OwnRun>,
    /// The measured costs of each strategy. Empty unless a matrix activity is selected.
    pub costs: Vec<(String, Cost)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepProgress {
    pub number: u8,
    pub title: String,
    /// The number of tasks that are done.
    pub done: usize,
    pub tasks: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hints {
    /// Three hints as HTML, from a vague nudge to the exact solution.
    pub texts: [String; 3],
    /// Whether the task can no longer be completed without undoing a move or restarting.
    pub is_too_late: bool,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredResult {
    /// The id of the run that produced the result.
    pub run: String,
    pub result: RunResult,
}

/// The run that the page shows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OpenRun {
    pub id: String,
    pub stage: String,
    /// The snapshots of the run (frames) that the learner is allowed to see so far.
    pub frames: Vec<Frame>,
    pub status: RunStatus,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum RunStatus {
    /// The scenario is still running, so more frames will follow.
    Playing,
    /// The replicas are at gates, and wait for the learner to resume one of them.
    Waiting { turns: Vec<Turn>, can_undo: bool },
    /// Playback stops for a question. The server withholds the remaining frames until the learner answers correctly.
    Stopped,
    /// The run has finished, and its result can be saved.
    Ended,
    /// The run cannot be used to complete the lesson task. Contains the reason.
    Failed(String),
}

/// A scenario that the learner wrote.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct OwnRun {
    pub script: String,
    pub strategy: String,
    pub state: OwnState,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OwnState {
    /// The scenario was loaded from the database, and has not run since the server started.
    NotRun,
    /// The scenario was rejected without being run. Contains the reason.
    Refused(String),
    Runs,
    Over {
        /// The exit status that `aegis run` would return for this scenario.
        exit: u8,
        outcome: String,
        /// For each expectation: its name, the expected and the observed value, and whether it holds.
        checks: Vec<(String, String, String, bool)>,
        /// The id of the stored run.
        run: Option<String>,
    },
}

impl Question {
    /// Whether `values` is a well-formed answer: only known choices, and an allowed number of them.
    pub fn accepts(&self, values: &[impl AsRef<str>]) -> bool {
        let is_choice = |value: &str| self.choices.iter().any(|choice| choice.value == value);
        let most = if self.several { self.choices.len() } else { 1 };
        (1..=most).contains(&values.len()) && values.iter().all(|value| is_choice(value.as_ref()))
    }

    /// Whether the comma-separated `answer` selects exactly the correct choices.
    pub fn is_right(&self, answer: &str) -> bool {
        self.choices.iter().all(|choice| choice.right == answer.split(',').any(|value| value == choice.value))
    }
}

impl StepProgress {
    pub fn is_done(&self) -> bool {
        self.done == self.tasks
    }
}

impl LearnerState {
    /// Whether the learner selected at least one correct choice.
    pub fn is_partly_right(&self, question: &Question) -> bool {
        self.chosen(question).iter().any(|choice| choice.right)
    }

    /// Whether the learner has answered a question correctly.
    pub fn is_right(&self, question: &Question) -> bool {
        self.answers.get(&question.id).is_some_and(|answer| question.is_right(answer))
    }

    /// The choices that the learner selected for a question.
    pub fn chosen<'a>(&self, question: &'a Question) -> Vec<&'a Choice> {
        let answer = self.answers.get(&question.id).map_or("", String::as_str);
        question.choices.iter().filter(|choice| answer.split(',').any(|value| value == choice.value)).collect()
    }

    /// The first run of a scene that has no result yet.
    pub fn next_run<'a>(&self, scene: &'a SceneData) -> Option<&'a RunData> {
        scene.runs.iter().find(|run| !self.results.contains_key(&run.stage))
    }

    /// Whether any run of the scene has a result. If so, it is too late to make a prediction.
    pub fn has_result(&self, scene: &SceneData) -> bool {
        scene.runs.iter().any(|run| self.results.contains_key(&run.stage))
    }

    /// Whether the learner has seen the runs that the scene's prediction asks about.
    pub fn is_prediction_decided(&self, scene: &SceneData) -> bool {
        scene.predicted_run.as_ref().map_or_else(|| self.is_complete(scene), |stage| self.results.contains_key(stage))
    }

    pub fn is_complete(&self, scene: &SceneData) -> bool {
        match scene.activity {
            Some(_) => self.done.contains(&scene.id),
            None => self.next_run(scene).is_none(),
        }
    }
}
