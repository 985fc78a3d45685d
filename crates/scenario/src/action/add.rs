//! `add = "C"`: add replicas to the run.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    replicas(node, "add", problems).map(Action::Add)
}
