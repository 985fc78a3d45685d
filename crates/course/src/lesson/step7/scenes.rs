//! The scenes of lesson step 7. Defines where each animation pauses and how each run is summarized.

use film::{Detail, Film, Frame, RunResult};

use crate::lesson::Record;
use crate::lesson::scene::{Scene, Stop};

pub(super) const SCENES: &[Scene] = &[
    Scene { stop: Some(Stop { at: verdict_is_next, look: "A" }), result: test_result, ..Scene::new("green", &[]) },
    Scene { result: takeovers, detail: Detail::LeaseTime, ..Scene::new("kills", &["d"]) },
];

/// Whether B has finished while A is still paused. The animation stops here, before it reveals the test's verdict.
fn verdict_is_next(frame: &Frame) -> bool {
    frame.replica("A").is_some_and(|a| a.is_stopped) && frame.replica("B").is_some_and(|b| b.has_finished)
}

/// Summarizes the run as a test that fails on any overlap. Also notes whether the fault hit a lock holder.
fn test_result(_: &Film, record: &Record) -> RunResult {
    let has_failed = !record.overlaps().is_empty();
    let words = if has_failed { "test failed" } else { "test held" };
    let note = if record.has_hit() { "the fault hit the holder" } else { "the fault hit no holder" };
    RunResult { words: words.to_owned(), note: note.to_owned(), is_harm: has_failed }
}

fn takeovers(_: &Film, record: &Record) -> RunResult {
    let times: Vec<u64> = record.verdict().takeover_ms.into_iter().flatten().collect();
    let note = times.iter().max().map(|ms| format!("the slowest took {ms} ms")).unwrap_or_default();
    RunResult { words: format!("{} takeovers", times.len()), note, is_harm: false }
}
