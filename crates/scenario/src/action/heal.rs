//! `heal = { replica, endpoint, drop }`: restore network links that were cut. With `drop`, their connections are reset.

use super::prelude::*;

pub(super) fn write(links: &Links, drop: bool) -> String {
    let mut table = links::write(links);
    table.add_some("drop", drop.then(|| "true".to_owned()));
    table.inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    links::read(node, "`heal`", problems, |table, links, problems| {
        let drop = table.flag("drop", problems).unwrap_or(false);
        Some(Action::Heal { links: links?, drop })
    })
}
