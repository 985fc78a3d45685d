//! Reads `[setup]`, `[setup.replica.*]`, `[setup.node.*]`, and the values of `set`.

use domain::event::CommandName;
use domain::ids::{Endpoint, SinkName};
use domain::setup::{BROKEN_PARTS, Clock, Gated, Handler, NodeSetup, ReplicaSetup, Setup, SetupChange};

use super::hints::{hint, list};
use super::node::{Node, Table, Value};
use super::problems::Problems;
use super::values::{
    CLOCK_SHIFT_RANGE_MS, flag, guards, number, one_or_list, replica, replicas, strategy_name, text, word,
};
use super::{places, schedule};

const SINKS: &[(&str, SinkName)] = &[("bank", SinkName::Bank), ("ledger", SinkName::Ledger)];
const CLOCKS: &[(&str, Clock)] = &[("store", Clock::Store), ("replica", Clock::Replica)];
const ISOLATIONS: &[(&str, &str)] =
    &[("read committed", "read committed"), ("repeatable read", "repeatable read"), ("serializable", "serializable")];
/// The store commands that the `gated` setting may list. Listing a command enables its gate. `acquire` and
/// `release` have a gate by default, and listing them makes their retries stop there too.
const OPTIONAL_GATES: [CommandName; 11] = [
    CommandName::Acquire,
    CommandName::Renew,
    CommandName::Release,
    CommandName::Mint,
    CommandName::Look,
    CommandName::Ensure,
    CommandName::Begin,
    CommandName::Rollback,
    CommandName::Reap,
    CommandName::Wait,
    CommandName::Effect,
];
/// Values of the `mutant` setting (deliberate defects) that are reserved but not implemented yet.
const RESERVED_MUTANTS: [&str; 1] = ["session/pooled"];
/// The values of Redis' `maxmemory-policy`.
const MAXMEMORY_POLICIES: [&str; 8] = [
    "noeviction",
    "allkeys-lru",
    "allkeys-lfu",
    "allkeys-random",
    "volatile-lru",
    "volatile-lfu",
    "volatile-random",
    "volatile-ttl",
];
const MEMORY_UNITS: [&str; 8] = ["", "b", "k", "kb", "m", "mb", "g", "gb"];
const MAX_EVERY_S: u64 = 3600;

/// Reads `[setup]`. Missing keys keep their defaults.
pub(super) fn setup(node: &Node, problems: &mut Problems) -> Setup {
    let mut setup = Setup::default();
    let Some(mut table) = Table::of(node, "`setup`", problems) else { return setup };
    let change = read_changeable_settings(&mut table, problems);
    setup.apply(&change);
    if let Some(names) = table.get("replicas").and_then(|node| replicas(node, "replicas", problems)) {
        setup.replicas = names;
    }
    if let Some(gated) = table.get("gated").and_then(|node| read_gated(node, problems)) {
        setup.gated = gated;
    }
    if let Some(seed) = table.get("seed").and_then(|node| number(node, "seed", 0..=i64::MAX as u64, problems)) {
        setup.seed = seed;
    }
    setup.lockstep = table.flag("lockstep", problems).unwrap_or(false);
    setup.done_mark = table.flag("done_mark", problems).unwrap_or(false);
    setup.end_limit_ms = table.ms("end_limit_ms", 1, problems).unwrap_or(setup.end_limit_ms);
    if let Some(parts) = table.get("mutant").and_then(|node| read_mutants(node, problems)) {
        setup.broken_parts = parts;
    }
    setup.start_time = table.get("start_time").and_then(|node| schedule::time(node, "start_time", problems));
    if let Some(Node { value: Value::Table(entries), .. }) = table.get("replica") {
        for entry in entries {
            let overrides = read_replica_setup(&entry.node, &entry.key, problems);
            setup.replica.insert(entry.key.clone(), overrides);
        }
    }
    if let Some(Node { value: Value::Table(entries), .. }) = table.get("node") {
        for entry in entries {
            if !matches!(entry.key.parse(), Ok(Endpoint::Redis(_))) {
                problems.add(&entry.span, format!("no Redis node is called {:?}", entry.key), "redis-1 to redis-5");
            }
            let overrides = read_node_setup(&entry.node, &entry.key, problems);
            setup.node.insert(entry.key.clone(), overrides);
        }
    }
    for key in ["replica", "node"] {
        if let Some(node) = table.get(key).filter(|node| !matches!(node.value, Value::Table(_))) {
            let allowed = format!("tables `[setup.{key}.NAME]`");
            problems.add(&node.span, format!("`setup.{key}` must be a table, not {}", node.kind()), allowed);
        }
    }
    places::report_unknown_keys(table, problems);
    setup
}

