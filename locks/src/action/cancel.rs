//! `cancel = "A"`: cancel the running attempts of replicas.

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, MarkKind};

pub(super) fn describe(names: &[String]) -> Description<'_> {
    Description::new("cancel")
        .menu("x", "Cancel its attempt", "gives back", "x")
        .mark(MarkKind::Other, format!("cancel {}", names.join(", ")))
        .victims("cancelled", names)
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "cancel", problems).map(Action::Cancel)
}
