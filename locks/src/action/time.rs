//! `time = "2027-03-28T03:00:00+02:00"`: set the simulated wall clock, and fire the slots that become due.

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, MarkKind};

pub(super) fn describe(time: &str) -> Description<'static> {
    Description::new("time").mark(MarkKind::Other, format!("time is {time}"))
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    crate::scenario::read::schedule::time(node, "time", problems).map(Action::Time)
}
