//! `reset = true`: empty the stores, end all faults and start the replicas again.

use super::prelude::*;

pub(super) fn write() -> String {
    "true".to_owned()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    if !flag(node, "reset", problems)? {
        problems.add(&node.span, "`reset = false` does nothing", "`reset = true`");
    }
    Some(Action::Reset)
}
