//! Tests of replicas that run without gates: timers, configuration changes and shutdown.

use std::io::Write;
use std::process::{Command, Stdio};

use domain::event::{Kind, Line, Why};
use domain::ids::Slot;
use domain::machine::Outcome;
use domain::setup::{Gated, Setup};
use engine::protocol::control::ControlMessage;

use crate::common::aegis;
use crate::processes::replica::harness::{Harness, Replica, SCHEDULE};

fn setup(strategy: &str) -> Setup {
    Setup { strategy: strategy.into(), work_ms: 30, lease_ms: 60_000, store_timeout_ms: 5_000, ..Setup::live() }
}

fn every_second(harness: &Harness) -> impl Future<Output = i64> + '_ {
    harness.query::<i64>(
        "with every as (update schedules set cron = '* * * * * *' returning 1) select count(*) from every",
    )
}

async fn next_slots(replica: &mut Replica, count: usize) -> Vec<Slot> {
    let mut slots = Vec::new();
    let mut from = 0;
    while slots.len() < count {
        from = 1 + replica.wait_for_from(from, |kind| matches!(kind, Kind::SlotDue { by_timer: true, .. })).await;
        if let Kind::SlotDue { slot, .. } = &replica.events[from - 1].kind
            && slot.schedule == SCHEDULE
        {
            slots.push(slot.clone());
        }
    }
    slots
}

#[tokio::test]
async fn replicas_fire_the_same_slots_by_their_own_timers() {
    let harness = Harness::open(&[]).await;
    every_second(&harness).await;
    let mut a = harness.replica("A", &setup("pg-lease")).await;
    let mut b = harness.replica("B", &setup("pg-lease")).await;
    let of_b = next_slots(&mut b, 2).await;
    assert!(of_b.iter().all(|slot| slot.fire_ms % 1_000 == 0), "{of_b:?}");
    // A must have fired every slot that B fired. A may have fired more, if B started later.
    for slot in of_b {
        a.wait_for(|kind| matches!(kind, Kind::SlotDue { slot: s, by_timer: true, .. } if *s == slot)).await;
    }
    harness.close().await;
}

#[tokio::test]
async fn changes_of_strategy_and_catalog_apply_to_new_attempts() {
    let harness = Harness::open(&[]).await;
    let setup = Setup { cron: false, work_ms: 400, ..setup("none") };
    let mut a = harness.replica("A", &setup).await;
    a.fire(1_000).await;
    a.wait_for(|kind| matches!(kind, Kind::Entered { .. })).await;
    a.send(&ControlMessage::Set {
        setup: Box::new(Setup { strategy: "pg-lease".into(), work_ms: 20, ..setup.clone() }),
    })
    .await;
    a.fire(2_000).await;
    assert_eq!(a.outcome(2).await.0, Outcome::Executed);
    assert_eq!(a.outcome(1).await.0, Outcome::Executed);
    let granted: Vec<u32> = a
        .events
        .iter()
        .filter_map(|line| match &line.kind {
            Kind::Granted { attempt, .. } => Some(attempt.n),
            _ => None,
        })
        .collect();
    assert_eq!(granted, [2]);
    // Turn on the cron timers, so that every schedule fires once per second.
    every_second(&harness).await;
    let before = a.events.len();
    a.send(&ControlMessage::Rebind).await;
    // Wait until the replica has loaded the new catalog in the background. Timers that start earlier would follow the
    // old catalog.
    a.wait_for_from(before, |kind| matches!(kind, Kind::CatalogBound { .. })).await;
    a.send(&ControlMessage::Set { setup: Box::new(Setup { cron: true, ..setup }) }).await;
    let slots = next_slots(&mut a, 2).await;
    assert_eq!(slots[1].fire_ms - slots[0].fire_ms, 1_000);
    harness.close().await;
}

