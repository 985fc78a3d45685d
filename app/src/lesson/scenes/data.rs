//! The data of a lesson step's page. The server embeds all of it in the page. After each change, it resends only
//! [`LearnerState`].
//!
//! A *scene* is one tab of a step, with runs to watch. An *opener* is a short run at the start of another scene's
//! tab, which shows the mechanism working. An *extra* is an optional scene. The *stage* is the animated
//! picture of a run, and the *dock* is the panel below it that says what to do next.

use std::collections::{BTreeMap, BTreeSet};

use domain::strategy::Anchor;
use film::{Animation, ListingLine, PictureKind, SceneResult, StageElement, StrategyCost};
use serde::{Deserialize, Serialize};

use super::job_setup::JobStrip;
use crate::stage::run_status::RunStatus;

/// The ending of the id under which the wrong first answer to a question is stored.
pub const MISS_SUFFIX: &str = "-missed";

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct ScenePage {
    pub step: u8,
    pub title: String,
    /// The step's subtitle.
    pub topic: String,
    /// The explanation to read after the runs, as HTML. It includes real-world examples and references.
    pub explanation: String,
    pub scenes: Vec<SceneData>,
    /// The homework that the step offers once it is finished, easiest first.
    pub exercises: Vec<RelatedExercise>,
    /// One link for each of the step's scenes on the short route. Empty unless the learner has come by that route.
    pub shortcuts: Vec<ShortRouteLink>,
    /// The address and the title of each stop of the short route. Empty, like `shortcuts`, outside it.
    pub route_stops: Vec<(String, String)>,
    pub learner: LearnerState,
}

/// How far the learner is on the short route. The finale is its last stop.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct RouteStop {
    pub number: usize,
    pub count: usize,
}

/// Where the short route leads from the scene `from`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ShortRouteLink {
    pub from: String,
    pub stop: RouteStop,
    pub path: String,
    pub title: String,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct RelatedExercise {
    pub path: String,
    pub title: String,
    pub minutes: u8,
}

/// One tab of a lesson step: either a scene with runs to watch, or an activity.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SceneData {
    /// The scene's id (see `course::lesson::Scene`). An activity uses the id of its task.
    pub id: String,
    pub title: String,
    /// Stands on the tab in place of the result. May be empty.
    pub subtitle: String,
    /// The story that leads into the scene, as HTML.
    pub html: String,
    /// The label of the button that injects the fault, if the scene stops for that click and not for a question.
    pub strike_label: Option<String>,
    /// The switch that the scene offers once the learner has seen the job without it.
    pub switch: Option<SceneSwitch>,
    /// The stage marks each line of code that contains one of these as new.
    pub added_code: Vec<String>,
    /// The id of an extra that the conclusion offers, and the label of its button.
    pub follow_up: Option<(String, String)>,
    /// Whether this is a side trip, which does not count for finishing the step.
    pub is_extra: bool,
    /// If this is an opener, the id of the scene or activity whose tab it shares.
    pub opens: Option<String>,
    /// `None` for a tab without a job.
    pub job: Option<JobStrip>,
    /// The lines of a statement as HTML. The prediction asks for the last one.
    pub statement: Vec<String>,
    /// What the learner is asked before the tab's table fills.
    pub guesses: Vec<Question>,
    pub prediction: Option<Question>,
    /// The question at which the scene stops.
    pub key_question: Option<Question>,
    /// The part of the stage that `key_question` is about.
    pub highlighted: Option<StageElement>,
    pub runs: Vec<SceneRunData>,
    /// The conclusion in one sentence, as HTML. Empty for an activity.
    pub headline: String,
    /// The conclusion in full, as HTML.
    pub after: String,
    pub picture: PictureKind,
    pub profile: Option<StrategyIntro>,
    pub activity: Option<Activity>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SceneSwitch {
    pub label: String,
    /// What it changes, as HTML.
    pub html: String,
}

/// Introduces a strategy. Each field is HTML.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct StrategyIntro {
    /// The command that decides who gets the lock.
    pub command: String,
    pub choose: String,
    pub beware: String,
}

