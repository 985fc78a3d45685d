//! Decides from the event logs of a scene's runs which frames the learner may see, and whether the runs count.
//!
//! A *film* is the series of frames that the stage shows for one run. A *sync point* is a captioned moment that the
//! runs of a scene reach together when they play side by side.

use app::lesson::pages::StepText;
use app::stage::run_status::RunStatus;
use course::lesson::learner_test::LearnerTest;
use course::lesson::scene::ExpectedEnding;
use course::lesson::{Check, Evaluation, LessonStep, Proof, RunRecord, Scene, scripts};
use domain::event::Blame;
use domain::setup::Setup;
use engine::clock;
use engine::run::log::Log;
use film::{Animation, Film, SceneResult, SyncPoint};
use scenario::Scenario;

use crate::live::REPORT_DELAY;

const UNEXPECTED_ENDING_MESSAGE: &str = "The run didn’t go as planned, which can happen on a busy machine.";

/// The queue ends a learner's run when that learner starts another.
pub(super) const CLOSED_EARLY_MESSAGE: &str =
    "The run was closed early. That happens if you start another scene in any tab, or stop the lab.";

/// One run, as far as it has come.
pub(crate) struct Recording {
    pub film: Film,
    pub record: RunRecord,
    pub status: RunStatus,
}

impl Recording {
    /// A run that has no log.
    pub(crate) fn before(setup: &Setup, status: RunStatus) -> Recording {
        Recording { film: Film::before(setup, scripts::TICK_MS), record: RunRecord::default(), status }
    }

    /// Reads a run of `scenario`. A stored result needs no scenario, because it has been checked before.
    pub(crate) fn of(log: &Log, scenario: Option<&Scenario>) -> Option<Recording> {
        // Skip the newest events of a live run, because events with earlier timestamps may still arrive.
        let until_us = if log.is_ended() { u64::MAX } else { clock::now_us() - REPORT_DELAY.as_micros() as u64 };
        let events = log.after(0);
        let settled = events.iter().enumerate().filter(|(index, event)| *index == 0 || event.at_us <= until_us);
        let events = settled.map(|(_, event)| &**event);
        let mut film = Film::of(events.clone())?;
        // Until its first tick, a log has only the machine's time.
        if let Some(scenario) =
            scenario.filter(|_| !film.is_over && film.frames.iter().all(|frame| frame.ticks.is_empty()))
        {
            film = Film::before(&scenario.setup, scripts::TICK_MS);
        }
        let record = RunRecord::of(events);
        let status = scenario.map_or(RunStatus::Ended, |scenario| status(&film, &record, scenario));
        Some(Recording { film, record, status })
    }

    /// Adds what only the name of its scenario tells: a script may retry in the place of the job.
    pub(super) fn of_script(mut self, script: &str) -> Recording {
        let is_test = LearnerTest::of_script(script).or_else(|| LearnerTest::of_script(self.record.script())).is_some();
        if is_test || scripts::retries(script) {
            self.film.config.add_retry();
        }
        self
    }

    /// Fails a run that has ended in another way than its text says.
    pub(crate) fn expect(&mut self, ending: ExpectedEnding) {
        if self.status == RunStatus::Ended && !ending.holds(&self.film, &self.record) {
            self.status = RunStatus::Failed(UNEXPECTED_ENDING_MESSAGE.to_owned());
        }
    }
}

fn status(film: &Film, record: &RunRecord, scenario: &Scenario) -> RunStatus {
    if let Some(why) = record.lab_failure() {
        return RunStatus::Failed(format!("The lab itself failed: {why}."));
    }
    let steps = scenario.steps.len() as u32;
    match &record.failed_step {
        Some((_, problem)) if problem.whose == Blame::Nobody => RunStatus::Failed(CLOSED_EARLY_MESSAGE.to_owned()),
        Some((step, problem)) if *step <= steps => {
            RunStatus::Failed(format!("The script could not continue: {}.", problem.text))
        }
        _ if !film.is_over => RunStatus::Playing,
        _ if film.steps < steps => RunStatus::Failed(CLOSED_EARLY_MESSAGE.to_owned()),
        _ => RunStatus::Ended,
    }
}

/// The runs of a scene that the learner has opened.
pub(super) struct Playback {
    pub step: &'static LessonStep,
    pub text: &'static StepText,
    pub scene: Scene,
    /// The learner's test, if the scene runs it.
    pub learner_test: Option<LearnerTest>,
    /// The learner's answer, if the scene stops for a decision.
    pub decision: Option<String>,
    /// Never empty.
    pub runs: Vec<Recording>,
}

impl Playback {
    /// Returns what the learner may see, and the status of the runs as a whole. With `must_stop`, the show ends at the
    /// scene's question.
    pub(super) fn visible(&self, must_stop: bool) -> (Animation, RunStatus) {
        let mut animation = self.animation();
        let status = self.status();
        // The captions of sync points come from the text, and are only true of runs that went as planned.
        if self.sync_points().len() > 1 && matches!(status, RunStatus::Failed(_)) {
            animation.end_at(0);
        }
        if let Some((measure, last)) = self.scene.measurement.zip(animation.steps.last_mut())
            && status == RunStatus::Ended
        {
            last.caption = measure(&self.runs[0].record);
        }
        let question_step = self.question_step(&animation);
        if let Some((step, caption)) = question_step.zip(self.text.stop_captions.get(self.scene.id)) {
            animation.steps[step].caption.clone_from(caption);
        }
        if !must_stop {
            return (animation, status);
        }
        let status = if question_step.is_none() && status == RunStatus::Ended {
            RunStatus::Failed(UNEXPECTED_ENDING_MESSAGE.to_owned())
        } else {
            status
        };
        match (status, question_step) {
            (failed @ RunStatus::Failed(_), _) => {
                // Playing on would give away the answer.
                animation.end_at(0);
                (animation, failed)
            }
            (_, Some(step)) => {
                animation.end_at(step);
                (animation, RunStatus::Stopped)
            }
            (status, None) => (animation, status),
        }
    }

