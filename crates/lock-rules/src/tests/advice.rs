//! Each piece of advice on a log that shows its cause, and on a similar log with a breach that does not.

use domain::action::Request::Release;
use domain::action::{Direction, Request};
use domain::event::Fault;
use domain::ids::{At, Endpoint};

use super::log::*;
use crate::advice::LockAdvice;
use crate::judge::{LockOperation, first_breach};

/// Writes the log once with each of two details. Only the first may get the advice.
#[track_caller]
fn assert_needs<T>(advice: LockAdvice, certainty: T, other: T, write: impl Fn(T) -> LogBuilder) {
    for (detail, is_due) in [(certainty, true), (other, false)] {
        let transcript = write(detail).transcript();
        let Some(breach) = first_breach(&transcript) else { panic!("{advice:?}, {is_due}: no breach") };
        let remedy = breach.remedy(&transcript).unwrap_or_default();
        assert_eq!(remedy.ends_with(advice.text()), is_due, "{advice:?}: {breach:?} got {remedy:?}");
    }
}

/// B has taken over, and A is still cut off.
fn taken_over(grant: &str) -> LogBuilder {
    holding(grant).cut().sleep(2100).call("B", LONG, GRANTED)
}

fn held_reply(log: LogBuilder, text: &str) -> LogBuilder {
    let hold = Fault::Hold { replica: "A".into(), endpoint: NODE, direction: Direction::Reply };
    log.fault(hold).half_exchange("A", NODE, Direction::Request, text)
}

fn stays_taken(log: LogBuilder) -> LogBuilder {
    log.sleep(2900).polls("B", WAITS, 8000, REFUSED)
}

#[test]
fn advice_for_a_second_holder() {
    assert_needs(LockAdvice::TakeAtomically, "SET job 7", "SET presence 7", |write| {
        holding(GRANTED).call_with_traffic("B", LONG, &[("GET job", "(nil)"), (write, "OK")], GRANTED)
    });
    assert_needs(LockAdvice::CountMajority, 2, 3, |votes| {
        let ask = |log: LogBuilder, node| {
            log.exchange("B", Endpoint::Redis(node), "SET job NX", if node <= votes { "OK" } else { "(nil)" })
        };
        (1..=5)
            .fold(LogBuilder::default().call_with_traffic("A", SHORT, &[], GRANTED).send("B", LONG), ask)
            .answer("B", LONG, GRANTED)
    });
    assert_needs(LockAdvice::RenewInheritedLease, "EVAL job 7", "EVAL job 8", |retry| {
        let failed =
            held_reply(LogBuilder::default().send("A", SHORT), "EVAL job 7").heal(true).answer("A", SHORT, ERROR);
        failed.sleep(1000).call_with_traffic("A", SHORT, &[(retry, "1")], GRANTED).sleep(1100).call("B", LONG, GRANTED)
    });
    assert_needs(LockAdvice::KeepLockOnFailure, "EVAL unlock", "EVAL extend", |next| {
        holding(GRANTED).renew_without_reply().sends_to_store("A", next).call("B", LONG, GRANTED)
    });
}

#[test]
fn advice_for_a_change_to_the_lock_of_another() {
    for other in ["EVALSHA 5f 1 job", "DEL presence"] {
        assert_needs(LockAdvice::CompareToken(LockOperation::Release), "DEL job", other, |text| {
            taken_over(GRANTED)
                .heal(false)
                .call_with_traffic("A", Release, &[(text, "1")], RELEASED)
                .call("C", LONG, GRANTED)
        });
    }
    assert_needs(LockAdvice::CompareToken(LockOperation::Renew), "SET job 7 XX PX 2000", "EVALSHA 5f 1 job", |text| {
        taken_over(RENEWS).heal(false).exchange("A", NODE, text, "OK").call("C", LONG, GRANTED)
    });
    assert_needs(LockAdvice::CompareToken(LockOperation::Acquire), "DEL job", "EVAL del job", |text| {
        holding(GRANTED).call_with_traffic("B", LONG, &[(text, "1")], REFUSED).call("C", LONG, GRANTED)
    });
}

