//! Tests that `pg-row-lock` behaves correctly, and that each broken variant shows its defect.

use domain::event::CommandName;
use domain::ids::SinkName;

use super::{PgRowLock, RowLockTables};
use crate::testing::*;

fn new_driver(change: impl FnOnce(&mut Setup), variant: Option<&'static str>) -> FakeDriver<PgRowLock> {
    let mut setup = Setup { strategy: "pg-row-lock".into(), ..Setup::default() };
    change(&mut setup);
    FakeDriver::new(&setup, variant)
}

fn with_ledger(setup: &mut Setup) {
    setup.sink = SinkName::Ledger;
}

const LOST: Input = Input::SessionLost { session: Session("lock") };

/// Drives an attempt through a successful acquisition and into its critical section.
fn enter(driver: &mut FakeDriver<PgRowLock>) {
    driver.due();
    driver.reply(rows(1));
    driver.reply(rows(0));
    driver.reply(rows(1));
    driver.entered();
    assert_eq!(driver.strategy.state(), "working");
}

fn send_effect(driver: &mut FakeDriver<PgRowLock>) {
    enter(driver);
    driver.work_ended(WorkEnd::Done);
    driver.effect_sent();
}

#[test]
fn undisturbed_attempt_creates_the_row_locks_it_and_commits() {
    let mut driver = new_driver(|_| (), None);
    assert_eq!(short(&driver.due()), ["send ensure"]);
    assert_eq!(short(&driver.reply(rows(1))), ["send begin"]);
    assert_eq!(short(&driver.reply(rows(0))), ["send acquire"]);
    assert_eq!(short(&driver.reply(rows(1))), ["enter until 9950"], "three leases");
    driver.entered();
    assert_eq!(short(&driver.work_ended(WorkEnd::Done)), ["effect until 9950"]);
    driver.effect_sent();
    assert_eq!(short(&driver.answered(EffectAnswer::Accepted)), ["leave until 9950: effect accepted"]);
    assert_eq!(short(&driver.left()), ["send release"]);
    assert_eq!(driver.last_command().text, "commit");
    assert_eq!(short(&driver.reply(rows(0))), ["executed: effect accepted"]);
    assert_eq!(short(&driver.due()), ["send begin"], "the row exists");
}

#[test]
fn missing_row_is_not_a_lock() {
    let mut driver = new_driver(|_| (), None);
    driver.due();
    driver.reply(rows(1));
    driver.reply(rows(0));
    assert_eq!(short(&driver.reply(rows(0))), ["send rollback"]);
    assert_eq!(short(&driver.reply(rows(0))), ["skipped: no row"]);
    assert_eq!(short(&driver.due()), ["send ensure"], "the next attempt creates the row");
    let mut driver = new_driver(|_| (), Some("no-row"));
    assert_eq!(short(&driver.due()), ["send begin"]);
    driver.reply(rows(0));
    assert_eq!(short(&driver.reply(rows(0))), ["enter until 9950"]);
}

#[test]
fn lost_race_is_rolled_back_and_the_next_slot_runs() {
    let mut driver = new_driver(|_| (), None);
    driver.due();
    driver.reply(rows(1));
    driver.reply(rows(0));
    assert_eq!(short(&driver.reply(Reply::Busy)), ["send rollback"]);
    assert_eq!(short(&driver.reply(rows(0))), ["skipped: busy"]);
    assert_eq!(short(&driver.due()), ["send begin"]);
    let mut driver = new_driver(|_| (), Some("unhandled-error"));
    driver.due();
    driver.reply(rows(1));
    driver.reply(rows(0));
    driver.reply(Reply::Busy);
    assert_eq!(short(&driver.due()), ["skipped: the loop has ended"]);
}

#[test]
fn serialization_failure_while_creating_the_row_means_that_it_exists() {
    let mut driver = new_driver(|_| (), None);
    driver.due();
    assert_eq!(short(&driver.reply(Reply::Busy)), ["send begin"]);
}

#[test]
fn grant_after_a_wait_is_confirmed_with_a_second_statement() {
    let mut driver = new_driver(|setup| setup.acquire_timeout_ms = 20_000, None);
    driver.due();
    driver.reply(rows(1));
    driver.reply(rows(0));
    assert!(!driver.last_command().text.contains("nowait"));
    assert_eq!(short(&driver.at(15_000).reply(rows(1))), ["send confirm"]);
    assert_eq!(short(&driver.at(15_010).reply(rows(1))), ["enter until 23950"], "counted from `confirm`");
}

#[test]
fn unanswered_lock_statement_closes_the_connection() {
    let mut driver = new_driver(|_| (), None);
    driver.due();
    driver.reply(rows(1));
    driver.reply(rows(0));
    assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard", "skipped: no answer"]);
}

#[test]
fn lock_is_lost_with_its_session() {
    let mut driver = new_driver(|_| (), None);
    driver.due();
    driver.reply(rows(1));
    driver.reply(rows(0));
    driver.feed(LOST);
    assert_eq!(short(&driver.reply(rows(1))), ["skipped: connection lost, which ended the lock"]);
    let mut driver = new_driver(|_| (), None);
    enter(&mut driver);
    assert_eq!(short(&driver.feed(LOST)), ["stop"]);
    assert_eq!(short(&driver.work_ended(WorkEnd::Stopped)), ["leave at once: connection lost, which ended the lock"]);
    assert_eq!(short(&driver.left()), ["lost: connection lost, which ended the lock"], "there is nothing to release");
}

