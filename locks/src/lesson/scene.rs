//! Scenes: situations that a learner predicts, watches and explains. A scene is a row of its step's table, and each of
//! its runs is a cell. The texts and the runs of a scene stand in the step's `text.md`, in the embed `:::scene`.

use serde::{Deserialize, Serialize};

use super::Record;
use super::film::{Film, Frame};
use crate::ids::Slot;

#[derive(Clone, Copy, Debug)]
pub struct Scene {
    /// Unique within the step. Stored with the learner's progress.
    pub id: &'static str,
    /// Where the picture of the scene's first run stops until the learner has answered a question.
    pub stop: Option<Stop>,
    /// What the table shows about a run.
    pub result: fn(&Film, &Record) -> RunResult,
    /// The tasks that the scene is about. A run counts only if it proves a part of one of them. Empty: every run counts.
    pub tasks: &'static [&'static str],
    /// Whether the learner steps the replicas after the stage's script has ended.
    pub is_by_hand: bool,
    pub detail: Detail,
}

impl Scene {
    /// A scripted scene without a stop, whose cells count payments.
    pub const fn new(id: &'static str, tasks: &'static [&'static str]) -> Scene {
        Scene { id, stop: None, result: payments, tasks, is_by_hand: false, detail: Detail::None }
    }
}

/// What the picture of a scene shows in addition to the lanes.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Detail {
    #[default]
    None,
    /// The epoch of each replica's grant.
    Epochs,
    /// The time that is left of the holder's lease.
    LeaseTime,
}

/// The last moment before the consequence: the picture shows all that the answer needs, and not yet the answer.
#[derive(Clone, Copy, Debug)]
pub struct Stop {
    /// Whether a frame shows this moment.
    pub at: fn(&Frame) -> bool,
    /// The lane to look at: a replica's name, `store`, `links` or `bank`.
    pub look: &'static str,
}

/// What a run has shown, in a few words.
///
/// It is stored as JSON with the learner's progress, hence the fixed field names.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct RunResult {
    pub words: String,
    /// A detail, for example that a payment was refused.
    #[serde(default)]
    pub note: String,
    /// Whether the run ended with an overlap, a double payment or a missed slot.
    #[serde(default)]
    pub is_harm: bool,
}

/// How often a slot was paid, and who worked on it.
pub fn payments(film: &Film, _: &Record) -> RunResult {
    let Some(last) = film.frames.last() else { return RunResult::default() };
    let paid = |slot: &Slot| last.bank.payments.iter().any(|payment| payment.is_accepted && payment.slot == *slot);
    let missed = film.slots.iter().filter(|slot| !paid(slot)).count();
    let refused = last.bank.payments.iter().filter(|payment| !payment.is_accepted).count();
    let words = match last.bank.most_per_slot() {
        0 => "not paid".to_owned(),
        _ if missed > 0 => "one slot missed".to_owned(),
        1 if film.slots.len() > 1 => "each slot paid once".to_owned(),
        1 => "paid once".to_owned(),
        2 => "paid twice".to_owned(),
        times => format!("paid {times} times"),
    };
    let note = if missed > 0 && missed < film.slots.len() {
        "the other was paid".to_owned()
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

/// Like [`entries`], with the payments as the note.
pub fn entries_and_payments(film: &Film, record: &Record) -> RunResult {
    let (entries, payments) = (entries(film, record), payments(film, record));
    RunResult { words: entries.words, note: payments.words, is_harm: entries.is_harm || payments.is_harm }
}
