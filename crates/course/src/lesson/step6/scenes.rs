//! The scenes of lesson step 6. Defines where each animation pauses and how each run is summarized.

use film::{Detail, Film, Frame, Node, RunResult};

use crate::lesson::Record;
use crate::lesson::scene::{Scene, Stop, entries_and_payments};

pub(super) const SCENES: &[Scene] = &[
    Scene {
        stop: Some(Stop { at: node_is_back, look: "store" }),
        result: entries_and_payments,
        ..Scene::new("node", &["b"])
    },
    Scene { result: entries_and_payments, ..Scene::new("pause", &["c"]) },
    Scene { result: entries_and_payments, detail: Detail::LeaseTime, ..Scene::new("locks", &[]) },
    Scene {
        stop: Some(Stop { at: second_replica_waits, look: "links" }),
        result: takeover,
        ..Scene::new("cut", &["d"])
    },
];

fn node_is_back(frame: &Frame) -> bool {
    frame.nodes().contains(&Node::Restarted)
}

/// Whether A holds the lock while cut off from the store, and B is waiting for the lock.
fn second_replica_waits(frame: &Frame) -> bool {
    frame.links.is_some() && frame.is_holder("A") && frame.replica("B").is_some_and(|b| b.is_asking)
}

/// Summarizes the run by whether replica B took over the lock.
fn takeover(film: &Film, record: &Record) -> RunResult {
    let got_in = film.frames.iter().any(|frame| frame.replica("B").is_some_and(|b| b.is_inside));
    let words = if got_in { "B took over" } else { "B waited in vain" };
    RunResult { words: words.to_owned(), ..entries_and_payments(film, record) }
}
