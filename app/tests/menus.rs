//! The lab's menus offer only what is possible.

use app::run::state::RunState;
use app::run::state::menu::{Entry, EntryKind, Target, action_of_key};
use domain::event::{Fault, Kind, Source};
use domain::ids::Endpoint;
use domain::setup::Setup;
use serde_json::json;

use crate::sample::{Log, SETTLE, dead_holder};

fn find(log: &Log, target: Target, path: &[&str]) -> Option<EntryKind> {
    let root = EntryKind::Submenu(target.entries(&RunState::of(&log.events), SETTLE));
    path.iter().try_fold(root, |kind, name| {
        let EntryKind::Submenu(entries) = kind else { return None };
        entries.into_iter().find(|entry| entry.label == *name).map(|Entry { kind, .. }| kind)
    })
}

#[test]
fn cut_becomes_heal_only_for_the_nodes_that_are_cut() {
    let mut log = Log::new(Setup { strategy: "redlock".into(), ..Setup::live() });
    let what = Fault::Cut { replica: "A".to_owned(), endpoint: Endpoint::Redis(2) };
    log.record(100.0, Source::Runner, Kind::FaultBegan { fault: 1, what });
    let wire = |path: &[&str]| find(&log, Target::StoreWire("A".to_owned()), path);
    let heal = json!({ "heal": { "replica": "A", "endpoint": ["redis-2"] } });
    assert_eq!(wire(&["All nodes", "Heal"]), Some(EntryKind::Action(heal)));
    assert_eq!((wire(&["Node 2", "Cut"]), wire(&["Node 1", "Heal"])), (None, None));
}

#[test]
fn crashed_replica_can_only_be_started_or_removed() {
    let run = RunState::of(&dead_holder().events);
    let actions: Vec<_> =
        ["p", "c", "k", "s", "x", "r"].iter().filter_map(|key| action_of_key(&run, "C", key)).collect();
    assert_eq!(actions, [json!({ "start": "C" }), json!({ "remove": "C" })]);
    assert!(!run.replicas["C"].can_step());
}

#[test]
fn shared_store_cannot_be_paused() {
    let log = Log::new(Setup::live());
    assert_eq!(find(&log, Target::Store, &["Pause"]), Some(EntryKind::Unavailable));
    assert_eq!(find(&log, Target::Store, &["Restart"]), Some(EntryKind::Action(json!({ "postgres": "restart" }))));
}
