//! The scenes of lesson step 8. Defines where each one stops and how each run is summarized.

use film::{Film, Frame, Part, RunResult};

use crate::lesson::Record;
use crate::lesson::scene::{self, Scene};

pub(super) const SCENES: &[Scene] = &[
    Scene { result: payers, ..Scene::new("token", &["e"]) },
    Scene { result: payers, ..Scene::new("guards", &["b"]) },
    Scene { result: payers, ..Scene::new("crash", &["e"]) }.stops(late_payment_was_refused, Part::Bank),
];

fn late_payment_was_refused(frame: &Frame) -> bool {
    frame.bank.payments.iter().any(|payment| payment.nth.is_err())
}

/// Summarizes the run by how often the tick was paid, and by whom.
fn payers(film: &Film, record: &Record) -> RunResult {
    let accepted = film.frames.last().into_iter().flat_map(|last| last.bank.accepted());
    let names: Vec<&str> = accepted.map(|payment| payment.replica.as_str()).collect();
    let note = if names.is_empty() { String::new() } else { format!("by {}", names.join(" and ")) };
    RunResult { note, ..scene::payments(film, record) }
}
