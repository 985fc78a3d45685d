//! `pause = "A"`: stop the processes of replicas (SIGSTOP).

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "pause", problems).map(Action::Pause)
}
