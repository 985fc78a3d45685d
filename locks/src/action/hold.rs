//! `hold = { replica, endpoint, what }`: hold back requests or replies until `let_go`.

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, Direction, Links, MarkKind, Timeouts};

pub(super) fn describe(links: &Links) -> Description<'_> {
    Description::new("hold")
        .mark(MarkKind::Hold, format!("hold {}", links.words()))
        .victims("held messages of", &links.replica)
        .timeouts(Timeouts::Of(&links.replica))
}

pub(super) fn write(links: &Links, what: Direction) -> String {
    let mut table = links.write();
    table.add("what", what.write());
    table.inline()
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    links::read(node, "`hold`", problems, |table, links, problems| {
        let what = table.need("what", problems).and_then(|node| word(node, "what", links::DIRECTIONS, problems));
        Some(Action::Hold { links: links?, what: what? })
    })
}
