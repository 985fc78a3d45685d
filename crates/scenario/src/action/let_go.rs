//! `let_go = { replica, endpoint, what }`: end a `hold` fault, and deliver the messages that it buffered.

use super::prelude::*;

pub(super) fn write(links: &Links, what: Option<Direction>) -> String {
    let mut table = links::write(links);
    table.add_some("what", what.map(links::write_direction));
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    links::read(node, "`let_go`", problems, |table, links, problems| {
        let what = table.get("what").map(|node| word(node, "what", links::DIRECTIONS, problems));
        Some(Action::LetGo { links: links?, what: what.map_or(Some(None), |what| what.map(Some))? })
    })
}