#[test]
fn advice_for_a_change_with_a_less_common_command() {
    for (blind, comparing) in
        [("DELEX job", "DELEX job IFEQ 7"), ("DELEX job", "DELEX job IFDEQ 5f"), ("GETDEL job", "DELIFEQ job 7")]
    {
        assert_needs(LockAdvice::CompareToken(LockOperation::Release), blind, comparing, |text| {
            taken_over(GRANTED)
                .heal(false)
                .call_with_traffic("A", Release, &[(text, "1")], RELEASED)
                .call("C", LONG, GRANTED)
        });
    }
    assert_needs(
        LockAdvice::CompareToken(LockOperation::Renew),
        "PEXPIREAT job 2000",
        "SET job 7 IFDEQ 5f PX 2000",
        |text| taken_over(RENEWS).heal(false).exchange("A", NODE, text, "OK").call("C", LONG, GRANTED),
    );
}

#[test]
fn advice_for_a_hidden_loss() {
    let renewed = |(key, reply): (&str, &str)| {
        let asked = taken_over(RENEWS).heal(false).exchange("A", NODE, "EVAL job", reply);
        asked.exchange("A", NODE, &format!("PSETEX {key} 2000 7"), "OK").sleep(2900)
    };
    assert_needs(LockAdvice::CompareToken(LockOperation::Renew), ("job", "0"), ("presence", "0"), renewed);
    assert_needs(LockAdvice::ReportRefusal, ("presence", "0"), ("presence", "1"), renewed);
    assert_needs(LockAdvice::NeverRetake, ("presence", "1"), ("presence", "-2"), renewed);
    assert_needs(LockAdvice::WatchOwnClock, taken_over(RENEWS), taken_over(RENEWS).heal(false), |log| log.sleep(2900));
    assert_needs(LockAdvice::PassOnRefusedRelease, "0", "1", |reply| {
        taken_over(GRANTED).heal(false).call_with_traffic("A", Release, &[("EVAL job", reply)], RELEASED)
    });
}