    pub(super) fn results(&self) -> impl Iterator<Item = SceneResult> {
        self.runs.iter().map(|run| (self.scene.result)(&run.film, &run.record))
    }

    /// What the runs prove of each of the scene's tasks, once they have ended. Every proof names its run.
    pub(super) fn evaluations(&self) -> Vec<(&'static str, Evaluation)> {
        let mut evaluations = Vec::new();
        let runs: Vec<_> = self.runs.iter().map(|run| (&run.film, &run.record)).collect();
        let proved = self.scene.marks_of(&runs);
        for task in self.step.tasks {
            let marks: Vec<_> =
                proved.iter().copied().filter(|(task_id, _)| *task_id == task.id).map(|(_, mark)| mark).collect();
            let evaluation = match (task.check, &self.runs[..]) {
                _ if marks.is_empty() => continue,
                (Check::LearnerTest(check), [broken, correct]) => check(&broken.record, &correct.record),
                (Check::Scenes, runs) => {
                    // A task with a mark for each run lists them in the order of the runs.
                    let records = runs.iter().cycle().map(|run| &run.record);
                    let proof = |(mark, record): (_, &RunRecord)| Proof {
                        mark,
                        event: record.seq,
                        run: Some(record.run.clone()),
                    };
                    Evaluation { proved: marks.into_iter().zip(records).map(proof).collect(), hint: None }
                }
                _ => continue,
            };
            evaluations.push((task.id, evaluation));
        }
        evaluations
    }

    /// The code of the scene's test. Each statement has the index of its sync point.
    pub(super) fn statements(&self) -> Vec<(usize, String)> {
        let sync_points = self.sync_points().into_iter().enumerate();
        sync_points
            .flat_map(|(index, sync_point)| sync_point.code.into_iter().map(move |statement| (index, statement)))
            .collect()
    }

    fn films(&self) -> Vec<Film> {
        self.runs.iter().map(|run| run.film.clone()).collect()
    }

    /// Empty if the learner watches one of several runs by itself.
    fn sync_points(&self) -> Vec<SyncPoint> {
        let shows_all_runs = self.scene.picture.has_switches()
            || self.text.scene(self.scene.id).is_some_and(|scene| scene.runs.len() == self.runs.len());
        if !shows_all_runs {
            return Vec::new();
        }
        let deciding_scene = self.text.scene(self.scene.id).filter(|scene| scene.decision().is_some());
        match (self.learner_test, deciding_scene) {
            (Some(learner_test), _) => learner_test.sync_points(&self.films()),
            (None, Some(scene)) => self.text.sync_points_after(scene, self.decision.as_deref()),
            (None, None) => self.text.sync_points_of(self.scene.id, self.runs[0].record.script()),
        }
    }

    fn animation(&self) -> Animation {
        match (&self.runs[..], &self.sync_points()[..]) {
            ([run], [sync_point]) => Animation::starting_at(run.film.clone(), sync_point),
            ([run, ..], []) => Animation::of(run.film.clone()),
            (runs, sync_points) => {
                let animation = Animation::together(self.films(), sync_points);
                match runs {
                    // Each of these runs has only some of the sync points.
                    _ if self.scene.picture.has_switches() => animation,
                    // The sync points do not describe a stored run that has missed one of them.
                    [run] if run.status == RunStatus::Ended && animation.steps.len() < sync_points.len() => {
                        Animation::of(run.film.clone())
                    }
                    _ => animation,
                }
            }
        }
    }

    /// The step at which the question is asked, once its frame is complete.
    fn question_step(&self, animation: &Animation) -> Option<usize> {
        let stop = self.scene.stop?;
        let Recording { film, status, .. } = self.runs.get(stop.run)?;
        let frame =
            film.first(stop.at).filter(|frame| frame + 1 < film.frames.len() || *status != RunStatus::Playing)?;
        animation.steps.iter().position(|step| step.frames[stop.run] >= frame)
    }

    /// The status of the run that is furthest behind. A failure comes first.
    fn status(&self) -> RunStatus {
        let rank = |status: &&RunStatus| match status {
            RunStatus::Failed(_) => 0,
            RunStatus::InLine(_) => 1,
            RunStatus::Starting => 2,
            RunStatus::Playing | RunStatus::Stopped => 3,
            RunStatus::Ended => 4,
        };
        self.runs.iter().map(|run| &run.status).min_by_key(rank).cloned().unwrap_or(RunStatus::Ended)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tutor::service::text;

    #[test]
    fn a_failed_run_does_not_reveal_the_answer_to_an_open_question() {
        let step = course::lesson::step(6).unwrap();
        let setup = scripts::find("quorum-of-three").unwrap().setup;
        for status in [RunStatus::Ended, RunStatus::Failed("too slow".to_owned())] {
            let mut run = Recording::before(&setup, status);
            run.film.frames.resize(5, run.film.frames[0].clone());
            let text = text(step).unwrap();
            let playback = Playback {
                step,
                text,
                scene: *step.scene("node").unwrap(),
                learner_test: None,
                decision: None,
                runs: vec![run],
            };
            let (animation, status) = playback.visible(true);
            assert!(matches!(status, RunStatus::Failed(_)));
            assert_eq!(animation.steps.len(), 1);
            assert_eq!(playback.visible(false).0.steps.len(), 5);
        }
    }
}
