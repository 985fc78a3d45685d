//! Faults and skipped time.

use super::*;

fn cut(replica: &str, endpoint: &str) -> serde_json::Value {
    json!({ "fault_kind": "cut", "replica": replica, "endpoint": endpoint })
}

#[test]
fn every_fault_has_a_frame_even_before_the_first_tick() {
    for (kind, words) in [
        ("pause", "Postgres freezes"),
        ("kill", "Postgres crashes"),
        ("restart", "Postgres restarts"),
        ("cut", "cuts A off from the bank"),
        ("delay", "between A and the bank now take 200 ms longer"),
        ("hold", "Replies from the bank to A"),
        ("lose_reply", "next reply from the bank to A"),
        ("error_reply", "A’s request to the bank fails with BUSY"),
        ("clock", "A’s clock is now 2 s behind"),
        ("node_clock", "its keys expire later"),
        ("failover", "Redis fails over to its standby."),
        ("terminate", "ends A’s sessions"),
    ] {
        let fault = fault_of_kind(kind);
        let mut log = under("pg-lease");
        assert_says(log.fault(1, &fault), words);
        assert_eq!(last(log.holds(10, "A.1.1", 1)).faults.len(), 1, "{kind}");
        assert_eq!(last(log.heal(20, &fault)).faults, [], "{kind}");
    }
}

#[test]
fn a_store_comes_back_without_its_lock_however_late_that_is_read() {
    let kill = json!({ "fault_kind": "kill", "process": { "store": "redis-1" } });
    for read_ms in [31, 3000] {
        let mut log = under("redis-set-nx");
        log.holds(10, "A.1.1", 1).fault(20, &kill).heal(30, &kill).store_reports(read_ms, LockState::Free, None);
        let frames = film(log.holds(4000, "B.1.1", 1)).frames;
        let back = frames.iter().find(|frame| matches!(frame.change, FrameChange::StoreBack(_))).unwrap();
        assert!(!back.store.is_held_by("A"), "read after {read_ms} ms");
    }
}

#[test]
fn a_standby_that_is_cut_off_may_miss_writes() {
    let mut log = under("pg-lease");
    log.fault(1, &cut("postgres", "postgres/replica"));
    log.fault(2, &json!({ "fault_kind": "failover", "node": "postgres" }));
    assert_says(&log, "may not have seen the latest writes");
    assert_eq!(last(&log).replicas.len(), 2);
}

#[test]
fn a_heal_delivers_the_stuck_request_unless_it_drops_it() {
    for (drop, change, messages) in [(false, FrameChange::ArrivesLate, 1), (true, FrameChange::Dropped, 0)] {
        let mut log = under("redis-set-nx");
        log.fault(1, &cut("A", "redis-1")).due(10, "A.1.1", 1).command(20, "A.1.1", "acquire", Reply::Unknown);
        log.step(500, json!({ "heal": { "replica": ["A"], "endpoint": ["redis-1"], "drop": drop } }));
        let healed = last(log.heal(500, &cut("A", "redis-1")));
        assert_eq!((healed.change, healed.messages.len()), (change, messages));
    }
}

#[test]
fn a_slow_reading_does_not_shorten_a_lease() {
    for delay_ms in [7, 400] {
        let mut log = under("pg-lease");
        log.holds(10, "A.1.1", 1);
        // The store answers only after the delay, when less of the lease is left.
        for event in &mut log.events {
            if let domain::event::Kind::StoreSays { ttl_ms: Some(ttl_ms), .. } = &mut event.kind {
                *ttl_ms -= delay_ms;
                event.until_us = event.at_us.checked_add_signed(delay_ms * 1000);
            }
        }
        log.step(500, json!({ "elapse": { "ms": 3000 } })).store_reports(510, LockState::Expired, None);
        let (_, end_ms) = last(&log).store.expired.unwrap();
        assert_eq!(time_of_day(end_ms), "00:01:03.0", "read in {delay_ms} ms");
    }
}

#[test]
fn skipped_time_moves_the_clock_and_runs_down_the_lease() {
    let mut log = under("pg-lease");
    let frame = last(log.holds(10, "A.1.1", 1).step(111, json!({ "elapse": { "ms": 2000 } })));
    assert_eq!(time_of_day(frame.time_ms), "00:01:02.1");
    assert_eq!(frame.store.holder().unwrap().left_ms(frame.time_ms), Some(900));
    log.step(200, json!({ "elapse": { "ms": 1000 } })).store_reports(210, LockState::Free, None);
    assert_eq!(last(&log).change, FrameChange::Expired);
}