#[tokio::test]
async fn a_clock_set_ahead_runs_one_slot_late_and_reports_the_others() {
    let harness = Harness::open(&[]).await;
    every_second(&harness).await;
    let mut a = harness.replica("A", &setup("none")).await;
    let before = next_slots(&mut a, 1).await.pop().unwrap();
    a.events.clear();
    a.send(&ControlMessage::Clock { shift_ms: 10_000 }).await;
    let after = next_slots(&mut a, 11).await;
    let late: Vec<i64> = after.iter().map(|slot| (slot.fire_ms - before.fire_ms) / 1_000).collect();
    assert_eq!(late, (1..=11).collect::<Vec<_>>(), "no slot is omitted or repeated");
    let missed = |kind: &Kind| matches!(kind, Kind::Finished { slot, why, .. } if slot.schedule == SCHEDULE && *why == Why::Missed.into());
    a.wait_for(missed).await;
    harness.close().await;
}

#[tokio::test]
async fn a_replica_releases_its_locks_on_shutdown() {
    let harness = Harness::open(&[]).await;
    let setup = Setup { gated: Gated::Yes(Vec::new()), cron: false, ..setup("pg-lease") };
    let mut a = harness.replica("A", &setup).await;
    a.fire(1_000).await;
    a.advance_to(1, domain::ids::Gate::Effect).await;
    assert_eq!(harness.query::<i64>("select count(*) from locks where token is not null").await, 1);
    a.send(&ControlMessage::Shutdown).await;
    a.wait_for_exit().await;
    assert_eq!(harness.query::<i64>("select count(*) from locks where token is not null").await, 0);
    assert_eq!(a.process.exited().await, engine::warden::Exit::Status(0));
    harness.close().await;
}

#[tokio::test]
async fn a_running_replica_uses_little_memory() {
    let harness = Harness::open(&[]).await;
    every_second(&harness).await;
    let mut a = harness.replica("A", &setup("pg-lease")).await;
    next_slots(&mut a, 2).await;
    let status = std::fs::read_to_string(format!("/proc/{}/status", a.process.pid())).unwrap();
    // Count only anonymous memory. The executable's pages are shared by all replicas, and their resident size varies
    // with the build and the machine's load. `scripts/bench` measures the total.
    let own = status.lines().find_map(|line| line.strip_prefix("RssAnon:")).unwrap();
    let kb: u64 = own.trim().trim_end_matches(" kB").parse().unwrap();
    assert!(kb < 8_000, "a replica uses {kb} kB of memory");
    harness.close().await;
}

fn run_replica(lines: &str, then_close: bool) -> (Option<i32>, String) {
    let mut replica = Command::new(aegis())
        .arg("replica")
        .stdin(Stdio::piped())
        .stdout(Stdio::piped())
        .stderr(Stdio::piped())
        .spawn()
        .unwrap();
    let mut stdin = replica.stdin.take().unwrap();
    stdin.write_all(lines.as_bytes()).unwrap();
    if then_close {
        drop(stdin);
    }
    let ended = replica.wait_with_output().unwrap();
    (ended.status.code(), String::from_utf8(ended.stderr).unwrap())
}

#[test]
fn an_invalid_control_line_ends_the_replica_with_status_two() {
    for lines in ["hello\n", "{\"control\":\"dance\"}\n", "{\"control\":\"cancel\"}\n"] {
        let (code, errors) = run_replica(lines, false);
        assert_eq!(code, Some(2), "{lines}: {errors}");
        assert!(!errors.is_empty());
    }
}

#[test]
fn the_end_of_standard_input_ends_the_replica() {
    assert_eq!(run_replica("", true).0, Some(0));
}

#[tokio::test]
async fn events_are_written_in_the_order_of_their_timestamps() {
    let harness = Harness::open(&[]).await;
    let mut a = harness.replica("A", &Setup { cron: false, ..setup("none") }).await;
    a.fire(1_000).await;
    a.outcome(1).await;
    let stamps: Vec<u64> = a.events.iter().map(|line: &Line| line.at_us).collect();
    assert!(stamps.is_sorted(), "events are in order");
    harness.close().await;
}