/// Parses the settings that a `set` step changes.
pub(crate) fn set(node: &Node, problems: &mut Problems) -> Option<SetupChange> {
    const UNCHANGEABLE_KEYS: [&str; 10] = [
        "start_time",
        "replicas",
        "gated",
        "seed",
        "lockstep",
        "done_mark",
        "end_limit_ms",
        "mutant",
        "replica",
        "node",
    ];
    let mut table = Table::of(node, "`set`", problems)?;
    let change = read_changeable_settings(&mut table, problems);
    for key in UNCHANGEABLE_KEYS {
        if let Some(entry) = table.has(key).then(|| table.entry(key)).flatten() {
            let allowed = if key == "replicas" { "actions `add` and `remove`" } else { "set it in `[setup]`" };
            problems.add(&entry.span, format!("`{key}` cannot change during a run"), allowed);
        }
    }
    table.done(problems);
    if matches!(&node.value, Value::Table(entries) if entries.is_empty()) {
        problems.add(
            &node.span,
            "`set` changes nothing",
            "at least one setting to change, such as `set = { lease_ms = 2000 }`",
        );
    }
    Some(change)
}

/// Reads the settings that are valid both in `[setup]` and in a `set` step.
fn read_changeable_settings(table: &mut Table<'_>, problems: &mut Problems) -> SetupChange {
    SetupChange {
        strategy: table.get("strategy").and_then(|node| strategy_name(node, problems)),
        lease_ms: table.ms("lease_ms", 1, problems),
        work_ms: table.ms("work_ms", 0, problems),
        handler: table.get("handler").and_then(|node| read_handler(node, problems)),
        renew: table.flag("renew", problems),
        acquire_timeout_ms: table.ms("acquire_timeout_ms", 0, problems),
        lock_at_least_ms: table.ms("lock_at_least_ms", 0, problems),
        retry: table.flag("retry", problems),
        guard: table.get("guard").and_then(|node| guards(node, problems)),
        sink: table.get("sink").and_then(|node| word(node, "sink", SINKS, problems)),
        clock: table.get("clock").and_then(|node| word(node, "clock", CLOCKS, problems)),
        cron: table.get("cron").and_then(|node| read_cron_flag(node, problems)),
        every_s: table.get("every_s").and_then(|node| number(node, "every_s", 1..=MAX_EVERY_S, problems)),
        store_timeout_ms: table.ms("store_timeout_ms", 1, problems),
        node_timeout_ms: table.ms("node_timeout_ms", 1, problems),
        margin_ms: table.ms("margin_ms", 0, problems),
    }
}

fn read_handler(node: &Node, problems: &mut Problems) -> Option<Handler> {
    word(node, "handler", &Handler::ALL.map(|handler| (handler.name(), handler)), problems)
}

/// Parses the boolean `cron`. If the user wrote a cron expression instead, the error explains how to set that interval.
fn read_cron_flag(node: &Node, problems: &mut Problems) -> Option<bool> {
    let Value::Text(text) = &node.value else { return flag(node, "cron", problems) };
    if !(text.starts_with('@') || text.contains('*') || text.split_whitespace().count() >= 5) {
        return flag(node, "cron", problems);
    }
    let every_s = interval_s(text);
    let allowed = format!(
        "`cron = true`, `every_s = {}` and `gated = false` to start ticks by timer; or remove `cron` and start ticks \
         with `fire` steps",
        every_s.unwrap_or(5)
    );
    problems.add(
        &node.span,
        "`cron` in `[setup]` must be `true` or `false`; a cron expression belongs in `[[schedule]]`",
        allowed,
    );
    None
}

