//! Tests that `pg-claim` behaves correctly, and that each broken variant shows its defect.

use super::{ClaimAction, ClaimTables, FinalState, PgClaim, SlotState};
use crate::testing::*;

fn new_driver(variant: Option<&'static str>) -> FakeDriver<PgClaim> {
    FakeDriver::new(&Setup { strategy: "pg-claim".into(), ..Setup::default() }, variant)
}

fn slot_row(state: &str, version: i64, picked_by: Option<&str>, dead: bool) -> Reply {
    let picked_by = picked_by.map_or(Param::Null, |token| Param::Text(token.to_owned()));
    let row = vec![Param::Text(state.to_owned()), Param::Int(version), picked_by, Param::Bool(dead)];
    Reply::Rows { affected: 1, row }
}

fn rescued(version: i64, state: &str) -> Reply {
    Reply::Rows { affected: 1, row: vec![Param::Int(version), Param::Text(state.to_owned())] }
}

/// Read the slot's row, claim it, and enter the critical section.
fn enter(driver: &mut FakeDriver<PgClaim>) {
    driver.due();
    driver.reply(slot_row("due", 0, None, false));
    driver.reply(granted(1));
    driver.entered();
}

/// Drives an attempt through its work and the write of the idempotency key, until it sends the effect.
fn send_effect(driver: &mut FakeDriver<PgClaim>) {
    enter(driver);
    driver.work_ended(WorkEnd::Done);
    driver.reply(rows(1));
    driver.effect_sent();
}

#[test]
fn undisturbed_attempt_looks_claims_writes_its_key_and_completes() {
    let mut driver = new_driver(None);
    assert_eq!(short(&driver.due()), ["send look"]);
    assert_eq!(short(&driver.reply(slot_row("due", 0, None, false))), ["send acquire"]);
    assert_eq!(short(&driver.at(1020).reply(granted(1))), ["enter until 3950"], "the lease counts from the request");
    driver.entered();
    assert_eq!(short(&driver.work_ended(WorkEnd::Done)), ["send key"]);
    assert_eq!(short(&driver.reply(rows(1))), ["effect until 3950"]);
    driver.effect_sent();
    assert_eq!(short(&driver.answered(EffectAnswer::Accepted)), ["leave until 3950: effect accepted"]);
    assert_eq!(short(&driver.left()), ["send complete"]);
    assert_eq!(short(&driver.reply(rows(1))), ["executed: effect accepted"]);
}

#[test]
fn empty_look_is_repeated() {
    let mut driver = new_driver(None);
    driver.due();
    for _ in 0..3 {
        assert_eq!(short(&driver.reply(rows(0))), ["send look again"]);
    }
    assert_eq!(short(&driver.reply(rows(0))), ["skipped: busy"]);
}

#[test]
fn ended_slot_never_runs_again() {
    for (state, end) in [
        ("done", "skipped: already done"),
        ("doubtful", "skipped: the effect may have been sent, so the slot is not run again"),
    ] {
        let mut driver = new_driver(None);
        driver.due();
        assert_eq!(short(&driver.reply(slot_row(state, 3, Some("x"), true))), [end]);
    }
}

#[test]
fn claim_that_changes_no_row_is_skipped() {
    for reply in [rows(0), Reply::Busy] {
        let mut driver = new_driver(None);
        driver.due();
        driver.reply(slot_row("due", 0, None, false));
        assert_eq!(short(&driver.reply(reply)), ["skipped: busy"]);
    }
}

#[test]
fn dead_claim_is_rescued_only_after_a_second_look() {
    let mut driver = new_driver(None);
    driver.due();
    assert!(driver.reply(slot_row("claimed", 1, Some("x"), true)).is_empty());
    assert_eq!(driver.strategy.next_timer(), Some(At(2000)), "one heartbeat interval later");
    assert_eq!(short(&driver.at(2000).fire_timer()), ["send look"]);
    assert_eq!(short(&driver.reply(slot_row("claimed", 1, Some("x"), true))), ["send rescue"]);
    assert_eq!(short(&driver.reply(rescued(2, "claimed"))), ["enter until 4950"]);
    // No takeover happens if the second read shows a fresh heartbeat, from the holder or from a new owner.
    for second in [slot_row("claimed", 1, Some("x"), false), slot_row("claimed", 2, Some("y"), false)] {
        let mut driver = new_driver(None);
        driver.due();
        driver.reply(slot_row("claimed", 1, Some("x"), true));
        driver.at(2000).fire_timer();
        assert_eq!(short(&driver.reply(second)), ["skipped: busy"]);
    }
    let mut driver = new_driver(Some("rescues-live"));
    driver.due();
    assert_eq!(short(&driver.reply(slot_row("claimed", 1, Some("x"), true))), ["send rescue"]);
}

