//! Tests of the scenario parser and its error messages.

use insta::assert_snapshot;

use super::hints::list;
use super::kinds::KINDS;
use crate::action::READERS;
use crate::{FORMAT, FileProblem, Scenario};

/// Parses a scenario file and renders its errors.
fn file(text: &str) -> String {
    match Scenario::parse(text) {
        Ok(_) => "no problem".to_owned(),
        Err(problems) => FileProblem::render_all(&problems, "bad.toml"),
    }
}

/// Builds a scenario from `setup` and `steps`, and renders its parse errors. `setup` starts at line 4.
fn script(setup: &str, steps: &[&str]) -> String {
    let steps: String = steps.iter().map(|step| format!("[[step]]\n{step}\n")).collect();
    file(&format!("name = \"bad\"\ntitle = \"Bad\"\n[setup]\n{setup}\n{steps}"))
}

/// Renders the parse errors of a scenario that consists of a `fire` step followed by `steps`.
fn steps(steps: &[&str]) -> String {
    let all: Vec<&str> = ["fire = { schedule = \"settle-invoices\" }"].iter().chain(steps).copied().collect();
    script("", &all)
}

mod drain;
mod large;
mod minimum;
mod typed;

const FIRE: &str = "fire = { schedule = \"settle-invoices\" }";

/// The TOML examples of the manual, without their fences.
fn examples() -> Vec<&'static str> {
    FORMAT.split("```toml\n").skip(1).filter_map(|rest| rest.split("```").next()).collect()
}

/// Finds the tables with this header in the manual, and returns their rows.
fn table(header: &str) -> Vec<&'static str> {
    let tables = FORMAT.split("\n\n").filter(|block| block.starts_with(header));
    let rows: Vec<&str> = tables.flat_map(|table| table.lines().skip(2)).collect();
    assert!(!rows.is_empty(), "no table {header}");
    rows
}

/// Extracts the parts of `text` that are enclosed in backticks.
fn code(text: &str) -> Vec<&str> {
    text.split('`').skip(1).step_by(2).collect()
}

#[test]
fn the_examples_of_the_manual_are_valid() {
    let [story, defaults, expect, homework] = examples()[..] else { panic!("other examples") };
    let read = |text: &str| {
        Scenario::parse(text).unwrap_or_else(|problems| panic!("{}\n{text}", FileProblem::render_all(&problems, "")))
    };
    assert!(read(story).expects_something());
    read(&format!("{defaults}{expect}"));
    read(&format!("name = \"x\"\ntitle = \"X\"\n{homework}[[step]]\nwait = {{ ms = 1 }}\n"));
    let mut setup = read(defaults).setup;
    setup.replica.clear();
    setup.node.clear();
    assert_eq!(setup, domain::setup::Setup::default());
}

#[test]
fn the_manual_lists_every_action() {
    let rows = table("| action | forms |");
    let mut listed: Vec<&str> = rows.iter().flat_map(|row| code(row.split('|').nth(1).unwrap())).collect();
    let mut actions: Vec<&str> = READERS.iter().map(|(name, _)| *name).collect();
    listed.sort_unstable();
    // The manual's table may have several rows for one action.
    listed.dedup();
    actions.sort_unstable();
    assert_eq!(listed, actions);
}

#[test]
fn the_manual_lists_every_kind_of_event_with_its_fields() {
    let listed: Vec<Vec<&str>> = table("| kind | fields |").into_iter().map(code).collect();
    let kinds: Vec<Vec<&str>> = KINDS.iter().map(|(kind, fields)| [&[*kind][..], fields].concat()).collect();
    assert_eq!(listed, kinds);
}

#[test]
fn valid_steps_are_accepted() {
    for good in [
        "wait = { lock = [\"free\", \"expired\"], limit_ms = 100 }",
        "wait = { event = { kind = \"entered\", replica = \"B\", epoch = 2 } }",
        "assert = { lock = { holder = \"B\" } }",
        "assert = { sql = \"select 1\", is = 1 }",
        "cut = { replica = [\"A\", \"B\"], endpoint = \"redis\" }",
        "hold = { replica = \"A\", endpoint = [\"postgres\", \"bank\"], what = \"reply\" }",
        "set = { strategy = \"none\", guard = [\"max-seen\", \"unique-slot\"] }",
        "set = { guard = \"none\" }",
        "fire = { schedule = \"settle-invoices\", to = \"A\", again = true }",
        "clock = { replica = \"B\", shift_ms = -4000 }",
        "role = { replica = \"B\", is = \"holder\", schedule = \"settle-invoices\", limit_ms = 100 }",
        "wait = { lease = \"B\" }",
    ] {
        assert_eq!(steps(&[good]), "no problem", "{good}");
    }
}

