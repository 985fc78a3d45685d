//! `delay = { replica, endpoint, ms, jitter_ms }`: delay every message on links. `ms = 0` ends the delay.

use super::prelude::*;

pub(super) fn write(links: &Links, ms: u64, jitter_ms: u64) -> String {
    let mut table = links::write(links);
    table.add("ms", ms.to_string());
    table.add_some("jitter_ms", (jitter_ms > 0).then(|| jitter_ms.to_string()));
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    links::read(node, "`delay`", problems, |table, links, problems| {
        table.need("ms", problems);
        let ms = table.ms("ms", 0, problems);
        let jitter_ms = table.ms("jitter_ms", 0, problems).unwrap_or(0);
        Some(Action::Delay { links: links?, ms: ms?, jitter_ms })
    })
}
