//! `let_go = { replica, endpoint, what }`: end a `hold` fault, and deliver the messages that it buffered.

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, Direction, Links, MarkKind};

pub(super) fn describe(links: &Links) -> Description<'_> {
    Description::new("let_go").mark(MarkKind::Go, format!("let go {}", links.words()))
}

pub(super) fn write(links: &Links, what: Option<Direction>) -> String {
    let mut table = links.write();
    table.add_some("what", what.map(Direction::write));
    table.inline()
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    links::read(node, "`let_go`", problems, |table, links, problems| {
        let what = table.get("what").map(|node| word(node, "what", links::DIRECTIONS, problems));
        Some(Action::LetGo { links: links?, what: what.map_or(Some(None), |what| what.map(Some))? })
    })
}
