//! Tests of what the lock panel says about the previous holder.

use app::run::state::RunState;
use app::run::state::view::lock_card::lock_card;
use locks::event::{Kind, Source};
use locks::ids::{Endpoint, Token};
use locks::machine::LockState;
use locks::setup::Setup;

use crate::sample::{Log, SETTLE, SampleAttempt};

fn previous_holder(log: &Log) -> String {
    let stage = RunState::of(&log.events);
    lock_card(&stage, SETTLE, stage.at_us).before
}

#[test]
fn release_during_a_store_read_is_shown_as_a_release() {
    let mut log = Log::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let a = log.due(1000.0, "A", SETTLE);
    log.acquire(1002.0, &a, Some(1));
    log.leave(1100.0, &a, "work done");
    // The store read overlaps with A's release: it starts while A is in its critical section, and finds the lock free.
    // The panel must still show a normal release.
    let reading = log.events.len();
    log.store_says(1099.0, &a, LockState::Free, None);
    log.events[reading].until_us = Some(log.events[reading].at_us + 3000);
    assert_eq!(previous_holder(&log), "A, epoch 1, released");
}

#[test]
fn kubernetes_leader_keeps_its_lease_between_slots() {
    let mut log = Log::new(Setup { strategy: "k8s-lease".into(), ..Setup::live() });
    let leads = |log: &mut Log, at_ms: f64, go: &SampleAttempt| {
        let reading = Kind::StoreSays {
            lock: SETTLE.to_owned(),
            state: LockState::Held,
            token: Some(Token(go.id.replica.clone())),
            owner: Some(go.id.clone()),
            epoch: Some(1),
            ttl_ms: None,
        };
        log.record(at_ms, Source::Store(Endpoint::Etcd), reading);
    };
    for at_ms in [1000.0, 2000.0] {
        let a = log.due(at_ms, "A", SETTLE);
        leads(&mut log, at_ms + 2.0, &a);
    }
    assert_eq!(previous_holder(&log), "–");
    let b = log.due(3000.0, "B", SETTLE);
    leads(&mut log, 3002.0, &b);
    assert!(previous_holder(&log).starts_with("A, "), "{}", previous_holder(&log));
}
