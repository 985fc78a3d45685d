//! Tracks which scene and runs a lesson page shows, and saves their results. A task is completed once the event log
//! shows that its goal was reached, the learner has passed the scene's question, and playback has ended.
//!
//! A *script* is the name of one of the lesson's scenarios. In a scene with switches, a *setting* is one position of
//! those switches, and has its own runs.

use app::lesson::scenes::data::{LearnerState, OpenRun, SceneData, SceneRunData, StoredResult};
use app::stage::run_status::RunStatus;
use course::lesson::learner_test::LearnerTest;
use course::lesson::{LessonStep, scripts};
use domain::event::RunKind;
use engine::error::LabError;
use engine::run::log::new_run_id;
use film::PictureKind;
use scenario::Scenario;
use serde::{Deserialize, Serialize};

use super::playback::{CLOSED_EARLY_MESSAGE, Playback, Recording};
use super::progress::{self, Results};
use super::run_queue::{RunMode, RunRequest};
use super::service::{LESSON, Tutor, TutorError, bad_request, text};
use super::{learner_test, tasks};
use crate::control::archive::RunArchiveError;
use crate::live::SessionLabel;

/// What the learner has selected in a lesson step. Persisted, so that it survives a page reload.
#[derive(Debug, Default, Serialize, Deserialize)]
struct SceneSelection {
    scene: String,
    /// The runs that the learner opened last. The page shows them only if they belong to the selected `scene`.
    opened: Option<SceneRuns>,
}

