//! The scenes of lesson step 7. Defines how each run is summarized.

use film::{Film, PictureKind, SceneResult};

use crate::lesson::RunRecord;
use crate::lesson::learner_test::LearnerTest;
use crate::lesson::scene::Scene;

pub(super) const SCENES: &[Scene] = &[
    Scene { result: summarize_test, ..Scene::new("green", &["e/green"]) },
    Scene { result: summarize_test, picture: PictureKind::Test, ..Scene::new("test", &["f/failed", "f/held"]) },
    Scene { result: summarize_takeovers, measurement: Some(takeover_times), ..Scene::new("kills", &["d/done"]) },
];

/// Summarizes the run as a test. Unless the learner has built it, the test fails on any overlap.
fn summarize_test(_: &Film, record: &RunRecord) -> SceneResult {
    let holds = match LearnerTest::of_script(record.script()) {
        Some(learner_test) => learner_test.holds(&record.verdict()),
        None => record.overlaps().is_empty(),
    };
    let words = if holds { "test passed" } else { "test failed" };
    let note = if record.has_fault_hit_holder() { "the fault hit the holder" } else { "the fault hit no holder" };
    SceneResult { words: words.to_owned(), note: note.to_owned(), is_harm: !holds, ..SceneResult::default() }
}

fn summarize_takeovers(_: &Film, record: &RunRecord) -> SceneResult {
    let times: Vec<u64> = record.verdict().takeover_ms.into_iter().flatten().collect();
    let note = times.iter().max().map(|ms| format!("the slowest took {ms} ms")).unwrap_or_default();
    SceneResult { words: format!("{} takeovers", times.len()), note, is_harm: false, ..SceneResult::default() }
}

fn takeover_times(record: &RunRecord) -> String {
    let times: Vec<String> = record.verdict().takeover_ms.into_iter().flatten().map(film::span).collect();
    format!("This is how long B needed after each crash: {}.", times.join(", "))
}
