//! `pause = "A"`: stop the processes of replicas (SIGSTOP).

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, MarkKind, Timeouts};

pub(super) fn describe(names: &[String]) -> Description<'_> {
    Description::new("pause")
        .menu("pause", "Pause", "SIGSTOP", "p")
        .mark(MarkKind::Pause, format!("pause {}", names.join(", ")))
        .victims("paused", names)
        .timeouts(Timeouts::Of(names))
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "pause", problems).map(Action::Pause)
}
