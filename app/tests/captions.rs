//! Tests that a run's one-sentence caption agrees with the violation counts in its verdict.

use std::collections::BTreeMap;

use app::run::state::RunState;
use app::run::state::view::caption::{Caption, caption};
use app::run::state::view::figures::{figures, pending};
use app::run::state::view::timeline::{ShownSchedules, overlap_periods};
use locks::event::Kind;
use locks::machine::{Outcome, TaskState};
use locks::setup::{ReplicaSetup, Setup, SetupChange};
use sample::{Log, SETTLE};

use crate::sample;

fn caption_of(log: &Log) -> (RunState, Caption) {
    let stage = RunState::of(&log.events);
    let caption = caption(&stage, SETTLE, stage.at_us);
    (stage, caption)
}

/// Rewrite the log so that replica `name` takes one lock per firing (slot) instead of one per schedule.
fn lock_slots(log: &mut Log, name: &str) {
    let mut slots = BTreeMap::new();
    for event in &mut log.events {
        match &mut event.kind {
            Kind::SlotDue { attempt, slot, lock, .. } if attempt.replica == name => {
                *lock = slot.to_string();
                slots.insert(attempt.clone(), lock.clone());
            }
            Kind::Entered { attempt, lock, .. } => {
                if let Some(own) = slots.get(attempt) {
                    lock.clone_from(own);
                }
            }
            _ => {}
        }
    }
}

/// The number of overlapping critical sections that the timeline draws, and the number in the run's verdict.
fn overlaps(stage: &RunState) -> (usize, String) {
    (overlap_periods(stage, &ShownSchedules::One(SETTLE.to_owned())).len(), figures(stage)[0].value.clone())
}

#[test]
fn replicas_with_different_strategies_can_overlap() {
    let mut setup = Setup { strategy: "pg-lease".into(), ..Setup::live() };
    setup.replica.insert("B".to_owned(), ReplicaSetup { strategy: Some("pg-claim".into()), ..ReplicaSetup::default() });
    let mut log = Log::new(setup);
    let goes = ["A", "B"].map(|name| log.due(1000.0, name, SETTLE));
    goes.iter().for_each(|go| log.enter(1001.0, go, None));
    lock_slots(&mut log, "B");
    let (_, both) = caption_of(&log);
    assert_eq!((both.chip, both.what.as_str()), (Some("Overlap"), "A and B are both inside."));
    assert!(both.why.contains("A by pg-lease and B by pg-claim"), "{}", both.why);
    goes.iter().for_each(|go| log.leave(1300.0, go, "work done"));
    assert_eq!(overlaps(&caption_of(&log).0), (1, "1".to_owned()));
}

#[test]
fn two_slots_do_not_overlap_if_slots_are_locked() {
    let mut log = Log::new(Setup { strategy: "pg-claim".into(), ..Setup::live() });
    let a = log.due(1000.0, "A", SETTLE);
    log.enter(1001.0, &a, None);
    let b = log.due(6000.0, "B", SETTLE);
    assert_ne!(a.slot, b.slot);
    log.enter(6001.0, &b, None);
    ["A", "B"].iter().for_each(|name| lock_slots(&mut log, name));
    let (stage, caption) = caption_of(&log);
    assert_eq!(caption.chip, None, "{caption:?}");
    assert_eq!(overlaps(&stage), (0, "0".to_owned()));
}

#[test]
fn duplicate_from_before_a_change_is_not_reported() {
    let mut log = Log::new(Setup::live());
    log.none_slot(1000.0, SETTLE, &["A", "B"]);
    assert_eq!(caption_of(&log).1.chip, Some("Settled twice"));
    log.set(3000.0, SetupChange { strategy: Some("pg-lease".into()), ..SetupChange::default() });
    let (stage, caption) = caption_of(&log);
    assert_eq!(caption.chip, None, "{caption:?}");
    assert!(
        caption.why.contains("No slot of settle-invoices has been due since") && caption.why.contains("settled twice"),
        "{caption:?}"
    );
    assert!(figures(&stage).iter().all(|figure| !figure.harm));
}

#[test]
fn missed_slots_are_unknown_while_a_slot_is_open() {
    let mut log = Log::new(Setup::live());
    let a = log.due(1000.0, "A", SETTLE);
    log.finish(1100.0, &a, TaskState::Due, Outcome::Skipped, "cancelled");
    let (stage, open) = caption_of(&log);
    assert_eq!(figures(&stage).pop().unwrap().value, "–");
    assert!(pending(&stage).unwrap().contains("not settled yet") && open.why.contains("not settled yet"), "{open:?}");
    log.pause(2000.0, "B");
    let (stage, over) = caption_of(&log);
    assert_eq!(figures(&stage).pop().unwrap().value, "1");
    assert!(!pending(&stage).unwrap().contains("not settled yet") && over.why.contains("was not settled"), "{over:?}");
}

#[test]
fn slot_is_not_final_while_a_replica_still_handles_it() {
    let mut log = Log::new(Setup::live());
    let goes = ["A", "B"].map(|name| log.due(1000.0, name, SETTLE));
    log.enter(1001.0, &goes[0], None);
    log.execute(1200.0, &goes[0], None, 1);
    let (_, caption) = caption_of(&log);
    assert!(
        caption.what.starts_with("A settled slot") && caption.why.starts_with("B is still handling it"),
        "{caption:?}"
    );
}