#[test]
fn unanswered_look_restarts_the_check_for_a_dead_claim() {
    let mut driver = FakeDriver::<PgClaim>::new(&Setup { acquire_timeout_ms: 20_000, ..Setup::default() }, None);
    driver.due();
    driver.reply(slot_row("claimed", 1, Some("x"), true));
    driver.at(2000).fire_timer();
    assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard"]);
    driver.fire_next_timer();
    assert!(driver.reply(slot_row("claimed", 1, Some("x"), true)).is_empty(), "dead for the first time again");
}

#[test]
fn dead_claim_with_a_key_ends_as_doubtful() {
    let mut driver = new_driver(None);
    driver.due();
    driver.reply(slot_row("sending", 1, Some("x"), true));
    driver.at(2000).fire_timer();
    driver.reply(slot_row("sending", 1, Some("x"), true));
    assert_eq!(
        short(&driver.reply(rescued(2, "doubtful"))),
        ["skipped: the effect may have been sent, so the slot is not run again"]
    );
}

#[test]
fn unanswered_claim_is_looked_up() {
    let ours = |state: &str| slot_row(state, 1, Some("token-1"), false);
    let cases = [
        (ours("claimed"), vec!["enter until 3950"]),
        (ours("doubtful"), vec!["skipped: the effect may have been sent, so the slot is not run again"]),
        (
            slot_row("claimed", 1, Some("another"), false),
            vec!["skipped: the claim got no reply and did not take effect"],
        ),
        (slot_row("due", 0, None, false), vec!["skipped: the claim got no reply and did not take effect"]),
    ];
    for (row, end) in cases {
        let mut driver = new_driver(None);
        driver.due();
        driver.reply(slot_row("due", 0, None, false));
        assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard", "send look again"]);
        assert_eq!(short(&driver.reply(row)), end);
    }
    let mut driver = new_driver(None);
    driver.due();
    driver.reply(slot_row("due", 0, None, false));
    driver.reply(Reply::Unknown);
    driver.at(3950);
    assert_eq!(short(&driver.reply(ours("claimed"))), ["send release"], "the claim succeeded, but too late");
}

#[test]
fn lookup_of_a_claim_ends_with_its_lease() {
    let mut driver = new_driver(None);
    driver.due();
    driver.reply(slot_row("due", 0, None, false));
    driver.reply(Reply::Unknown);
    let end = loop {
        let end = short(&driver.reply(Reply::NotSent));
        if !end.is_empty() {
            break end;
        }
        driver.fire_next_timer();
    };
    assert_eq!(end, ["skipped: no answer"]);
    assert!(driver.now < At(4000), "{:?}", driver.now);
}

#[test]
fn effect_is_not_sent_without_the_key() {
    let mut driver = new_driver(None);
    enter(&mut driver);
    driver.work_ended(WorkEnd::Done);
    assert_eq!(short(&driver.reply(rows(0))), ["leave at once: lock lost"]);
    assert_eq!(short(&driver.left()), ["send release"]);
    assert_eq!(short(&driver.reply(rows(0))), ["lost: lock lost"]);
}

#[test]
fn unanswered_key_is_looked_up() {
    for (row, end) in [
        (slot_row("sending", 1, Some("token-1"), false), "effect until 3950"),
        (slot_row("claimed", 1, Some("token-1"), false), "send key again"),
        (slot_row("claimed", 2, Some("another"), false), "leave at once: lock lost"),
    ] {
        let mut driver = new_driver(None);
        enter(&mut driver);
        driver.work_ended(WorkEnd::Done);
        assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard", "send look again"]);
        assert_eq!(short(&driver.reply(row)), [end]);
    }
}