/// A task that the learner solves with the lab's controls, on the failure matrix page, in the scenario editor or in a quiz.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub enum Activity {
    /// The puzzle with this id. Its board takes the place of the picture and the dock.
    Puzzle(String),
    /// The learner predicts which strategy survives which fault, and checks it on the failure matrix page.
    Matrix,
    /// The learner writes and runs a scenario.
    Editor {
        example: String,
        strategies: Vec<String>,
    },
    Quiz(Vec<Question>),
    /// The table of trade-offs, as HTML. It has no task.
    Tradeoffs(String),
    /// The recorded tests of two real applications, as HTML. They have no task.
    AppTests(String),
}

/// One run of a scene.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct SceneRunData {
    /// The name of the scenario to run. It may override strategy and guard: `name@strategy+guard`.
    pub script: String,
    pub label: String,
    /// The explanation of this run's result, as HTML. May be empty.
    pub after: String,
    /// What the stage shows while the scene's switches are set to this run. `None` if that is the same as for
    /// the run before it.
    pub opening: Option<Animation>,
}

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Question {
    /// A name that is unique within the step. Answers are stored under it.
    pub id: String,
    pub html: String,
    pub choices: Vec<Choice>,
    /// An explanation that is shown with the right answer, as HTML.
    pub after: String,
    /// A hint as HTML, or in a quiz a link to the scene that has the answer. May be empty.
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
    /// The results of finished runs, by scenario name (`SceneRunData::script`).
    pub results: BTreeMap<String, StoredResult>,
    /// The ids of the step's tasks that are done.
    pub done: BTreeSet<String>,
    /// The ids of the scenes and activities that the learner has completed.
    pub complete: BTreeSet<String>,
    /// The frames that the learner may see so far. Before a run, only its opening frame.
    pub animation: Animation,
    pub run: Option<OpenRun>,
    /// Whether the selected puzzle shows a solution, and not the learner's own moves.
    pub shows_solution: bool,
    /// The code of the scene's test, if it is about one. Each statement has the index of the sync point that it brings about.
    pub statements: Vec<(usize, String)>,
    /// The test that the learner is building. Only in the scene for it.
    pub test: Option<TestForm>,
    /// Hints for the current activity or test. `None` once the task's requirements are met.
    pub hints: Option<Hints>,
    /// The scenario that the learner ran last in the editor.
    pub own: Option<EditorRun>,
    /// The measured costs of each strategy. Empty unless a matrix activity is selected.
    pub costs: Vec<(String, StrategyCost)>,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct StepProgress {
    pub number: u8,
    pub title: String,
    pub is_done: bool,
    /// The number of tasks that are done, without extras.
    pub done: usize,
    pub tasks: usize,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Hints {
    /// Three hints as HTML, from a vague nudge to the exact solution.
    pub texts: [String; 3],
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct StoredResult {
    /// The id of the run that produced the result.
    pub run: String,
    pub result: SceneResult,
}

/// The runs that the page shows.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct OpenRun {
    /// The id of the first run. Forms use it to name all of them.
    pub id: String,
    /// The scenario name of the first run.
    pub script: String,
    /// The id of each run, in the order of the animation's tracks.
    pub runs: Vec<String>,
    pub status: RunStatus,
}

/// The form in which the learner builds a test.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TestForm {
    pub bug: RadioGroup,
    pub strike: RadioGroup,
    pub gap: RadioGroup,
    pub promise: RadioGroup,
    /// The listing of the broken lock.
    pub lines: Vec<ListingLine>,
    /// For each choice of `gap`, the line below it. `None` stands for the end of the listing.
    pub below: Vec<Option<Anchor>>,
    /// The name of the test's first run, which stands for all four choices.
    pub script: String,
    /// The test as a scenario file.
    pub file: String,
}

/// A group of radio buttons.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct RadioGroup {
    /// The name of the form's field.
    pub field: String,
    pub choices: Vec<Choice>,
    pub chosen: String,
}

/// A scenario that the learner wrote.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EditorRun {
    pub script: String,
    pub strategy: String,
    pub state: EditorRunState,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum EditorRunState {
    /// The scenario was loaded from the database, and has not run since the server started.
    NotRun,
    /// The scenario was rejected without being run. Contains the reason.
    Refused(String),
    Running,
    Finished {
        /// The exit status that `aegis run` would return for this scenario.
        exit: u8,
        outcome: String,
        /// For each expectation: its name, the expected and the observed value, and whether it holds.
        checks: Vec<(String, String, String, bool)>,
        /// The id of the stored run.
        run: Option<String>,
    },
}

