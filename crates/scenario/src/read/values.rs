//! Parsers for single values, such as numbers, keywords, replicas and endpoints. Each reports an error and returns
//! `None` if the value is invalid.

use std::ops::RangeInclusive;
use std::str::FromStr;

use domain::action::LinkSet;
use domain::guard::Guard;
use domain::ids::{Endpoint, Gate, InvalidName};
use domain::setup::{Setup, StrategyName};
use domain::strategy;

use super::hints::{hint, list};
use super::node::{Node, Table, Value};
use super::problems::Problems;

/// The maximum for any duration in a scenario: one day.
pub(crate) const DAY_MS: u64 = 86_400_000;
/// The range by which a scenario may shift a clock: one day in either direction.
pub(crate) const CLOCK_SHIFT_RANGE_MS: RangeInclusive<i64> = -(DAY_MS as i64)..=DAY_MS as i64;
/// The maximum length of a list of names. It is several times the number of replicas that a run can have.
pub(crate) const MAX_NAMES: usize = 200;

/// Keeps a missing optional key apart from an invalid one: a missing key gives `Some(None)`, and an invalid value gives
/// `None`. `parsed` is `None` if the key is missing, and otherwise the result of parsing its value.
pub(crate) fn valid_or_absent<T>(parsed: Option<Option<T>>) -> Option<Option<T>> {
    match parsed {
        None => Some(None),
        Some(value) => value.map(Some),
    }
}

pub fn text(node: &Node, name: &str, problems: &mut Problems) -> Option<String> {
    match &node.value {
        Value::Text(text) => Some(text.clone()),
        _ => {
            problems.add(&node.span, format!("`{name}` must be text, not {}", node.kind()), "");
            None
        }
    }
}

pub fn flag(node: &Node, name: &str, problems: &mut Problems) -> Option<bool> {
    if let Value::Bool(flag) = node.value {
        return Some(flag);
    }
    let what = format!("`{name}` must be `true` or `false`, not {}", node.kind());
    problems.add(&node.span, what, add_unquote_hint(node, "`true`, `false`"));
    None
}

/// Appends ", without quotes" to the error hint `allowed` if the user put a number or a boolean in quotes.
pub(crate) fn add_unquote_hint(node: &Node, allowed: &str) -> String {
    let is_value = |text: &str| text.parse::<i128>().is_ok() || text.parse::<bool>().is_ok();
    match &node.value {
        Value::Text(text) if is_value(text.trim()) => format!("{allowed}, without quotes"),
        _ => allowed.to_owned(),
    }
}

pub fn number<N>(node: &Node, name: &str, limits: RangeInclusive<N>, problems: &mut Problems) -> Option<N>
where
    N: Copy + Into<i128> + TryFrom<i128> + std::fmt::Display,
{
    let allowed = format!("{} to {}", limits.start(), limits.end());
    match node.value {
        Value::Int(int) if ((*limits.start()).into()..=(*limits.end()).into()).contains(&int) => N::try_from(int).ok(),
        Value::Int(int) => {
            problems.add(&node.span, format!("`{name}` is {int}"), allowed);
            None
        }
        _ => {
            let what = format!("`{name}` must be a whole number, not {}", node.kind());
            problems.add(&node.span, what, add_unquote_hint(node, &allowed));
            None
        }
    }
}

/// Parses one of the keywords in `words`, ignoring case.
pub fn word<T: Copy>(node: &Node, name: &str, words: &[(&str, T)], problems: &mut Problems) -> Option<T> {
    let names = || words.iter().map(|(word, _)| *word);
    let Value::Text(text) = &node.value else {
        problems.add(&node.span, format!("`{name}` must be text, not {}", node.kind()), list(names()));
        return None;
    };
    let found = words.iter().find(|(word, _)| word.eq_ignore_ascii_case(text)).map(|(_, value)| *value);
    if found.is_none() {
        problems.add(&node.span, format!("`{name}` is {text:?}{}", hint(text, names())), list(names()));
    }
    found
}

/// Parses a name with `T::from_str`, ignoring case. `suggestions` lists the names to suggest after a typo.
fn parse_name<T: FromStr<Err = InvalidName>>(
    node: &Node,
    name: &str,
    suggestions: &[&str],
    problems: &mut Problems,
) -> Option<T> {
    let text = text(node, name, problems)?;
    text.to_ascii_lowercase()
        .parse()
        .map_err(|error: InvalidName| {
            // `wanted` has the form "<what was expected>: <allowed names>". Split it into these two parts.
            let (what, allowed) = error.wanted.split_once(": ").unwrap_or((error.wanted, ""));
            let suggestion = hint(&text, suggestions.iter().copied());
            problems.add(&node.span, format!("`{name}`: {text:?} is not {what}{suggestion}"), allowed);
        })
        .ok()
}

