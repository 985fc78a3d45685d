//! `elapse = { ms = 1500 }`: skip time without waiting. Expiry times in the stores move earlier by `ms`, and the
//! replicas' lease clocks move ahead by `ms`.

use super::prelude::*;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    let mut table = Table::of(node, "`elapse`", problems)?;
    table.require("ms", problems);
    let ms = table.ms("ms", 1, problems);
    table.done(problems);
    Some(Action::Elapse { ms: ms? })
}
