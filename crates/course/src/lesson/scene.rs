//! A scene is a situation that the learner predicts, watches and explains. It is one tab of its step's page. If it has
//! several runs, they run together, unless the learner picks one with switches.
//! A `:::scene` block in the step's `text.md` defines the texts and runs.
//!
//! A film is the series of frames that the page shows for a run. A mark is a subgoal of one of the step's tasks.

use domain::outcome::TickOutcome;
use film::{Film, Frame, PictureKind, SceneResult, StageElement, Tally};

use super::RunRecord;

#[derive(Clone, Copy, Debug)]
pub struct Scene {
    /// The scene's id, unique within its lesson step. Stored with the learner's progress.
    pub id: &'static str,
    /// Where the scene stops until the learner has answered or skipped a question, or has made a move.
    pub stop: Option<QuestionStop>,
    /// Summarizes a run for the scene's tab.
    pub result: fn(&Film, &RunRecord) -> SceneResult,
    /// Takes the place of the last caption, if the scene is about something that was measured.
    pub measurement: Option<fn(&RunRecord) -> String>,
    /// The marks that the scene's runs prove, each as `task/subgoal`.
    pub proves: &'static [&'static str],
    /// If the learner chooses the run: for each mark, how the runs of a setting must end to prove it.
    pub goals: &'static [&'static [ExpectedEnding]],
    pub picture: PictureKind,
}

impl Scene {
    /// Creates a scripted scene that plays without stopping and reports how often each tick was paid.
    pub const fn new(id: &'static str, proves: &'static [&'static str]) -> Scene {
        Scene { id, stop: None, result: payments, measurement: None, proves, goals: &[], picture: PictureKind::Stages }
    }

    /// The task and the subgoal of each mark that the scene proves.
    pub fn marks(&self) -> impl Iterator<Item = (&'static str, &'static str)> {
        self.proves.iter().filter_map(|mark| mark.split_once('/'))
    }

    /// The marks that these runs prove.
    pub fn marks_of(&self, runs: &[(&Film, &RunRecord)]) -> Vec<(&'static str, &'static str)> {
        let is_reached = |goal: &&[ExpectedEnding]| {
            goal.len() == runs.len() && goal.iter().zip(runs).all(|(ending, (film, record))| ending.holds(film, record))
        };
        let is_proved = |index: usize| self.goals.get(index).is_none_or(is_reached);
        self.marks().enumerate().filter(|(index, _)| is_proved(*index)).map(|(_, mark)| mark).collect()
    }

    /// Stops at the first frame of the scene's first run for which `at` is true.
    pub const fn stops(self, at: fn(&Frame) -> bool, look: StageElement) -> Scene {
        Scene { stop: Some(QuestionStop { run: 0, at, look }), ..self }
    }
}

/// The frame at which a scene stops for a question. The frame shows enough to work out the answer, but does not reveal
/// it.
#[derive(Clone, Copy, Debug)]
pub struct QuestionStop {
    /// The index of the run that the question is about.
    pub run: usize,
    /// Whether the scene stops at this frame.
    pub at: fn(&Frame) -> bool,
    /// The part of the picture that is highlighted while the scene waits.
    pub look: StageElement,
}

/// How a run must end for the text about it to be true. On a busy machine a lease can run out too early, and such a run
/// does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ExpectedEnding {
    /// Every tick had one payment, on time or late.
    Once,
    Twice,
    /// A tick was not paid.
    Missed,
    /// Two replicas were running at once.
    Together,
    Apart,
    /// A second replica got the lock.
    TakenOver,
    Kept,
    /// B got the lock within so many minutes of the tick.
    TakenOverWithin(u64),
    TakenOverAfter(u64),
    /// Exactly so many jobs ran, and the bank accepted so many payments.
    Counts {
        jobs: u32,
        payments: u32,
    },
    /// The learner decides what happens.
    Open,
}

impl ExpectedEnding {
    pub fn named(name: &str) -> Option<ExpectedEnding> {
        Some(match name {
            "once" => ExpectedEnding::Once,
            "twice" => ExpectedEnding::Twice,
            "missed" => ExpectedEnding::Missed,
            "together" => ExpectedEnding::Together,
            "apart" => ExpectedEnding::Apart,
            "taken-over" => ExpectedEnding::TakenOver,
            "kept" => ExpectedEnding::Kept,
            "open" => ExpectedEnding::Open,
            _ => {
                let (jobs, payments) = name.strip_suffix(" paid")?.split_once(" ran, ")?;
                ExpectedEnding::Counts { jobs: jobs.parse().ok()?, payments: payments.parse().ok()? }
            }
        })
    }

    pub fn holds(self, film: &Film, record: &RunRecord) -> bool {
        let outcome = record.verdict().summary().map(|summary| summary.outcome);
        let holders = record.attempts.values().filter(|attempt| attempt.granted.is_some()).count();
        match self {
            ExpectedEnding::Once => outcome.is_some_and(TickOutcome::is_good),
            ExpectedEnding::Twice => outcome == Some(TickOutcome::Twice),
            ExpectedEnding::Missed => outcome == Some(TickOutcome::Never),
            ExpectedEnding::Together => film.has_overlap(),
            ExpectedEnding::Apart => !film.has_overlap(),
            ExpectedEnding::TakenOver => holders > 1,
            ExpectedEnding::Kept => holders == 1,
            ExpectedEnding::TakenOverWithin(minutes) => takeover_ms(film).is_some_and(|ms| ms <= minutes * 60_000),
            ExpectedEnding::TakenOverAfter(minutes) => takeover_ms(film).is_some_and(|ms| ms > minutes * 60_000),
            ExpectedEnding::Counts { jobs, payments } => {
                last_tally(film).is_some_and(|tally| tally.jobs == jobs) && record.verdict().most_effects() == payments
            }
            ExpectedEnding::Open => true,
        }
    }
}

/// The time from the tick until B got the lock, on the stage's clock.
pub(super) fn takeover_ms(film: &Film) -> Option<u64> {
    let frame = &film.frames[film.first(|frame| frame.replica("B").is_some_and(|b| b.has_grant))?];
    u64::try_from(frame.time_ms - frame.tick_times.first()?).ok()
}

/// Summarizes a run by the outcome of its worst tick.
pub fn payments(_: &Film, record: &RunRecord) -> SceneResult {
    let Some(summary) = record.verdict().summary() else { return SceneResult::default() };
    SceneResult {
        words: summary.outcome.title_with_payments(summary.times.unwrap_or_default()).to_lowercase(),
        note: summary.details().join(", "),
        is_harm: !summary.outcome.is_good(),
        outcome: Some(summary),
        tally: None,
    }
}

/// Like [`payments`], with what the last tick has cost.
pub fn costs(film: &Film, record: &RunRecord) -> SceneResult {
    SceneResult { tally: last_tally(film), ..payments(film, record) }
}

fn last_tally(film: &Film) -> Option<Tally> {
    film.frames.last()?.tallies.last().copied()
}

/// Summarizes a run that ends before anybody pays, by who was running the job.
pub fn entries(film: &Film, _: &RunRecord) -> SceneResult {
    let last = film.frames.last().map_or(&[][..], |frame| &frame.replicas);
    let words = match last.iter().filter(|replica| replica.is_running).collect::<Vec<_>>()[..] {
        [] => "nobody running".to_owned(),
        [replica] => format!("only {} running", replica.name),
        _ => "both running".to_owned(),
    };
    SceneResult { words, note: String::new(), is_harm: film.has_overlap(), ..SceneResult::default() }
}
