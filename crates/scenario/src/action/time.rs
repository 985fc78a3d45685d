//! `time = "2027-03-28T03:00:00+02:00"`: set the simulated wall clock, and fire the slots that become due.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    crate::read::schedule::time(node, "time", problems).map(Action::Time)
}
