//! `terminate_backend = "A"`: terminate the Postgres backends of replicas.

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, MarkKind, Timeouts};

pub(super) fn describe(names: &[String]) -> Description<'_> {
    Description::new("terminate_backend")
        .menu("kill", "End its backends", "pg_terminate_backend", "")
        .mark(MarkKind::Kill, format!("backends of {}", names.join(", ")))
        .victims("ended the sessions of", names)
        .timeouts(Timeouts::Of(names))
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "terminate_backend", problems).map(Action::TerminateBackend)
}