/// Converts a simple cron expression to an interval in seconds. Returns `None` if `every_s` cannot express it.
fn interval_s(expression: &str) -> Option<u64> {
    let fields: Vec<&str> = expression.split_whitespace().collect();
    let step_of = |field: &str| field.strip_prefix("*/").unwrap_or(if field == "*" { "1" } else { "" }).parse().ok();
    let are_wildcards = |fields: &[&str]| fields.iter().all(|field| *field == "*");
    let seconds: u64 = match fields.as_slice() {
        ["@hourly"] => 3600,
        [minute, rest @ ..] if rest.len() == 4 && are_wildcards(rest) => match step_of(minute) {
            Some(minutes) => minutes * 60,
            None => minute.parse::<u64>().ok().map(|_| 3600)?,
        },
        [second, rest @ ..] if rest.len() == 5 && are_wildcards(rest) => step_of(second)?,
        _ => return None,
    };
    (1..=MAX_EVERY_S).contains(&seconds).then_some(seconds)
}

/// Parses `gated`, which turns gates on or off, or lists extra commands to stop at.
fn read_gated(node: &Node, problems: &mut Problems) -> Option<Gated> {
    match &node.value {
        Value::Bool(true) => Some(Gated::Yes(Vec::new())),
        Value::Bool(false) => Some(Gated::No),
        Value::List(items) if items.is_empty() => Some(Gated::Yes(Vec::new())),
        Value::List(_) => one_or_list(node, "gated", problems, |node, problems| {
            let words = OPTIONAL_GATES.map(|name| (name.as_str(), name));
            Some(vec![word(node, "gated", &words, problems)?.to_owned()])
        })
        .map(Gated::Yes),
        _ => {
            let what = format!("`gated` must be `true`, `false` or a list of commands to stop at, not {}", node.kind());
            problems.add(
                &node.span,
                what,
                format!("`true`, `false`, a list of {}", list(OPTIONAL_GATES.map(CommandName::as_str))),
            );
            None
        }
    }
}

/// Parses the `mutant` setting, which turns on deliberate defects in code other than the lock strategies.
fn read_mutants(node: &Node, problems: &mut Problems) -> Option<Vec<String>> {
    let known = || BROKEN_PARTS.iter().map(|part| part.name);
    one_or_list(node, "mutant", problems, |node, problems| {
        let name = text(node, "mutant", problems)?;
        if known().any(|part| part == name) {
            return Some(vec![name]);
        }
        let what = match RESERVED_MUTANTS.contains(&name.as_str()) {
            true => format!("`{name}` is not supported yet"),
            false => format!("no mutant is called {name:?}{}", hint(&name, known().chain(RESERVED_MUTANTS))),
        };
        let variant_hint = "for a broken lock variant, write `strategy = \"NAME/VARIANT\"`";
        problems.add(&node.span, what, format!("{}; {variant_hint}", list(known())));
        None
    })
}

fn read_replica_setup(node: &Node, name: &str, problems: &mut Problems) -> ReplicaSetup {
    let Some(mut table) = Table::of(node, format!("`setup.replica.{name}`"), problems) else {
        return ReplicaSetup::default();
    };
    let overrides = ReplicaSetup {
        lease_ms: table.ms("lease_ms", 1, problems),
        work_ms: table.ms("work_ms", 0, problems),
        handler: table.get("handler").and_then(|node| read_handler(node, problems)),
        renew: table.flag("renew", problems),
        acquire_timeout_ms: table.ms("acquire_timeout_ms", 0, problems),
        strategy: table.get("strategy").and_then(|node| strategy_name(node, problems)),
        host: table.get("host").and_then(|node| replica(node, "host", problems)),
        time_zone: table.get("time_zone").and_then(|node| read_time_zone(node, problems)),
        isolation: table
            .get("isolation")
            .and_then(|node| word(node, "isolation", ISOLATIONS, problems))
            .map(str::to_owned),
        clock_shift_ms: table
            .get("clock_shift_ms")
            .and_then(|node| number(node, "clock_shift_ms", CLOCK_SHIFT_RANGE_MS, problems)),
        zone_rules: table.get("zone_rules").map(|node| schedule::zone_rules(node, problems)).unwrap_or_default(),
    };
    table.done(problems);
    overrides
}

