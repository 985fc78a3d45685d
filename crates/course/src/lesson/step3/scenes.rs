//! The scenes of lesson step 3. Defines where each one stops and how each run is summarized.

use domain::ids::Gate;
use domain::strategy::Anchor;
use film::{Frame, Part, Picture};

use crate::lesson::scene::{self, NECK_AND_NECK, Scene};

pub(super) const SCENES: &[Scene] = &[
    Scene::by_hand("alone", &["a"], &[("A", Gate::Done)]),
    Scene::by_hand("both", &["b"], NECK_AND_NECK).stops(second_set_is_next, Part::Store),
    Scene { picture: Picture::Orders, result: scene::entries, ..Scene::new("orders", &["d"]) },
    Scene::by_hand("atomic", &["c"], NECK_AND_NECK),
];

/// Whether one replica holds the lock while the other is about to write its own token.
fn second_set_is_next(frame: &Frame) -> bool {
    frame.replicas.iter().any(|replica| replica.is_running && frame.store.is_held_by(&replica.name))
        && frame.replicas.iter().any(|replica| replica.marker == Some(Anchor::Acquire) && !replica.has_grant)
}