impl ScenePage {
    pub fn opener_of(&self, id: &str) -> Option<&SceneData> {
        self.scenes.iter().find(|scene| scene.opens.as_deref() == Some(id))
    }

    /// The title of the tab that a scene is on.
    pub fn tab_title<'a>(&'a self, scene: &'a SceneData) -> &'a str {
        &self.scenes.iter().find(|other| Some(&other.id) == scene.opens.as_ref()).unwrap_or(scene).title
    }
}

impl Question {
    /// Whether `values` is a well-formed answer. A question with several right choices takes several values.
    pub fn accepts(&self, values: &[impl AsRef<str>]) -> bool {
        let is_choice = |value: &str| self.choices.iter().any(|choice| choice.value == value);
        let most = if self.right().count() > 1 { self.choices.len() } else { 1 };
        (1..=most).contains(&values.len()) && values.iter().all(|value| is_choice(value.as_ref()))
    }

    /// The name under which a wrong first answer to a quiz question is kept.
    pub fn miss_id(&self) -> String {
        format!("{}{MISS_SUFFIX}", self.id)
    }

    pub fn right(&self) -> impl Iterator<Item = &Choice> {
        self.choices.iter().filter(|choice| choice.right)
    }
}

impl SceneData {
    pub fn puzzle(&self) -> Option<&str> {
        match &self.activity {
            Some(Activity::Puzzle(id)) => Some(id),
            _ => None,
        }
    }

    pub fn quiz(&self) -> &[Question] {
        match &self.activity {
            Some(Activity::Quiz(questions)) => questions,
            _ => &[],
        }
    }

    /// The HTML of the results that fill in once the learner has made the tab's guesses.
    pub fn table(&self) -> Option<&str> {
        match &self.activity {
            Some(Activity::Tradeoffs(html) | Activity::AppTests(html)) => Some(html),
            _ => None,
        }
    }

    /// The key question, if it has no right answer and decides how the scene goes on.
    pub fn decision(&self) -> Option<&Question> {
        self.key_question.as_ref().filter(|question| question.right().next().is_none())
    }

    /// The runs that start together with this one, in a scene with switches.
    pub fn setting_of(&self, script: &str) -> &[SceneRunData] {
        let mut settings = self.runs.chunks(self.picture.runs_per_setting().unwrap_or(usize::MAX));
        settings.find(|runs| runs.iter().any(|run| run.script == script)).unwrap_or_default()
    }

    /// Whether the learner decides what happens on the stage.
    pub fn is_hands_on(&self) -> bool {
        self.puzzle().is_some()
            || self.strike_label.is_some()
            || self.decision().is_some()
            || self.picture == PictureKind::Test
            || self.picture.has_switches()
    }
}

impl LearnerState {
    /// Whether the learner has answered a question, and has chosen nothing wrong.
    pub fn is_right(&self, question: &Question) -> bool {
        let chosen = self.chosen(question);
        !chosen.is_empty() && chosen.iter().all(|choice| choice.right)
    }

    /// Whether the learner's first answer to a quiz question was wrong.
    pub fn has_missed(&self, question: &Question) -> bool {
        self.answers.contains_key(&question.miss_id())
    }

    /// The choices that the learner selected for a question.
    pub fn chosen<'a>(&self, question: &'a Question) -> Vec<&'a Choice> {
        let answer = self.answers.get(&question.id).map_or("", String::as_str);
        question.choices.iter().filter(|choice| answer.split(',').any(|value| value == choice.value)).collect()
    }

    /// How many of a tab's guesses the learner has made.
    pub fn guess_count(&self, scene: &SceneData) -> usize {
        scene.guesses.iter().take_while(|guess| self.answers.contains_key(&guess.id)).count()
    }

    /// Whether any run of the scene has a result. If so, it is too late to make a prediction.
    pub fn has_result(&self, scene: &SceneData) -> bool {
        scene.runs.iter().any(|run| self.results.contains_key(&run.script))
    }

    /// The stored result that the run with this id has produced, and the run's scenario name.
    pub fn result_of(&self, run: &str) -> Option<(&String, &SceneResult)> {
        self.results.iter().find(|(_, stored)| stored.run == run).map(|(script, stored)| (script, &stored.result))
    }

    pub fn is_complete(&self, scene: &SceneData) -> bool {
        self.complete.contains(&scene.id)
    }
}
