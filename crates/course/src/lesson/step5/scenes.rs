//! The scenes of lesson step 5. Defines where each one stops and how each run is summarized.

use film::{Change, Frame, Part};

use crate::lesson::scene::{self, Scene};

pub(super) const SCENES: &[Scene] = &[
    Scene::new("dies", &["a", "d"]),
    Scene::new("renew", &["e"]),
    Scene::new("deploy", &[]),
    Scene::new("pause", &["b"]).stops(wake_up_is_next, Part::Replica(0)),
    Scene::new("early", &["b"]),
    Scene { result: scene::entries, ..Scene::new("release", &["c", "d"]) }.stops(late_release_is_next, Part::Store),
    Scene { result: scene::entries, ..Scene::new("owner", &["c"]) },
    Scene::new("ends", &["a"]),
];

fn wake_up_is_next(frame: &Frame) -> bool {
    frame.replica("A").is_some_and(|a| a.is_paused()) && frame.bank.has_paid("B")
}

fn late_release_is_next(frame: &Frame) -> bool {
    frame.shows(Change::Resumed, "A")
}
