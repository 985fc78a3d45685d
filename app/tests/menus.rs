//! The lab's menus offer only what is possible.

use app::run::state::RunProjection;
use app::run::state::controls;
use app::run::state::menu::{MenuItem, MenuItemKind, MenuTarget, action_of_key};
use domain::action::{Action, LinkSet, PostgresAction};
use domain::event::{Fault, Kind, ProcessName, ProcessState, Source};
use domain::ids::Endpoint;
use domain::setup::Setup;

use crate::sample::{SETTLE, SampleLog, dead_holder};

fn find(log: &SampleLog, target: MenuTarget, path: &[&str]) -> Option<MenuItemKind> {
    let root = MenuItemKind::Submenu(target.entries(&RunProjection::of(&log.events), SETTLE));
    path.iter().try_fold(root, |kind, name| {
        let MenuItemKind::Submenu(entries) = kind else { return None };
        entries.into_iter().find(|entry| entry.label == *name).map(|MenuItem { kind, .. }| kind)
    })
}

#[test]
fn cut_becomes_heal_only_for_the_nodes_that_are_cut() {
    let mut log = SampleLog::new(Setup { strategy: "redlock".into(), ..Setup::live() });
    let what = Fault::Cut { replica: "A".to_owned(), endpoint: Endpoint::Redis(2) };
    log.record(100.0, Source::Runner, Kind::FaultBegan { fault: 1, what });
    let wire = |path: &[&str]| find(&log, MenuTarget::StoreWire("A".to_owned()), path);
    let heal = Box::new(Action::Heal {
        links: LinkSet { replica: vec!["A".to_owned()], endpoint: vec![Endpoint::Redis(2)] },
        drop: false,
    });
    assert_eq!(wire(&["All nodes", "Heal"]), Some(MenuItemKind::Action(heal)));
    assert_eq!((wire(&["Node 2", "Cut"]), wire(&["Node 1", "Heal"])), (None, None));
}

#[test]
fn crashed_replica_can_only_be_started_or_removed() {
    let run = RunProjection::of(&dead_holder().events);
    let actions: Vec<_> =
        ["p", "c", "k", "s", "x", "r"].iter().filter_map(|key| action_of_key(&run, "C", key)).collect();
    assert_eq!(actions, [Action::Start(vec!["C".to_owned()]), Action::Remove(vec!["C".to_owned()])]);
    assert!(!run.replicas["C"].can_step());
}

#[test]
fn shared_store_cannot_be_paused() {
    let log = SampleLog::new(Setup::live());
    assert_eq!(find(&log, MenuTarget::Store, &["Pause"]), Some(MenuItemKind::Unavailable));
    assert_eq!(
        find(&log, MenuTarget::Store, &["Restart"]),
        Some(MenuItemKind::Action(Box::new(Action::Postgres(PostgresAction::Restart))))
    );
}

#[test]
fn lease_cannot_run_out_while_its_store_is_paused_and_the_button_says_so() {
    let mut log = SampleLog::new(Setup::by_hand());
    log.fire(100.0, SETTLE);
    let attempt = log.due(101.0, "A", SETTLE);
    log.acquire(102.0, &attempt, Some(1));
    assert_eq!(controls::pass_lease(&RunProjection::of(&log.events)), Ok(Action::PassLease));
    let process = ProcessName::Store(Endpoint::Postgres);
    log.record(200.0, Source::Runner, Kind::Process { process, pid: 1, incarnation: 1, state: ProcessState::Stopped });
    assert_eq!(
        controls::pass_lease(&RunProjection::of(&log.events)),
        Err("postgres is paused; resume it first".to_owned())
    );
}
