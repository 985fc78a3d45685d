//! The menu of a store or a node. What needs control of a store's process is unavailable on shared stores.

use domain::ids::Endpoint;
use serde_json::json;

use super::{DIVIDER, Entry, EntryKind, action, entry, node_title, other_stores, submenu, wire};
use crate::run::state::RunState;
use crate::run::state::replica::Process;
use crate::ui::words;

/// The menu on the store's card. It also leads to the stores that have no menu of their own.
pub(super) fn of_lock(run: &RunState) -> Vec<Entry> {
    let nested = |store| submenu(&node_title(store), entries(run, store));
    let mut list = match run.lock_stores() {
        [store] => entries(run, *store),
        nodes => nodes.iter().copied().map(nested).chain(cut_from_all(run, nodes)).collect(),
    };
    list.push(DIVIDER);
    list.extend(other_stores(run).map(nested));
    list
}

pub(super) fn entries(run: &RunState, store: Endpoint) -> Vec<Entry> {
    let mut list = if store == Endpoint::Bank { Vec::new() } else { process_entries(run, store) };
    list.extend(cut_from_all(run, &[store]));
    if let Some(standby) = run.topology.standby_of(store) {
        let replication = submenu("The wire to its standby", wire::link_entries(run, &store.to_string(), &[standby]));
        list.extend([DIVIDER, replication, action("Fail over", "to its standby", json!({ "failover": store }))]);
    } else if store == Endpoint::Postgres && run.topology.process(store) == Process::Running {
        let cut =
            action("Let its standby fall behind", "", json!({ "cut": { "endpoint": Endpoint::PostgresReplica } }));
        list.extend([
            DIVIDER,
            needs_process(run, cut),
            entry("Fail over", "needs that standby", EntryKind::Unavailable),
        ]);
    } else if store == Endpoint::Redis(1) && run.lock_stores() == [store] {
        list.extend([DIVIDER, entry("Fail over", "play that incident", EntryKind::Unavailable)]);
    }
    list
}

fn process_entries(run: &RunState, store: Endpoint) -> Vec<Entry> {
    let act = |label: &str, how: &str, verb: &str| match store {
        Endpoint::Postgres => action(label, how, json!({ "postgres": verb })),
        _ => action(label, how, json!({ "node": { verb: store } })),
    };
    let own = |label, how, verb| needs_process(run, act(label, how, verb));
    let (crash, start) = match store {
        Endpoint::Redis(_) => (act("Crash", "loses its keys", "kill"), act("Start", "without keys", "start")),
        _ => (own("Crash", "", "kill"), own("Start", "keeps its data", "start")),
    };
    let pause = own("Pause", "", "pause");
    match (run.topology.process(store), store) {
        (Process::Dead, _) => vec![start],
        (Process::Stopped, _) => vec![own("Resume", "", "resume"), crash],
        (_, Endpoint::Postgres) => vec![pause, crash, act("Restart", "keeps its data", "restart")],
        (_, Endpoint::Redis(_)) => {
            let jumps = [1000, 5000, 60_000, 600_000, -5000].map(|ms| {
                let how = if ms > 0 { "keys expire earlier" } else { "keys expire later" };
                action(&words::signed(ms), how, json!({ "node": { "clock_shift": store, "ms": ms } }))
            });
            vec![
                pause,
                crash,
                submenu("Let its clock jump", jumps),
                own("Forget its scripts", "SCRIPT FLUSH", "script_flush"),
            ]
        }
        _ => vec![pause, crash, own("Restart empty", "loses its data", "wipe")],
    }
}

fn needs_process(run: &RunState, offered: Entry) -> Entry {
    if run.topology.has_own_stores {
        offered
    } else {
        entry(&offered.label, "not on a shared store", EntryKind::Unavailable)
    }
}

fn cut_from_all(run: &RunState, stores: &[Endpoint]) -> Option<Entry> {
    let names: Vec<&String> = run.replicas.keys().collect();
    let is_cut = names.iter().all(|name| stores.iter().all(|store| run.topology.link(name, *store).is_cut));
    let (label, verb) = if is_cut { ("Heal all its wires", "heal") } else { ("Cut from all replicas", "cut") };
    (!names.is_empty()).then(|| action(label, "", json!({ verb: { "replica": names, "endpoint": stores } })))
}
