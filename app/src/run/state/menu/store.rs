//! The menu of a store or a node. What needs control of a store's process is unavailable on shared stores.

use domain::action::{Action, LinkSet, NodeAction, PostgresAction};
use domain::ids::Endpoint;
use domain::situation::Status;

use super::{DIVIDER, MenuItem, MenuItemKind, action, entry, node_title, other_stores, submenu, wire};
use crate::run::state::RunProjection;
use crate::ui::words;

/// The menu on the store's card. It also leads to the stores that have no menu of their own.
pub(super) fn of_lock(run: &RunProjection) -> Vec<MenuItem> {
    let nested = |store| submenu(&node_title(store), entries(run, store));
    let mut list = match run.lock_stores() {
        [store] => entries(run, *store),
        nodes => nodes.iter().copied().map(nested).chain(cut_from_all(run, nodes)).collect(),
    };
    list.push(DIVIDER);
    list.extend(other_stores(run).map(nested));
    list
}

pub(super) fn entries(run: &RunProjection, store: Endpoint) -> Vec<MenuItem> {
    let mut list = if store == Endpoint::Bank { Vec::new() } else { process_entries(run, store) };
    list.extend(cut_from_all(run, &[store]));
    if let Some(standby) = run.situation.standby_of(store) {
        let replication = submenu("The wire to its standby", wire::link_entries(run, &store.to_string(), &[standby]));
        list.extend([DIVIDER, replication, action(run, "Fail over", "to its standby", Action::Failover(store))]);
    } else if store == Endpoint::Postgres && run.situation.store(store) == Status::Running {
        let links = LinkSet { replica: Vec::new(), endpoint: vec![Endpoint::PostgresReplica] };
        let cut = action(run, "Let its standby fall behind", "", Action::Cut(links));
        list.extend([
            DIVIDER,
            needs_process(run, cut),
            entry("Fail over", "needs that standby", MenuItemKind::Unavailable),
        ]);
    } else if store == Endpoint::Redis(1) && run.lock_stores() == [store] {
        list.extend([DIVIDER, entry("Fail over", "play that incident", MenuItemKind::Unavailable)]);
    }
    list
}

fn process_entries(run: &RunProjection, store: Endpoint) -> Vec<MenuItem> {
    let on_store = |postgres, node: fn(Endpoint) -> NodeAction| {
        if store == Endpoint::Postgres { Action::Postgres(postgres) } else { Action::Node(node(store)) }
    };
    let own = |label, how, what| needs_process(run, action(run, label, how, what));
    let kill = on_store(PostgresAction::Kill, NodeAction::Kill);
    let start = on_store(PostgresAction::Start, NodeAction::Start);
    let (crash, start) = match store {
        Endpoint::Redis(_) => {
            (action(run, "Crash", "loses its keys", kill), action(run, "Start", "without keys", start))
        }
        _ => (own("Crash", "", kill), own("Start", "keeps its data", start)),
    };
    let pause = own("Pause", "", on_store(PostgresAction::Pause, NodeAction::Pause));
    match (run.situation.store(store), store) {
        (Status::Killed, _) => vec![start],
        (Status::Paused, _) => vec![own("Resume", "", on_store(PostgresAction::Resume, NodeAction::Resume)), crash],
        (_, Endpoint::Postgres) => {
            vec![pause, crash, action(run, "Restart", "keeps its data", Action::Postgres(PostgresAction::Restart))]
        }
        (_, Endpoint::Redis(_)) => {
            let jumps = [1000, 5000, 60_000, 600_000, -5000].map(|ms| {
                let how = if ms > 0 { "keys expire earlier" } else { "keys expire later" };
                action(
                    run,
                    &words::signed_duration(ms),
                    how,
                    Action::Node(NodeAction::ClockShift { clock_shift: store, ms }),
                )
            });
            let forget = own("Forget its scripts", "SCRIPT FLUSH", Action::Node(NodeAction::ScriptFlush(store)));
            vec![pause, crash, submenu("Let its clock jump", jumps), forget]
        }
        _ => vec![pause, crash, own("Restart empty", "loses its data", Action::Node(NodeAction::Wipe(store)))],
    }
}

fn needs_process(run: &RunProjection, offered: MenuItem) -> MenuItem {
    if run.situation.has_own_stores {
        offered
    } else {
        entry(&offered.label, "not on a shared store", MenuItemKind::Unavailable)
    }
}

fn cut_from_all(run: &RunProjection, stores: &[Endpoint]) -> Option<MenuItem> {
    let links = LinkSet { replica: run.situation.names().map(str::to_owned).collect(), endpoint: stores.to_vec() };
    if links.replica.is_empty() {
        None
    } else if links.each().iter().all(|(from, to)| run.situation.link(from, *to).is_cut) {
        Some(action(run, "Heal all its wires", "", Action::Heal { links, drop: false }))
    } else {
        Some(action(run, "Cut from all replicas", "", Action::Cut(links)))
    }
}
