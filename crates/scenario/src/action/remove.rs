//! `remove = "A"`: shut replicas down and remove them from the run.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "remove", problems).map(Action::Remove)
}