#[test]
fn wrong_keys_and_values_name_what_is_allowed() {
    assert_snapshot!(file("name = \"x\ntitle = 3"), @r#"
    bad.toml:1:10: not TOML: invalid basic string, expected `"`
    "#);
    assert_snapshot!(file("name = \"Bad Name\"\n"), @r#"
    bad.toml:1:1: a scenario needs `title`
    bad.toml:1:1: this scenario has no steps
        allowed: at least one `[[step]]`, or `cron = true` and `gated = false` to start jobs by timer
    bad.toml:1:8: `name` is "Bad Name"
        allowed: a name of up to 64 lower-case letters, digits and `-`, such as `bad-name`
    "#);
    assert_snapshot!(script("strateg = \"none\"", &[FIRE]), @r#"
    bad.toml:4:1: `setup` has no key `strateg`, did you mean `strategy`?
        allowed: `strategy`, `lease_ms`, `work_ms`, `handler`, `renew`, `acquire_timeout_ms`, `lock_at_least_ms`, `retry`, `guard`, `sink`, `clock`, `cron`, `every_s`, `store_timeout_ms`, `node_timeout_ms`, `margin_ms`, `replicas`, `gated`, `seed`, `lockstep`, `done_mark`, `end_limit_ms`, `mutant`, `start_time`, `replica`, `node`
    "#);
    assert_snapshot!(script("handler = \"stuborn\"\nsink = 3\nrenew = \"yes\"", &[FIRE]), @r#"
    bad.toml:4:11: `handler` is "stuborn", did you mean `stubborn`?
        allowed: `cooperative`, `stubborn`, `blocking`, `blocking-stubborn`
    bad.toml:5:8: `sink` must be text, not a number
        allowed: `bank`, `ledger`
    bad.toml:6:9: `renew` must be `true` or `false`, not text
        allowed: `true`, `false`
    "#);
    assert_snapshot!(script("guard = [\"max-seen\", \"none\"]", &[FIRE]), @r#"
    bad.toml:4:22: `guard`: "none" must be the only value in the list
        allowed: `max-seen`, `current-epoch`, `unique-slot`
    "#);
    assert_snapshot!(script("guard = \"current-epoc\"", &[FIRE]), @r#"
    bad.toml:4:9: `guard`: "current-epoc" is not a guard, did you mean `current-epoch`?
        allowed: none, max-seen, current-epoch or unique-slot
    "#);
    assert_snapshot!(script("lease_ms = 0", &[FIRE]), @r#"
    bad.toml:4:12: `lease_ms` is 0
        allowed: 1 to 86400000
    "#);
    assert_snapshot!(script("lease_ms = 50", &[FIRE]), @r#"
    bad.toml:4:1: `margin_ms` 50 is not below `lease_ms` 50
        allowed: a margin below the lease
    "#);
    assert_snapshot!(script("lease_ms = 1.5\nmargin_ms = -1", &[FIRE]), @r#"
    bad.toml:4:12: `lease_ms` must be a whole number, not a fraction
        allowed: 1 to 86400000
    bad.toml:5:13: `margin_ms` is -1
        allowed: 0 to 86400000
    "#);
    assert_snapshot!(script("gated = [\"renewal\"]", &[FIRE]), @r#"
    bad.toml:4:10: `gated` is "renewal", did you mean `renew`?
        allowed: `acquire`, `renew`, `release`, `mint`, `look`, `ensure`, `begin`, `rollback`, `reap`, `wait`, `effect`
    "#);
    assert_snapshot!(script("cron = true", &[FIRE]), @r#"
    bad.toml:4:1: timers (`cron = true`) do not work while replicas wait for `advance` steps
        allowed: `gated = false` to let replicas run freely, or `cron = false` with `fire` steps to start the jobs
    "#);
    assert_snapshot!(script("replicas = [\"A\", \"A\", \"b c\"]", &[FIRE]), @r#"
    bad.toml:4:18: `replicas` names A twice
    bad.toml:4:23: `replicas`: "b c" is not a replica's name
        allowed: up to 20 letters, digits, `-` and `_`, starting with a letter
    "#);
    assert_snapshot!(script("replicas = []", &[FIRE]), @r#"
    bad.toml:4:12: `replicas` is empty
        allowed: a name, or a list of names
    "#);
    assert_snapshot!(script("mutant = [\"session/pooled\", \"binder/proces-start\"]", &[FIRE]), @r#"
    bad.toml:4:11: `session/pooled` is not supported yet
        allowed: `binder/process-start`, `binder/local-time`, `binder/no-memory`; for a broken lock variant, write `strategy = "NAME/VARIANT"`
    bad.toml:4:29: no mutant is called "binder/proces-start", did you mean `binder/process-start`?
        allowed: `binder/process-start`, `binder/local-time`, `binder/no-memory`; for a broken lock variant, write `strategy = "NAME/VARIANT"`
    "#);
    assert_snapshot!(script("[setup.replica.C]\nlease_ms = 10", &[FIRE]), @r#"
    bad.toml:4:16: `margin_ms` (50) must be less than the lease of replica `C`
        allowed: a margin below the lease
    bad.toml:4:16: no replica is called `C`
        allowed: `A`, `B`
    "#);
    assert_snapshot!(script("[setup.node.redis-6]\nmemory = 1", &[FIRE]), @r#"
    bad.toml:4:13: no Redis node is called "redis-6"
        allowed: redis-1 to redis-5
    bad.toml:5:1: `setup.node.redis-6` has no key `memory`
        allowed: `maxmemory`, `maxmemory_policy`, `cluster`
    "#);
}

/// The expected message is built from `strategy::ALL`, so that adding a strategy does not break this test.
#[test]
fn unknown_strategies_list_the_known_ones() {
    let problems = script("strategy = \"nine\"", &[FIRE]);
    assert!(problems.starts_with("bad.toml:4:12: no strategy is called \"nine\", did you mean `none`?"), "{problems}");
    let all = domain::strategy::ALL.iter().map(|info| format!("`{}`", info.name)).collect::<Vec<_>>().join(", ");
    assert!(problems.ends_with(&format!("allowed: {all}")), "{problems}");
    assert_snapshot!(script("strategy = \"none/plain-del\"", &[FIRE]), @r#"
    bad.toml:4:12: `none` has no mutant "plain-del"
        allowed: the strategy without a mutant
    "#);
}

#[test]
fn a_very_long_list_of_replicas_is_told_the_limit_of_a_run() {
    let names = (0..500).map(|n| format!("\"R{n}\"")).collect::<Vec<_>>().join(", ");
    let text = script(&format!("replicas = [{names}]"), &[FIRE]);
    assert!(text.contains("500 replicas are too many") && text.contains("allowed: 50 at most"), "{text}");
}

#[test]
fn too_many_replicas_are_refused() {
    let names = (0..51).map(|n| format!("\"R{n}\"")).collect::<Vec<_>>().join(", ");
    assert_snapshot!(script(&format!("replicas = [{names}]"), &["fire = { schedule = \"send-digests\" }"]), @r#"
    bad.toml:4:1: 51 replicas are too many
        allowed: 50 at most
    "#);
}

#[test]
fn malformed_steps_are_refused() {
    let actions = list(READERS.iter().map(|(name, _)| *name));
    let steps = |these: &[&str]| steps(these).replace(&actions, "every action");
    assert_snapshot!(script("", &[]), @r#"
    bad.toml:1:1: this scenario has no steps
        allowed: at least one `[[step]]`, or `cron = true` and `gated = false` to start jobs by timer
    "#);
    assert_snapshot!(steps(&[""]), @r#"
    bad.toml:7:1: this step has no action
        allowed: every action
    "#);
    assert_snapshot!(steps(&["pause = \"A\"\nresume = \"A\""]), @r#"
    bad.toml:9:1: a step can have only one action, but this one has `resume` as well as `pause`
        allowed: one action per step; put the other action in a new `[[step]]`
    "#);
    assert_snapshot!(steps(&["puase = \"A\""]), @r#"
    bad.toml:8:1: no action is called `puase`, did you mean `pause`?
        allowed: every action
    "#);
    assert_snapshot!(steps(&["pause = 1"]), @r#"
    bad.toml:8:9: `pause` must be a replica's name, not a number
        allowed: a name, or a list of names
    "#);
    assert_snapshot!(steps(&["fire = { schedule = \"settle-invoice\" }"]), @r#"
    bad.toml:8:21: no schedule is called `settle-invoice`, did you mean `settle-invoices`?
        allowed: `settle-invoices`, `dispatch-orders`, `send-digests`
    "#);
    assert_snapshot!(steps(&["fire = { schedul = \"settle-invoices\" }"]), @r#"
    bad.toml:8:8: `fire` needs `schedule`
    bad.toml:8:10: `fire` has no key `schedul`, did you mean `schedule`?
        allowed: `schedule`, `to`, `again`
    "#);
    assert_snapshot!(steps(&["advance = { replica = \"A\", until = \"efect\" }"]), @r#"
    bad.toml:8:36: `until`: "efect" is not a gate, did you mean `effect`?
        allowed: send, send:<command>, enter, check, effect, leave or done; commands: acquire, renew, release, mint, publish, complete, rescue, look, key, ensure, begin, rollback, expire, confirm, reap, wait
    "#);
    assert_snapshot!(steps(&["advance = { replica = \"A\", until = \"send:drop\", limit_ms = 0 }"]), @r#"
    bad.toml:8:36: `until`: "send:drop" is not a gate
        allowed: send, send:<command>, enter, check, effect, leave or done; commands: acquire, renew, release, mint, publish, complete, rescue, look, key, ensure, begin, rollback, expire, confirm, reap, wait
    bad.toml:8:60: `limit_ms` is 0
        allowed: 1 to 86400000
    "#);
    assert_snapshot!(steps(&["wait = { ms = 3, lock = \"free\" }"]), @r#"
    bad.toml:8:8: `wait` takes one condition, not ms and lock
        allowed: one of `ms`, `lock`, `blocked`, `lease`, `event`, `answer`
    "#);
    assert_snapshot!(steps(&["wait = { lock = \"gone\" }"]), @r#"
    bad.toml:8:17: `lock` is "gone"
        allowed: `free`, `held`, `expired`
    "#);
    assert_snapshot!(steps(&["wait = { event = { kind = \"entred\" } }"]), @r#"
    bad.toml:8:27: unknown event kind "entred", did you mean `entered`?
        allowed: `began`, `set`, `catalog_changed`, `step_began`, `step_ended`, `slot_fired`, `process`, `fault_began`, `fault_ended`, `outsider`, `trouble`, `ended`, `ready`, `catalog_bound`, `time_set`, `slots_unlisted`, `clock_set`, `session_opened`, `session_closed`, `slot_due`, `task`, `strategy`, `gate_reached`, `gate_passed`, `sent`, `answered`, `granted`, `extended`, `entered`, `stop_asked`, `work_ended`, `effect_sent`, `effect_answered`, `left`, `finished`, `link_passed`, `adapter_traffic`, `adapter_output`, `adapter_failed`, `store_says`, `row`, `key`, `audited`, `effect_settled`, `slot_taken`, `application`, `retry_planned`, `retry_dropped`, `marked_done`, `found_done`, `undone`, `broken_off`, `time_passed`, `time_repeated`, `slept`
    "#);
    assert_snapshot!(steps(&["wait = { event = { kind = \"entered\", epok = 1 } }"]), @r#"
    bad.toml:8:38: events of kind `entered` have no field `epok`
        allowed: `replica`, `attempt`, `lock`, `epoch`
    "#);
    assert_snapshot!(steps(&["assert = { lock = { owner = \"A\" } }"]), @r#"
    bad.toml:8:19: `lock` needs `holder`
    bad.toml:8:21: `lock` has no key `owner`
        allowed: `holder`
    "#);
    assert_snapshot!(steps(&["cut = { replica = \"A\", endpoint = \"redis-7\" }"]), @r#"
    bad.toml:8:35: `endpoint`: "redis-7" is not an endpoint, did you mean `redis-1`?
        allowed: postgres, redis-1 to redis-5, etcd, zookeeper, redis-1/replica, postgres/replica or bank
    "#);
    assert_snapshot!(steps(&["hold = { replica = \"A\" }"]), @r#"
    bad.toml:8:8: `hold` needs `endpoint`
    bad.toml:8:8: `hold` needs `what`
    "#);
    assert_snapshot!(steps(&["set = {}"]), @r#"
    bad.toml:8:7: `set` changes nothing
        allowed: at least one setting to change, such as `set = { lease_ms = 2000 }`
    "#);
    assert_snapshot!(steps(&["set = { replicas = [\"A\"], lease_ms = 40 }"]), @r#"
    bad.toml:8:9: `replicas` cannot change during a run
        allowed: actions `add` and `remove`
    bad.toml:8:27: `margin_ms` 50 is not below `lease_ms` 40
        allowed: a margin below the lease
    "#);
}

#[test]
fn impossible_steps_are_refused() {
    let advance = "advance = { replica = \"A\" }";
    assert_snapshot!(steps(&["pause = \"C\""]), @r#"
    bad.toml:8:9: no replica is called `C`
        allowed: `A`, `B`
    "#);
    assert_snapshot!(steps(&["pause = \"A\"", advance, "resume = \"A\"", advance]), @r#"
    bad.toml:10:23: `A` is paused, so it cannot advance
        allowed: `resume` it first
    "#);
    assert_snapshot!(steps(&["resume = \"A\""]), @r#"bad.toml:8:10: `A` is not paused"#);
    assert_snapshot!(steps(&["start = \"A\""]), @r#"bad.toml:8:9: `A` was not killed"#);
    assert_snapshot!(steps(&["kill = \"A\"", "pause = \"A\"", "kill = \"A\"", advance]), @r#"
    bad.toml:10:9: `A` is killed
        allowed: `B`
    bad.toml:12:8: `A` is killed
        allowed: `B`
    bad.toml:14:23: `A` is killed
        allowed: `start` it first
    "#);
    assert_snapshot!(steps(&["kill = \"A\"", "start = \"A\"", advance]), @r#"
    bad.toml:12:23: replica `A` cannot advance, because no tick was fired for it
        allowed: `fire` first
    "#);
    assert_snapshot!(steps(&["heal = { replica = \"A\", endpoint = \"postgres\" }"]), @r#"bad.toml:8:36: the link of `A` to postgres is not cut"#);
    assert_snapshot!(
        steps(&["hold = { replica = \"A\", endpoint = \"bank\", what = \"reply\" }",
                "let_go = { replica = \"A\", endpoint = \"bank\", what = \"request\" }"]), @r#"
    bad.toml:10:38: the link of `A` to bank holds no request
        allowed: `hold` first
    "#);
    assert_snapshot!(steps(&["add = \"A\"", "remove = \"B\"", "pause = \"B\""]), @r#"
    bad.toml:8:7: there is a replica `A` already
        allowed: another name
    bad.toml:12:9: `B` was removed
        allowed: `A`
    "#);
    assert_snapshot!(steps(&["advance = { replica = \"A\", until = \"send:renew\" }"]), @r#"
    bad.toml:8:36: gate `send:renew` is disabled in this set-up, so no replica stops there
        allowed: `gated = ["renew"]` in `[setup]`
    "#);
    assert_snapshot!(script("", &["wait = { lock = \"free\" }"]), @r#"
    bad.toml:6:10: this step checks the lock of the most recently fired tick, but no tick was fired yet
        allowed: `fire` first
    "#);
    assert_snapshot!(script("", &[advance]), @r#"
    bad.toml:6:23: replica `A` cannot advance, because no tick was fired for it
        allowed: `fire` first
    "#);
    assert_snapshot!(script("gated = false", &[FIRE, advance]), @r#"
    bad.toml:8:1: this run has no gates
        allowed: set `gated = true` in `[setup]`, or use `wait` instead of `advance`
    "#);
    assert_snapshot!(script("", &["fire = { schedule = \"send-digests\", again = true }"]), @r#"
    bad.toml:6:37: `send-digests` cannot be fired again, because it was never fired
        allowed: `fire` the schedule without `again` first
    "#);
    assert_snapshot!(steps(&["set = { cron = true }"]), @r#"
    bad.toml:8:9: timers (`cron = true`) do not work while replicas wait for `advance` steps
        allowed: `gated = false` in `[setup]`
    "#);
}

/// After an invalid step, the parser no longer knows the run's state. The parser must not report follow-up errors for
/// later steps.
#[test]
fn one_mistake_is_one_problem() {
    assert_snapshot!(steps(&["pause = \"a\"", "resume = \"A\"", "kill = \"b\""]), @r#"
    bad.toml:8:9: no replica is called `a`, did you mean `A`?
        allowed: `A`, `B`
    bad.toml:12:8: no replica is called `b`, did you mean `B`?
        allowed: `A`, `B`
    "#);
    assert_snapshot!(script("", &["fire = { schedule = \"settle\" }", "wait = { lock = \"free\" }"]), @r#"
    bad.toml:6:21: no schedule is called `settle`
        allowed: `settle-invoices`, `dispatch-orders`, `send-digests`
    "#);
    let advance = "advance = { replica = \"A\" }";
    assert_snapshot!(script("gated = false", &[FIRE, advance, advance]), @r#"
    bad.toml:8:1: this run has no gates
        allowed: set `gated = true` in `[setup]`, or use `wait` instead of `advance`
    "#);
}

#[test]
fn wrong_expectations_name_what_is_allowed() {
    let expect = |text: &str| file(&format!("name = \"bad\"\ntitle = \"Bad\"\n[[step]]\n{FIRE}\n[expect]\n{text}\n"));
    assert_snapshot!(expect("overlap = 1"), @r#"
    bad.toml:6:1: `expect` has no key `overlap`, did you mean `overlaps`?
        allowed: `overlaps`, `effects_per_slot`, `stale_effects`, `foreign_releases`, `missed_slots`, `takeover_ms`, `outcomes`, `event`, `promises`
    "#);
    assert_snapshot!(expect("overlaps = { min = 2, max = 1 }\nstale_effects = {}\nmissed_slots = true"), @r#"
    bad.toml:6:12: `overlaps`: `min` 2 is above `max` 1
    bad.toml:7:17: `stale_effects` needs `min` or `max`
    bad.toml:8:16: `missed_slots` must be a number or a table, not a boolean
        allowed: a number, `{ min, max }`
    "#);
    assert_snapshot!(expect("outcomes = { A = [\"done\"], C = [\"lost\"], B = \"lost\" }"), @r#"
    bad.toml:6:19: `outcomes.A` is "done"
        allowed: `executed`, `skipped`, `lost`, `failed`, `open`
    bad.toml:6:28: no replica is called `C`
        allowed: `A`, `B`
    bad.toml:6:46: `outcomes.B` must be a list, not text
        allowed: a list with one outcome per attempt, such as `["executed", "skipped"]`
    "#);
    assert_snapshot!(expect("[[expect.event]]\nreplica = \"A\""), @r#"bad.toml:6:1: `expect.event` needs `kind`"#);
    assert_snapshot!(expect("[[expect.event]]\nkind = \"entered\"\nreplica = \"Z\"\nminimum = 1"), @r#"
    bad.toml:8:11: no replica is called `Z`
        allowed: `A`, `B`
    bad.toml:9:1: events of kind `entered` have no field `minimum`
        allowed: `replica`, `attempt`, `lock`, `epoch`
    "#);
    assert_snapshot!(
        file("name = \"bad\"\ntitle = \"Bad\"\ntimed = true\n[[step]]\npause = \"A\"\n[expect]\noverlaps = 0\n"), @r#"
    bad.toml:6:2: `[expect]` needs `gated = true`, because other runs are not deterministic
        allowed: `gated = true` in `[setup]`, in a file without `timed = true`
    "#);
}

#[test]
fn actions_on_stores_check_their_stores() {
    assert_snapshot!(steps(&["elapse = { s = 1 }"]), @r"
    bad.toml:8:10: `elapse` needs `ms`
    bad.toml:8:12: `elapse` has no key `s`
        allowed: `ms`
    ");
    assert_snapshot!(steps(&["node = { clock_shift = \"redis-3\" }"]), @r#"bad.toml:8:8: `node` needs `ms`"#);
    assert_snapshot!(steps(&["node = { kill = \"bank\" }"]), @r#"
    bad.toml:8:17: `kill` cannot be bank
        allowed: redis-1 to redis-5, etcd, zookeeper
    "#);
    assert_snapshot!(steps(&["postgres = \"reboot\""]), @r#"
    bad.toml:8:12: `postgres` is "reboot"
        allowed: `restart`, `kill`, `start`, `pause`, `resume`
    "#);
    assert_snapshot!(steps(&["postgres = \"kill\"", "postgres = \"pause\""]), @r"
    bad.toml:10:1: postgres is killed
        allowed: `start` it first
    ");
    assert_snapshot!(steps(&["cut = { replica = \"A\", endpoint = \"redis-1/replica\" }"]), @r#"
    bad.toml:8:19: remove the key `replica`: this endpoint is the link between a store and its standby
        allowed: `{ endpoint = "redis-1/replica" }` alone
    "#);
    for good in [
        "node = { script_flush = \"redis-3\" }",
        "node = { clock_shift = \"redis-3\", ms = 1500 }",
        "failover = \"redis-1\"",
        "postgres = \"restart\"",
        "terminate_backend = \"A\"",
        "elapse = { ms = 1500 }",
        "reset = true",
        "chaos = { seed = 1, faults = 3, limit_ms = 1000 }",
        "sql = \"select 1\"",
        "redis = { command = \"GET x\", node = \"redis-1\" }",
        "cut = { endpoint = \"redis-1/replica\" }",
    ] {
        assert_eq!(steps(&[good]), "no problem", "{good}");
    }
}

/// Builds a homework scenario file. `head` is the body of its `[homework]` table.
fn homework(head: &str, steps: &[&str]) -> String {
    let steps: Vec<String> = steps.iter().map(|step| format!("\n[[step]]\n{step}\n")).collect();
    format!("name = \"mine\"\ntitle = \"Mine\"\n\n[homework]\n{head}\n[setup]\ngated = false\n{}", steps.concat())
}

const HOMEWORK_STEPS: &[&str] = &[
    "session = { replica = \"A\", do = \"begin\" }",
    "session = { replica = \"A\", set = { TimeZone = \"Asia/Tokyo\" } }",
    "session = { replica = \"A\", do = \"send\", with = [\"settle\", 1, { clock_ms = -5 }], until = \"write\" }",
    "session = { replica = \"B\", own = true, do = \"send\", sql = \"select 1\" }",
    "wait = { blocked = \"B\" }",
];

#[test]
fn files_of_homework_read_back() {
    for answer in ["select 'a',\n  \"b\"\n", "return 1", "select '''x'''\n'", "a\r\nb\u{1}"] {
        let head = "exercise = \"lease\"\nschedule = \"3\"\nanswer = \"\"\n";
        let mut scenario = Scenario::parse(&homework(head, HOMEWORK_STEPS)).unwrap();
        answer.clone_into(&mut scenario.homework.as_mut().unwrap().answer);
        let text = scenario.to_toml();
        let back = Scenario::parse(&text).unwrap_or_else(|problems| panic!("{problems:#?}\n{text}"));
        assert_eq!((back.homework.clone(), back.to_toml()), (scenario.homework, text));
        assert!(back.expects_something(), "the exercise has rules");
    }
}

#[test]
fn a_file_has_steps_of_homework_or_of_the_lab() {
    for step in &HOMEWORK_STEPS[..4] {
        let problems = steps(&[step]);
        let expected = "bad.toml:8:1: `session` is only allowed in a homework scenario, and this file has no \
                        `[homework]`\n    allowed: a `[homework]` table with the keys \
                        `exercise`, `schedule` and `answer`";
        assert_eq!(problems.trim(), expected);
    }
    let read = |head: &str, step| {
        let problems = Scenario::parse(&homework(head, &[step])).unwrap_err();
        FileProblem::render_all(&problems, "bad.toml")
    };
    assert_snapshot!(read("exercise = \"keep\"\nschedule = 3\n", "pause = \"A\""), @r#"
    bad.toml:4:1: [homework] needs `answer`
    bad.toml:5:12: `exercise` is "keep"
        allowed: `release`, `lease`, `claim`, `fence`, `renew`, `rescue`, `pay`, `acquire`, `optimistic`
    bad.toml:6:12: `schedule` must be text, not a number
    bad.toml:12:1: `pause` is not allowed in a homework scenario
        allowed: the actions `session`, `elapse`, `sql`, `redis`, and `wait` with `ms` or `blocked`
    "#);
}

#[test]
fn wrong_settings_of_a_node_are_refused() {
    assert_snapshot!(script("[setup.node.redis-1]\nmaxmemory = \"4 megs\"\nmaxmemory_policy = \"lru\"", &[FIRE]), @r#"
    bad.toml:5:13: `maxmemory` is "4 megs"
        allowed: a size such as `4mb`, `512kb` or `1048576`
    bad.toml:6:20: `maxmemory_policy` is "lru"
        allowed: `noeviction`, `allkeys-lru`, `allkeys-lfu`, `allkeys-random`, `volatile-lru`, `volatile-lfu`, `volatile-random`, `volatile-ttl`
    "#);
}

#[test]
fn json_is_read_like_files() {
    let read = |json: serde_json::Value| match crate::action::read_json(&json) {
        Ok(action) => crate::action::to_toml_inline(&action),
        Err(problem) => problem.to_string(),
    };
    use serde_json::json;
    assert_snapshot!(read(json!({"pause": "A"})), @r#"pause = "A""#);
    assert_snapshot!(read(json!({"set": {"strategy": "none", "guard": "unique-slot"}})), @r#"set = { strategy = "none", guard = "unique-slot" }"#);
    assert_snapshot!(read(json!({"fire": {"schedule": "settle-invoices"}})), @r#"fire = { schedule = "settle-invoices" }"#);
    assert_snapshot!(read(json!({"fire": {"schedule": "a b"}})), @r#""a b" is not a valid name for a schedule (allowed: 1 to 30 letters, digits, `-` and `_`, such as `nightly-backup`)"#);
    assert_snapshot!(read(json!({"pause": "A", "kill": "B"})), @r#"a step can have only one action, but this one has `pause` as well as `kill` (allowed: one action per step; put the other action in a new `[[step]]`)"#);
    assert_snapshot!(read(json!("pause")), @r#"a step must be a table with one action, not text (allowed: a table such as `{ pause = "A" }`)"#);
    assert_snapshot!(read(json!({"elapse": {"ms": 3}})), @"elapse = { ms = 3 }");
    assert_snapshot!(read(json!({"pause": null})), @r#"`pause` must be a replica's name, not null (allowed: a name, or a list of names)"#);
}

#[test]
fn too_long_files_are_refused() {
    let steps = |n: usize| {
        let step = "[[step]]\nfire = { schedule = \"settle-invoices\" }\n";
        format!("name = \"long\"\ntitle = \"Long\"\n{}", step.repeat(n))
    };
    assert!(Scenario::parse(&steps(1000)).is_ok());
    let problems = Scenario::parse(&steps(1001)).unwrap_err();
    let (line, allowed) = (problems[0].line, &*problems[0].allowed);
    assert_eq!((problems.len(), line, allowed), (1, 2 + 2 * 1000 + 1, "1000 steps at most"), "{problems:#?}");
    let problems = Scenario::parse(&format!("{}\n#{}", steps(1), "ü".repeat(300_000))).unwrap_err();
    assert_eq!((problems.len(), problems[0].line, &*problems[0].allowed), (1, 6, "524288 bytes at most"));
}

#[test]
fn step_takes_a_list_and_no_message_offers_one_where_it_is_refused() {
    let file = |step: &str| {
        crate::Scenario::parse(&format!("name = \"a\"\ntitle = \"A\"\n[[step]]\n{FIRE}\n[[step]]\n{step}"))
    };
    for step in [r#"step = { replica = ["B", "A"], until = "effect" }"#, r#"step = ["B", "A"]"#] {
        assert_eq!(crate::action::to_toml_inline(&file(step).unwrap().steps[1].action), step);
    }
    assert!(file(r#"step = ["A", "Z"]"#).unwrap_err()[0].what.contains('Z'));
    assert!(file(r#"wait = { blocked = ["A", "B"] }"#).unwrap_err()[0].allowed.starts_with("one name"));
}

#[test]
fn a_newer_file_is_refused_for_its_version_alone() {
    let newer = domain::format::VERSION + 1;
    let refusal = file(&format!("version = {newer}\nname = 'x'\nkey_of_the_future = 1"));
    assert_eq!(refusal, format!("bad.toml:1:11: {}", domain::format::NewerFormat(newer)));
}
