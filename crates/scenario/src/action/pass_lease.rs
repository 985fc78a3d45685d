//! `pass_lease = true`: let as much time pass as a lease lasts.

use super::prelude::*;

pub(super) fn write() -> String {
    "true".to_owned()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    if !flag(node, "pass_lease", problems)? {
        problems.add(&node.span, "`pass_lease = false` does nothing", "`pass_lease = true`");
    }
    Some(Action::PassLease)
}
