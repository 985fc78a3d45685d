//! `start = "A"`: start killed replicas again, as new processes.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "start", problems).map(Action::Start)
}
