//! `clock = { replica, shift_ms }`: shift the wall clocks of replicas. 0 removes the shift.

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, MarkKind};

pub(super) fn describe(names: &[String], shift_ms: i64) -> Description<'_> {
    let description =
        Description::new("clock").mark(MarkKind::Other, format!("clock of {} {shift_ms:+} ms", names.join(", ")));
    if shift_ms != 0 { description.victims("shifted the clock of", names) } else { description }
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`clock`", problems)?;
    let replica = table.need("replica", problems).and_then(|node| replicas(node, "replica", problems));
    let shift_ms = table.need("shift_ms", problems).and_then(|node| number(node, "shift_ms", SHIFTS_MS, problems));
    table.done(problems);
    Some(Action::Clock { replica: replica?, shift_ms: shift_ms? })
}
