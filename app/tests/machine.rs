//! Tests of the strategy's state diagram: each replica's current state, and the selected replica's path.

use app::run::machine::{MachineTrace, Positions, html};
use domain::event::{Event, Kind};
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

fn positions(events: &[Event], chosen: &str) -> Positions {
    Positions::new(MachineTrace::of(events, SETTLE), chosen)
}

#[test]
fn every_transition_is_in_both_pictures_and_in_the_list() {
    for info in domain::strategy::ALL {
        let page = html(&SampleLog::new(Setup { strategy: info.name.into(), ..Setup::live() }).events, SETTLE, "A");
        for (from, on, to) in info.transitions {
            let [from, on, to] = [*from, *on, *to].map(domain::strategy::label_in_words);
            assert_eq!(page.matches(&format!("<title>{from} → {to}: {on}<")).count(), 2, "{}: {on}", info.name);
            assert_eq!(page.matches(&format!("<b>{from} → {to}</b> {on}<")).count(), 1, "{}: {on}", info.name);
        }
    }
}

#[test]
fn replicas_are_shown_at_their_state() {
    let log = log();
    let drawn = positions(&log.events, "");
    assert_eq!(drawn.replicas_in("working"), ["A"]);
    assert_eq!(drawn.replicas_in("waiting"), ["B"]);
    assert_eq!(drawn.replicas_in("idle"), ["C"]);
    assert!(drawn.replicas_in(".").is_empty());
}

#[test]
fn path_of_the_selected_replica_is_marked() {
    let log = log();
    let of_a = positions(&log.events, "");
    assert_eq!(of_a.state_class("working"), "sm-s lit rep-line c-a", "A entered last");
    assert_eq!(of_a.state_class("acquiring"), "sm-s took");
    assert_eq!(of_a.transition_class("entering", "working"), "sm-e took");
    assert_eq!(of_a.transition_class("working", "effecting"), "sm-e next");
    assert_eq!(of_a.transition_class("acquiring", "waiting"), "sm-e");

    let of_b = positions(&log.events, "B");
    assert_eq!(of_b.state_class("waiting"), "sm-s lit rep-line c-b");
    assert_eq!(of_b.transition_class("acquiring", "waiting"), "sm-e took");
    assert!(html(&log.events, SETTLE, "B").contains("2×"), "B asked twice");
    assert_eq!(of_b.replicas_in("working"), ["A"], "the positions of the other replicas do not change");
}

#[test]
fn picture_of_an_earlier_event_ignores_later_ones() {
    let log = log();
    let entering = log.events.iter().position(|e| matches!(&e.kind, Kind::Strategy { to, .. } if to == "entering"));
    let drawn = positions(&log.events[..=entering.unwrap()], "A");
    assert_eq!(drawn.state_class("entering"), "sm-s lit rep-line c-a");
    assert_eq!(drawn.transition_class("entering", "working"), "sm-e next");
    assert_eq!(drawn.replicas_in("idle"), ["B", "C"]);
}

#[test]
fn finished_replica_stays_at_the_end_until_its_next_slot() {
    let mut log = log();
    let a = SampleAttempt { id: "A.1.1".parse().unwrap(), slot: sample::settle_slot(1) };
    moves(&mut log, 1400.0, &a, &["working", "effecting", "effect sent", "leaving", "releasing", "idle"]);
    let drawn = positions(&log.events, "A");
    assert_eq!(drawn.replicas_in("."), ["A"]);
    assert_eq!(
        (drawn.state_class(".").as_str(), drawn.state_class("idle").as_str()),
        ("sm-s lit rep-line c-a", "sm-s took")
    );
    log.due(6000.0, "A", SETTLE);
    assert_eq!(positions(&log.events, "A").replicas_in("idle"), ["A", "C"]);
}

/// An attempt keeps the strategy that it began with. A change of strategy applies only to later attempts.
#[test]
fn running_attempt_keeps_the_machine_of_its_strategy() {
    let mut log = log();
    log.set(2000.0, SetupChange { strategy: Some("redlock".into()), ..SetupChange::default() });
    let drawn = positions(&log.events, "A");
    assert_eq!((drawn.strategy, drawn.status("C").as_str()), (Some("pg-lease"), "idle under redlock"));
    assert_eq!((drawn.replicas_in("working"), drawn.replicas_in("idle")), (vec!["A".to_owned()], vec![]));
    assert!(html(&log.events, SETTLE, "C").contains("State machine of redlock"));
}

#[test]
fn dead_replica_is_shown_as_crashed() {
    let mut log = log();
    log.kill(1500.0, "A");
    assert!(html(&log.events, SETTLE, "A").contains(">crashed<"));
    let trace = MachineTrace::of(&log.events, SETTLE);
    assert_eq!(trace.by_replica["A"].process, Some(domain::event::ProcessState::Gone));
}

#[test]
fn variant_is_shown_with_its_difference() {
    let log = SampleLog::new(Setup { strategy: "pg-lease/host-token".into(), ..Setup::live() });
    assert!(html(&log.events, SETTLE, "").contains("<b>host-token</b>: The token is the host"));
    assert!(html(&[], SETTLE, "").is_empty());
}
