//! The entries of the lab's menus. An entry that is impossible at present is left out, or says why.
//!
//! This file has the menu of a replica. `wire` and `store` have those of wires and stores, and `setup` has the choices
//! that start the lab again.

use domain::action::{Action, Drain, Fire, Milestone};
use domain::ids::Endpoint;
use domain::situation::Status;
use domain::tool::PuzzleTool;
use film::endpoint_title;

use super::RunProjection;
use super::controls::{self, ActionOrReason};
use crate::ui::words;

pub mod setup;
mod store;
mod wire;

pub use setup::Start;

/// What a menu is about.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum MenuTarget {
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
    /// The number of replicas.
    Sizes,
    Incidents,
}

#[derive(Clone, Debug, PartialEq)]
pub enum MenuItemKind {
    Action(Box<Action>),
    Start(Box<Start>),
    /// Gives all running replicas the tick of the paused holder, or else the latest tick.
    FireAgain,
    Submenu(Vec<MenuItem>),
    Unavailable,
    Divider,
}

#[derive(Clone, Debug, PartialEq)]
pub struct MenuItem {
    pub label: String,
    /// A short note beside the label.
    pub note: String,
    pub kind: MenuItemKind,
}

const DIVIDER: MenuItem = MenuItem { label: String::new(), note: String::new(), kind: MenuItemKind::Divider };

fn menu_item(label: &str, note: &str, kind: MenuItemKind) -> MenuItem {
    MenuItem { label: label.to_owned(), note: note.to_owned(), kind }
}

fn action_item(run: &RunProjection, label: &str, note: &str, action: Action) -> MenuItem {
    control_item(label, note, controls::if_possible(run, action))
}

fn control_item(label: &str, note: &str, control: ActionOrReason) -> MenuItem {
    match control {
        Ok(action) => menu_item(label, note, MenuItemKind::Action(Box::new(action))),
        Err(reason) => menu_item(label, &reason, MenuItemKind::Unavailable),
    }
}

/// If none of the entries is possible, the submenu gives the first one's reason instead of opening.
fn submenu(label: &str, entries: impl IntoIterator<Item = MenuItem>) -> MenuItem {
    let entries: Vec<MenuItem> = entries.into_iter().collect();
    match entries.first() {
        None => menu_item(label, "no replica is left", MenuItemKind::Unavailable),
        Some(first) if entries.iter().all(|candidate| candidate.kind == MenuItemKind::Unavailable) => {
            menu_item(label, &first.note, MenuItemKind::Unavailable)
        }
        _ => menu_item(label, "", MenuItemKind::Submenu(entries)),
    }
}

impl MenuTarget {
    pub fn title(&self, run: &RunProjection) -> String {
        let store = || stores_title(run.lock_stores());
        match self {
            MenuTarget::Replica(name) => format!("Replica {name}"),
            MenuTarget::StoreWire(name) => format!("The wire from {name} to {}", store()),
            MenuTarget::BankWire(name) => format!("The wire from {name} to the bank"),
            MenuTarget::Store => store(),
            MenuTarget::Node(node) => format!("Node {node}"),
            MenuTarget::MoreLocks => "More locks".to_owned(),
            MenuTarget::AllLocks => "Lock".to_owned(),
            MenuTarget::Sizes => "Replicas".to_owned(),
            MenuTarget::Checks => "Bank’s check".to_owned(),
            MenuTarget::Incidents => "Play an incident".to_owned(),
        }
    }

    /// `job` is the job on the stage.
    pub fn entries(&self, run: &RunProjection, job: &str) -> Vec<MenuItem> {
        match self {
            MenuTarget::Replica(name) => replica_entries(run, name, job),
            MenuTarget::StoreWire(name) => wire::to_lock(run, name),
            MenuTarget::BankWire(name) => wire::link_entries(run, name, &[bank_endpoint(run)]),
            MenuTarget::Store => store::of_lock(run),
            MenuTarget::Node(node) => store::entries(run, Endpoint::Redis(*node)),
            MenuTarget::MoreLocks => setup::more_locks(&run.setup),
            MenuTarget::AllLocks => setup::all_locks(&run.setup),
            MenuTarget::Sizes => setup::sizes(),
            MenuTarget::Checks => setup::checks(),
            MenuTarget::Incidents => setup::incidents(&run.setup, run.replicas.len()),
        }
    }
}

