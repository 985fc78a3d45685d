//! Writes scenarios as files, without default values. Reading the file gives the same scenario, apart from the
//! positions of its steps.

use domain::action::EventPattern;
use domain::catalog::{Edit, Schedule};
use domain::guard::Guard;
use domain::setup::{Gated, Handler, ReplicaSetup, Setup, SetupChange};

use super::toml_text::{TomlTable, block, json, key, list, one_or_more, quoted};
use super::{AtOnce, Bound, Expect, Homework, Scenario};

impl Scenario {
    /// Serializes the scenario as a TOML file.
    pub fn to_toml(&self) -> String {
        format!("version = {}\n{}", domain::format::VERSION, self.to_toml_without_version())
    }

    /// The part of the file that identifies the scenario.
    pub fn to_toml_without_version(&self) -> String {
        let mut file = format!("name = {}\ntitle = {}\n", quoted(&self.name), quoted(&self.title));
        if self.timed {
            file.push_str("timed = true\n");
        }
        if let Some(Homework { exercise, schedule, answer }) = &self.homework {
            let mut table = TomlTable::default();
            table.add("exercise", quoted(exercise));
            table.add("schedule", quoted(schedule));
            table.add("answer", block(answer));
            push_section(&mut file, "[homework]", table);
        }
        push_section(&mut file, "[setup]", setup_table(&self.setup));
        for (name, overrides) in &self.setup.replica {
            push_section(&mut file, &format!("[setup.replica.{}]", key(name)), replica_table(overrides));
        }
        for (name, overrides) in &self.setup.node {
            let mut table = TomlTable::default();
            table.add_some("maxmemory", overrides.maxmemory.as_deref().map(quoted));
            table.add_some("maxmemory_policy", overrides.maxmemory_policy.as_deref().map(quoted));
            table.add_some("cluster", overrides.cluster.then(|| "true".to_owned()));
            push_section(&mut file, &format!("[setup.node.{}]", key(name)), table);
        }
        file.push_str(&catalog(&self.setup.schedules));
        for step in &self.steps {
            file.push_str(&format!("\n[[step]]\n{}\n", crate::action::to_toml_inline(&step.action)));
        }
        if self.expect != Expect::default() {
            push_section(&mut file, "[expect]", expect_table(&self.expect));
        }
        for event in &self.expect.event {
            let mut table = event_pattern(&event.event);
            let Bound { min, max } = event.count;
            let default_min = if max.is_some() { 0 } else { 1 };
            table.add_some("min", (min != default_min).then(|| min.to_string()));
            table.add_some("max", max.map(|max| max.to_string()));
            table.add_some("within_ms", event.within_ms.map(|ms| ms.to_string()));
            table.add_some("at_once", event.at_once.as_ref().map(at_once));
            push_section(&mut file, "[[expect.event]]", table);
        }
        file
    }
}

/// Writes schedules as `[[schedule]]` tables.
pub fn catalog(schedules: &[Schedule]) -> String {
    let mut file = String::new();
    for schedule in schedules {
        let mut table = TomlTable::default();
        table.add("name", quoted(&schedule.name));
        add_schedule_settings(&mut table, &Edit::of(schedule));
        push_section(&mut file, "[[schedule]]", table);
    }
    file
}

pub(crate) fn add_schedule_settings(table: &mut TomlTable, edit: &Edit) {
    table.add_some("cron", edit.cron.as_deref().map(quoted));
    table.add_some("dialect", edit.dialect.map(|dialect| quoted(dialect.name())));
    table.add_some("time_zone", edit.time_zone.as_deref().map(quoted));
    table.add_some("work_ms", edit.work_ms.map(|ms| ms.to_string()).or(edit.resets_work.then(|| quoted("default"))));
    table.add_some("misfire", edit.misfire.map(|rule| quoted(rule.name())));
    let grace = edit.misfire_grace_ms.map(|ms| ms.to_string());
    table.add_some("misfire_grace_ms", grace.or(edit.resets_grace.then(|| quoted("default"))));
    table.add_some("paused", edit.paused.map(|paused| paused.to_string()));
}

