//! `pass_time = { ms = 1500 }`: let everything happen that would happen by itself in this time, without waiting for it.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`pass_time`", problems)?;
    table.require("ms", problems);
    let ms = table.ms("ms", 1, problems);
    table.done(problems);
    Some(Action::PassTime { ms: ms? })
}
