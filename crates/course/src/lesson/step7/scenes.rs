//! The scenes of lesson step 7. Defines how each run is summarized.

use film::{Film, Picture, RunResult};

use crate::lesson::Record;
use crate::lesson::scene::Scene;
use crate::lesson::trial::Trial;

pub(super) const SCENES: &[Scene] = &[
    Scene { result: test_result, ..Scene::new("green", &["e/green"]) },
    Scene { result: test_result, picture: Picture::Test, ..Scene::new("test", &["f/failed", "f/held"]) },
    Scene { result: takeovers, measurement: Some(takeover_times), ..Scene::new("kills", &["d/done"]) },
];

/// Summarizes the run as a test. Unless the learner has built it, the test fails on any overlap.
fn test_result(_: &Film, record: &Record) -> RunResult {
    let holds = match Trial::of_script(record.script()) {
        Some(trial) => trial.holds(&record.verdict()),
        None => record.overlaps().is_empty(),
    };
    let words = if holds { "test passed" } else { "test failed" };
    let note = if record.has_hit() { "the fault hit the holder" } else { "the fault hit no holder" };
    RunResult { words: words.to_owned(), note: note.to_owned(), is_harm: !holds, ..RunResult::default() }
}

fn takeovers(_: &Film, record: &Record) -> RunResult {
    let times: Vec<u64> = record.verdict().takeover_ms.into_iter().flatten().collect();
    let note = times.iter().max().map(|ms| format!("the slowest took {ms} ms")).unwrap_or_default();
    RunResult { words: format!("{} takeovers", times.len()), note, is_harm: false, ..RunResult::default() }
}

fn takeover_times(record: &Record) -> String {
    let times: Vec<String> = record.verdict().takeover_ms.into_iter().flatten().map(film::span).collect();
    format!("This is how long B needed after each crash: {}.", times.join(", "))
}
