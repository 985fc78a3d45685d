//! `cut = { replica, endpoint }`: block links in both directions. Sent bytes stay buffered until `heal`.

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, Links, MarkKind, Timeouts};

pub(super) fn describe(links: &Links) -> Description<'_> {
    Description::new("cut")
        .mark(MarkKind::Cut, format!("cut {}", links.words()))
        .victims("disconnected", &links.replica)
        .timeouts(Timeouts::Of(&links.replica))
}

pub(super) fn write(links: &Links) -> String {
    links.write().inline()
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    links::read(node, "`cut`", problems, |_, links, _| Some(Action::Cut(links?)))
}