#[test]
fn a_skip_shows_the_lease_as_held_only_if_it_has_time_left() {
    for (skipped_ms, read_ms, is_held) in [(5000, 110, false), (5000, 2000, false), (2500, 600, true)] {
        let mut log = under("pg-lease");
        log.holds(10, "A.1.1", 1).strike(20, "kill", "A").step(100, json!({ "elapse": { "ms": skipped_ms } }));
        let frames = film(log.store_reports(read_ms, LockState::Expired, None)).frames;
        let [.., skip, expiry] = frames.as_slice() else { panic!("too few frames") };
        assert_eq!((skip.change, expiry.change), (FrameChange::TimeSkips(skipped_ms), FrameChange::Expired));
        assert_eq!(skip.store.is_held_by("A"), is_held, "{skipped_ms} ms, read at {read_ms}");
    }
}

#[test]
fn a_tick_that_is_handed_on_after_a_crash_is_a_retry() {
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).strike(20, "kill", "A").pays(4207, "B.1.1", 1, EffectAnswer::Accepted).ended(5000);
    assert_says(&log, "B retries the tick.");
    assert_eq!(last(&log).bank.outcome, Some(TickOutcome::Late));
    assert_eq!(film(&log).outcome_sentence(&log.results()[0]), "A crashed. B retried the tick and paid, 4 s late.");
}

#[test]
fn the_bank_does_not_call_two_ticks_paid_once_if_the_lab_failed_in_the_second() {
    let mut log = under("pg-lease");
    log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).holds(60_000, "A.1.2", 2);
    let problem = domain::event::Problem { whose: domain::event::Blame::Lab, text: "the disk is full".to_owned() };
    log.json(60_100, "runner", "trouble", json!({ "problem": problem })).ended(60_200);

    assert_eq!(Vec::from_iter(log.results().iter().map(|tick| tick.outcome)), [Some(TickOutcome::Once), None]);
    assert_eq!(last(&log).bank.outcome, None);
}

#[test]
fn a_tick_is_never_paid_only_once_it_is_over() {
    let mut log = under("pg-lease");
    assert_eq!(last(log.holds(10, "A.1.1", 1)).bank.outcome, None);
    assert_eq!(last(log.strike(20, "kill", "A").ended(30)).bank.outcome, Some(TickOutcome::Never));
    assert_eq!(film(&log).outcome_sentence(&log.results()[0]), "A crashed, and nobody paid the tick afterwards.");
}

#[test]
fn a_node_votes_twice_only_within_the_first_lease() {
    for (skipped_ms, is_twice) in [(1000, true), (3000, false)] {
        let mut log = under("redlock");
        let grant = json!({ "token": "", "nodes": ["redis-1"], "trusted_until_us": 3_000_000 });
        log.due(10, "A.1.1", 1).by(10, "A.1.1", "granted", grant).entered(10, "A.1.1");
        log.step(20, json!({ "elapse": { "ms": skipped_ms } }));
        log.due(30, "B.1.1", 1).granted(30, "B.1.1", &[Endpoint::Redis(1)]);
        assert_eq!(last(&log).store.nodes[0].has_voted_twice, is_twice);
    }
}

#[test]
fn a_lock_whose_reply_was_lost_is_held_when_the_call_fails() {
    let mut log = under("redis-set-nx");
    log.due(10, "A.1.1", 1).command(20, "A.1.1", "acquire", Reply::Unknown);
    log.events.last_mut().unwrap().at_us += 2000;
    log.due(30, "B.1.1", 1).command(30, "B.1.1", "acquire", Reply::Redis(Param::Null));
    assert_says(log.store_reports(90, LockState::Held, Some("A.1.1")), "A holds the lock, so Redis tells B no.");
}

#[test]
fn the_outcome_names_a_crash_between_the_payment_and_the_end() {
    let sentence = |log: &TestLog| film(log).outcome_sentence(&log.results()[0]);
    let mut log = under("pg-lease");
    log.holds(10, "A.1.1", 1).due(15, "B.1.1", 1).task(15, "B.1.1", TaskState::Skipped);
    log.finished(15, "B.1.1", 1, Outcome::Skipped).paying(20, "A.1.1", 1).settled(
        20,
        "A.1.1",
        1,
        EffectAnswer::Accepted,
    );
    assert_eq!(sentence(log.strike(30, "kill", "A")), "A paid, and crashed. B skipped the tick.");

    let mut log = under("none");
    log.pays(10, "A.1.1", 1, EffectAnswer::Accepted).strike(30, "kill", "A");
    assert_eq!(sentence(&log), "A paid on time, and nobody paid again.");
}