fn push_section(file: &mut String, header: &str, table: TomlTable) {
    file.push_str(&format!("\n{header}\n{}", table.lines()));
}

/// Builds the `[setup]` table. Settings with default values are omitted, except `strategy` and `replicas`.
fn setup_table(setup: &Setup) -> TomlTable {
    let default = Setup::default();
    let mut table = TomlTable::default();
    let number_if_changed = |value: u64, default: u64| (value != default).then(|| value.to_string());
    let flag_if_changed = |value: bool, default: bool| (value != default).then(|| value.to_string());
    table.add("strategy", quoted(&setup.strategy.to_string()));
    table.add("replicas", list(&setup.replicas));
    table.add_some("lease_ms", number_if_changed(setup.lease_ms, default.lease_ms));
    table.add_some("work_ms", number_if_changed(setup.work_ms, default.work_ms));
    table.add_some("handler", (setup.handler != default.handler).then(|| handler(setup.handler)));
    table.add_some("renew", flag_if_changed(setup.renew, default.renew));
    table.add_some("acquire_timeout_ms", number_if_changed(setup.acquire_timeout_ms, default.acquire_timeout_ms));
    table.add_some("lock_at_least_ms", number_if_changed(setup.lock_at_least_ms, default.lock_at_least_ms));
    table.add_some("retry", flag_if_changed(setup.retry, default.retry));
    table.add_some("done_mark", flag_if_changed(setup.done_mark, default.done_mark));
    table.add_some("guard", (setup.guard != default.guard).then(|| guard(&setup.guard)));
    table.add_some("sink", (setup.sink != default.sink).then(|| quoted(&setup.sink.to_string())));
    table.add_some("clock", (setup.clock != default.clock).then(|| quoted(setup.clock.into())));
    table.add_some("cron", flag_if_changed(setup.cron, default.cron));
    table.add_some("every_s", number_if_changed(setup.every_s, default.every_s));
    table.add_some(
        "gated",
        (setup.gated != default.gated).then(|| match &setup.gated {
            Gated::No => "false".to_owned(),
            Gated::Yes(extra_commands) => list(&extra_commands.iter().map(|name| name.as_str()).collect::<Vec<_>>()),
        }),
    );
    table.add_some("seed", number_if_changed(setup.seed, default.seed));
    table.add_some("store_timeout_ms", number_if_changed(setup.store_timeout_ms, default.store_timeout_ms));
    table.add_some("node_timeout_ms", number_if_changed(setup.node_timeout_ms, default.node_timeout_ms));
    table.add_some("margin_ms", number_if_changed(setup.margin_ms, default.margin_ms));
    table.add_some("lockstep", setup.lockstep.then(|| "true".to_owned()));
    table.add_some("end_limit_ms", number_if_changed(setup.end_limit_ms, default.end_limit_ms));
    table.add_some("mutant", (!setup.broken_parts.is_empty()).then(|| list(&setup.broken_parts)));
    table.add_some("start_time", setup.start_time.as_deref().map(quoted));
    table
}

fn replica_table(overrides: &ReplicaSetup) -> TomlTable {
    let mut table = TomlTable::default();
    table.add_some("lease_ms", overrides.lease_ms.map(|ms| ms.to_string()));
    table.add_some("work_ms", overrides.work_ms.map(|ms| ms.to_string()));
    table.add_some("handler", overrides.handler.map(handler));
    table.add_some("renew", overrides.renew.map(|renew| renew.to_string()));
    table.add_some("acquire_timeout_ms", overrides.acquire_timeout_ms.map(|ms| ms.to_string()));
    table.add_some("strategy", overrides.strategy.as_ref().map(|name| quoted(&name.to_string())));
    table.add_some("host", overrides.host.as_deref().map(quoted));
    table.add_some("time_zone", overrides.time_zone.as_deref().map(quoted));
    table.add_some("isolation", overrides.isolation.as_deref().map(quoted));
    table.add_some("clock_shift_ms", overrides.clock_shift_ms.map(|ms| ms.to_string()));
    table.add_some(
        "zone_rules",
        (!overrides.zone_rules.is_empty()).then(|| json(&serde_json::json!(overrides.zone_rules))),
    );
    table
}

