//! A scene is a situation that the learner predicts, watches and explains. It is one tab of its step's page. If it has
//! several runs, they run together. A `:::scene` block in the step's `text.md` defines the texts and runs.

use film::{Film, Frame, Part, Picture, RunResult};

use super::Record;

#[derive(Clone, Copy, Debug)]
pub struct Scene {
    /// The scene's id, unique within its lesson step. Stored with the learner's progress.
    pub id: &'static str,
    /// Where the scene stops until the learner has answered or skipped a question.
    pub stop: Option<Stop>,
    /// Summarizes a run for the scene's tab.
    pub result: fn(&Film, &Record) -> RunResult,
    /// The ids of the lesson tasks that belong to this scene. A run's result is recorded only if the run reaches a
    /// subgoal of one of these tasks.
    pub tasks: &'static [&'static str],
    pub picture: Picture,
}

impl Scene {
    /// Creates a scripted scene that plays without stopping and reports how often each tick was paid.
    pub const fn new(id: &'static str, tasks: &'static [&'static str]) -> Scene {
        Scene { id, stop: None, result: payments, tasks, picture: Picture::Stages }
    }

    /// Stops at the first frame of the scene's first run for which `at` is true.
    pub const fn stops(self, at: fn(&Frame) -> bool, look: Part) -> Scene {
        Scene { stop: Some(Stop { run: 0, at, look }), ..self }
    }
}

/// The frame at which a scene stops for a question. The frame shows enough to work out the answer, but does not reveal
/// it.
#[derive(Clone, Copy, Debug)]
pub struct Stop {
    /// The index of the run that the question is about.
    pub run: usize,
    pub at: fn(&Frame) -> bool,
    pub look: Part,
}

/// How a run must end for the text about it to be true. On a busy machine a lease can run out too early, and such a run
/// does not count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    /// Every tick was paid once.
    Once,
    Twice,
    /// A tick was not paid.
    Missed,
    /// Two replicas were running at once.
    Together,
    Apart,
    /// The learner decides what happens.
    Open,
}

impl Ending {
    pub fn named(name: &str) -> Option<Ending> {
        Some(match name {
            "once" => Ending::Once,
            "twice" => Ending::Twice,
            "missed" => Ending::Missed,
            "together" => Ending::Together,
            "apart" => Ending::Apart,
            "open" => Ending::Open,
            _ => return None,
        })
    }

    pub fn holds(self, film: &Film) -> bool {
        let Some(last) = film.frames.last() else { return false };
        let is_missed = last.unpaid().next().is_some();
        match self {
            Ending::Once => !is_missed && last.bank.most_per_tick() == 1,
            Ending::Twice => last.bank.most_per_tick() == 2,
            Ending::Missed => is_missed,
            Ending::Together => film.has_overlap(),
            Ending::Apart => !film.has_overlap(),
            Ending::Open => true,
        }
    }
}

/// Summarizes a run by the number of payments per tick, such as "paid twice" or "one tick missed".
pub fn payments(film: &Film, _: &Record) -> RunResult {
    let Some(last) = film.frames.last() else { return RunResult::default() };
    let missed = last.unpaid().count();
    let most = last.bank.most_per_tick();
    let words = match most {
        0 => "never paid".to_owned(),
        1 if missed == 1 => "one tick missed".to_owned(),
        1 if missed > 1 => format!("{missed} ticks missed"),
        1 if last.ticks.len() > 1 => "each paid once".to_owned(),
        1 => "paid once".to_owned(),
        2 => "paid twice".to_owned(),
        times => format!("paid {times} times"),
    };
    let note = if film.has_overlap() { "both were running" } else { "" };
    RunResult { words, note: note.to_owned(), is_harm: most > 1 || missed > 0 }
}

/// Summarizes a run that ends before anybody pays, by who was running the job.
pub fn entries(film: &Film, _: &Record) -> RunResult {
    let last = film.frames.last().map_or(&[][..], |frame| &frame.replicas);
    let words = match last.iter().filter(|replica| replica.is_running).collect::<Vec<_>>()[..] {
        [] => "nobody running".to_owned(),
        [one] => format!("only {} running", one.name),
        _ => "both running".to_owned(),
    };
    RunResult { words, note: String::new(), is_harm: film.has_overlap() }
}
