//! The scenes of lesson step 6. Defines where each one stops and how each run is summarized.

use domain::ids::Endpoint;
use film::{Film, Frame, FrameChange, MessageVerb, PictureKind, SceneResult, StageElement};

use crate::lesson::RunRecord;
use crate::lesson::scene::{self, Scene};

pub(super) const SCENES: &[Scene] = &[
    Scene::new("lease", &["e/lease"]),
    Scene::new("claim", &["e/claim"]),
    Scene::new("key", &["e/key"]),
    Scene::new("node", &["b/three", "e/node"]).stops(node_is_back, StageElement::Node(3)),
    Scene::new("race", &["f/race"]),
    Scene { picture: PictureKind::Overview, ..Scene::new("calm", &["g/calm"]) },
    Scene::new("votes", &["j/done"]),
    Scene::new("four", &["b/four"]),
    Scene::new("pause", &["c/holding", "c/acquiring"]),
    Scene { picture: PictureKind::Votes, ..Scene::new("split", &[]) },
    Scene::new("locks", &[]),
    Scene { result: summarize_takeover, ..Scene::new("cut", &["d/unbounded", "d/bounded"]) }
        .stops(second_replica_waits, StageElement::Store),
];

fn node_is_back(frame: &Frame) -> bool {
    frame.change == FrameChange::StoreBack(Endpoint::Redis(3))
}

fn second_replica_waits(frame: &Frame) -> bool {
    frame.shows(FrameChange::Sent(MessageVerb::Acquire), "B")
}

/// Summarizes the run by whether replica B took over the lock.
fn summarize_takeover(film: &Film, record: &RunRecord) -> SceneResult {
    let has_taken_over = film.first(|frame| frame.replica("B").is_some_and(|b| b.is_running)).is_some();
    let words = if has_taken_over { "B took over" } else { "B waited in vain" };
    SceneResult { words: words.to_owned(), outcome: None, ..scene::payments(film, record) }
}
