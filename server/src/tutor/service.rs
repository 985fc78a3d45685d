//! Loads the data of the lesson's pages. Stores the learner's answers.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use app::homework::HomeworkProgress;
use app::lesson::pages::certificate::CertificateData;
use app::lesson::pages::{Lesson, LessonProgress, StepText, app_tests};
use app::lesson::scenes::data::{Activity, EditorRun, LearnerState, RouteStop, SceneData, ScenePage};
use app::ui::import::Imported;
use chrono::Utc;
use course::lesson::{Check, LessonStep};
use engine::error::LabError;
use engine::lab::Lab;
use engine::run::ActionError;
use film::StrategyCost;
use parking_lot::Mutex;
use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::json;
use tokio::sync::{Semaphore, watch as signal};
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::progress::{self, ProgressFile};
use super::run_queue::RunQueue;
use crate::application::recorded;
use crate::control::Control;
use crate::control::archive::{RunArchive, RunArchiveError};
use crate::control::lesson::AnswerRow;
use crate::live::{OpenError, Sessions};

/// Runs that the lesson starts get a tag with this prefix.
pub(super) const LESSON: &str = "lesson";
const ROUTE_KEY: &str = "lesson/route";

#[derive(Debug, thiserror::Error)]
pub enum TutorError {
    #[error("There is no such step.")]
    NoStep,
    /// The request is invalid. Contains the message for the learner.
    #[error("{0}")]
    Bad(String),
    #[error("This lesson step has no run to continue. Start a run first.")]
    NoRun,
    #[error("Answer the question first, then press “See what happens”.")]
    OpenQuestion,
    #[error(transparent)]
    Act(#[from] ActionError),
    #[error(transparent)]
    Open(#[from] OpenError),
    #[error(transparent)]
    Lab(#[from] LabError),
    #[error(transparent)]
    RunArchive(#[from] RunArchiveError),
}

#[derive(Clone)]
pub struct Tutor(pub(super) Arc<TutorState>);

pub(super) struct TutorState {
    pub(super) lab: Arc<Lab>,
    pub(super) archive: RunArchive,
    pub(super) sessions: Arc<Sessions>,
    pub(super) run_queue: Arc<RunQueue>,
    /// Incremented whenever any learner's lesson page needs a refresh.
    change_counter: signal::Sender<u64>,
    /// The scenario that each learner last submitted in the editor.
    pub(super) editor_runs: Mutex<BTreeMap<String, EditorRun>>,
    /// The cancellation token of each learner's running scenario.
    pub(super) editor_cancel_tokens: Mutex<BTreeMap<String, CancellationToken>>,
    /// Caches the latencies and command counts measured in each run, keyed by run id.
    pub(super) costs: Mutex<BTreeMap<String, StrategyCost>>,
    /// Serializes read-modify-write updates of the stored run results.
    pub(super) results_update_lock: tokio::sync::Mutex<()>,
    /// Limits how many scenarios run at the same time.
    pub(super) editor_permits: Semaphore,
    /// Cancelled when the server shuts down.
    pub(super) shutdown: CancellationToken,
    pub(super) tasks: TaskTracker,
}

impl Tutor {
    pub fn new(lab: Arc<Lab>, archive: RunArchive, sessions: Arc<Sessions>) -> Tutor {
        Tutor(Arc::new(TutorState {
            lab,
            archive,
            run_queue: Arc::new(RunQueue::new(sessions.clone())),
            sessions,
            change_counter: signal::Sender::new(0),
            editor_runs: Mutex::default(),
            editor_cancel_tokens: Mutex::default(),
            costs: Mutex::default(),
            results_update_lock: tokio::sync::Mutex::default(),
            editor_permits: Semaphore::new(super::own_scenario::MAX_RUNNING),
            shutdown: CancellationToken::new(),
            tasks: TaskTracker::new(),
        }))
    }

    /// Stops all scenarios of learners, and waits until they have ended. Called when the server shuts down.
    pub async fn close(&self) {
        self.0.shutdown.cancel();
        self.0.tasks.close();
        self.0.tasks.wait().await;
    }

    /// Notifies when any lesson page may have changed.
    pub fn changes(&self) -> signal::Receiver<u64> {
        self.0.change_counter.subscribe()
    }

    /// Loads the learner's answers, and the references to log events that prove progress on lesson tasks.
    pub async fn lesson_progress(&self, learner: &str) -> Result<LessonProgress, LabError> {
        progress::lesson_progress(&*Control::of(&self.0.lab).await?, learner).await
    }

    /// Where the learner is on the short route. `None` once they have opened a step outside it.
    pub async fn route_stop(&self, learner: &str) -> Result<Option<RouteStop>, LabError> {
        self.stored(learner, ROUTE_KEY).await
    }

    pub async fn set_route_stop(&self, learner: &str, stop: Option<RouteStop>) -> Result<(), LabError> {
        if self.route_stop(learner).await? == stop {
            return Ok(());
        }
        self.store(learner, ROUTE_KEY, &stop).await
    }

    pub async fn page(&self, learner: &str, step: &'static LessonStep) -> Result<ScenePage, TutorError> {
        let learner_state = self.learner_state(learner, step).await?;
        let mut page = ScenePage { learner: learner_state, ..text(step)?.page.clone() };
        for scene in &mut page.scenes {
            match &mut scene.activity {
                Some(Activity::Tradeoffs(html)) => *html = super::tradeoffs::html(),
                Some(Activity::AppTests(html)) => *html = app_tests::html(recorded::find),
                _ => {}
            }
        }
        Ok(page)
    }

    /// Loads the learner's answers, results and completed tasks for one lesson step.
    pub(super) async fn step_progress(&self, learner: &str, step: &LessonStep) -> Result<LearnerState, TutorError> {
        let lesson_progress = self.lesson_progress(learner).await?;
        let results: progress::Results = self.stored(learner, &progress::results_key(step.number)).await?;
        let prefix = format!("{}/", step.number);
        let answers = lesson_progress.answers.iter();
        let answers = answers.filter_map(|(id, answer)| Some((id.strip_prefix(&prefix)?.to_owned(), answer.clone())));
        let done =
            step.tasks.iter().filter(|task| lesson_progress.is_done(step.number, task)).map(|task| task.id.to_owned());
        let complete =
            text(step)?.page.scenes.iter().filter(|scene| is_complete(step, scene, &lesson_progress, &results));
        Ok(LearnerState {
            steps: lesson_progress.steps(),
            complete: complete.map(|scene| scene.id.clone()).collect(),
            answers: answers.collect(),
            results,
            done: done.collect(),
            ..LearnerState::default()
        })
    }

    /// Loads the learner's proofs of completed tasks, and checks which of the runs that they cite still exist.
    pub async fn proved(&self, learner: &str) -> Result<CertificateData, TutorError> {
        let lesson_progress = self.lesson_progress(learner).await?;
        let control = Control::of(&self.0.lab).await?;
        let mut existing_runs = BTreeSet::new();
        let runs: BTreeSet<&String> =
            lesson_progress.proofs.values().map(|proof| &proof.run).filter(|run| !run.is_empty()).collect();
        for run in runs {
            let is_live = self.0.sessions.get(run).is_some_and(|live| live.owner() == learner);
            if is_live || control.load_run(run).await?.is_some() {
                existing_runs.insert(run.clone());
            }
        }
        Ok(CertificateData {
            progress: lesson_progress,
            existing_runs,
            homework: HomeworkProgress::default(),
            at_ms: Utc::now().timestamp_millis(),
        })
    }

    /// Stores the learner's answer to a question.
    pub async fn answer(&self, learner: &str, step: &LessonStep, id: &str, values: &[&str]) -> Result<(), TutorError> {
        let text = text(step)?;
        let answer = values.join(",");
        let question = text.questions().find(|question| question.id == id);
        let question = question.ok_or_else(|| {
            bad_request("The server does not know this question. The page may be outdated, so reload it.")
        })?;
        if !question.accepts(values) {
            return Err(bad_request("Choose one of the answers first."));
        }
        let state = self.step_progress(learner, step).await?;
        let is_late =
            text.page.scenes.iter().any(|scene| scene.prediction.as_ref() == Some(question) && state.has_result(scene));
        if is_late && state.answers.contains_key(id) {
            return Err(bad_request(
                "The measured result is already shown, so the prediction cannot be changed any more.",
            ));
        }
        let is_first_in_quiz = text.quiz().any(|other| other == question) && !state.answers.contains_key(id);
        if is_first_in_quiz && !question.right().any(|choice| choice.value == answer) {
            self.save_answer(learner, step, &question.miss_id(), answer.clone(), is_late).await?;
        }
        self.save_answer(learner, step, id, answer, is_late).await
    }

    async fn save_answer(
        &self,
        learner: &str,
        step: &LessonStep,
        id: &str,
        answer: String,
        late: bool,
    ) -> Result<(), TutorError> {
        let question = format!("{}/{id}", step.number);
        let row = AnswerRow { question, answer, late, said_at: Utc::now() };
        Ok(Control::of(&self.0.lab).await?.save_answer(learner, &row).await?)
    }

    /// Runs a scenario that the learner wrote. Fails unless the lesson step has a scenario editor.
    pub fn run_own(&self, learner: &str, step: &LessonStep, script: &str, strategy: &str) -> Result<(), TutorError> {
        match text(step)?.page.scenes.iter().any(|scene| matches!(scene.activity, Some(Activity::Editor { .. }))) {
            true => self.start_editor_run(learner, script, strategy),
            false => Err(TutorError::Bad("This step has no editor for scenarios. Step 7 has one.".to_owned())),
        }
    }

    pub async fn export(&self, learner: &str) -> Result<ProgressFile, TutorError> {
        Ok(ProgressFile::of(&*Control::of(&self.0.lab).await?, learner).await?)
    }

    /// Imports a progress file completely, or not at all.
    pub async fn import(&self, learner: &str, file: &[u8]) -> Result<Imported, TutorError> {
        let bytes = file.to_vec();
        let parsing = tokio::task::spawn_blocking(move || ProgressFile::read(&bytes));
        let parsed = parsing.await.map_err(|error| LabError::Lab(error.to_string()))?;
        let file = parsed.map_err(|error| TutorError::Bad(error.to_string()))?;
        let imported = file.add(&*Control::of(&self.0.lab).await?, learner).await?;
        self.0.changed();
        Ok(imported)
    }

    pub(crate) async fn stored<T: DeserializeOwned + Default>(&self, learner: &str, key: &str) -> Result<T, LabError> {
        Control::of(&self.0.lab).await?.lesson_value(learner, key).await
    }

    pub(crate) async fn store(&self, learner: &str, key: &str, value: &impl Serialize) -> Result<(), LabError> {
        Control::of(&self.0.lab).await?.set_progress(learner, key, &json!(value)).await
    }
}

/// A scene is complete once all its marks are proved, unless a switch still offers another run. One without goals is
/// also complete if each of its runs has a result, and it has nothing left to prove for finishing the step.
fn is_complete(step: &LessonStep, scene: &SceneData, progress: &LessonProgress, results: &progress::Results) -> bool {
    let Some(rules) = step.scene(&scene.id) else {
        return step.task_of_tab(&scene.id).is_some_and(|task| progress.is_done(step.number, task));
    };

    let has_proof = |(task, mark)| progress.proof(step.number, task, mark).is_some();
    let has_all_marks = rules.marks().next().is_some() && rules.marks().all(has_proof);
    if !rules.goals.is_empty() {
        return has_all_marks;
    }
    if has_all_marks && !scene.picture.has_switches() {
        return true;
    }

    let is_proved = rules.marks().filter(|(task, _)| step.required.contains(task)).all(|(task, mark)| {
        // The learner's test has results even if it has caught nothing.
        let is_test = step.task(task).is_some_and(|task| matches!(task.check, Check::LearnerTest(_)));
        has_proof((task, mark)) || (progress.is_step_done(step) && !is_test)
    });
    is_proved && scene.runs.iter().all(|run| results.contains_key(&run.script))
}

impl TutorState {
    pub(super) fn changed(&self) {
        self.change_counter.send_modify(|n| *n += 1);
    }

    pub(super) fn update_editor_run(&self, learner: &str, run: EditorRun) {
        self.editor_runs.lock().insert(learner.to_owned(), run);
        self.changed();
    }
}

pub(crate) fn text(step: &LessonStep) -> Result<&'static StepText, TutorError> {
    let invalid =
        |problems: &[String]| ActionError::Lab(format!("the lesson's text is invalid: {}", problems.join("; ")));
    Lesson::get().map_err(invalid)?.steps.get(&step.number).ok_or(TutorError::NoStep)
}

pub(crate) fn bad_request(reason: &str) -> TutorError {
    TutorError::Bad(reason.to_owned())
}