pub(crate) fn gate(node: &Node, name: &str, problems: &mut Problems) -> Option<Gate> {
    let suggestions =
        ["enter", "effect", "leave", "done", "send", "send:acquire", "send:renew", "send:release", "send:publish"];
    parse_name(node, name, &suggestions, problems)
}

pub(crate) fn endpoint(node: &Node, name: &str, problems: &mut Problems) -> Option<Endpoint> {
    let suggestions: Vec<String> =
        Endpoint::of_replicas().chain(Endpoint::COORDINATORS).map(|endpoint| endpoint.to_string()).collect();
    let endpoint = parse_name(node, name, &suggestions.iter().map(String::as_str).collect::<Vec<_>>(), problems)?;
    if endpoint == Endpoint::Other {
        problems.add(&node.span, format!("only `aegis app` has the endpoint {endpoint}"), "name a store of the lab");
        return None;
    }
    Some(endpoint)
}

pub(crate) fn redis_node(node: &Node, name: &str, problems: &mut Problems) -> Option<Endpoint> {
    match endpoint(node, name, problems)? {
        redis @ Endpoint::Redis(_) => Some(redis),
        other => {
            problems.add(&node.span, format!("`{name}` must be a Redis node, not {other}"), "redis-1 to redis-5");
            None
        }
    }
}

/// Parses the name of a store, which must be a Redis node or one of `others`.
pub(crate) fn redis_node_or(others: &[Endpoint], node: &Node, name: &str, problems: &mut Problems) -> Option<Endpoint> {
    let store = endpoint(node, name, problems)?;
    if matches!(store, Endpoint::Redis(_)) || others.contains(&store) {
        return Some(store);
    }
    let others: Vec<String> = others.iter().map(Endpoint::to_string).collect();
    problems.add(
        &node.span,
        format!("`{name}` cannot be {store}"),
        format!("redis-1 to redis-5, {}", others.join(", ")),
    );
    None
}

/// One value or a list of values, each read by `read_item`. The list must not be empty or have duplicates.
pub(crate) fn one_or_list<T: PartialEq>(
    node: &Node,
    name: &str,
    problems: &mut Problems,
    mut read_item: impl FnMut(&Node, &mut Problems) -> Option<Vec<T>>,
) -> Option<Vec<T>> {
    let Value::List(items) = &node.value else { return read_item(node, problems) };
    if items.is_empty() {
        problems.add(&node.span, format!("`{name}` is empty"), "a name, or a list of names");
    }
    if items.len() > MAX_NAMES {
        problems.add(&node.span, format!("`{name}` has {} entries", items.len()), format!("{MAX_NAMES} at most"));
        return None;
    }
    let mut values = Vec::new();
    let mut is_valid = !items.is_empty();
    for item in items {
        let Some(found) = read_item(item, problems) else {
            is_valid = false;
            continue;
        };
        for value in found {
            if values.contains(&value) {
                let duplicate = if let Value::Text(text) = &item.value { text } else { "a value" };
                problems.add(&item.span, format!("`{name}` names {duplicate} twice"), "");
                is_valid = false;
            } else {
                values.push(value);
            }
        }
    }
    is_valid.then_some(values)
}

/// Parses a replica's name. Allows only characters that are safe in file names, the event log and tables.
pub(crate) fn replica(node: &Node, name: &str, problems: &mut Problems) -> Option<String> {
    replica_name(node, name, "one name, such as \"A\"", problems)
}

fn replica_name(node: &Node, name: &str, allowed: &str, problems: &mut Problems) -> Option<String> {
    let Value::Text(text) = &node.value else {
        let what = format!("`{name}` must be a replica's name, not {}", node.kind());
        problems.add(&node.span, what, allowed);
        return None;
    };
    let is_valid = text.starts_with(|c: char| c.is_ascii_alphabetic())
        && text.len() <= 20
        && text.chars().all(|c| c.is_ascii_alphanumeric() || c == '-' || c == '_');
    if !is_valid {
        let allowed = "up to 20 letters, digits, `-` and `_`, starting with a letter";
        problems.add(&node.span, format!("`{name}`: {text:?} is not a replica's name"), allowed);
    }
    is_valid.then(|| text.clone())
}

pub(crate) fn replicas(node: &Node, name: &str, problems: &mut Problems) -> Option<Vec<String>> {
    if let Value::List(items) = &node.value
        && items.len() > MAX_NAMES
    {
        problems.add(
            &node.span,
            format!("{} replicas are too many", items.len()),
            format!("{} at most", Setup::MAX_REPLICAS),
        );
        return None;
    }
    one_or_list(node, name, problems, |node, problems| {
        Some(vec![replica_name(node, name, "a name, or a list of names", problems)?])
    })
}