#[test]
fn with_the_ledger_the_commit_decides_about_the_effect() {
    let mut driver = new_driver(with_ledger, None);
    enter(&mut driver);
    match &driver.work_ended(WorkEnd::Done)[..] {
        [Output::Effect { within, .. }] => assert_eq!(*within, Some(Session("lock"))),
        other => panic!("{other:?}"),
    }
    let ends = [
        (rows(0), vec!["executed: effect accepted"]),
        (Reply::Unknown, vec!["discard", "failed: commit unanswered"]),
        (Reply::NotSent, vec!["failed: not committed"]),
    ];
    for (reply, end) in ends {
        let mut driver = new_driver(with_ledger, None);
        send_effect(&mut driver);
        driver.answered(EffectAnswer::Accepted);
        assert_eq!(short(&driver.left()), ["send release"]);
        assert_eq!(driver.last_command().text, "commit");
        assert_eq!(short(&driver.reply(reply)), end);
    }
    // The connection is lost just before the commit, so the commit runs on a new connection and commits nothing.
    let mut driver = new_driver(with_ledger, None);
    send_effect(&mut driver);
    driver.answered(EffectAnswer::Accepted);
    driver.left();
    driver.feed(LOST);
    assert_eq!(short(&driver.reply(rows(0))), ["failed: not committed"]);
}

#[test]
fn rejected_effect_in_the_ledger_is_rolled_back() {
    let mut driver = new_driver(with_ledger, None);
    send_effect(&mut driver);
    driver.answered(EffectAnswer::Rejected(Guard::UniqueSlot));
    assert_eq!(short(&driver.left()), ["send release"]);
    assert_eq!(driver.last_command().text, "rollback");
    assert_eq!(short(&driver.reply(rows(0))), ["failed: effect rejected"]);
}

#[test]
fn transaction_stays_open_until_its_effect_is_answered() {
    let mut driver = new_driver(with_ledger, None);
    send_effect(&mut driver);
    assert_eq!(short(&driver.at(9950).fire_timer()), ["leave at once: grant expired"]);
    assert!(driver.left().is_empty());
    assert_eq!(short(&driver.answered(EffectAnswer::Accepted)), ["send release"]);
    assert_eq!(short(&driver.reply(rows(0))), ["executed: effect accepted"]);
    let mut driver = new_driver(with_ledger, None);
    send_effect(&mut driver);
    driver.at(9950).fire_timer();
    driver.left();
    let unknown = short(&driver.answered(EffectAnswer::Unknown));
    assert_eq!(unknown, ["discard", "failed: effect unanswered"], "closing the connection undoes the effect");
}

#[test]
fn epoch_is_minted_before_the_lock_and_published_after_it_on_a_second_session() {
    let mut driver = new_driver(|setup| setup.guard = vec![Guard::CurrentEpoch], None);
    assert_eq!(driver.strategy.sessions().len(), 2);
    assert_eq!(short(&driver.due()), ["send mint"]);
    assert_eq!(short(&driver.reply(granted(7))), ["send ensure"]);
    driver.reply(rows(1));
    driver.reply(rows(0));
    match &driver.reply(rows(1))[..] {
        [Output::Send { op, session, .. }] => {
            assert_eq!(op.wire().name, CommandName::Publish);
            assert_eq!(*session, Session("epochs"));
        }
        other => panic!("{other:?}"),
    }
    match &driver.reply(rows(1))[..] {
        [Output::Enter { epoch, .. }] => assert_eq!(*epoch, Some(7)),
        other => panic!("{other:?}"),
    }
}

#[test]
fn idle_transactions_are_limited_to_three_leases() {
    let settings = |variant| {
        let driver = new_driver(|setup| setup.lease_ms = 1000, variant);
        let settings = driver.strategy.sessions().remove(0).settings;
        settings.into_iter().find(|(name, _)| *name == "idle_in_transaction_session_timeout").unwrap().1
    };
    assert_eq!(settings(None), "3000ms");
    assert_eq!(settings(Some("no-bound")), "0");
    let mut driver = new_driver(|_| (), Some("no-bound"));
    enter(&mut driver);
    assert_eq!(driver.strategy.next_timer(), None, "the replica trusts its lock for ever");
}

#[test]
fn cancel_ends_the_wait_in_postgres() {
    let mut driver = new_driver(|setup| setup.acquire_timeout_ms = 20_000, None);
    driver.due();
    driver.reply(rows(1));
    driver.reply(rows(0));
    assert_eq!(short(&driver.cancel()), ["discard"]);
    assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard", "skipped: cancelled"]);
}

#[test]
fn model_lets_one_host_hold_the_row_until_its_transaction_is_idle_too_long() {
    let commands = |host: &str| {
        let setup = Setup { lease_ms: 1000, ..Setup::default() };
        let mut driver = FakeDriver::<PgRowLock>::on_host(host, &setup, None);
        enter(&mut driver);
        driver.sent.into_iter().map(|(_, _, op)| op).collect::<Vec<_>>()
    };
    let (a, b) = (commands("a"), commands("b"));
    let mut store = RowLockTables::default();
    for ask in &a {
        ask.apply(&mut store, At(0));
    }
    b[0].apply(&mut store, At(2999));
    b[1].apply(&mut store, At(2999));
    assert_eq!(b[2].apply(&mut store, At(2999)), Reply::Busy);
    store.open.remove("b");
    b[1].apply(&mut store, At(3000));
    assert!(matches!(b[2].apply(&mut store, At(3000)), Reply::Rows { affected: 1, .. }));
}
