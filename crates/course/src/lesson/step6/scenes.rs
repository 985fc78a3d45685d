//! The scenes of lesson step 6. Defines where each one stops and how each run is summarized.

use domain::ids::Endpoint;
use film::{Change, Film, Frame, Part, RunResult, Verb};

use crate::lesson::Record;
use crate::lesson::scene::{self, Scene};

pub(super) const SCENES: &[Scene] = &[
    Scene::by_hand("version", &["h"], scene::NECK_AND_NECK),
    Scene::new("lease", &["e"]),
    Scene::new("claim", &["e"]),
    Scene::new("key", &["e"]),
    Scene::new("node", &["b", "e"]).stops(node_is_back, Part::Node(3)),
    Scene::new("race", &["f"]),
    Scene::new("earlier", &["f"]),
    Scene::new("calm", &["g"]),
    Scene::new("four", &["b"]),
    Scene::new("pause", &["c"]),
    Scene::new("locks", &[]),
    Scene { result: takeover, ..Scene::new("cut", &["d"]) }.stops(second_replica_waits, Part::Store),
];

fn node_is_back(frame: &Frame) -> bool {
    frame.change == Change::StoreBack(Endpoint::Redis(3))
}

fn second_replica_waits(frame: &Frame) -> bool {
    frame.shows(Change::Sent(Verb::Acquire), "B")
}

/// Summarizes the run by whether replica B took over the lock.
fn takeover(film: &Film, record: &Record) -> RunResult {
    let has_taken_over = film.first(|frame| frame.replica("B").is_some_and(|b| b.is_running)).is_some();
    let words = if has_taken_over { "B took over" } else { "B waited in vain" };
    RunResult { words: words.to_owned(), outcome: None, ..scene::payments(film, record) }
}