#[test]
fn deadline_ends_an_attempt_that_is_writing_its_key() {
    let mut driver = new_driver(None);
    enter(&mut driver);
    driver.work_ended(WorkEnd::Done);
    assert_eq!(driver.strategy.next_timer(), Some(At(3950)));
    assert_eq!(short(&driver.at(3950).fire_timer()), ["leave at once: grant expired"]);
    assert!(driver.left().is_empty(), "a second command was sent before the first was answered");
    assert_eq!(short(&driver.reply(rows(1))), ["send release"], "no effect was sent, so others may run the slot");
    assert_eq!(short(&driver.reply(rows(1))), ["lost: grant expired"]);
}

#[test]
fn effect_answer_decides_how_the_slot_ends() {
    let cases = [
        (EffectAnswer::Accepted, "complete", Some("done"), "executed: effect accepted"),
        (EffectAnswer::Rejected(Guard::UniqueSlot), "complete", Some("done"), "failed: effect rejected"),
        (EffectAnswer::Unknown, "complete", Some("doubtful"), "failed: effect unanswered"),
        (EffectAnswer::Rejected(Guard::CurrentEpoch), "release", None, "failed: effect rejected"),
        (EffectAnswer::GuardUnreachable(Guard::CurrentEpoch), "release", None, "failed: guard unreachable"),
    ];
    for (answer, command, how, end) in cases {
        for late in [false, true] {
            let mut driver = new_driver(None);
            send_effect(&mut driver);
            let sent = if late {
                driver.at(3950).fire_timer();
                assert!(driver.left().is_empty(), "the answer is awaited");
                assert_eq!(driver.strategy.state(), "settling");
                short(&driver.answered(answer.clone()))
            } else {
                driver.answered(answer.clone());
                short(&driver.left())
            };
            assert_eq!(sent, [format!("send {command}")]);
            if let Some(how) = how {
                assert_eq!(driver.last_command().params[1], Param::Text(how.to_owned()));
            }
            assert_eq!(short(&driver.reply(rows(1))), [end]);
        }
    }
}

#[test]
fn unanswered_completion_is_looked_up() {
    let mut driver = new_driver(None);
    send_effect(&mut driver);
    driver.answered(EffectAnswer::Accepted);
    driver.left();
    assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard"]);
    assert_eq!(short(&driver.fire_next_timer()), ["send look again"]);
    assert_eq!(short(&driver.reply(slot_row("sending", 1, Some("token-1"), false))), ["send complete again"]);
    assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard"]);
    driver.fire_next_timer();
    assert_eq!(short(&driver.reply(slot_row("done", 1, Some("token-1"), false))), ["executed: effect accepted"]);
}

#[test]
fn heartbeat_of_a_lost_claim_stops_the_handler() {
    let mut driver = FakeDriver::<PgClaim>::new(&Setup { renew: true, ..Setup::default() }, None);
    enter(&mut driver);
    assert_eq!(driver.strategy.next_timer(), Some(At(2000)));
    assert_eq!(short(&driver.at(2000).fire_timer()), ["send renew"]);
    assert_eq!(short(&driver.reply(rows(1))), ["extended until 4950"]);
    assert_eq!(short(&driver.at(3000).fire_timer()), ["send renew"]);
    assert_eq!(short(&driver.reply(rows(0))), ["stop"]);
}

#[test]
fn key_waits_for_the_answer_to_a_heartbeat() {
    let mut driver = FakeDriver::<PgClaim>::new(&Setup { renew: true, ..Setup::default() }, None);
    enter(&mut driver);
    driver.at(2000).fire_timer();
    assert!(driver.work_ended(WorkEnd::Done).is_empty(), "`key` was sent before the heartbeat was answered");
    assert_eq!(short(&driver.reply(rows(1))), ["send key"]);
}

#[test]
fn cancel_releases_the_claim() {
    let mut driver = new_driver(None);
    enter(&mut driver);
    assert_eq!(short(&driver.cancel()), ["stop"]);
    driver.work_ended(WorkEnd::Stopped);
    assert_eq!(short(&driver.left()), ["send release"]);
    assert_eq!(short(&driver.reply(rows(1))), ["failed: cancelled"]);
    let mut driver = new_driver(None);
    driver.due();
    driver.reply(slot_row("due", 0, None, false));
    driver.cancel();
    assert_eq!(short(&driver.reply(granted(1))), ["send release"]);
}

