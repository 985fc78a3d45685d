//! Decides from the event logs of a scene's runs which frames the learner may see, and whether the runs count.

use app::lesson::pages::Text;
use app::theatre::screening::RunStatus;
use course::lesson::scene::Ending;
use course::lesson::{Check, Evaluation, LessonStep, Proof, Record, Scene, scripts};
use domain::event::Event;
use domain::setup::Setup;
use engine::clock;
use engine::run::ActError;
use engine::run::log::Log;
use film::turns::{self, Turn};
use film::{Film, Picture, RunResult, Show};
use scenario::Scenario;

use crate::live::REPORT_DELAY;

const UNEXPECTED: &str = "The run didn’t go as the script meant it to, which can happen on a busy machine.";

/// The line ends a learner's run when that learner starts another.
pub(super) const CLOSED: &str = "The run was closed early. That happens if you start another scene in any tab, look away for a minute, or stop the lab.";

/// One run, as far as it has come.
pub(crate) struct Recording {
    pub film: Film,
    pub record: Record,
    pub status: RunStatus,
}

impl Recording {
    /// A run that has no log.
    pub(crate) fn before(setup: &Setup, status: RunStatus) -> Recording {
        Recording { film: Film::before(setup, scripts::TICK_MS), record: Record::default(), status }
    }

    /// Reads a run of `scenario`. A stored result needs no scenario, because it has been checked before.
    pub(crate) fn of(log: &Log, scenario: Option<&Scenario>, picture: Picture) -> Option<Recording> {
        // Skip the newest events of a live run, because events with earlier timestamps may still arrive.
        let until_us = if log.is_ended() { u64::MAX } else { clock::now_us() - REPORT_DELAY.as_micros() as u64 };
        let events = log.after(0);
        let settled = events.iter().enumerate().filter(|(index, event)| *index == 0 || event.at_us <= until_us);
        Recording::of_events(settled.map(|(_, event)| &**event), scenario, picture)
    }

    pub(crate) fn of_events<'a>(
        events: impl Iterator<Item = &'a Event>,
        scenario: Option<&Scenario>,
        picture: Picture,
    ) -> Option<Recording> {
        let events = turns::since_reset(events);
        let (film, record) = (Film::of(events.iter().copied())?, Record::of(events.iter().copied()));
        let turns = if picture == Picture::ByHand { turns::turns(events) } else { Vec::new() };
        let status = scenario.map_or(RunStatus::Ended, |scenario| status(&film, &record, turns, scenario));
        Some(Recording { film, record, status })
    }

    /// Fails a run that has ended in another way than its text says.
    pub(crate) fn expect(&mut self, ending: Ending) {
        if self.status == RunStatus::Ended && !ending.holds(&self.film, &self.record) {
            self.status = RunStatus::Failed(UNEXPECTED.to_owned());
        }
    }
}

fn status(film: &Film, record: &Record, turns: Vec<Turn>, scenario: &Scenario) -> RunStatus {
    let steps = scenario.steps.len() as u32;
    let is_script_over = film.steps >= steps;
    let can_step = turns.iter().any(|turn| turn.until.is_some());
    match &record.failed_step {
        Some((_, why)) if *why == ActError::Ended.problem().text => RunStatus::Failed(CLOSED.to_owned()),
        Some((step, why)) if *step <= steps => RunStatus::Failed(format!("The script could not go on: {why}.")),
        _ if !film.is_over && is_script_over && can_step => {
            RunStatus::Waiting { can_undo: turns.iter().any(|turn| turn.has_moved), turns }
        }
        _ if !film.is_over => RunStatus::Playing,
        _ if !is_script_over || can_step => RunStatus::Failed(CLOSED.to_owned()),
        _ => RunStatus::Ended,
    }
}

/// The runs of a scene that the learner has opened.
pub(super) struct Playback {
    pub step: &'static LessonStep,
    pub text: &'static Text,
    pub scene: &'static Scene,
    /// Never empty.
    pub runs: Vec<Recording>,
}

impl Playback {
    /// Returns what the learner may see, and the status of the runs as a whole. With `must_stop`, the show ends at the
    /// scene's question.
    pub(super) fn visible(&self, must_stop: bool) -> (Show, RunStatus) {
        let mut show = self.show();
        let status = self.status();
        // The captions of several runs come from the text, and are only true of runs that went as planned.
        if self.runs.len() > 1 && matches!(status, RunStatus::Failed(_)) {
            show.end_at(0);
        }
        let stop = self.stop_in(&show);
        if let Some((cut, caption)) = stop.zip(self.text.stop_captions.get(self.scene.id)) {
            show.cuts[cut].caption.clone_from(caption);
        }
        if !must_stop {
            return (show, status);
        }
        let status = if stop.is_none() && status == RunStatus::Ended { self.missed() } else { status };
        match (status, stop) {
            (failed @ RunStatus::Failed(_), _) => {
                // Playing on would give away the answer. A run that the learner has stepped has been seen already.
                if self.scene.picture != Picture::ByHand {
                    show.end_at(0);
                }
                (show, failed)
            }
            (_, Some(cut)) => {
                show.end_at(cut);
                (show, RunStatus::Stopped)
            }
            (status, None) => (show, status),
        }
    }

