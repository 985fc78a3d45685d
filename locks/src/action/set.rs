//! `set = { lease_ms = 2000 }`: change the set-up while the run goes on.

use super::Description;
#[cfg(feature = "scenario")]
use super::reading::*;
use crate::scenario::write::setup_change;
use crate::setup::SetupChange;

/// Describes the `set` action. It needs no timeline icon, because the timeline already labels every set-up change.
pub(super) fn describe() -> Description<'static> {
    Description::new("set")
}

pub(super) fn write(change: &SetupChange) -> String {
    setup_change(change).inline()
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    crate::scenario::read::setup::set(node, problems).map(Action::Set)
}
