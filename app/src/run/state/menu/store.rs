//! The menu of a store or a node. What needs control of a store's process is unavailable on shared stores.

use domain::action::{Action, LinkSet, NodeAction, PostgresAction};
use domain::ids::Endpoint;
use domain::situation::Status;

use super::{DIVIDER, MenuItem, MenuItemKind, action_item, menu_item, node_title, other_stores, submenu, wire};
use crate::run::state::RunProjection;
use crate::ui::words;

/// The menu on the store's card. It also leads to the stores that have no menu of their own.
pub(super) fn of_lock(run: &RunProjection) -> Vec<MenuItem> {
    let store_submenu = |store| submenu(&node_title(store), entries(run, store));
    let mut items = match run.lock_stores() {
        [store] => entries(run, *store),
        nodes => nodes.iter().copied().map(store_submenu).chain(cut_or_heal_all_item(run, nodes)).collect(),
    };
    items.push(DIVIDER);
    items.extend(other_stores(run).map(store_submenu));
    items
}

pub(super) fn entries(run: &RunProjection, store: Endpoint) -> Vec<MenuItem> {
    let mut items = if store == Endpoint::Bank { Vec::new() } else { process_entries(run, store) };
    items.extend(cut_or_heal_all_item(run, &[store]));
    if let Some(standby) = run.situation.standby_of(store) {
        let replication = submenu("The wire to its standby", wire::link_entries(run, &store.to_string(), &[standby]));
        items.extend([DIVIDER, replication, action_item(run, "Fail over", "to its standby", Action::Failover(store))]);
    } else if store == Endpoint::Postgres && run.situation.store(store) == Status::Running {
        let links = LinkSet { replica: Vec::new(), endpoint: vec![Endpoint::PostgresReplica] };
        let cut = action_item(run, "Let its standby fall behind", "", Action::Cut(links));
        items.extend([
            DIVIDER,
            unavailable_if_shared(run, cut),
            menu_item("Fail over", "needs that standby", MenuItemKind::Unavailable),
        ]);
    } else if store == Endpoint::Redis(1) && run.lock_stores() == [store] {
        items.extend([DIVIDER, menu_item("Fail over", "play that incident", MenuItemKind::Unavailable)]);
    }
    items
}

fn process_entries(run: &RunProjection, store: Endpoint) -> Vec<MenuItem> {
    let store_action = |postgres, node: fn(Endpoint) -> NodeAction| {
        if store == Endpoint::Postgres { Action::Postgres(postgres) } else { Action::Node(node(store)) }
    };
    let own_store_item = |label, note, action| unavailable_if_shared(run, action_item(run, label, note, action));
    let kill = store_action(PostgresAction::Kill, NodeAction::Kill);
    let start = store_action(PostgresAction::Start, NodeAction::Start);
    let (crash, start) = match store {
        Endpoint::Redis(_) => {
            (action_item(run, "Crash", "loses its keys", kill), action_item(run, "Start", "without keys", start))
        }
        _ => (own_store_item("Crash", "", kill), own_store_item("Start", "keeps its data", start)),
    };
    let pause = own_store_item("Pause", "", store_action(PostgresAction::Pause, NodeAction::Pause));
    match (run.situation.store(store), store) {
        (Status::Killed, _) => vec![start],
        (Status::Paused, _) => {
            vec![own_store_item("Resume", "", store_action(PostgresAction::Resume, NodeAction::Resume)), crash]
        }
        (_, Endpoint::Postgres) => {
            vec![pause, crash, action_item(run, "Restart", "keeps its data", Action::Postgres(PostgresAction::Restart))]
        }
        (_, Endpoint::Redis(_)) => {
            let jumps = [1000, 5000, 60_000, 600_000, -5000].map(|ms| {
                let note = if ms > 0 { "keys expire earlier" } else { "keys expire later" };
                action_item(
                    run,
                    &words::signed_duration(ms),
                    note,
                    Action::Node(NodeAction::ClockShift { clock_shift: store, ms }),
                )
            });
            let forget =
                own_store_item("Forget its scripts", "SCRIPT FLUSH", Action::Node(NodeAction::ScriptFlush(store)));
            vec![pause, crash, submenu("Let its clock jump", jumps), forget]
        }
        _ => {
            vec![pause, crash, own_store_item("Restart empty", "loses its data", Action::Node(NodeAction::Wipe(store)))]
        }
    }
}

fn unavailable_if_shared(run: &RunProjection, item: MenuItem) -> MenuItem {
    if run.situation.has_own_stores {
        item
    } else {
        menu_item(&item.label, "not on a shared store", MenuItemKind::Unavailable)
    }
}

fn cut_or_heal_all_item(run: &RunProjection, stores: &[Endpoint]) -> Option<MenuItem> {
    let links = LinkSet { replica: run.situation.names().map(str::to_owned).collect(), endpoint: stores.to_vec() };
    if links.replica.is_empty() {
        None
    } else if links.each().iter().all(|(from, to)| run.situation.link(from, *to).is_cut) {
        Some(action_item(run, "Heal all its wires", "", Action::Heal { links, drop: false }))
    } else {
        Some(action_item(run, "Cut from all replicas", "", Action::Cut(links)))
    }
}
