//! The scenes of lesson step 8. Defines where each animation pauses and how each run is summarized.

use film::{Detail, Film, Frame, RunResult};

use crate::lesson::Record;
use crate::lesson::scene::{self, Scene, Stop};

pub(super) const SCENES: &[Scene] = &[
    Scene { result: payers, detail: Detail::Epochs, ..Scene::new("guards", &["b"]) },
    Scene {
        stop: Some(Stop { at: late_payment_was_refused, look: "bank" }),
        result: payers,
        detail: Detail::Epochs,
        ..Scene::new("crash", &[])
    },
];

fn late_payment_was_refused(frame: &Frame) -> bool {
    frame.bank.payments.iter().any(|payment| !payment.is_accepted) && frame.replica("A").is_some_and(|a| a.has_finished)
}

/// Summarizes the run by how often the slot was paid, and by whom.
fn payers(film: &Film, record: &Record) -> RunResult {
    let payments = film.frames.last().map_or(&[][..], |last| &last.bank.payments);
    let names: Vec<&str> = payments.iter().filter(|one| one.is_accepted).map(|one| one.from.as_str()).collect();
    let note = if names.is_empty() { String::new() } else { format!("by {}", names.join(" and ")) };
    RunResult { note, ..scene::payments(film, record) }
}
