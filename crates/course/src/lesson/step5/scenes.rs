//! The scenes of lesson step 5. Defines where each animation pauses and how each run is summarized.

use film::{Detail, Film, Frame, RunResult};
use locks::machine::Outcome;

use crate::lesson::Record;
use crate::lesson::scene::{self, Scene, Stop};

pub(super) const SCENES: &[Scene] = &[
    Scene { result: outcomes, detail: Detail::LeaseTime, ..Scene::new("ends", &["a"]) },
    Scene {
        stop: Some(Stop { at: wake_up_is_next, look: "A" }),
        result: scene::entries_and_payments,
        detail: Detail::LeaseTime,
        ..Scene::new("pause", &["b"])
    },
    Scene {
        stop: Some(Stop { at: late_release_is_next, look: "store" }),
        result: third_replica,
        detail: Detail::LeaseTime,
        ..Scene::new("release", &["c"])
    },
];

/// Whether B has finished while A is still paused, so that A wakes up next.
fn wake_up_is_next(frame: &Frame) -> bool {
    frame.replica("A").is_some_and(|a| a.is_stopped) && frame.replica("B").is_some_and(|b| b.has_finished)
}

/// Whether A has left its critical section while B holds the lock, so that A's late release comes next.
fn late_release_is_next(frame: &Frame) -> bool {
    frame.is_holder("B") && frame.replica("A").is_some_and(|a| !a.is_inside)
}

/// Summarizes the run by how each replica's attempt ended.
fn outcomes(film: &Film, record: &Record) -> RunResult {
    let ends = record.attempts.values().filter_map(|attempt| {
        let end = match attempt.finished?.0 {
            Outcome::Executed => "paid",
            Outcome::Lost => "ran out of time",
            other => other.name(),
        };
        Some(format!("{} {end}", attempt.replica))
    });
    RunResult { note: ends.collect::<Vec<_>>().join(", "), ..scene::payments(film, record) }
}

/// Summarizes the run by whether the third replica, C, entered its critical section.
fn third_replica(film: &Film, record: &Record) -> RunResult {
    let got_in = film.frames.iter().any(|frame| frame.replica("C").is_some_and(|c| c.is_inside));
    let words = if got_in { "C got in" } else { "C stayed out" };
    RunResult { note: words.to_owned(), ..scene::payments(film, record) }
}
