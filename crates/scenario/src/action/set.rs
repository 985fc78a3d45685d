//! `set = { lease_ms = 2000 }`: change the set-up while the run goes on.

use super::prelude::*;
use domain::setup::SetupChange;

use crate::write::setup_change;

pub(super) fn write(change: &SetupChange) -> String {
    setup_change(change).inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    crate::read::setup::set(node, problems).map(Action::Set)
}
