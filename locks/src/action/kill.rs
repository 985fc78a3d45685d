//! `kill = "A"`: kill the processes of replicas (SIGKILL).

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, MarkKind, Timeouts};

pub(super) fn describe(names: &[String]) -> Description<'_> {
    Description::new("kill")
        .menu("kill", "Kill", "SIGKILL", "k")
        .mark(MarkKind::Kill, format!("kill {}", names.join(", ")))
        .victims("killed", names)
        .timeouts(Timeouts::Of(names))
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "kill", problems).map(Action::Kill)
}
