//! Builds the action menu of a replica, network link or store. A menu offers only actions that are currently possible.
//! If the lab does not manage a store's process, actions that need control of that process are disabled.

use std::fmt;

use locks::action::{Action, Drain};
use locks::ids::Endpoint;
use locks::strategy::LockAt;
use serde_json::{Value, json};

use super::RunState;
use super::replica::Process;
use super::view::topology::is_used;
use crate::ui::words;

/// What a menu's actions apply to. Displayed as `replica A`, `link A redis-1` or `store redis-1`.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Target {
    Replica(String),
    /// The network link from the named replica to an endpoint. For Redis replication, the name is that of the primary
    /// node.
    Link(String, Endpoint),
    Store(Endpoint),
}

impl fmt::Display for Target {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Target::Replica(name) => write!(f, "replica {name}"),
            Target::Link(replica, endpoint) => write!(f, "link {replica} {endpoint}"),
            Target::Store(endpoint) => write!(f, "store {endpoint}"),
        }
    }
}

impl Target {
    /// Parses the output of `Display`, such as `replica A`.
    pub fn of(text: &str) -> Option<Target> {
        let (kind, rest) = text.split_once(' ')?;
        match kind {
            "replica" => Some(Target::Replica(rest.to_owned())),
            "link" => {
                let (replica, endpoint) = rest.rsplit_once(' ')?;
                Some(Target::Link(replica.to_owned(), endpoint.parse().ok()?))
            }
            _ => rest.parse().ok().map(Target::Store),
        }
    }

