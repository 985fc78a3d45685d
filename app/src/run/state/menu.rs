//! The entries of the lab's menus. A menu offers only what is possible at present.
//!
//! This file has the menu of a replica. `wire` and `store` have those of wires and stores, and `setup` has the choices
//! that start the lab again.

use domain::action::{Action, Drain};
use domain::ids::Endpoint;
use domain::setup::Setup;
use domain::tool::Tool;
use film::endpoint_title;
use serde_json::{Value, json};

use super::RunState;
use super::replica::Process;
use crate::ui::words;

pub mod setup;
mod store;
mod wire;

pub use setup::Start;

/// What a menu is about.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Target {
    Replica(String),
    /// The wire from this replica to the lock's store.
    StoreWire(String),
    BankWire(String),
    /// The lock's store, or all of its nodes.
    Store,
    Node(u8),
    /// The locks that have no button of their own.
    MoreLocks,
    AllLocks,
    Checks,
    Incidents,
}

#[derive(Clone, Debug, PartialEq)]
pub enum EntryKind {
    /// Sends this action to the server. The JSON uses the short action syntax of scenario files.
    Action(Value),
    Start(Box<Start>),
    /// Gives all running replicas the tick of the paused holder, or else the latest tick.
    FireAgain,
    Submenu(Vec<Entry>),
    Unavailable,
    Divider,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Entry {
    pub label: String,
    /// A short note beside the label.
    pub how: String,
    pub kind: EntryKind,
}

const DIVIDER: Entry = Entry { label: String::new(), how: String::new(), kind: EntryKind::Divider };

fn entry(label: &str, how: &str, kind: EntryKind) -> Entry {
    Entry { label: label.to_owned(), how: how.to_owned(), kind }
}

fn action(label: &str, how: &str, action: Value) -> Entry {
    entry(label, how, EntryKind::Action(action))
}

fn submenu(label: &str, entries: impl IntoIterator<Item = Entry>) -> Entry {
    entry(label, "", EntryKind::Submenu(entries.into_iter().collect()))
}

impl Target {
    pub fn title(&self, run: &RunState) -> String {
        let store = || stores_title(run.lock_stores());
        match self {
            Target::Replica(name) => format!("Replica {name}"),
            Target::StoreWire(name) => format!("The wire from {name} to {}", store()),
            Target::BankWire(name) => format!("The wire from {name} to the bank"),
            Target::Store => store(),
            Target::Node(node) => format!("Node {node}"),
            Target::MoreLocks => "More locks".to_owned(),
            Target::AllLocks => "Lock".to_owned(),
            Target::Checks => "Bank’s check".to_owned(),
            Target::Incidents => "Play an incident".to_owned(),
        }
    }

