//! `cancel = "A"`: cancel the running attempts of replicas.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "cancel", problems).map(Action::Cancel)
}
