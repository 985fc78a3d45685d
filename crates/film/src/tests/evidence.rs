//! What stays on the stage after it has happened.

use super::*;

fn on_link(kind: &str, endpoint: &str) -> serde_json::Value {
    json!({ "fault_kind": kind, "replica": "A", "endpoint": endpoint })
}

fn kept(log: &TestLog) -> Vec<(KeepReason, String)> {
    last(log)
        .kept_messages
        .into_iter()
        .map(|(keep_reason, message)| (keep_reason, message.reply.unwrap_or_default()))
        .collect()
}

#[test]
fn a_lost_reply_stays_whoever_notices_the_loss_first() {
    for reported_ms in [21, 23] {
        let fault = on_link("lose_reply", "postgres");
        let mut log = under("pg-lease");
        let sent = log.fault(1, &fault).due(10, "A.1.1", 1).sent(20, "A.1.1", "acquire", Endpoint::Postgres);
        log.heal(reported_ms, &fault).answered(22, "A.1.1", sent, Reply::Unknown);
        assert_eq!(kept(&log), [(KeepReason::Lost, "reply".into())], "nothing says yet that it was a yes");
        log.store_reports(30, LockState::Held, Some("A.1.1")).pays(900, "B.1.1", 1, EffectAnswer::Accepted);
        assert_eq!(kept(&log), [(KeepReason::Lost, "1 row".into())]);
        assert_eq!(kept(log.pays(2000, "B.1.2", 2, EffectAnswer::Accepted)), []);
    }
}

#[test]
fn a_lost_answer_of_the_bank_never_reaches_the_replica() {
    let fault = on_link("lose_reply", "bank");
    let mut log = under("pg-lease");
    log.fault(1, &fault).holds(10, "A.1.1", 1).paying(20, "A.1.1", 1).settled(21, "A.1.1", 1, EffectAnswer::Accepted);
    assert_eq!(last(&log).messages, []);
    assert_eq!(kept(log.heal(22, &fault)), [(KeepReason::Lost, "accepted".into())]);
}

#[test]
fn a_request_behind_a_cut_ends_as_late_or_lost() {
    for (drop, keep_reason) in [(false, KeepReason::Late), (true, KeepReason::Lost)] {
        let cut = on_link("cut", "redis-1");
        let mut log = under("redis-set-nx");
        log.fault(1, &cut).due(10, "A.1.1", 1).command(20, "A.1.1", "acquire", Reply::Unknown);
        log.step(500, json!({ "heal": { "replica": ["A"], "endpoint": ["redis-1"], "drop": drop } }));
        assert_eq!(kept(log.heal(500, &cut)), [(keep_reason, String::new())]);
    }
}

#[test]
fn a_refusal_stays_until_the_replica_gets_the_lock() {
    let mut log = under("redis-set-nx");
    log.due(10, "B.1.1", 1).command(20, "B.1.1", "acquire", Reply::Redis(Param::Null));
    assert_eq!(kept(log.pays(900, "A.1.1", 1, EffectAnswer::Accepted)), [(KeepReason::Decisive, "nil".into())]);
    assert_eq!(kept(log.granted(1000, "B.1.1", &[Endpoint::Redis(1)])), []);
}

#[test]
fn a_lock_that_a_restart_has_wiped_was_not_released() {
    let crash = json!({ "fault_kind": "kill", "process": { "store": "redis-1" } });
    let mut log = under("redis-set-nx");
    log.holds(10, "A.1.1", 1).fault(20, &crash).heal(30, &crash).store_reports(40, LockState::Free, None);
    assert_eq!(last(&log).store.path, []);
}

#[test]
fn a_row_lock_that_ends_without_a_release_says_so() {
    for is_released in [true, false] {
        let mut log = under("pg-row-lock");
        log.holds(10, "A.1.1", 1);
        if is_released {
            log.command(20, "A.1.1", "release", Reply::Rows { affected: 0, row: Vec::new() });
        }
        assert_eq!(last(log.store_reports(900, LockState::Free, None)).store.lost_session.is_none(), is_released);
    }
}

#[test]
fn a_tick_after_skipped_time_is_named_by_the_clock() {
    let mut log = under("pg-lease");
    log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).step(20, json!({ "elapse": { "ms": 600_000 } }));
    log.json(60_010, "runner", "slot_fired", json!({ "slot": log::slot(2), "to": ["A"] }));
    let frame = last(log.pays(60_010, "A.1.2", 2, EffectAnswer::Accepted));
    assert_eq!((frame.tick_name(1).as_str(), frame.skipped_ms), ("00:12", 600_000));
    let alone = Film::focused(&log.events, &Focus::Tick(log::slot(2)), &[]).unwrap().frames.pop().unwrap();
    assert_eq!((alone.tick_name(0).as_str(), alone.skipped_ms), ("00:12", 0));
    assert_eq!(time_of_day(log.judge().clock().tick_ms(&log::slot(2))), "00:12:00.0");
}

#[test]
fn a_state_that_was_shown_stays_visited() {
    use TaskState::{Acquiring, Lost, Releasing, Running, Skipped};
    let at = |marker, path: &[TaskState]| {
        ReplicaSnapshot { has_grant: true, marker: Some(marker), path: path.to_vec(), ..ReplicaSnapshot::default() }
            .shown_path()
    };
    assert_eq!(at(Anchor::Work, &[Acquiring]), [Acquiring, Running]);
    assert_eq!(at(Anchor::Release, &[Acquiring]), [Acquiring, Running, Releasing]);
    assert_eq!(at(Anchor::Release, &[Acquiring, Skipped]), [Acquiring, Running, Releasing, Lost]);
}