/// The runs that the learner has opened in a scene.
#[derive(Clone, Debug, Serialize, Deserialize)]
struct SceneRuns {
    scene: String,
    /// Never empty, except that a test without runs shows its form.
    runs: Vec<SceneRun>,
    state: SceneRunsState,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum SceneRunsState {
    /// The scene stops at its question.
    BeforeQuestion,
    /// The runs play to their end, because no question holds them back.
    Free,
    /// The runs are stored results.
    Replay,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct SceneRun {
    id: String,
    script: String,
}

impl SceneRun {
    fn request(&self, place: &str, scenario: Scenario) -> RunRequest {
        let tag = RunKind::Lesson.tag(format!("{place}/{}", self.script));
        let title = format!("Lesson {place}: {}", scenario.title);
        RunRequest { label: SessionLabel { id: self.id.clone(), tag, title }, scenario }
    }
}

impl Tutor {
    /// Loads the learner's state in a lesson step: the results, the selected scene, and that scene's runs or activity.
    pub async fn learner_state(&self, learner: &str, step: &'static LessonStep) -> Result<LearnerState, TutorError> {
        let text = text(step)?;
        let mut learner_state = self.step_progress(learner, step).await?;
        let selection = self.selection(learner, step).await?;
        let required_scenes = || text.page.scenes.iter().filter(|scene| !scene.is_extra);
        let scene =
            text.scene(&selection.scene).or_else(|| required_scenes().find(|scene| !learner_state.is_complete(scene)));
        let scene = scene.or(required_scenes().next_back()).ok_or(TutorError::NoStep)?;
        learner_state.scene.clone_from(&scene.id);
        if let Some(activity) = &scene.activity {
            return self.with_activity(learner, step, activity, learner_state).await;
        }
        if scene.picture == PictureKind::Test {
            learner_state.test = Some(learner_test::form(&self.learner_test(learner).await?));
        }
        let opened = selection.opened.filter(|opened| opened.scene == scene.id);
        let opened = opened.or_else(|| stored_runs(scene, &learner_state));
        let Some(opened) = opened.filter(|opened| !opened.runs.is_empty()) else {
            let opening = self.playback_before_start(learner, step, scene).await?;
            learner_state.animation = opening.visible(false).0;
            learner_state.animation.end_at(0);
            learner_state.statements = opening.statements();
            return Ok(learner_state);
        };
        // A run that has counted is not checked again, because its script may have changed since.
        let are_results_stored = opened.runs.iter().all(|run| learner_state.result_of(&run.id).is_some());
        let opened = if are_results_stored { SceneRuns { state: SceneRunsState::Replay, ..opened } } else { opened };
        let playback = self.playback(learner, step, &opened).await?;
        if opened.state == SceneRunsState::Replay && playback.runs.iter().all(|run| run.status == RunStatus::Ended) {
            // The page shows what the log says, even if the stored result says less.
            for (run, result) in opened.runs.iter().zip(playback.results()) {
                learner_state.results.entry(run.script.clone()).and_modify(|stored| stored.result = result);
            }
        }
        learner_state.statements = playback.statements();
        let must_stop = opened.state == SceneRunsState::BeforeQuestion;
        let (animation, status) = playback.visible(must_stop);
        learner_state.animation = animation;
        if scene.picture == PictureKind::Test {
            // The learner may have changed their choices since this test ran.
            learner_state.test = playback.learner_test.as_ref().map(learner_test::form).or(learner_state.test);
            learner_state.hints =
                playback.evaluations().first().and_then(|(task, evaluation)| tasks::hints(text, task, evaluation));
        }
        let SceneRun { id, script } = opened.runs[0].clone();
        learner_state.run =
            Some(OpenRun { id, script, runs: opened.runs.into_iter().map(|run| run.id).collect(), status });
        Ok(learner_state)
    }

    /// Selects the scene that the lesson page shows. The last runs that the learner started are remembered, and
    /// reappear if the learner returns to their scene.
    pub async fn select(&self, learner: &str, step: &LessonStep, scene: &str) -> Result<(), TutorError> {
        text(step)?
            .scene(scene)
            .ok_or_else(|| bad_request("This lesson step has no such scene. Choose one of its tabs."))?;
        let opened = self.selection(learner, step).await?.opened;
        let opened = opened.filter(|opened| opened.state != SceneRunsState::Replay);
        Ok(self.store(learner, &selection_key(step), &SceneSelection { scene: scene.to_owned(), opened }).await?)
    }

    /// Starts and selects the runs of the scene that has the scenario `script`. With switches, these are only the runs of its setting.
    pub async fn open(&self, learner: &str, step: &'static LessonStep, script: &str) -> Result<(), TutorError> {
        let scene = text(step)?
            .scene_of(script)
            // The runs of a test are named after the learner's choices.
            .or_else(|| LearnerTest::of_script(script).and(learner_test::test_scene(step).ok()))
            .ok_or_else(|| bad_request("This lesson step has no such scenario. Reload the page."))?;

        let with_scenario = |script: String| scripts::find(&script).map(|scenario| (script, scenario));
        let names = if scene.picture.has_switches() {
            scene.setting_of(script).iter().map(|run| run.script.clone()).collect()
        } else {
            self.initial_scripts(learner, scene).await?
        };
        let scripts = names.into_iter().map(with_scenario).collect::<Option<_>>();
        let runs = self.start(learner, &step.number.to_string(), scripts.ok_or(TutorError::NoRun)?).await?;
        let progress = self.step_progress(learner, step).await?;
        let has_question =
            scene.strike_label.is_some() || scene.key_question.as_ref().is_some_and(|key| !progress.is_right(key));
        let state = if has_question { SceneRunsState::BeforeQuestion } else { SceneRunsState::Free };
        self.select_runs(learner, step, SceneRuns { scene: scene.id.clone(), runs, state }).await
    }

    /// Puts a run of each scenario into the queue. `place` is the step's number.
    async fn start(
        &self,
        learner: &str,
        place: &str,
        scripts: Vec<(String, Scenario)>,
    ) -> Result<Vec<SceneRun>, TutorError> {
        let new_run = |(script, scenario)| {
            let run = SceneRun { id: new_run_id(), script };
            (run.request(place, scenario), run)
        };
        let (requests, runs) = scripts.into_iter().map(new_run).unzip();
        // A puzzle that the learner has just left may still have a request under way. These runs would end its session
        // in the middle of a move, or it would open a session after them, and so end them.
        let _guard = self.0.run_queue.lock_learner(learner).await;
        self.0.tasks.spawn(self.0.run_queue.join(learner, RunMode::Script, requests, self.0.shutdown.child_token())?);
        Ok(runs)
    }

    /// Selects a scene, and hides its runs.
    pub(super) async fn clear(&self, learner: &str, step: &LessonStep, scene: &str) -> Result<(), TutorError> {
        self.select_runs(
            learner,
            step,
            SceneRuns { scene: scene.to_owned(), runs: Vec::new(), state: SceneRunsState::Replay },
        )
        .await
    }

    /// Replays the run that produced one of the learner's saved results.
    pub async fn watch_again(&self, learner: &str, step: &LessonStep, script: &str) -> Result<(), TutorError> {
        let no_result = || bad_request("This scenario has no result to replay yet. Run it first.");
        let results = self.step_progress(learner, step).await?.results;
        let scene = text(step)?.scene_of(script).ok_or_else(no_result)?;
        let scripts = match scene.picture {
            PictureKind::Lease => scene.setting_of(script).iter().map(|run| run.script.as_str()).collect(),
            _ => vec![script],
        };
        let stored_run =
            |script: &str| Some(SceneRun { id: results.get(script)?.run.clone(), script: script.to_owned() });
        let runs = scripts.into_iter().map(stored_run).collect::<Option<_>>().ok_or_else(no_result)?;
        self.select_runs(learner, step, SceneRuns { scene: scene.id.clone(), runs, state: SceneRunsState::Replay })
            .await
    }

    /// Goes on after the scene's question. Fails unless the learner has answered it correctly, or has made its decision.
    pub async fn resume(&self, learner: &str, step: &'static LessonStep, run: &str) -> Result<(), TutorError> {
        let opened = self.selected_runs(learner, step, run).await?;
        let progress = self.step_progress(learner, step).await?;
        let scene = text(step)?.scene(&opened.scene).ok_or(TutorError::NoRun)?;
        let may_go_on = match scene.decision() {
            Some(decision) => progress.answers.contains_key(&decision.id),
            None => scene.key_question.iter().all(|key| progress.is_right(key)),
        };
        if !may_go_on {
            return Err(TutorError::OpenQuestion);
        }

        self.skip_question(learner, step, run).await
    }

    /// Goes on after the scene's question, whatever its answer.
    pub async fn skip_question(&self, learner: &str, step: &'static LessonStep, run: &str) -> Result<(), TutorError> {
        let opened = self.selected_runs(learner, step, run).await?;
        if opened.state != SceneRunsState::BeforeQuestion {
            return Ok(());
        }
        self.select_runs(learner, step, SceneRuns { state: SceneRunsState::Free, ..opened }).await
    }

    /// Called when the learner has watched a scene's runs to their end. Saves the results, and completes the tasks that
    /// the runs prove.
    pub async fn finish_watching(&self, learner: &str, step: &'static LessonStep, run: &str) -> Result<(), TutorError> {
        let opened = self.selected_runs(learner, step, run).await?;
        match opened.state {
            SceneRunsState::BeforeQuestion => return Err(TutorError::OpenQuestion),
            SceneRunsState::Replay => return Ok(()),
            SceneRunsState::Free => {}
        }
        let playback = self.playback(learner, step, &opened).await?;
        match playback.visible(false).1 {
            RunStatus::Ended => {}
            RunStatus::Failed(why) => return Err(TutorError::Bad(format!("{why} Run it again."))),
            _ => return Err(bad_request("This run has not ended yet. Wait for it to finish.")),
        }
        for (task, evaluation) in playback.evaluations() {
            self.store_proofs(learner, step, task, &evaluation).await?;
        }
        let _guard = self.0.results_update_lock.lock().await;
        let key = progress::results_key(step.number);
        let mut results: Results = self.stored(learner, &key).await?;
        let names = playback.text.scene(&opened.scene).into_iter().flat_map(|scene| &scene.runs);
        for ((name, run), result) in names.zip(opened.runs).zip(playback.results()) {
            // The runs of a test are named after the learner's choices, but each test replaces the results of the last.
            let script = if playback.learner_test.is_some() { name.script.clone() } else { run.script };
            results.insert(script, StoredResult { run: run.id, result });
        }
        Ok(self.store(learner, &key, &results).await?)
    }

    /// Reads a run from the queue, its live session or the archive. `is_new` is false for a stored result.
    async fn recording(
        &self,
        learner: &str,
        run: &SceneRun,
        scenario: Option<Scenario>,
        is_new: bool,
    ) -> Result<Recording, TutorError> {
        let setup = scenario.as_ref().map(|scenario| scenario.setup.clone()).unwrap_or_default();
        if let Some(status) = self.0.run_queue.status(&run.id) {
            return Ok(Recording::before(&setup, status));
        }
        let log = match self.0.sessions.get(&run.id).filter(|live| live.owner() == learner) {
            Some(live) => {
                // Reset the session's idle timeout.
                drop(live.watch());
                Some(live.log())
            }
            None => match self.0.archive.log(&run.id).await {
                Ok(log) => Some(log),
                Err(RunArchiveError::NotFound) => None,
                Err(error) => return Err(error.into()),
            },
        };
        let recording = log.and_then(|log| Recording::of(&log, scenario.as_ref().filter(|_| is_new)));
        // A new run has no log if it was closed while it waited in the queue.
        let why = if is_new { CLOSED_EARLY_MESSAGE } else { "This run is not stored on this server." };
        let missing = || RunStatus::Failed(why.to_owned());
        Ok(recording.unwrap_or_else(|| Recording::before(&setup, missing())))
    }

    async fn playback(
        &self,
        learner: &str,
        step: &'static LessonStep,
        opened: &SceneRuns,
    ) -> Result<Playback, TutorError> {
        let text = text(step)?;
        let scene = *step.scene(&opened.scene).ok_or(TutorError::NoRun)?;
        let is_new = opened.state != SceneRunsState::Replay;
        let decision = match text.scene(scene.id).and_then(SceneData::decision) {
            Some(question) => self.step_progress(learner, step).await?.answers.remove(&question.id),
            None => None,
        };

        let mut playback = Playback { step, text, scene, learner_test: None, decision, runs: Vec::new() };
        for run in &opened.runs {
            let mut recording = self.recording(learner, run, scripts::find(&run.script), is_new).await?;
            if let Some(ending) = text.endings.get(&run.script).filter(|_| is_new) {
                recording.expect(*ending);
            }
            // A stored test has its choices only in its log.
            playback.learner_test =
                LearnerTest::of_script(&run.script).or_else(|| LearnerTest::of_script(recording.record.script()));
            playback.runs.push(recording.of_script(&run.script));
        }
        Ok(playback)
    }

    /// A scene before its runs.
    async fn playback_before_start(
        &self,
        learner: &str,
        step: &'static LessonStep,
        scene: &SceneData,
    ) -> Result<Playback, TutorError> {
        let before = |script: &String| {
            Some(Recording::before(&scripts::find(script)?.setup, RunStatus::Starting).of_script(script))
        };
        let runs = self.initial_scripts(learner, scene).await?.iter().filter_map(before).collect();
        let learner_test =
            if scene.picture == PictureKind::Test { Some(self.learner_test(learner).await?) } else { None };
        Ok(Playback {
            step,
            text: text(step)?,
            scene: *step.scene(&scene.id).ok_or(TutorError::NoRun)?,
            learner_test,
            decision: None,
            runs,
        })
    }

    /// The names of the scenarios that a scene opens with for this learner.
    async fn initial_scripts(&self, learner: &str, scene: &SceneData) -> Result<Vec<String>, LabError> {
        Ok(match scene.picture {
            PictureKind::Test => self.learner_test(learner).await?.scripts().into(),
            picture if picture.has_switches() => scene.runs.iter().take(1).map(|run| run.script.clone()).collect(),
            _ => scene.runs.iter().map(|run| run.script.clone()).collect(),
        })
    }

    async fn selection(&self, learner: &str, step: &LessonStep) -> Result<SceneSelection, LabError> {
        self.stored(learner, &selection_key(step)).await
    }

    async fn select_runs(&self, learner: &str, step: &LessonStep, opened: SceneRuns) -> Result<(), TutorError> {
        Ok(self
            .store(learner, &selection_key(step), &SceneSelection { scene: opened.scene.clone(), opened: Some(opened) })
            .await?)
    }

    /// Returns the selected runs. Fails unless the first is `id`, for example if another tab has started a new one.
    async fn selected_runs(&self, learner: &str, step: &LessonStep, id: &str) -> Result<SceneRuns, TutorError> {
        let opened = self
            .selection(learner, step)
            .await?
            .opened
            .filter(|opened| opened.runs.first().is_some_and(|run| run.id == id));
        opened
            .ok_or_else(|| bad_request("You have opened a newer run, perhaps in another tab. Continue with that run."))
    }
}

/// The stored runs of a scene that the learner has completed. With switches, those of its last setting that has results.
fn stored_runs(scene: &SceneData, learner_state: &LearnerState) -> Option<SceneRuns> {
    let stored_run = |run: &SceneRunData| {
        Some(SceneRun { id: learner_state.results.get(&run.script)?.run.clone(), script: run.script.clone() })
    };
    let settings = scene.runs.chunks(scene.picture.runs_per_setting().unwrap_or(usize::MAX));
    let runs = settings.rev().find_map(|setting| setting.iter().map(stored_run).collect::<Option<_>>());

    let runs = runs.filter(|_| learner_state.is_complete(scene))?;
    Some(SceneRuns { scene: scene.id.clone(), runs, state: SceneRunsState::Replay })
}

fn selection_key(step: &LessonStep) -> String {
    format!("{LESSON}/{}/selection", step.number)
}
