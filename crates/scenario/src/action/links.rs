//! The actions on links: `cut`, `heal`, `delay`, `hold`, `let_go`, `lose_reply` and `error_reply`.

use super::prelude::*;
use domain::ids::Endpoint;

use crate::toml_text::{TomlTable, one_or_more, quoted};

/// Serialise the links as a TOML table. The caller adds the action's other keys.
fn links_table(links: &LinkSet) -> TomlTable {
    let mut table = TomlTable::default();
    table.add_some("replica", (!links.replica.is_empty()).then(|| one_or_more(&links.replica)));
    let all_redis = (1..=Endpoint::REDIS_NODES).map(Endpoint::Redis);
    let endpoint = match links.endpoint.iter().copied().eq(all_redis) {
        true => quoted("redis"),
        false => one_or_more(&links.endpoint.iter().map(Endpoint::to_string).collect::<Vec<_>>()),
    };
    table.add("endpoint", endpoint);
    table
}

const DIRECTIONS: &[(&str, Direction)] = &[("request", Direction::Request), ("reply", Direction::Reply)];

/// Parses the links, then calls `read_other_keys`. That happens even if the links are invalid, so that all errors are
/// reported at once.
fn read_with_links(
    node: &Node,
    name: &str,
    problems: &mut Problems,
    read_other_keys: impl FnOnce(&mut Table<'_>, Option<LinkSet>, &mut Problems) -> Option<Action>,
) -> Option<Action> {
    let mut table = Table::of(node, name, problems)?;
    let links = links(&mut table, problems);
    let action = read_other_keys(&mut table, links, problems);
    table.done(problems);
    action
}

pub(super) fn write_links_only(links: &LinkSet) -> String {
    links_table(links).inline()
}

/// `cut = { replica, endpoint }`: block links in both directions. Sent bytes stay buffered until `heal`.
pub(super) fn read_cut(node: &Node, problems: &mut Problems) -> Option<Action> {
    read_with_links(node, "`cut`", problems, |_, links, _| Some(Action::Cut(links?)))
}

pub(super) fn write_heal(links: &LinkSet, drop: bool) -> String {
    let mut table = links_table(links);
    table.add_some("drop", drop.then(|| "true".to_owned()));
    table.inline()
}

/// `heal = { replica, endpoint, drop }`: restore network links that were cut. With `drop`, their connections are reset.
pub(super) fn read_heal(node: &Node, problems: &mut Problems) -> Option<Action> {
    read_with_links(node, "`heal`", problems, |table, links, problems| {
        let drop = table.flag("drop", problems).unwrap_or(false);
        Some(Action::Heal { links: links?, drop })
    })
}

pub(super) fn write_delay(links: &LinkSet, ms: u64, jitter_ms: u64) -> String {
    let mut table = links_table(links);
    table.add("ms", ms.to_string());
    table.add_some("jitter_ms", (jitter_ms > 0).then(|| jitter_ms.to_string()));
    table.inline()
}

/// `delay = { replica, endpoint, ms, jitter_ms }`: delay every message on links. `ms = 0` ends the delay.
pub(super) fn read_delay(node: &Node, problems: &mut Problems) -> Option<Action> {
    read_with_links(node, "`delay`", problems, |table, links, problems| {
        table.require("ms", problems);
        let ms = table.ms("ms", 0, problems);
        let jitter_ms = table.ms("jitter_ms", 0, problems).unwrap_or(0);
        Some(Action::Delay { links: links?, ms: ms?, jitter_ms })
    })
}

pub(super) fn write_hold(links: &LinkSet, what: Direction, nth: Option<u64>) -> String {
    let mut table = links_table(links);
    table.add("what", quoted(what.into()));
    table.add_some("nth", nth.map(|nth| nth.to_string()));
    table.inline()
}

/// `hold = { replica, endpoint, what, nth }`: hold back requests or replies until `let_go`.
pub(super) fn read_hold(node: &Node, problems: &mut Problems) -> Option<Action> {
    read_with_links(node, "`hold`", problems, |table, links, problems| {
        let what = table.require("what", problems).and_then(|node| word(node, "what", DIRECTIONS, problems));
        let nth = table.get("nth").and_then(|node| number(node, "nth", 1..=1000, problems));
        Some(Action::Hold { links: links?, what: what?, nth })
    })
}

pub(super) fn write_let_go(links: &LinkSet, what: Option<Direction>) -> String {
    let mut table = links_table(links);
    table.add_some("what", what.map(|what| quoted(what.into())));
    table.inline()
}

/// `let_go = { replica, endpoint, what }`: end a `hold` fault, and deliver the messages that it buffered.
pub(super) fn read_let_go(node: &Node, problems: &mut Problems) -> Option<Action> {
    read_with_links(node, "`let_go`", problems, |table, links, problems| {
        let what = table.get("what").map(|node| word(node, "what", DIRECTIONS, problems));
        Some(Action::LetGo { links: links?, what: valid_or_absent(what)? })
    })
}

/// `lose_reply = { replica, endpoint }`: drop the next reply on each link, and break its connection.
pub(super) fn read_lose_reply(node: &Node, problems: &mut Problems) -> Option<Action> {
    read_with_links(node, "`lose_reply`", problems, |_, links, problems| {
        let links = links?;
        if links.endpoint.iter().any(|endpoint| endpoint.primary().is_some()) {
            problems.add(
                &node.span,
                "a standby's link has no replies to lose",
                "`cut`, to let the standby fall behind",
            );
        }
        Some(Action::LoseReply(links))
    })
}

pub(super) fn write_error_reply(links: &LinkSet, error: StoreError, nth: Option<u64>, lasts: bool) -> String {
    let mut table = links_table(links);
    table.add("error", quoted(error.name()));
    table.add_some("lasts", lasts.then(|| "true".to_owned()));
    table.add_some("nth", nth.map(|nth| nth.to_string()));
    table.inline()
}

/// `error_reply = { replica, endpoint, error, nth, lasts }`: the store answers one request on each link with an error.
/// With `lasts`, it goes on doing so until `let_go`.
pub(super) fn read_error_reply(node: &Node, problems: &mut Problems) -> Option<Action> {
    read_with_links(node, "`error_reply`", problems, |table, links, problems| {
        let errors = StoreError::ALL.map(|error| (error.name(), error));
        let nth = table.get("nth").and_then(|node| number(node, "nth", 1..=1000, problems));
        let lasts = table.flag("lasts", problems).unwrap_or(false);
        let error = table.require("error", problems).and_then(|node| word(node, "error", &errors, problems))?;
        let links = links?;
        if let Some(endpoint) = links.endpoint.iter().find(|endpoint| !StoreError::of(**endpoint).contains(&error)) {
            problems.add(
                &node.span,
                format!("{endpoint} never answers with {error}"),
                "`busy` or `readonly` for a Redis node, `serialization` for Postgres",
            );
        }
        Some(Action::ErrorReply { links, error, nth, lasts })
    })
}
