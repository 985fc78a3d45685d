//! `terminate_backend = "A"`: terminate the Postgres backends of replicas.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "terminate_backend", problems).map(Action::TerminateBackend)
}
