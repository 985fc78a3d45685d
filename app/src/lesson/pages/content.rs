//! The parsed texts of the lesson. They are parsed once, when a page first needs them.
//!
//! Tests check that every text parses. If parsing fails anyway, the page shows an error instead of partial content.
//!
//! A *sync point* is a moment that each run of a scene reaches, such as A getting the lock. Runs that play side by side
//! advance from one sync point to the next, and each sync point has a caption.

use std::collections::BTreeMap;
use std::sync::LazyLock;

use course::lesson::scene::ExpectedEnding;
use course::lesson::{GLOSSARY, STEPS};
use film::SyncPoint;

use super::{job_setups, read};
use crate::lesson::scenes::data::{Question, SceneData, ScenePage};
use crate::ui::markup::MatrixClaim;

/// The texts of all steps, and the glossary.
#[derive(Debug)]
pub struct Lesson {
    /// The steps' texts, by the step's number.
    pub steps: BTreeMap<u8, StepText>,
    /// The terms in the order of the glossary.
    pub terms: Vec<Term>,
}

#[derive(Clone, Debug)]
pub struct Term {
    pub word: String,
    /// What commands and files call it, if that differs.
    pub other_name: Option<String>,
    /// The term's definition, as HTML.
    pub html: String,
}

/// The parsed text of one lesson step.
#[derive(Debug, Default)]
pub struct StepText {
    /// The step's page, without the learner's progress.
    pub page: ScenePage,
    pub tasks: Vec<TaskText>,
    /// The sync points of each scene, by the scene's id. Those that follow a decision are under its `branch_id`.
    pub sync_points: BTreeMap<String, Vec<SyncPoint>>,
    /// The caption at which a scene with one run stops for its key question, by the scene's id.
    pub stop_captions: BTreeMap<String, String>,
    /// How each run must end, by its scenario name.
    pub endings: BTreeMap<String, ExpectedEnding>,
    /// The text's claims about which strategy covers which fault.
    pub claims: Vec<MatrixClaim>,
}

#[derive(Clone, Debug, Default)]
pub struct TaskText {
    /// The task's letter, which matches the id of its `course::lesson::Task`.
    pub id: String,
    pub title: String,
    /// The hints for each situation that the learner can be in. The key is the situation's name, which the task's check
    /// returns. Each entry has three hints, from vague to specific. The key `*` is the fallback.
    pub hints: BTreeMap<String, [String; 3]>,
    /// The description of each subgoal of the task, by the subgoal's name.
    pub marks: BTreeMap<String, String>,
}

static PARSED_LESSON: LazyLock<Result<Lesson, Vec<String>>> = LazyLock::new(|| {
    let mut problems = Vec::new();
    let (terms, new_problems) = read::glossary(GLOSSARY);
    problems.extend(new_problems.into_iter().map(|problem| format!("glossary.md: {problem}")));
    let term_words: Vec<String> = terms.iter().map(|term| term.word.clone()).collect();
    let mut steps = BTreeMap::new();
    for step in STEPS {
        let (text, new_problems) = read::step(step, step.text, &term_words);
        problems.extend(new_problems.into_iter().map(|problem| format!("step{}/text.md: {problem}", step.number)));
        steps.insert(step.number, text);
    }
    job_setups::fill(&mut steps);
    if problems.is_empty() { Ok(Lesson { steps, terms }) } else { Err(problems) }
});

/// Names what follows one answer to a scene's decision.
pub(super) fn branch_id(scene: &str, answer: &str) -> String {
    format!("{scene}/{answer}")
}

impl Lesson {
    /// Returns the parsed lesson, or the list of parse errors.
    pub fn get() -> Result<&'static Lesson, &'static [String]> {
        PARSED_LESSON.as_ref().map_err(Vec::as_slice)
    }

    pub fn step(number: u8) -> Option<&'static StepText> {
        Lesson::get().ok()?.steps.get(&number)
    }

    pub fn terms() -> &'static [Term] {
        Lesson::get().map_or(&[], |lesson| &lesson.terms)
    }
}

impl StepText {
    pub fn task(&self, id: &str) -> Option<&TaskText> {
        self.tasks.iter().find(|task| task.id == id)
    }

    pub fn scene(&self, id: &str) -> Option<&SceneData> {
        self.page.scenes.iter().find(|scene| scene.id == id)
    }

    /// Finds the lesson scene that runs a scenario. `script` is the scenario's name.
    pub fn scene_of(&self, script: &str) -> Option<&SceneData> {
        self.page.scenes.iter().find(|scene| scene.runs.iter().any(|run| run.script == script))
    }

    /// The sync points of a scene whose first open run has the scenario `script`. If a setting of the switches has a single
    /// run, the sync points that name another run are left out.
    pub fn sync_points_of(&self, scene: &str, script: &str) -> Vec<SyncPoint> {
        let sync_points = self.sync_points.get(scene).cloned().unwrap_or_default();
        let Some(scene) = self.scene(scene).filter(|scene| scene.picture.runs_per_setting() == Some(1)) else {
            return sync_points;
        };
        let index = scene.runs.iter().position(|run| run.script == script);
        let matching = sync_points.into_iter().filter(|sync_point| sync_point.run.is_none() || sync_point.run == index);
        matching.map(|sync_point| SyncPoint { run: None, ..sync_point }).collect()
    }

    /// The sync points of a scene with a decision. Without an answer, it goes on as after the first choice.
    pub fn sync_points_after(&self, scene: &SceneData, answer: Option<&str>) -> Vec<SyncPoint> {
        let first_choice = scene.decision().and_then(|decision| decision.choices.first());
        let answer = answer.or(first_choice.map(|choice| &*choice.value)).unwrap_or_default();
        let of = |id: &str| self.sync_points.get(id).cloned().unwrap_or_default();

        let mut sync_points = of(&scene.id);
        let last = sync_points.pop();
        sync_points.extend(of(&branch_id(&scene.id, answer)).into_iter().chain(last));
        sync_points
    }

    /// All predictions, key questions, guesses and quiz questions.
    pub fn questions(&self) -> impl Iterator<Item = &Question> {
        let scenes = self.page.scenes.iter();
        let questions =
            scenes.flat_map(|scene| scene.prediction.iter().chain(&scene.key_question).chain(&scene.guesses));
        questions.chain(self.quiz())
    }

    pub fn quiz(&self) -> impl Iterator<Item = &Question> {
        self.page.scenes.iter().flat_map(SceneData::quiz)
    }
}

impl TaskText {
    pub fn hints(&self, key: &str) -> Option<&[String; 3]> {
        self.hints.get(key).or_else(|| self.hints.get("*"))
    }
}