    /// The heading of the menu.
    pub fn words(&self) -> String {
        match self {
            Target::Replica(name) => format!("Replica {name}"),
            Target::Link(_, Endpoint::RedisReplica(node)) => format!("redis-{node} → its replica"),
            Target::Link(_, Endpoint::PostgresReplica) => "postgres → its replica".to_owned(),
            Target::Link(replica, endpoint) => format!("{replica} – {endpoint}"),
            Target::Store(endpoint) => endpoint.to_string(),
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub enum EntryKind {
    /// Sends this action to the server. The JSON uses the short action syntax of scenario files.
    Action(Value),
    /// Opens a submenu.
    Submenu(Vec<Entry>),
    /// A disabled entry. Either the lab does not manage the store's process, or the run has no Redis standby to fail
    /// over to.
    Unavailable,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    pub label: String,
    /// A short note on how the action works, such as `SIGSTOP`.
    pub how: String,
    /// The key that triggers this action on the selected replica. Empty if there is no shortcut.
    pub key: &'static str,
    /// The icon's SVG symbol id, without the prefix `i-`.
    pub icon: &'static str,
    pub kind: EntryKind,
}

fn entry(icon: &'static str, label: &str, how: &str, kind: EntryKind) -> Entry {
    Entry { label: label.to_owned(), how: how.to_owned(), key: "", icon, kind }
}

pub fn entries(stage: &RunState, target: &Target) -> Vec<Entry> {
    match target {
        Target::Replica(name) => replica_entries(stage, name),
        Target::Link(replica, endpoint) => link_entries(stage, replica, *endpoint),
        Target::Store(endpoint) => {
            store_entries(stage, *endpoint).into_iter().chain(keep_entry(stage, *endpoint)).collect()
        }
    }
}

/// Builds the entry for an action whose only argument is a replica. The labels come from `Action::describe`.
fn act_on_replica(action: fn(Vec<String>) -> Action, replica: &str) -> Option<Entry> {
    let action = action(vec![replica.to_owned()]);
    let about = action.describe();
    let menu = about.menu?;
    let kind = EntryKind::Action(json!({ about.name: replica }));
    Some(Entry { key: menu.key, ..entry(menu.icon, menu.label, menu.how, kind) })
}

fn replica_entries(stage: &RunState, name: &str) -> Vec<Entry> {
    let Some(replica) = stage.replicas.get(name) else { return Vec::new() };
    let process = replica.process;
    let mut list = Vec::new();
    let act = |action: fn(Vec<String>) -> Action| act_on_replica(action, name);
    list.extend(match process {
        Process::Stopped => act(Action::Resume),
        Process::Dead => act(Action::Start),
        _ => act(Action::Pause),
    });
    if process != Process::Dead {
        list.extend(act(Action::Kill));
    }
    let has_attempt = replica.attempts.values().any(|attempt| attempt.finished.is_none());
    if has_attempt && !matches!(process, Process::Dead | Process::Stopped) {
        list.extend(act(Action::Cancel));
    }
    let note = |endpoint| if is_used(stage, endpoint) { "" } else { "not used" };
    let is_cut = |endpoint| stage.topology.link(name, endpoint).is_some_and(|link| link.cut_us.is_some());
    let is_listed = |store: &Endpoint| is_used(stage, *store) || stage.topology.link(name, *store).is_some();
    let endpoints = || Endpoint::of_replicas().chain(Endpoint::COORDINATORS.into_iter().filter(is_listed));
    let cuts = endpoints()
        .filter(|endpoint| !is_cut(*endpoint))
        .map(|endpoint| entry("cut", &endpoint.to_string(), note(endpoint), on_link("cut", name, endpoint, &[])));
    list.push(entry("cut", "Cut from", "no FIN, no RST", EntryKind::Submenu(cuts.collect())));
    let per_link = |icon, label, how, entries_of: fn(&RunState, &str, Endpoint) -> Vec<Entry>| {
        let links = endpoints().filter_map(|endpoint| {
            let entries = entries_of(stage, name, endpoint);
            let is_empty = entries.is_empty();
            let submenu = entry(icon, &endpoint.to_string(), note(endpoint), EntryKind::Submenu(entries));
            (!is_empty).then_some(submenu)
        });
        entry(icon, label, how, EntryKind::Submenu(links.collect()))
    };
    list.push(per_link("link", "Heal", "waiting messages arrive", heal_entries));
    list.push(per_link("clock", "Delay", "both ways", delay_entries));
    list.push(per_link("hand", "Hold", "requests or replies", hold_entries));
    list.push(per_link("play", "Let go", "deliver held messages", let_go_entries));
    let shift = stage.topology.clock(name);
    if process != Process::Dead {
        let shifts = [-60_000_i64, -5000, -1000, 0, 1000, 5000, 60_000].into_iter().filter(|ms| *ms != shift);
        let shifts = shifts.map(|ms| {
            let how = if ms == 0 { "correct time" } else { "wall clock" };
            let action = json!({ "clock": { "replica": name, "shift_ms": ms } });
            entry("clock", &words::signed(ms), how, EntryKind::Action(action))
        });
        list.push(entry("clock", "Shift its clock", &words::signed(shift), EntryKind::Submenu(shifts.collect())));
        list.extend(act(Action::TerminateBackend));
    }
    if !matches!(process, Process::Dead | Process::Stopped) {
        list.extend(act(|names| Action::Drain(Drain::of(names))));
    }
    list.extend(act(Action::Remove));
    // Remove submenus without entries: their actions are not possible in this state.
    list.retain(|entry| entry.kind != EntryKind::Submenu(Vec::new()));
    list
}

/// Builds an action that targets one network link. `further` holds additional JSON fields.
fn on_link(verb: &str, replica: &str, endpoint: Endpoint, further: &[(&str, Value)]) -> EntryKind {
    let mut links = serde_json::Map::new();
    if endpoint.primary().is_none() {
        links.insert("replica".to_owned(), json!(replica));
    }
    links.insert("endpoint".to_owned(), json!(endpoint.to_string()));
    links.extend(further.iter().map(|(name, value)| ((*name).to_owned(), value.clone())));
    EntryKind::Action(json!({ verb: links }))
}

fn heal_entries(stage: &RunState, replica: &str, endpoint: Endpoint) -> Vec<Entry> {
    let cut = stage.topology.link(replica, endpoint).is_some_and(|link| link.cut_us.is_some());
    if !cut {
        return Vec::new();
    }
    vec![
        entry("link", "Heal", "waiting messages arrive", on_link("heal", replica, endpoint, &[])),
        entry(
            "x",
            "Heal with a reset",
            "RST, waiting messages are lost",
            on_link("heal", replica, endpoint, &[("drop", json!(true))]),
        ),
    ]
}

fn delay_entries(stage: &RunState, replica: &str, endpoint: Endpoint) -> Vec<Entry> {
    let now = stage.topology.link(replica, endpoint).and_then(|link| link.delay_ms).map_or(0, |(ms, _)| ms);
    let values = [0, 50, 300, 1750, 5000].into_iter().filter(|ms| *ms != now);
    let delay = |ms: u64| {
        let kind = on_link("delay", replica, endpoint, &[("ms", json!(ms))]);
        match ms {
            0 => entry("play", "No delay", "at once", kind),
            ms => entry("clock", &format!("{} ms", words::grouped(ms)), "each way", kind),
        }
    };
    values.map(delay).collect()
}

fn hold_entries(stage: &RunState, replica: &str, endpoint: Endpoint) -> Vec<Entry> {
    let link = stage.topology.link(replica, endpoint);
    let mut lines = Vec::new();
    for (what, label, held) in [
        ("request", "Hold requests", link.and_then(|link| link.requests_us)),
        ("reply", "Hold replies", link.and_then(|link| link.replies_us)),
    ] {
        if held.is_none() {
            let kind = on_link("hold", replica, endpoint, &[("what", json!(what))]);
            lines.push(entry("hand", label, "bytes wait in the link", kind));
        }
    }
    lines
}

fn let_go_entries(stage: &RunState, replica: &str, endpoint: Endpoint) -> Vec<Entry> {
    let Some(link) = stage.topology.link(replica, endpoint) else { return Vec::new() };
    let mut lines = Vec::new();
    for (what, label, held) in
        [("request", "Let requests go", link.requests_us), ("reply", "Let replies go", link.replies_us)]
    {
        if held.is_some() {
            let kind = on_link("let_go", replica, endpoint, &[("what", json!(what))]);
            lines.push(entry("play", label, "held messages arrive", kind));
        }
    }
    lines
}

fn link_entries(stage: &RunState, replica: &str, endpoint: Endpoint) -> Vec<Entry> {
    let mut list = heal_entries(stage, replica, endpoint);
    if list.is_empty() {
        list.push(entry("cut", "Cut", "no FIN, no RST", on_link("cut", replica, endpoint, &[])));
    }
    list.extend(let_go_entries(stage, replica, endpoint));
    list.extend(hold_entries(stage, replica, endpoint));
    let delay = stage.topology.link(replica, endpoint).and_then(|link| link.delay_ms).map_or(0, |(ms, _)| ms);
    let lines = delay_entries(stage, replica, endpoint);
    list.push(entry("clock", "Delay", &format!("{} ms now", words::grouped(delay)), EntryKind::Submenu(lines)));
    list
}

/// Disables `entry` unless the lab manages the stores' processes.
fn needs_process(stage: &RunState, entry: Entry) -> Entry {
    if stage.topology.has_own_stores() {
        return entry;
    }
    Entry { how: "not applicable: a shared store".to_owned(), kind: EntryKind::Unavailable, ..entry }
}

fn store_entries(stage: &RunState, endpoint: Endpoint) -> Vec<Entry> {
    let process = stage.topology.process(endpoint);
    match endpoint {
        Endpoint::Postgres => postgres_entries(stage, process),
        Endpoint::Redis(_) => node_entries(stage, endpoint, process),
        // For a Redis standby, the menu offers only failover and link faults, not process faults.
        Endpoint::RedisReplica(node) => {
            let link = link_entries(stage, &Endpoint::Redis(node).to_string(), endpoint);
            let failover = json!({ "failover": Endpoint::Redis(node).to_string() });
            [entry("redo", "Fail over to it", "REPLICAOF NO ONE", EntryKind::Action(failover))]
                .into_iter()
                .chain(link)
                .collect()
        }
        Endpoint::PostgresReplica => {
            [postgres_failover()].into_iter().chain(link_entries(stage, "postgres", endpoint)).collect()
        }
        Endpoint::Etcd | Endpoint::ZooKeeper => coordinator_entries(stage, endpoint, process),
        Endpoint::Bank => cut_from_all(stage, endpoint).into_iter().collect(),
    }
}

/// Builds the submenu that sets `lock_at_least_ms`. `None` unless `store` has a lock that can be kept.
fn keep_entry(stage: &RunState, store: Endpoint) -> Option<Entry> {
    let setup = &stage.setup;
    setup.info(&setup.strategy).filter(|info| info.can_keep_lock() && info.uses.contains(&store))?;
    let words = |ms: u64| format!("{} ms", words::grouped(ms));
    let choices =
        [(0, "releases at once"), (setup.lease_ms / 2, "half the lease"), (setup.lease_ms, "the whole lease")];
    let others = choices.into_iter().filter(|(ms, _)| *ms != setup.lock_at_least_ms);
    let entries = others.map(|(ms, how)| {
        entry("lock", &words(ms), how, EntryKind::Action(json!({ "set": { "lock_at_least_ms": ms } })))
    });
    Some(entry("lock", "Keep locks at least", &words(setup.lock_at_least_ms), EntryKind::Submenu(entries.collect())))
}

/// Builds the menu entry that partitions a store from all replicas, or heals that partition if it already exists.
fn cut_from_all(stage: &RunState, endpoint: Endpoint) -> Option<Entry> {
    let cut = |name: &&String| stage.topology.link(name, endpoint).is_some_and(|link| link.cut_us.is_some());
    let all: Vec<&String> = stage.replicas.keys().collect();
    let is_cut = !all.is_empty() && all.iter().all(cut);
    let links = json!({ "replica": all, "endpoint": endpoint.to_string() });
    let entry = match is_cut {
        true => {
            entry("link", "Heal all its links", "waiting messages arrive", EntryKind::Action(json!({ "heal": links })))
        }
        false => entry("cut", "Cut from all", "no FIN, no RST", EntryKind::Action(json!({ "cut": links }))),
    };
    (!all.is_empty()).then_some(entry)
}

fn postgres_entries(stage: &RunState, process: Process) -> Vec<Entry> {
    let act = |icon, label: &str, how: &str, what: &str| {
        entry(icon, label, how, EntryKind::Action(json!({ "postgres": what })))
    };
    let mut list = match process {
        Process::Dead => vec![needs_process(stage, act("redo", "Start", "committed data stays", "start"))],
        Process::Stopped => vec![
            needs_process(stage, act("play", "Continue", "SIGCONT to all backends", "resume")),
            needs_process(stage, act("kill", "Kill", "SIGKILL to all", "kill")),
        ],
        _ => {
            let how = if stage.topology.has_own_stores() { "immediate shutdown" } else { "ends its sessions" };
            vec![
                needs_process(stage, act("pause", "Pause", "SIGSTOP to all backends", "pause")),
                act("redo", "Restart", how, "restart"),
                needs_process(stage, act("kill", "Kill", "SIGKILL to all", "kill")),
            ]
        }
    };
    if stage.topology.store(Endpoint::PostgresReplica).is_some() {
        list.push(postgres_failover());
    } else if !matches!(process, Process::Dead | Process::Stopped) {
        let cut = on_link("cut", "postgres", Endpoint::PostgresReplica, &[]);
        list.push(needs_process(stage, entry("cut", "Add a lagging replica", "for a failover", cut)));
    }
    list.extend(cut_from_all(stage, Endpoint::Postgres));
    list
}

fn postgres_failover() -> Entry {
    entry("redo", "Fail over", "pg_promote() on the replica", EntryKind::Action(json!({ "failover": "postgres" })))
}

fn coordinator_entries(stage: &RunState, endpoint: Endpoint, process: Process) -> Vec<Entry> {
    let act = |icon, label: &str, how: &str, what: &str| {
        needs_process(stage, entry(icon, label, how, EntryKind::Action(json!({ "node": { what: endpoint } }))))
    };
    let kill = act("kill", "Kill", "SIGKILL", "kill");
    let mut list = match process {
        Process::Dead => vec![act("redo", "Start", "its data stays", "start")],
        Process::Stopped => vec![act("play", "Continue", "SIGCONT", "resume"), kill],
        _ => vec![act("pause", "Pause", "SIGSTOP", "pause"), kill, act("x", "Restart empty", "data lost", "wipe")],
    };
    list.extend(cut_from_all(stage, endpoint));
    list
}

fn node_entries(stage: &RunState, endpoint: Endpoint, process: Process) -> Vec<Entry> {
    let node = endpoint.to_string();
    let act = |icon, label: &str, how: &str, what: &str| {
        entry(icon, label, how, EntryKind::Action(json!({ "node": { what: node } })))
    };
    let kill = act("kill", "Kill", "SIGKILL, memory lost", "kill");
    let mut list = match process {
        Process::Dead => vec![act("redo", "Start", "with empty memory", "start")],
        Process::Stopped => vec![needs_process(stage, act("play", "Continue", "SIGCONT", "resume")), kill],
        _ => {
            let shifts = [1000_i64, 5000, 60_000, -5000].into_iter().map(|ms| {
                let action = json!({ "node": { "clock_shift": node, "ms": ms } });
                let how = if ms > 0 { "keys expire earlier" } else { "keys expire later" };
                entry("clock", &words::signed(ms), how, EntryKind::Action(action))
            });
            let jumped = stage.topology.store(endpoint).map_or(0, |store| store.jumped_ms);
            vec![
                needs_process(stage, act("pause", "Pause", "SIGSTOP", "pause")),
                kill,
                entry("clock", "Let its clock jump", &words::signed(jumped), EntryKind::Submenu(shifts.collect())),
                needs_process(stage, act("x", "Forget its scripts", "SCRIPT FLUSH", "script_flush")),
            ]
        }
    };
    if let Endpoint::Redis(number) = endpoint
        && stage.topology.store(Endpoint::RedisReplica(number)).is_some()
    {
        list.push(entry("redo", "Fail over", "to its replica", EntryKind::Action(json!({ "failover": node }))));
    } else if node == "redis-1"
        && stage.strategy().is_some_and(|info| matches!(info.lock_at, LockAt::Keys { nodes: 1, .. }))
    {
        let how = "needs a Redis replica: choose redis-set-nx/wait-1";
        list.push(entry("redo", "Fail over", how, EntryKind::Unavailable));
    }
    list.extend(cut_from_all(stage, endpoint));
    list
}