    /// `job` is the job on the stage.
    pub fn entries(&self, run: &RunState, job: &str) -> Vec<Entry> {
        match self {
            Target::Replica(name) => replica_entries(run, name, job),
            Target::StoreWire(name) => wire::to_lock(run, name),
            Target::BankWire(name) => wire::link_entries(run, name, &[bank(run)]),
            Target::Store => store::of_lock(run),
            Target::Node(node) => store::entries(run, Endpoint::Redis(*node)),
            Target::MoreLocks => setup::more_locks(&run.setup),
            Target::AllLocks => setup::all_locks(&run.setup),
            Target::Checks => setup::checks(),
            Target::Incidents => setup::incidents(&run.setup),
        }
    }
}

/// The entries that a puzzle with these tools keeps.
pub fn allowed(entries: Vec<Entry>, tools: &[Tool]) -> Vec<Entry> {
    let keep = |mut entry: Entry| {
        let is_kept = match &mut entry.kind {
            EntryKind::Action(action) => action.as_object()?.keys().all(|name| Tool::any_allows(tools, name)),
            EntryKind::Submenu(entries) => {
                *entries = allowed(std::mem::take(entries), tools);
                !entries.is_empty()
            }
            EntryKind::Start(_) | EntryKind::FireAgain | EntryKind::Unavailable | EntryKind::Divider => false,
        };
        is_kept.then_some(entry)
    };
    entries.into_iter().filter_map(keep).collect()
}

fn stores_title(stores: &[Endpoint]) -> String {
    match stores {
        [Endpoint::Redis(_), ..] => "Redis".to_owned(),
        _ => stores.iter().map(|store| endpoint_title(*store)).collect::<Vec<_>>().join(" and "),
    }
}

/// The title of one of several stores.
fn node_title(store: Endpoint) -> String {
    match store {
        Endpoint::Redis(node) => format!("Node {node}"),
        Endpoint::Bank => "The bank".to_owned(),
        _ => stores_title(&[store]),
    }
}

/// Where payments go.
fn bank(run: &RunState) -> Endpoint {
    if run.setup.sink == domain::ids::SinkName::Bank { Endpoint::Bank } else { Endpoint::Postgres }
}

/// What every replica talks to besides the lock's store. Postgres has the schedules and the audit table.
fn other_stores(run: &RunState) -> impl Iterator<Item = Endpoint> {
    [Endpoint::Postgres, Endpoint::Bank].into_iter().filter(|store| !run.lock_stores().contains(store))
}

/// The action that adds a replica to the run. `None` if the lab is full.
pub fn add_replica(run: &RunState) -> Option<Value> {
    let name = ('A'..='Z').map(String::from).find(|name| !run.replicas.contains_key(name))?;
    (run.replicas.len() < Setup::MAX_LIVE_REPLICAS).then(|| json!({ "add": name }))
}

/// The actions that the state of a replica's process allows, and whose only argument is that replica.
fn replica_actions(run: &RunState, name: &str) -> Vec<Action> {
    let Some(replica) = run.replicas.get(name) else { return Vec::new() };
    let act = |action: fn(Vec<String>) -> Action| Some(action(vec![name.to_owned()]));
    let is_running = !matches!(replica.process, Process::Dead | Process::Stopped);
    let mut list = Vec::new();
    list.extend(match replica.process {
        Process::Stopped => act(Action::Resume),
        Process::Dead => act(Action::Start),
        _ => act(Action::Pause),
    });
    if replica.process != Process::Dead {
        let has_job = replica.attempts.values().any(|attempt| attempt.finished.is_none());
        list.extend(act(Action::Kill));
        list.extend(act(Action::Cancel).filter(|_| is_running && has_job));
        list.extend(act(Action::TerminateBackend));
    }
    list.extend(act(|names| Action::Drain(Drain::of(names))).filter(|_| is_running));
    list.extend(act(Action::Remove));
    list
}

/// The action that a key triggers on the selected replica.
pub fn action_of_key(run: &RunState, name: &str, key: &str) -> Option<Value> {
    let actions = replica_actions(run, name);
    let about =
        actions.iter().map(Action::describe).find(|about| about.menu.as_ref().is_some_and(|menu| menu.key == key))?;
    Some(json!({ about.name: name }))
}

fn replica_entries(run: &RunState, name: &str, job: &str) -> Vec<Entry> {
    let Some(replica) = run.replicas.get(name) else { return Vec::new() };
    let mut list = Vec::new();
    if run.is_gated() && replica.can_step() && replica.attempts.values().any(|attempt| attempt.finished.is_none()) {
        list.push(action("Run to the end", "", json!({ "step": { "replica": name, "until": "done" } })));
    }
    if replica.process == Process::Running && run.slots.contains_key(job) {
        list.push(action(
            "Give it this tick again",
            "",
            json!({ "fire": { "schedule": job, "to": name, "again": true } }),
        ));
    }
    if replica.process != Process::Dead {
        let shifts =
            [-60_000, -5000, -1000, 0, 1000, 5000, 60_000].into_iter().filter(|ms| *ms != run.topology.clock(name));
        let shift = |ms| action(&words::signed(ms), "", json!({ "clock": { "replica": name, "shift_ms": ms } }));
        list.push(submenu("Shift its clock", shifts.map(shift)));
    }
    let to_lock = submenu(&stores_title(run.lock_stores()), wire::to_lock(run, name));
    let to_others = other_stores(run).map(|store| submenu(&node_title(store), wire::link_entries(run, name, &[store])));
    list.extend([submenu("Its wires", [to_lock].into_iter().chain(to_others)), DIVIDER]);
    // Of two replicas, each has a card with buttons for these actions.
    let has_button = |one: &Action| {
        run.replicas.len() <= 2
            && matches!(one, Action::Pause(_) | Action::Resume(_) | Action::Kill(_) | Action::Start(_))
    };
    for about in replica_actions(run, name).iter().filter(|one| !has_button(one)).map(Action::describe) {
        list.extend(about.menu.map(|menu| action(menu.label, menu.how, json!({ about.name: name }))));
    }
    let mut for_all = vec![
        action("Give them the next tick now", "", json!({ "fire": { "schedule": job } })),
        entry("Give them the same tick again", "", EntryKind::FireAgain),
    ];
    for_all.extend(add_replica(run).map(|add| action("Add one", "the run goes on", add)));
    list.extend([DIVIDER, submenu("All replicas", for_all)]);
    list
}