/// Applies the named commands, as the driver last sent them, to the store model. Returns each command's row count.
fn affected_rows(store: &mut ClaimTables, driver: &FakeDriver<PgClaim>, names: &[&str]) -> Vec<u64> {
    let of = |name: &&str| {
        driver.sent.iter().rev().find(|(_, _, op)| op.wire().name.as_str() == *name).expect("it was sent")
    };
    let affected = |reply| match reply {
        Reply::Rows { affected, .. } => affected,
        other => panic!("{other:?}"),
    };
    names.iter().map(|name| affected(of(name).2.apply(store, At(5000)))).collect()
}

#[test]
fn claims_by_id_lets_two_claims_succeed() {
    for (variant, wins) in [(None, [1, 0]), (Some("claims-by-id"), [1, 1])] {
        let mut driver = new_driver(variant);
        send_effect(&mut driver);
        let mut store = ClaimTables::default();
        affected_rows(&mut store, &driver, &["look"]);
        assert_eq!(affected_rows(&mut store, &driver, &["acquire", "acquire"]), wins, "{variant:?}");
    }
}

#[test]
fn unchecked_complete_ends_a_slot_twice() {
    for (variant, ended) in
        [(None, vec![FinalState::Doubtful]), (Some("unchecked-complete"), vec![FinalState::Doubtful, FinalState::Done])]
    {
        let mut driver = new_driver(variant);
        send_effect(&mut driver);
        driver.answered(EffectAnswer::Accepted);
        driver.left();
        let mut store = ClaimTables::default();
        affected_rows(&mut store, &driver, &["look", "acquire", "key"]);
        let row = store.slots.get_mut("s").unwrap();
        (row.version, row.state) = (2, SlotState::Ended(FinalState::Doubtful));
        row.ended.push(FinalState::Doubtful);
        affected_rows(&mut store, &driver, &["complete"]);
        assert_eq!(store.slots["s"].ended, ended);
    }
}

#[test]
fn effect_before_key_leaves_no_trace_of_the_effect() {
    let mut driver = new_driver(Some("effect-before-key"));
    enter(&mut driver);
    assert_eq!(short(&driver.work_ended(WorkEnd::Done)), ["effect until 3950"]);
    driver.effect_sent();
    driver.answered(EffectAnswer::Accepted);
    driver.left();
    let mut store = ClaimTables::default();
    assert_eq!(affected_rows(&mut store, &driver, &["look", "acquire"]), [1, 1]);
    assert_eq!(store.slots["s"].state, SlotState::Claimed);
    assert_eq!(affected_rows(&mut store, &driver, &["complete"]), [1]);
}

#[test]
fn pages_show_the_sql_that_is_sent() {
    for variant in PgClaim::info().variants.iter().map(Some).chain([None]) {
        let prepared = PgClaim::new(&setup(), variant.map(|variant| variant.name), "h").sessions().remove(0).prepare;
        let mut driver = new_driver(variant.map(|variant| variant.name));
        send_effect_with_or_without_key(&mut driver);
        for (_, _, op) in &driver.sent {
            let wire = op.wire();
            assert!(prepared.contains(&wire.text), "{variant:?}: {} was not prepared", wire.name);
            assert_eq!(PgClaim::info().command(variant, wire.name), Some(wire.text), "{variant:?}: {}", wire.name);
            for n in 1..=wire.params.len() {
                let typed = ["text", "bigint"].map(|of| format!("${n}::{of}"));
                assert!(typed.iter().any(|one| wire.text.contains(one)), "{}: ${n}:\n{}", wire.name, wire.text);
            }
            assert!(!wire.text.contains(&format!("${}", wire.params.len() + 1)), "{}", wire.text);
        }
        assert!(driver.sent.iter().any(|(_, _, op)| matches!(op.action, ClaimAction::Complete { .. })));
    }
}

fn send_effect_with_or_without_key(driver: &mut FakeDriver<PgClaim>) {
    enter(driver);
    driver.work_ended(WorkEnd::Done);
    if driver.strategy.state() == "keying" {
        driver.reply(rows(1));
    }
    driver.effect_sent();
    driver.answered(EffectAnswer::Accepted);
    driver.left();
}