    pub(super) fn results(&self) -> impl Iterator<Item = RunResult> {
        self.runs.iter().map(|run| (self.scene.result)(&run.film, &run.record))
    }

    /// Checks each of the scene's tasks. Every proof names its run.
    pub(super) fn evaluations(&self) -> Vec<(&'static str, Evaluation)> {
        let named = |mut found: Evaluation, record: &Record| {
            found.proved.iter_mut().for_each(|proof| _ = proof.run.get_or_insert_with(|| record.run.clone()));
            found
        };
        let check = |check: Check| match (check, &self.runs[..]) {
            (Check::Log(check), runs) => runs.iter().map(|run| named(check(&run.record), &run.record)).collect(),
            (Check::Trial(check), [broken, sound]) => vec![check(&broken.record, &sound.record)],
            (Check::Scenes, [Recording { record, .. }, ..]) => {
                let proof = Proof { mark: self.scene.id, event: record.seq, run: Some(record.run.clone()) };
                vec![Evaluation { proved: vec![proof], hint: None }]
            }
            _ => Vec::new(),
        };
        let tasks = self.scene.tasks.iter().filter_map(|id| self.step.task(id));
        tasks.flat_map(|task| check(task.check).into_iter().map(|found| (task.id, found))).collect()
    }

    /// Fails new runs that have ended without proving anything, if the scene has no other way to complete its tasks.
    pub(super) fn expect_proofs(&mut self) {
        let checks = self.scene.tasks.iter().filter_map(|id| self.step.task(id)).map(|task| match task.check {
            Check::Log(check) => Some(check),
            _ => None,
        });
        let Some(checks) = checks.collect::<Option<Vec<_>>>().filter(|checks| !checks.is_empty()) else { return };
        let missed = self.missed();
        for run in self.runs.iter_mut().filter(|run| run.status == RunStatus::Ended) {
            if checks.iter().all(|check| check(&run.record).proved.is_empty()) {
                run.status = missed.clone();
            }
        }
    }

    fn show(&self) -> Show {
        match (&self.runs[..], self.text.beats.get(self.scene.id).map(Vec::as_slice)) {
            ([run], Some([beat])) => Show::starting_at(run.film.clone(), beat),
            ([_, _, ..], Some(beats)) => Show::together(self.runs.iter().map(|run| run.film.clone()).collect(), beats),
            (runs, _) => runs.first().map(|run| Show::of(run.film.clone())).unwrap_or_default(),
        }
    }

    /// The cut at which the question is asked, once its frame is complete.
    fn stop_in(&self, show: &Show) -> Option<usize> {
        let stop = self.scene.stop?;
        let Recording { film, status, .. } = self.runs.get(stop.run)?;
        let frame =
            film.first(stop.at).filter(|frame| frame + 1 < film.frames.len() || *status != RunStatus::Playing)?;
        show.cuts.iter().position(|cut| cut.frames[stop.run] >= frame)
    }

    /// The status of the run that is furthest behind. A failure comes first.
    fn status(&self) -> RunStatus {
        let rank = |status: &&RunStatus| match status {
            RunStatus::Failed(_) => 0,
            RunStatus::InLine(_) => 1,
            RunStatus::Starting => 2,
            RunStatus::Playing | RunStatus::Waiting { .. } | RunStatus::Stopped => 3,
            RunStatus::Ended => 4,
        };
        self.runs.iter().map(|run| &run.status).min_by_key(rank).cloned().unwrap_or(RunStatus::Ended)
    }

    /// Says what a run has shown instead of its goal.
    fn missed(&self) -> RunStatus {
        let ends = |ending: Ending| self.runs.iter().all(|run| ending.holds(&run.film, &run.record));
        let why = match self.scene.picture {
            Picture::ByHand if ends(Ending::Twice) && ends(Ending::Apart) => {
                "You found another way to pay twice: A and B took turns, and a lock doesn’t remember the tick."
            }
            Picture::ByHand if ends(Ending::Once) => "The tick was paid once, but your goal needs another order.",
            _ => UNEXPECTED,
        };
        RunStatus::Failed(why.to_owned())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::tutor::service::text;

    #[test]
    fn a_run_that_does_not_count_keeps_the_answer_to_its_open_question() {
        let step = course::lesson::step(4).unwrap();
        let setup = scripts::find("lost-reply").unwrap().setup;
        for status in [RunStatus::Ended, RunStatus::Failed("too slow".to_owned())] {
            let mut run = Recording::before(&setup, status);
            run.film.frames.resize(5, run.film.frames[0].clone());
            let text = text(step).unwrap();
            let playback = Playback { step, text, scene: step.scene("reply").unwrap(), runs: vec![run] };
            let (show, status) = playback.visible(true);
            assert!(matches!(status, RunStatus::Failed(_)));
            assert_eq!(show.cuts.len(), 1);
            assert_eq!(playback.visible(false).0.cuts.len(), 5);
        }
    }
}
