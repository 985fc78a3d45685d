//! `kill = "A"`: kill the processes of replicas (SIGKILL).

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "kill", problems).map(Action::Kill)
}
