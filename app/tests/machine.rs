//! Tests of what the tab Machine shows: each replica's current state, and the selected replica's path.

use app::run::machine::Positions;
use app::run::state::RunProjection;
use domain::event::{Event, Kind};
use domain::machine::{Outcome, TaskState};
use domain::setup::{Setup, SetupChange};
use sample::{SETTLE, SampleAttempt, SampleLog};

use crate::sample;

fn moves(log: &mut SampleLog, at_ms: f64, go: &SampleAttempt, states: &[&str]) {
    for (i, two) in states.windows(2).enumerate() {
        let kind = Kind::Strategy {
            attempt: Some(go.id.clone()),
            schedule: SETTLE.to_owned(),
            from: two[0].to_owned(),
            on: "something".to_owned(),
            to: two[1].to_owned(),
            timer_ms: None,
        };
        log.replica(at_ms + i as f64, &go.id.replica, kind);
    }
}

/// Builds a log in which A is working, B is waiting after two requests for the lock, and C is idle.
fn log() -> SampleLog {
    let mut log = SampleLog::new(Setup { strategy: "pg-lease".into(), ..Setup::live() });
    let a = log.due(1000.0, "A", SETTLE);
    let b = log.due(1001.0, "B", SETTLE);
    moves(&mut log, 1002.0, &a, &["idle", "acquiring", "entering", "working"]);
    log.enter(1006.0, &a, Some(1));
    moves(&mut log, 1007.0, &b, &["idle", "acquiring", "waiting", "acquiring", "waiting"]);
    log
}

fn positions(events: &[Event], chosen: Option<&str>) -> Positions {
    Positions::of(&RunProjection::of(events), events, SETTLE, chosen)
}

fn states(positions: &Positions) -> Vec<Option<&str>> {
    positions.replicas.iter().map(|replica| replica.state).collect()
}

#[test]
fn replicas_are_shown_at_their_state() {
    assert_eq!(states(&positions(&log().events, None)), [Some("working"), Some("waiting"), Some("idle")]);
    assert_eq!(positions(&[], None), Positions::default());
}

#[test]
fn path_of_the_selected_replica_is_marked() {
    let log = log();
    assert_eq!(positions(&log.events, None).path(), ["idle", "acquiring", "entering", "working"], "A entered last");

    let of_b = positions(&log.events, Some("B"));
    assert_eq!(of_b.taken("acquiring", "waiting").len(), 2, "B asked twice");
    assert_eq!(of_b.taken("acquiring", "waiting").last(), log.events.last().map(|event| &event.seq));
    assert!(of_b.taken("acquiring", "entering").is_empty());
}

#[test]
fn picture_of_an_earlier_event_ignores_later_ones() {
    let log = log();
    let entering = log.events.iter().position(|e| matches!(&e.kind, Kind::Strategy { to, .. } if to == "entering"));
    let drawn = positions(&log.events[..=entering.unwrap()], Some("A"));
    assert_eq!(drawn.path(), ["idle", "acquiring", "entering"]);
    assert_eq!(states(&drawn), [Some("entering"), Some("idle"), Some("idle")]);
}

#[test]
fn finished_replica_keeps_its_path_until_its_next_tick() {
    let mut log = log();
    let a = SampleAttempt { id: "A.1.1".parse().unwrap(), slot: sample::settle_slot(1) };
    moves(&mut log, 1400.0, &a, &["working", "effecting", "effect sent", "leaving", "releasing", "idle"]);
    log.finish(1410.0, &a, TaskState::Releasing, Outcome::Executed, "done");
    assert!(positions(&log.events, Some("A")).path().ends_with(&["leaving", "releasing", "idle"]));

    log.due(6000.0, "A", SETTLE);
    assert_eq!(positions(&log.events, Some("A")).path(), ["idle"]);
}

#[test]
fn running_attempt_keeps_the_machine_of_its_strategy() {
    let mut log = log();
    log.set(2000.0, SetupChange { strategy: Some("redlock".into()), ..SetupChange::default() });

    let drawn = positions(&log.events, Some("A"));
    assert_eq!((drawn.info().unwrap().name, drawn.replicas[2].status.as_str()), ("pg-lease", "idle under redlock"));
    assert_eq!(states(&drawn), [Some("working"), Some("waiting"), None]);
    assert_eq!(positions(&log.events, Some("C")).info().unwrap().name, "redlock");
}

#[test]
fn faults_show_in_the_status() {
    let mut log = log();
    log.kill(1500.0, "A");
    log.pause(1600.0, "B");

    let drawn = positions(&log.events, Some("A"));
    assert_eq!([&drawn.replicas[0].status, &drawn.replicas[1].status], ["crashed", "waiting, paused"]);
    assert_eq!(states(&drawn), [None, Some("waiting"), Some("idle")]);
}
