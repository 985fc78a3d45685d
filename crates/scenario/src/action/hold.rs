//! `hold = { replica, endpoint, what }`: hold back requests or replies until `let_go`.

use super::prelude::*;

pub(super) fn write(links: &Links, what: Direction) -> String {
    let mut table = links::write(links);
    table.add("what", links::write_direction(what));
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    links::read(node, "`hold`", problems, |table, links, problems| {
        let what = table.need("what", problems).and_then(|node| word(node, "what", links::DIRECTIONS, problems));
        Some(Action::Hold { links: links?, what: what? })
    })
}
