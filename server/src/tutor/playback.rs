//! Decides from a run's event log which animation frames the learner may see, and whether the run completes the lesson
//! scene.

use app::lesson::scenes::data::RunStatus;
use course::lesson::{Check, Evaluation, LessonStep, Record, Scene};
use film::turns::{self, Turn};
use film::{Film, Frame, RunResult};
use locks::event::Event;

pub(super) struct Playback {
    scene: &'static Scene,
    film: Film,
    record: Record,
    turns: Vec<Turn>,
    /// The number of steps in the scenario being played.
    script_steps: u32,
    /// The result of checking each of the scene's tasks against the log, keyed by task id.
    pub(super) evaluations: Vec<(&'static str, Evaluation)>,
}

impl Playback {
    pub(super) fn new<'a>(
        step: &'static LessonStep,
        scene: &'static Scene,
        script_steps: u32,
        events: impl Iterator<Item = &'a Event>,
    ) -> Playback {
        let events = turns::since_reset(events);
        let (film, record) = (Film::of(events.iter().copied()), Record::of(events.iter().copied()));
        let tasks = step.tasks.iter().filter_map(|task| match task.check {
            Check::Log(check) => Some((task.id, check(&record))),
            _ => None,
        });
        let evaluations = tasks.filter(|(task, _)| scene.tasks.contains(task)).collect();
        let turns = if scene.is_by_hand { turns::turns(events) } else { Vec::new() };
        Playback { scene, film, record, turns, script_steps, evaluations }
    }

    /// Returns the animation frames that the learner may see, and the run's status. If `must_stop` is set, the frames
    /// end where playback pauses to ask the scene's main question.
    pub(super) fn visible(&self, must_stop: bool) -> (&[Frame], RunStatus) {
        match self.scene.stop.filter(|_| must_stop).and_then(|stop| self.film.first(stop.at)) {
            Some(stop) => (&self.film.frames[..=stop], RunStatus::Stopped),
            None => (&self.film.frames, self.status(must_stop)),
        }
    }

    pub(super) fn result(&self) -> RunResult {
        (self.scene.result)(&self.film, &self.record)
    }

    fn status(&self, must_stop: bool) -> RunStatus {
        let is_script_over = self.film.steps >= self.script_steps;
        let can_step = self.turns.iter().any(|turn| turn.until.is_some());
        if !self.film.is_over {
            let can_undo = self.turns.iter().any(|turn| !turn.heard.is_empty());
            return match is_script_over && can_step {
                true => RunStatus::Waiting { turns: self.turns.clone(), can_undo },
                false => RunStatus::Playing,
            };
        }
        let is_proved =
            self.scene.tasks.is_empty() || self.evaluations.iter().any(|(_, found)| !found.proved.is_empty());
        RunStatus::Failed(match &self.record.failed_step {
            Some((step, why)) if *step <= self.script_steps => format!("The script could not go on: {why}."),
            _ if !is_script_over || can_step => {
                "The run was closed early, because you left it or the lab was stopped.".to_owned()
            }
            _ if is_proved && !must_stop => return RunStatus::Ended,
            _ if self.scene.is_by_hand => "Stepping the replicas in this order did not solve the task.".to_owned(),
            _ => "The run did not produce the expected result. This can happen on a busy machine.".to_owned(),
        })
    }
}
