//! `clock = { replica, shift_ms }`: shift the wall clocks of replicas. 0 removes the shift.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`clock`", problems)?;
    let replica = table.require("replica", problems).and_then(|node| replicas(node, "replica", problems));
    let shift_ms =
        table.require("shift_ms", problems).and_then(|node| number(node, "shift_ms", CLOCK_SHIFT_RANGE_MS, problems));
    table.done(problems);
    Some(Action::Clock { replica: replica?, shift_ms: shift_ms? })
}