/// Builds the TOML table of a `set` step.
pub(crate) fn setup_change(change: &SetupChange) -> TomlTable {
    let mut table = TomlTable::default();
    table.add_some("strategy", change.strategy.as_ref().map(|name| quoted(&name.to_string())));
    table.add_some("lease_ms", change.lease_ms.map(|ms| ms.to_string()));
    table.add_some("work_ms", change.work_ms.map(|ms| ms.to_string()));
    table.add_some("handler", change.handler.map(handler));
    table.add_some("renew", change.renew.map(|renew| renew.to_string()));
    table.add_some("acquire_timeout_ms", change.acquire_timeout_ms.map(|ms| ms.to_string()));
    table.add_some("lock_at_least_ms", change.lock_at_least_ms.map(|ms| ms.to_string()));
    table.add_some("retry", change.retry.map(|retry| retry.to_string()));
    table.add_some("guard", change.guard.as_deref().map(guard));
    table.add_some("sink", change.sink.map(|sink| quoted(&sink.to_string())));
    table.add_some("clock", change.clock.map(|clock| quoted(clock.into())));
    table.add_some("cron", change.cron.map(|cron| cron.to_string()));
    table.add_some("every_s", change.every_s.map(|seconds| seconds.to_string()));
    table.add_some("store_timeout_ms", change.store_timeout_ms.map(|ms| ms.to_string()));
    table.add_some("node_timeout_ms", change.node_timeout_ms.map(|ms| ms.to_string()));
    table.add_some("margin_ms", change.margin_ms.map(|ms| ms.to_string()));
    table
}

fn expect_table(expect: &Expect) -> TomlTable {
    let mut table = TomlTable::default();
    table.add_some("overlaps", expect.overlaps.map(bound));
    table.add_some("effects_per_slot", expect.effects_per_slot.map(bound));
    table.add_some("stale_effects", expect.stale_effects.map(bound));
    table.add_some("foreign_releases", expect.foreign_releases.map(bound));
    table.add_some("missed_slots", expect.missed_slots.map(bound));
    table.add_some("takeover_ms", expect.takeover_ms.map(bound));
    let promises: Vec<&str> = expect.promises.iter().map(|promise| promise.name()).collect();
    table.add_some("promises", (!promises.is_empty()).then(|| list(&promises)));
    if !expect.outcomes.is_empty() {
        let mut outcomes = TomlTable::default();
        for (name, expected) in &expect.outcomes {
            outcomes.add(name, list(&expected.iter().map(|outcome| outcome.name()).collect::<Vec<_>>()));
        }
        table.add("outcomes", outcomes.inline());
    }
    table
}

fn bound(bound: Bound) -> String {
    match bound {
        Bound { min, max: Some(max) } if min == max => min.to_string(),
        Bound { min: 0, max: Some(max) } => format!("{{ max = {max} }}"),
        Bound { min, max: Some(max) } => format!("{{ min = {min}, max = {max} }}"),
        Bound { min, max: None } => format!("{{ min = {min} }}"),
    }
}

fn at_once(window: &AtOnce) -> String {
    let by = window.by.as_deref().map_or(String::new(), |field| format!("by = {}, ", quoted(field)));
    format!("{{ ms = {}, {by}count = {} }}", window.ms, bound(window.count))
}

pub(crate) fn event_pattern(event: &EventPattern) -> TomlTable {
    let mut table = TomlTable::default();
    table.add("kind", quoted(&event.kind));
    table.add_some("replica", event.replica.as_deref().map(quoted));
    event.fields.iter().for_each(|(name, value)| table.add(name, json(value)));
    table
}

fn handler(handler: Handler) -> String {
    quoted(handler.name())
}

fn guard(guards: &[Guard]) -> String {
    match guards {
        [] => quoted("none"),
        guards => one_or_more(&guards.iter().map(Guard::to_string).collect::<Vec<_>>()),
    }
}
