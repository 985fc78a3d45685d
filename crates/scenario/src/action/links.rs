//! Selects the network links for the actions `cut`, `heal`, `delay`, `hold` and `let_go`: `{ replica, endpoint }`.

use super::prelude::*;
use locks::ids::Endpoint;

use crate::toml_text::{TomlTable, one_or_more, quoted};

/// Serialise the links as a TOML table. The caller adds the action's other keys.
pub(super) fn write(links: &Links) -> TomlTable {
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

pub(super) fn write_direction(direction: Direction) -> String {
    quoted(match direction {
        Direction::Request => "request",
        Direction::Reply => "reply",
    })
}

pub(super) const DIRECTIONS: &[(&str, Direction)] = &[("request", Direction::Request), ("reply", Direction::Reply)];

/// Parses the links, then calls `rest` to parse the action's other keys. `rest` runs even if the links are invalid, so
/// that all errors are reported at once.
pub(super) fn read(
    node: &Node,
    name: &str,
    problems: &mut Problems,
    rest: impl FnOnce(&mut Table<'_>, Option<Links>, &mut Problems) -> Option<Action>,
) -> Option<Action> {
    let mut table = Table::of(node, name, problems)?;
    let links = links(&mut table, problems);
    let action = rest(&mut table, links, problems);
    table.done(problems);
    action
}
