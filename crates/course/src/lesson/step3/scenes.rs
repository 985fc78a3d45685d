//! The scenes of lesson step 3. Defines where each animation pauses and how each run is summarized.

use film::Frame;

use crate::lesson::scene::{self, Scene, Stop};

pub(super) const SCENES: &[Scene] = &[
    Scene { is_by_hand: true, ..Scene::new("alone", &["a"]) },
    Scene {
        is_by_hand: true,
        stop: Some(Stop { at: second_take_is_next, look: "store" }),
        result: scene::entries_and_payments,
        ..Scene::new("both", &["b"])
    },
    Scene { result: scene::entries, ..Scene::new("orders", &[]) },
    Scene { is_by_hand: true, result: scene::entries_and_payments, ..Scene::new("atomic", &["c"]) },
];

/// Whether one replica holds the lock while the other still believes that the lock is free.
fn second_take_is_next(frame: &Frame) -> bool {
    frame.replicas.iter().any(|replica| replica.is_about_to_pay && frame.is_holder(&replica.name))
        && frame.replicas.iter().any(|replica| replica.was_told_free)
}