/// The entries that a puzzle with these tools keeps.
pub fn allowed(entries: Vec<MenuItem>, tools: &[PuzzleTool]) -> Vec<MenuItem> {
    let keep = |mut entry: MenuItem| {
        let is_kept = match &mut entry.kind {
            MenuItemKind::Action(action) => PuzzleTool::any_allows(tools, action.name()),
            MenuItemKind::Submenu(entries) => {
                *entries = allowed(std::mem::take(entries), tools);
                !entries.is_empty()
            }
            MenuItemKind::Start(_) | MenuItemKind::FireAgain | MenuItemKind::Unavailable | MenuItemKind::Divider => {
                false
            }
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
fn bank_endpoint(run: &RunProjection) -> Endpoint {
    if run.setup.sink == domain::ids::SinkName::Bank { Endpoint::Bank } else { Endpoint::Postgres }
}

/// What every replica talks to besides the lock's store. Postgres has the schedules and the audit table.
fn other_stores(run: &RunProjection) -> impl Iterator<Item = Endpoint> {
    [Endpoint::Postgres, Endpoint::Bank].into_iter().filter(|store| !run.lock_stores().contains(store))
}

/// The possible actions whose only argument is that replica.
fn replica_actions(run: &RunProjection, name: &str) -> impl Iterator<Item = Action> {
    replica_action_kinds()
        .into_iter()
        .filter_map(move |action| controls::if_possible(run, action(vec![name.to_owned()])).ok())
}

fn replica_action_kinds() -> impl IntoIterator<Item = fn(Vec<String>) -> Action> {
    let drain = |names| Action::Drain(Drain::of(names));
    [
        Action::Pause,
        Action::Resume,
        Action::Start,
        Action::Kill,
        Action::Cancel,
        Action::TerminateBackend,
        drain,
        Action::Remove,
    ]
}

/// Whether the key triggers an action on a replica in some state.
pub fn is_replica_key(key: &str) -> bool {
    replica_action_kinds().into_iter().any(|kind| kind(Vec::new()).describe().menu.is_some_and(|menu| menu.key == key))
}

/// The action that a key triggers on the selected replica.
pub fn action_of_key(run: &RunProjection, name: &str, key: &str) -> Option<Action> {
    replica_actions(run, name).find(|action| action.describe().menu.is_some_and(|menu| menu.key == key))
}

fn replica_entries(run: &RunProjection, name: &str, job: &str) -> Vec<MenuItem> {
    let Some(replica) = run.replicas.get(name) else {
        return vec![submenu("All replicas", all_replicas_entries(run, job))];
    };
    let names = || vec![name.to_owned()];
    let mut items = Vec::new();
    if controls::step(run, name).is_ok() && replica.attempts.values().any(|attempt| attempt.finished.is_none()) {
        items.push(action_item(
            run,
            "Run to the end",
            "",
            Action::Step { replica: name.to_owned(), until: Some(Milestone::Done) },
        ));
    }
    let again = Fire { schedule: job.to_owned(), to: Some(names()), again: true };
    items.push(action_item(run, "Give it this tick again", "", Action::Fire(again)));
    let shifts =
        [-60_000, -5000, -1000, 0, 1000, 5000, 60_000].into_iter().filter(|ms| *ms != run.situation.clock(name));
    let shift = |shift_ms| {
        action_item(run, &words::signed_duration(shift_ms), "", Action::Clock { replica: names(), shift_ms })
    };
    items.push(submenu("Shift its clock", shifts.map(shift)));
    let lock_wire_menu = submenu(&stores_title(run.lock_stores()), wire::to_lock(run, name));
    let other_wire_menus =
        other_stores(run).map(|store| submenu(&node_title(store), wire::link_entries(run, name, &[store])));
    items.extend([submenu("Its wires", [lock_wire_menu].into_iter().chain(other_wire_menus)), DIVIDER]);
    // Of two replicas, each has a card with buttons for these actions.
    let has_button = |candidate: &Action| {
        run.replicas.len() <= 2
            && matches!(candidate, Action::Pause(_) | Action::Resume(_) | Action::Kill(_) | Action::Start(_))
    };
    for candidate in replica_actions(run, name).filter(|candidate| !has_button(candidate)) {
        items.extend(candidate.describe().menu.map(|menu| action_item(run, menu.label, menu.how, candidate.clone())));
    }
    items.extend([DIVIDER, submenu("All replicas", all_replicas_entries(run, job))]);
    items
}

fn all_replicas_entries(run: &RunProjection, job: &str) -> Vec<MenuItem> {
    let fire = |again| Action::Fire(Fire { schedule: job.to_owned(), to: None, again });
    let mut again = action_item(run, "Give them the same tick again", "", fire(true));
    let has_running = run.situation.names().any(|name| run.situation.replica(name) == Some(Status::Running));
    if !run.is_gated() && has_running && again.kind != MenuItemKind::Unavailable {
        again.kind = MenuItemKind::FireAgain;
    }
    vec![
        action_item(run, "Give them the next tick now", "", fire(false)),
        again,
        control_item("Add one", "the run goes on", controls::add_replica(run)),
    ]
}