#[test]
fn advice_for_a_lost_session() {
    assert_needs(LockAdvice::AskAfterReconnect, true, false, |is_reset| {
        let granted = LogBuilder::default().call_with_traffic("A", SHORT, &[], r#"{"granted":true,"lease_ms":null}"#);
        let asked = granted.cut().heal(is_reset).call_with_traffic("B", LONG, &[], GRANTED).send("A", RENEW);
        asked.exchange("A", Endpoint::Postgres, "select true", "t").answer("A", RENEW, HELD)
    });
}

#[test]
fn advice_for_a_wrong_deadline() {
    assert_needs(LockAdvice::CountFromRequest, 4100, 60_000, |deadline| {
        let late = LogBuilder::default().cut().send("A", SHORT).sleep(2100).call("B", LONG, GRANTED).heal(false);
        late.answer_until("A", SHORT, GRANTED, Some(At(deadline)))
    });
    assert_needs(LockAdvice::CountFromLastTry, 2000, 20, |deadline| {
        let waiting =
            LogBuilder::default().call("B", LONG, GRANTED).send("A", WAITS).sends_to_store("A", "EVAL job").sleep(2300);
        waiting.call("B", Release, RELEASED).sends_to_store("A", "EVAL job").answer_until(
            "A",
            WAITS,
            GRANTED,
            Some(At(deadline)),
        )
    });
}

#[test]
fn advice_for_a_lock_that_does_not_expire() {
    let taken = |next| {
        stays_taken(
            LogBuilder::default().call_with_traffic("A", SHORT, &[("SETNX job 7", "1"), (next, "1")], GRANTED).kill(),
        )
    };
    assert_needs(LockAdvice::SetExpiryAtOnce, "GET job", "PEXPIRE job 90000", taken);
    assert_needs(LockAdvice::UseMilliseconds, "EXPIRE job 2000", "EXPIRE job 90", taken);
    assert_needs(LockAdvice::ReplaceExpiry, "EVALSHA 5f 1 job", "EVALSHA 6e 1 job", |renewal| {
        stays_taken(
            holding(RENEWS).exchange("A", NODE, "SCRIPT LOAD call('pttl')", "5f").sends_to_store("A", renewal).kill(),
        )
    });
    let created = LogBuilder::default()
        .send("A", SHORT)
        .exchange("A", Endpoint::ZooKeeper, "create /job", "ok")
        .answer("A", SHORT, GRANTED);
    assert_needs(LockAdvice::TieToSession, created.clone().kill(), created, stays_taken);
}

#[test]
fn advice_for_a_release_that_frees_nothing() {
    assert_needs(LockAdvice::KeepTokenForRetry, &[][..], &[("EVAL job", "0")], |traffic| {
        let cancelled = holding(GRANTED).send("A", Release).send("A", Request::Cancel).answer("A", Release, ERROR);
        cancelled.call_with_traffic("A", Release, traffic, NOT_RELEASED).call("B", LONG, REFUSED)
    });
    assert_needs(LockAdvice::PassOnReleaseError, 0, 1, |retries| {
        let sent = holding(GRANTED).send("A", Release).half_exchange("A", NODE, Direction::Request, "EVAL job");
        let failed = sent.error_reply("A").half_exchange("A", NODE, Direction::Reply, "BUSY");
        failed
            .repeat(retries, |log| log.sends_to_store("A", "EVAL job"))
            .answer("A", Release, RELEASED)
            .call("B", LONG, REFUSED)
    });
}

#[test]
fn advice_for_a_release_that_misses_its_lock() {
    let released =
        |traffic| holding(GRANTED).call_with_traffic("A", Release, traffic, RELEASED).call("B", LONG, REFUSED);
    assert_needs(LockAdvice::ReleaseWithOwnToken, &[("DEL job", "0")][..], &[("DEL job", "1")], released);
    assert_needs(LockAdvice::SendRelease, &[][..], &[("DEL job", "1")], released);

    let store = Endpoint::Postgres;
    let unlock = "select pg_advisory_unlock(7)";
    let asked = LogBuilder::default().send("A", SHORT).exchange("A", store, "select pg_try_advisory_lock(7)", "t");
    let releasing = asked.answer("A", SHORT, r#"{"granted":true,"lease_ms":null}"#).send("A", Release);
    let on_other = releasing.clone().half_exchange("A", store, Direction::Request, unlock).half_exchange(
        "A",
        store,
        Direction::Reply,
        "f",
    );
    assert_needs(LockAdvice::UnlockOnSameConnection, on_other, releasing.exchange("A", store, unlock, "f"), |log| {
        log.answer("A", Release, RELEASED).call("B", LONG, REFUSED)
    });
}

#[test]
fn advice_for_renewals_that_go_on() {
    assert_needs(LockAdvice::StopRenewalsOnError, "PEXPIRE job 2000", "GET job", |text| {
        stays_taken(holding(ERROR).sleep(700).sends_to_store("A", text))
    });
    let released = || holding(RENEWS).sends_to_store("A", "EVALSHA 5f job").call("A", Release, RELEASED);
    assert_needs(LockAdvice::StopRenewalsFirst, "EVALSHA 5f job", "EVALSHA 6e job", |text| {
        released().sleep(700).sends_to_store("A", text)
    });
    assert_needs(LockAdvice::IgnoreCrossingRenewal, "EVALSHA 5f job", "PING", |text| {
        released().sends_to_store("A", text).lost()
    });
}

#[test]
fn advice_for_a_grant_that_came_too_late() {
    assert_needs(LockAdvice::ReleaseLateGrant, 8100, 100, |ms| {
        let held = held_reply(LogBuilder::default().send("A", WAITS), "EVAL job").sleep(ms).heal(false);
        let refused = held.half_exchange("A", NODE, Direction::Reply, "1").answer("A", WAITS, REFUSED);
        stays_taken(refused.sleep(700).sends_to_store("A", "PEXPIRE job 2000"))
    });
}

#[test]
fn advice_for_a_repeated_release_that_reports_a_loss() {
    let releasing = || holding(GRANTED).send("A", Release);
    assert_needs(
        LockAdvice::DistrustRepeatedRelease,
        held_reply(releasing(), "EVAL job").heal(true),
        releasing(),
        |log| log.exchange("A", NODE, "EVAL job", "0").answer("A", Release, NOT_RELEASED),
    );
}

#[test]
fn advice_for_a_waiter_that_misses_its_wake_up() {
    let waiting =
        |lease| LogBuilder::default().call("B", lease, GRANTED).send("A", WAITS).sends_to_store("A", "SUBSCRIBE job");
    let release = |log: LogBuilder| log.call("B", Release, RELEASED);
    let wake_late = |log: LogBuilder| log.sleep(7000).answer("A", WAITS, GRANTED);
    assert_needs(LockAdvice::SubscribeAgain, "PING", "SUBSCRIBE job", |text| {
        wake_late(release(waiting(LONG).cut().heal(true).sends_to_store("A", text)))
    });
    assert_needs(LockAdvice::LookAfterExpiry, waiting(SHORT), release(waiting(SHORT)), wake_late);
    let looking = || held_reply(waiting(LONG), "EVAL job");
    let reply = |log: LogBuilder| log.heal(false).half_exchange("A", NODE, Direction::Reply, "0");
    assert_needs(LockAdvice::ListenBeforeLooking, reply(release(looking())), release(reply(looking())), wake_late);
}

#[test]
fn advice_for_a_waiter_that_misses_its_limit() {
    let waiting = || LogBuilder::default().call("B", LONG, GRANTED).send("A", WAITS).sends_to_store("A", "EVAL job");
    assert_needs(LockAdvice::CheckLimit, 20, 5, |tries| {
        waiting().repeat(tries, |log| log.sleep(1000).sends_to_store("A", "EVAL job")).sleep(20_000)
    });
    assert_needs(LockAdvice::KeepTrying, REFUSED, ERROR, |line| waiting().answer("A", WAITS, line));
    assert_needs(LockAdvice::AvoidOpenTransaction, "UPDATE locks", "COMMIT", |last| {
        let stalled = holding(RENEWS)
            .exchange("A", Endpoint::Postgres, "BEGIN", "BEGIN")
            .exchange("A", Endpoint::Postgres, last, "1")
            .cut();
        stalled.send("B", LONG).half_exchange("B", Endpoint::Postgres, Direction::Request, "UPDATE locks").sleep(19_000)
    });
}

#[test]
fn advice_for_a_client_that_does_not_recover() {
    assert_needs(LockAdvice::SendScriptAgain, "PING", "SCRIPT LOAD return", |first| {
        LogBuilder::default().call_with_traffic("A", SHORT, &[(first, "6e"), ("EVALSHA 5f job", "NOSCRIPT")], REFUSED)
    });
    assert_needs(LockAdvice::ResetClient, true, false, |is_reset| {
        LogBuilder::default()
            .cut()
            .heal(is_reset)
            .sleep(2900)
            .repeat(2, |log| log.call_with_traffic("A", SHORT, &[], REFUSED))
    });
}

#[test]
fn a_call_that_hangs_gets_no_advice_because_a_deadlock_looks_the_same() {
    let transcript = holding(GRANTED).renew_without_reply().heal(true).sleep(12_000).transcript();
    assert_eq!(first_breach(&transcript).unwrap().remedy(&transcript), None);
}
