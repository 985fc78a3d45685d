//! The order in which the replicas of a fleet reach their store, when they wait for the lock or are cut off.

use std::time::{Duration, Instant};

use app::run::state::{RunProjection, controls};
use domain::action::Direction;
use domain::event::{Kind, Source};
use domain::strategy;
use film::{Film, Frame};
use serde_json::json;

use super::by_hand::Run;
use crate::common::learner::Learner;
use crate::common::served::Served;

fn step_all(run: &Run) {
    run.act(controls::request(&controls::step_all(&RunProjection::of(&run.log())).unwrap()));
}

fn picture(run: &Run) -> Frame {
    Film::of(&run.log()).unwrap().frames.pop().unwrap()
}

/// The replicas that have got the lock since the latest Undo began its replay, in that order.
fn holders(run: &Run) -> String {
    let log = run.log();
    let start = log.iter().rposition(|event| matches!(event.kind, Kind::Undone { .. })).unwrap_or(0);
    let grants = log[start..].iter().filter(|event| matches!(event.kind, Kind::Granted { .. }));
    grants.filter_map(|event| event.kind.attempt()).map(|attempt| attempt.replica.as_str()).collect()
}

#[test]
fn a_fleet_that_is_cut_off_times_out_side_by_side() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({ "replicas": 24 }));
    let setup = run.setup();
    let links = json!({ "replica": setup.replicas, "endpoint": "postgres" });
    run.act(json!({ "cut": links }));
    for _ in ["acquire", "clean up"] {
        let began = Instant::now();
        run.act(json!({ "step": setup.replicas }));
        let took = began.elapsed();
        assert!(took < Duration::from_millis(3 * setup.store_timeout_ms), "Step all took {took:?}");
    }
    let timeouts = run.log().into_iter().filter(|event| matches!(event.kind, Kind::Answered { .. }));
    assert_eq!(timeouts.count(), 48);
}

#[test]
fn held_requests_reach_the_store_in_order_of_name() {
    let served = Served::start();
    let learner = Learner::new(&served);
    for (lock, store) in [("pg-lease", "postgres"), ("redis-set-nx", "redis-1")] {
        let run = Run::start(&learner, json!({ "replicas": 24, "set": { "strategy": lock } }));
        let names = run.setup().replicas;
        run.act(json!({ "hold": { "replica": names, "endpoint": store, "what": "request" } }));
        step_all(&run);
        let before = run.log().len();
        run.act(json!({ "let_go": { "replica": names, "endpoint": store } }));

        // Each request has its reply before the next one passes its link.
        let mut late = run.log().split_off(before);
        late.sort_by_key(|event| event.at_us);
        let passed = late.into_iter().filter_map(|event| match (event.source, event.kind) {
            (Source::Link { replica, .. }, Kind::LinkPassed { command: Some(_), direction, .. }) => {
                Some((replica, direction))
            }
            _ => None,
        });
        let in_turn =
            names.iter().flat_map(|name| [Direction::Request, Direction::Reply].map(|way| (name.clone(), way)));
        assert_eq!(passed.collect::<Vec<_>>(), in_turn.collect::<Vec<_>>(), "{lock}");
        assert_eq!(picture(&run).store.holder().unwrap().replica, "A", "{lock}");
    }
}

#[test]
fn waiters_get_the_lock_in_order_of_name_and_undo_works() {
    wait_in_turn(false);
}

#[test]
#[ignore = "needs etcd and ZooKeeper: scripts/test --full runs it"]
fn waiters_get_the_lock_in_order_of_name_with_all_stores() {
    wait_in_turn(true);
}

/// Each holder crashes, and its lock ends. The next one must be the first of those that wait, also in the replay.
fn wait_in_turn(on_coordinators: bool) {
    let served = Served::start();
    let learner = Learner::new(&served);
    for lock in strategy::ALL.iter().filter(|lock| !lock.uses.is_empty()) {
        if lock.uses.iter().any(|store| store.is_coordinator()) != on_coordinators {
            continue;
        }
        let set = json!({ "strategy": lock.name, "lease_ms": 120_000, "acquire_timeout_ms": 600_000 });
        let run = Run::start(&learner, json!({ "replicas": 4, "set": set }));
        step_all(&run);
        assert_eq!(holders(&run), "A", "{}", lock.name);
        for (holder, expected) in [("A", "AB"), ("B", "ABC")] {
            if lock.uses.iter().any(|store| store.is_coordinator()) && lock.name != "k8s-lease" {
                // Skipping a lease would also end the waiters' places in the queue.
                run.act(json!({ "remove": holder }));
            } else {
                run.act(json!({ "kill": holder }));
                if lock.has_lease {
                    run.act(json!({ "pass_lease": true }));
                }
            }
            for _ in 0..3 {
                if holders(&run) != expected {
                    step_all(&run);
                }
            }
            assert_eq!(holders(&run), expected, "{}", lock.name);
        }
        step_all(&run);
        run.post("back", json!({}), 202);
        assert_eq!(holders(&run), "ABC", "{}", lock.name);
    }
}

#[test]
fn a_waiter_whose_wait_began_a_moment_later_does_not_overtake() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let set = json!({ "strategy": "pg-claim", "lease_ms": 120_000, "acquire_timeout_ms": 600_000 });
    let run = Run::start(&learner, json!({ "replicas": 4, "set": set }));
    step_all(&run);

    // D is the last to see that A's heartbeat is overdue, so the wait that confirms it also ends last.
    run.act(json!({ "kill": "A" }));
    run.act(json!({ "delay": { "replica": "D", "endpoint": "postgres", "ms": 150 } }));
    run.act(json!({ "pass_lease": true }));
    step_all(&run);
    assert_eq!(holders(&run), "AB");

    run.act(json!({ "kill": "B" }));
    run.act(json!({ "pass_lease": true }));
    step_all(&run);
    step_all(&run);
    assert_eq!(holders(&run), "ABC");
}

#[test]
fn a_fleet_reads_a_new_claim_once_each() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({ "replicas": 24, "set": { "strategy": "pg-claim" } }));
    for _ in 0..3 {
        step_all(&run);
        // Each replica reads the row, and tries to claim it.
        assert_eq!(picture(&run).tallies[0].commands, 48);
        run.post("back", json!({}), 202);
    }
}
