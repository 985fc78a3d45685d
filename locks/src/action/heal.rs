//! `heal = { replica, endpoint, drop }`: restore network links that were cut. With `drop`, their connections are reset.

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, Links, MarkKind};

pub(super) fn describe(links: &Links) -> Description<'_> {
    Description::new("heal").mark(MarkKind::Go, format!("heal {}", links.words()))
}

pub(super) fn write(links: &Links, drop: bool) -> String {
    let mut table = links.write();
    table.add_some("drop", drop.then(|| "true".to_owned()));
    table.inline()
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    links::read(node, "`heal`", problems, |table, links, problems| {
        let drop = table.flag("drop", problems).unwrap_or(false);
        Some(Action::Heal { links: links?, drop })
    })
}