/// Checks only the form of a time zone's name, because only Postgres knows which zones exist.
fn read_time_zone(node: &Node, problems: &mut Problems) -> Option<String> {
    let zone = text(node, "time_zone", problems)?;
    let is_valid = zone.starts_with(|c: char| c.is_ascii_alphabetic())
        && zone.chars().all(|c| c.is_ascii_alphanumeric() || "/_+-".contains(c));
    if !is_valid {
        problems.add(&node.span, format!("`time_zone` is {zone:?}"), "an IANA name such as `Europe/Berlin`");
    }
    is_valid.then_some(zone)
}

fn read_maxmemory(node: &Node, problems: &mut Problems) -> Option<String> {
    let amount = text(node, "maxmemory", problems)?;
    let unit = amount.trim_start_matches(|c: char| c.is_ascii_digit());
    let number = &amount[..amount.len() - unit.len()];
    let is_valid = number.parse::<u32>().is_ok() && MEMORY_UNITS.iter().any(|known| known.eq_ignore_ascii_case(unit));
    if !is_valid {
        problems.add(&node.span, format!("`maxmemory` is {amount:?}"), "a size such as `4mb`, `512kb` or `1048576`");
    }
    is_valid.then_some(amount)
}

fn read_node_setup(node: &Node, name: &str, problems: &mut Problems) -> NodeSetup {
    let Some(mut table) = Table::of(node, format!("`setup.node.{name}`"), problems) else {
        return NodeSetup::default();
    };
    let overrides = NodeSetup {
        maxmemory: table.get("maxmemory").and_then(|node| read_maxmemory(node, problems)),
        maxmemory_policy: table
            .get("maxmemory_policy")
            .and_then(|node| word(node, "maxmemory_policy", &MAXMEMORY_POLICIES.map(|name| (name, name)), problems))
            .map(str::to_owned),
        cluster: table.flag("cluster", problems).unwrap_or_default(),
    };
    table.done(problems);
    overrides
}

/// Reports settings that conflict with each other.
pub(super) fn check_conflicts(setup: &Setup, node: &Node, problems: &mut Problems) {
    let span_of = |name: &str| node.find(name).unwrap_or_else(|| node.span.clone());
    if setup.margin_ms >= setup.lease_ms {
        let what = format!("`margin_ms` {} is not below `lease_ms` {}", setup.margin_ms, setup.lease_ms);
        let span = node.find("margin_ms").unwrap_or_else(|| span_of("lease_ms"));
        problems.add(&span, what, "a margin below the lease");
    }
    for (name, overrides) in &setup.replica {
        if overrides.lease_ms.is_some_and(|lease_ms| setup.margin_ms >= lease_ms) {
            let what = format!("`margin_ms` ({}) must be less than the lease of replica `{name}`", setup.margin_ms);
            problems.add(&span_of(name), what, "a margin below the lease");
        }
    }
    if let Err(error) = setup.check_minimum() {
        problems.add(&span_of("lock_at_least_ms"), error.to_string(), error.remedy());
    }
    if setup.replicas.len() > Setup::MAX_REPLICAS {
        let what = format!("{} replicas are too many", setup.replicas.len());
        problems.add(&span_of("replicas"), what, format!("{} at most", Setup::MAX_REPLICAS));
    }
    if setup.cron && setup.gated != Gated::No {
        problems.add(
            &span_of("cron"),
            "timers (`cron = true`) do not work while replicas wait for `advance` steps",
            "`gated = false` to let replicas run freely, or `cron = false` with `fire` steps to start the jobs",
        );
    }
}
