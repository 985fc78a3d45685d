//! The scenes of lesson step 8. Defines where each one stops.

use film::{Frame, FrameChange, MessageVerb, PictureKind, StageElement};

use crate::lesson::scene::{ExpectedEnding, Scene};

pub(super) const SCENES: &[Scene] = &[
    Scene::new("row", &["h/done"]),
    Scene { picture: PictureKind::Partition, ..Scene::new("partition", &["g/done"]) }
        .stops(b_asks_again, StageElement::Store),
    Scene {
        picture: PictureKind::Switches,
        goals: &[&[ExpectedEnding::Twice], &[ExpectedEnding::Missed]],
        ..Scene::new("switches", &["i/lives", "i/gone"])
    },
    Scene::new("token", &["e/token", "f/token"]),
    Scene::new("guards", &["b/none", "b/max-seen", "b/current-epoch", "b/unique-slot"]),
    Scene::new("crash", &["e/crash"]).stops(late_payment_was_refused, StageElement::Bank),
];

fn b_asks_again(frame: &Frame) -> bool {
    frame.shows(FrameChange::Sent(MessageVerb::Acquire), "B") && frame.replica("B").is_some_and(|b| b.is_retry)
}

fn late_payment_was_refused(frame: &Frame) -> bool {
    frame.bank.payments.iter().any(|payment| payment.nth.is_err())
}
