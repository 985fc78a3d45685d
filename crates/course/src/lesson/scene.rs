//! A scene is a situation that the learner predicts, watches and explains. Each scene is a row in its lesson step's
//! results table, with one cell per run. A `:::scene` block in the step's `text.md` defines the texts and runs.

use film::{Detail, Film, Frame, RunResult};

use super::Record;

#[derive(Clone, Copy, Debug)]
pub struct Scene {
    /// The scene's id, unique within its lesson step. Stored with the learner's progress.
    pub id: &'static str,
    /// Where the animation of the scene's first run pauses until the learner has answered a question.
    pub stop: Option<Stop>,
    /// Summarizes a run for the step's results table.
    pub result: fn(&Film, &Record) -> RunResult,
    /// The ids of the lesson tasks that belong to this scene. A run's result is recorded only if the run reaches a
    /// subgoal of one of these tasks. If the list is empty, every result is recorded.
    pub tasks: &'static [&'static str],
    /// Whether the learner advances the replicas manually after the scripted steps have ended.
    pub is_by_hand: bool,
    pub detail: Detail,
}

impl Scene {
    /// Creates a scripted scene that plays without pausing and reports how often each slot was paid.
    pub const fn new(id: &'static str, tasks: &'static [&'static str]) -> Scene {
        Scene { id, stop: None, result: payments, tasks, is_by_hand: false, detail: Detail::None }
    }
}

/// The frame at which an animation pauses for a question. The frame shows enough to work out the answer, but does not
/// reveal it.
#[derive(Clone, Copy, Debug)]
pub struct Stop {
    /// Returns `true` for the frame at which the animation pauses.
    pub at: fn(&Frame) -> bool,
    /// The part of the animation that the learner should look at: a replica's name, `store`, `links` or `bank`.
    pub look: &'static str,
}

/// Summarizes a run by the number of payments per slot, such as "paid twice" or "one slot missed".
pub fn payments(film: &Film, _: &Record) -> RunResult {
    let Some(last) = film.frames.last() else { return RunResult::default() };
    let missed = last.slots.iter().filter(|slot| !last.bank.has_paid(slot)).count();
    let refused = last.bank.payments.iter().filter(|payment| !payment.is_accepted).count();
    let words = match last.bank.most_per_slot() {
        0 => "not paid".to_owned(),
        _ if missed == 1 => "one slot missed".to_owned(),
        _ if missed > 1 => format!("{missed} slots missed"),
        1 if last.slots.len() > 1 => "each slot paid once".to_owned(),
        1 => "paid once".to_owned(),
        2 => "paid twice".to_owned(),
        times => format!("paid {times} times"),
    };
    let note = if missed > 0 && missed < last.slots.len() {
        if last.slots.len() - missed == 1 { "the other was paid" } else { "the others were paid" }.to_owned()
    } else if film.frames.iter().any(|frame| frame.inside() > 1) {
        "both worked at once".to_owned()
    } else if refused > 0 {
        format!("{refused} refused")
    } else {
        String::new()
    };
    RunResult { words, note, is_harm: last.bank.is_double || missed > 0 }
}

/// Which replicas entered the critical section, and whether two were inside at once.
pub fn entries(film: &Film, record: &Record) -> RunResult {
    let entered = record.attempts.values().filter(|attempt| attempt.entered.is_some());
    let names: Vec<&str> = entered.map(|attempt| attempt.replica.as_str()).collect();
    let has_overlap = film.frames.iter().any(|frame| frame.inside() > 1);
    let words = match names[..] {
        _ if has_overlap => "both got in".to_owned(),
        [] => "nobody got in".to_owned(),
        [one] => format!("only {one} got in"),
        _ => "one after the other".to_owned(),
    };
    RunResult { words, note: String::new(), is_harm: has_overlap }
}

/// Like [`entries`], but adds a note that says how often the slots were paid.
pub fn entries_and_payments(film: &Film, record: &Record) -> RunResult {
    let (entries, payments) = (entries(film, record), payments(film, record));
    RunResult { words: entries.words, note: payments.words, is_harm: entries.is_harm || payments.is_harm }
}
