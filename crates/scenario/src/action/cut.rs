//! `cut = { replica, endpoint }`: block links in both directions. Sent bytes stay buffered until `heal`.

use super::prelude::*;

pub(super) fn write(links: &Links) -> String {
    links::write(links).inline()
}

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    links::read(node, "`cut`", problems, |_, links, _| Some(Action::Cut(links?)))
}
