//! `delay = { replica, endpoint, ms, jitter_ms }`: delay every message on links. `ms = 0` ends the delay.

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, Links, MarkKind, Timeouts};

pub(super) fn describe(links: &Links, ms: u64) -> Description<'_> {
    let description = Description::new("delay")
        .mark(MarkKind::Delay, format!("delay {} {ms} ms", links.words()))
        .timeouts(Timeouts::Of(&links.replica));
    if ms > 0 { description.victims("slowed down", &links.replica) } else { description }
}

pub(super) fn write(links: &Links, ms: u64, jitter_ms: u64) -> String {
    let mut table = links.write();
    table.add("ms", ms.to_string());
    table.add_some("jitter_ms", (jitter_ms > 0).then(|| jitter_ms.to_string()));
    table.inline()
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    links::read(node, "`delay`", problems, |table, links, problems| {
        table.need("ms", problems);
        let ms = table.ms("ms", 0, problems);
        let jitter_ms = table.ms("jitter_ms", 0, problems).unwrap_or(0);
        Some(Action::Delay { links: links?, ms: ms?, jitter_ms })
    })
}