/// Parses an endpoint or a list of endpoints. `redis` stands for all five Redis nodes.
fn endpoints(node: &Node, name: &str, problems: &mut Problems) -> Option<Vec<Endpoint>> {
    one_or_list(node, name, problems, |node, problems| match &node.value {
        Value::Text(text) if text.eq_ignore_ascii_case("redis") => {
            Some((1..=Endpoint::REDIS_NODES).map(Endpoint::Redis).collect())
        }
        _ => Some(vec![endpoint(node, name, problems)?]),
    })
}

/// Parses the keys `replica` and `endpoint`, which select network links. For a link between a store and its standby,
/// `replica` must be absent.
pub(crate) fn links(table: &mut Table<'_>, problems: &mut Problems) -> Option<LinkSet> {
    let endpoint = table.require("endpoint", problems).and_then(|node| endpoints(node, "endpoint", problems));
    let is_standby_link = |endpoint: &Endpoint| endpoint.primary().is_some();
    if let Some(all) = endpoint.as_ref().filter(|all| all.iter().all(is_standby_link)) {
        if let Some(node) = table.get("replica") {
            let what = "remove the key `replica`: this endpoint is the link between a store and its standby";
            problems.add(&node.span, what, "`{ endpoint = \"redis-1/replica\" }` alone");
        }
        return Some(LinkSet { replica: Vec::new(), endpoint: all.clone() });
    }
    let replica = table.require("replica", problems).and_then(|node| replicas(node, "replica", problems));
    Some(LinkSet { replica: replica?, endpoint: endpoint? })
}

/// Parses the `guard` setting: `none`, one guard, or a list of guards.
pub(crate) fn guards(node: &Node, problems: &mut Problems) -> Option<Vec<Guard>> {
    const NAMES: [&str; 4] = ["none", "max-seen", "current-epoch", "unique-slot"];
    if let Value::Text(text) = &node.value
        && text.eq_ignore_ascii_case("none")
    {
        return Some(Vec::new());
    }
    if let Value::List(items) = &node.value {
        if items.is_empty() {
            return Some(Vec::new());
        }
        if let [only] = items.as_slice() {
            return guards(only, problems);
        }
        if let Some(item) =
            items.iter().find(|item| matches!(&item.value, Value::Text(text) if text.eq_ignore_ascii_case("none")))
        {
            problems.add(
                &item.span,
                "`guard`: \"none\" must be the only value in the list",
                list(NAMES[1..].iter().copied()),
            );
            return None;
        }
    }
    one_or_list(node, "guard", problems, |node, problems| Some(vec![parse_name(node, "guard", &NAMES, problems)?]))
}

/// Parses `strategy` or `strategy/variant`, and checks that the name exists.
pub(crate) fn strategy_name(node: &Node, problems: &mut Problems) -> Option<StrategyName> {
    let text = text(node, "strategy", problems)?;
    let name = StrategyName::from(text.to_ascii_lowercase().as_str());
    match strategy::find(&name) {
        Ok(_) => Some(name),
        Err(unknown) => {
            let (what, names): (_, Vec<&str>) = match &unknown {
                strategy::UnknownStrategy::OwnName => (unknown.to_string(), vec!["own/mine"]),
                strategy::UnknownStrategy::Strategy { name } => {
                    (format!("no strategy is called {name:?}"), strategy::ALL.iter().map(|info| info.name).collect())
                }
                strategy::UnknownStrategy::Variant { strategy, name, allowed } => {
                    (format!("`{strategy}` has no mutant {name:?}"), allowed.clone())
                }
            };
            let written = name.variant.as_deref().filter(|_| strategy::info(&name.strategy).is_some());
            let suggestion = match name.strategy.as_str() {
                // By its letters, this name is close to `redlock`, which is another algorithm.
                "shedlock" => "; ShedLock is `pg-lease` on a database, and `redis-set-nx` on Redis".to_owned(),
                strategy => hint(written.unwrap_or(strategy), names.iter().copied()),
            };
            let allowed = if names.is_empty() { "the strategy without a mutant".to_owned() } else { list(names) };
            problems.add(&node.span, format!("{what}{suggestion}"), allowed);
            None
        }
    }
}

impl Table<'_> {
    /// Parses an optional duration in milliseconds, between `min_ms` and one day.
    pub(crate) fn ms(&mut self, key: &'static str, min_ms: u64, problems: &mut Problems) -> Option<u64> {
        self.get(key).and_then(|node| number(node, key, min_ms..=DAY_MS, problems))
    }

    pub fn flag(&mut self, key: &'static str, problems: &mut Problems) -> Option<bool> {
        self.get(key).and_then(|node| flag(node, key, problems))
    }

    /// Parses the action's timeout `limit_ms`. Returns the default if the key is missing.
    pub(crate) fn limit_ms(&mut self, problems: &mut Problems) -> u64 {
        self.ms("limit_ms", 1, problems).unwrap_or(crate::LIMIT_MS)
    }
}
