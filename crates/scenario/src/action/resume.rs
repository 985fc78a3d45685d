//! `resume = "A"`: continue paused replicas (SIGCONT).

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "resume", problems).map(Action::Resume)
}
