//! Each rule on a small log, beside the nearest log that it must accept.

use domain::action::{Action, Direction, Request, Wait};
use domain::event::{Fault, Kind, Source};
use domain::ids::{At, Endpoint};

use super::log::*;
use crate::judge::{self, Certainty, LockOperation, LockSymptom, first_breach};

#[test]
fn a_second_grant_is_a_bug_only_within_the_lease() {
    assert_eq!(
        holding(GRANTED).sleep(1000).call("B", LONG, GRANTED).verdict(),
        Some((LockSymptom::TwoHolders, LockOperation::Acquire))
    );
    assert_eq!(holding(GRANTED).sleep(1950).call("B", LONG, GRANTED).verdict(), None);
    let renewed = holding(GRANTED).sleep(1000).call("A", RENEW, HELD).sleep(1500);
    assert_eq!(
        renewed.call("B", LONG, GRANTED).verdict(),
        Some((LockSymptom::RenewalDoesNotLast, LockOperation::Renew))
    );
}

#[test]
fn a_failing_renewal_must_not_give_the_lock_away_before_it_answers() {
    let renewing = holding(GRANTED).renew_without_reply();
    let verdict = |log: LogBuilder| log.call("B", LONG, GRANTED).answer("A", RENEW, r#"{"held":false}"#).verdict();
    assert_eq!(
        verdict(renewing.clone().sends_to_store("A", "EVAL unlock")),
        Some((LockSymptom::FailedRenewalFreesLock, LockOperation::Renew))
    );
    assert_eq!(verdict(renewing), Some((LockSymptom::TwoHolders, LockOperation::Acquire)));
}

#[test]
fn a_late_grant_is_a_breach_only_if_it_reports_a_deadline() {
    let late = LogBuilder::default().cut().send("A", SHORT).sleep(2100).call("B", LONG, GRANTED).heal(false);
    assert_eq!(late.clone().answer("A", SHORT, GRANTED).verdict(), None);
    assert_eq!(late.clone().answer_until("A", SHORT, GRANTED, Some(At(1600))).verdict(), None);
    assert_eq!(
        late.answer_until("A", SHORT, GRANTED, Some(At(4000))).verdict(),
        Some((LockSymptom::LateDeadline, LockOperation::Acquire))
    );
}

#[test]
fn the_last_request_before_a_stolen_lock_is_to_blame() {
    let late = holding(GRANTED).sleep(2100).call("B", LONG, GRANTED).call("A", Request::Release, RELEASED);
    assert_eq!(
        late.clone().call("C", LONG, REFUSED).verdict(),
        Some((LockSymptom::ReleasesLostLock, LockOperation::Release))
    );
    assert_eq!(late.call("C", LONG, GRANTED).verdict(), Some((LockSymptom::FreesOthersLock, LockOperation::Release)));
}

#[test]
fn a_lost_lock_must_not_be_renewed_or_kept_quiet() {
    let taken_over = |grant| {
        holding(grant).cut().sleep(2100).call("B", LONG, GRANTED).call("B", Request::Release, RELEASED).heal(false)
    };
    assert_eq!(
        taken_over(GRANTED).call("A", RENEW, HELD).verdict(),
        Some((LockSymptom::RenewsLostLock, LockOperation::Renew))
    );
    assert_eq!(taken_over(GRANTED).sleep(2900).verdict(), None);
    assert_eq!(taken_over(RENEWS).sleep(2900).verdict(), Some((LockSymptom::SilentLoss, LockOperation::Renew)));
    assert_eq!(taken_over(RENEWS).sleep(600).lost().sleep(2300).verdict(), None);
}

#[test]
fn at_the_end_of_a_scenario_the_lock_must_be_free_after_a_release_and_a_lease_after_a_crash() {
    let probe = |log: LogBuilder| {
        let verdict = judge::scenario(&log.call("B", LONG, REFUSED).transcript());
        verdict.breaches.first().map(|breach| (breach.symptom, breach.operation))
    };
    let released = holding(GRANTED).call("A", Request::Release, RELEASED);
    assert_eq!(probe(released), Some((LockSymptom::NotReleased, LockOperation::Release)));
    assert_eq!(probe(holding(GRANTED).sleep(1900).call("A", Request::Release, NOT_RELEASED)), None);
    assert_eq!(probe(holding(GRANTED).kill().sleep(2500)), None);
    assert_eq!(probe(holding(GRANTED).kill().sleep(2900)), Some((LockSymptom::DoesNotExpire, LockOperation::Acquire)));
    assert_eq!(
        probe(holding(GRANTED).call("A", RENEW, HELD).kill().sleep(2900)),
        Some((LockSymptom::DoesNotExpire, LockOperation::Renew))
    );
    let unanswered = holding(GRANTED).renew_without_reply().heal(true).answer("A", RENEW, ERROR);
    assert_eq!(probe(unanswered.sleep(2900)), Some((LockSymptom::DoesNotExpire, LockOperation::Renew)));
    assert_eq!(probe(holding(RENEWS).sleep(9000)), None);
    assert_eq!(probe(holding(r#"{"granted":true,"lease_ms":5000}"#).kill().sleep(2900)), None);
}

#[test]
fn a_cancelled_release_must_be_repeatable() {
    let cancelled =
        holding(GRANTED).send("A", Request::Release).send("A", Request::Cancel).answer("A", Request::Release, ERROR);
    let repeated = cancelled.call("A", Request::Release, NOT_RELEASED);
    assert_eq!(repeated.call("B", LONG, REFUSED).verdict(), Some((LockSymptom::NotReleased, LockOperation::Release)));
}

#[test]
fn nothing_may_follow_a_release() {
    let released = || holding(RENEWS).call("A", Request::Release, RELEASED);
    assert_eq!(released().lost().verdict(), Some((LockSymptom::ReportsLossAfterRelease, LockOperation::Release)));
    assert_eq!(
        released().sleep(600).sends_to_store("A", "EVAL job").verdict(),
        Some((LockSymptom::SendsAfterRelease, LockOperation::Release))
    );
    assert_eq!(
        released().sends_to_store("A", "UNSUBSCRIBE job").sleep(600).sends_to_store("A", "PING").verdict(),
        None
    );
}

#[test]
fn a_waiter_must_wake_up_and_keep_its_limit() {
    let waiting = LogBuilder::default().call("B", LONG, GRANTED).send("A", WAITS).sleep(2300);
    let woken = |ms| waiting.clone().call("B", Request::Release, RELEASED).sleep(ms);
    assert_eq!(woken(2000).answer("A", WAITS, GRANTED).verdict(), None);
    assert_eq!(
        woken(5000).answer("A", WAITS, GRANTED).verdict(),
        Some((LockSymptom::MissesWakeUp, LockOperation::Acquire))
    );
    let stale = woken(1).sends_to_store("A", "EVAL job").answer_until("A", WAITS, GRANTED, Some(At(2000)));
    assert_eq!(stale.verdict(), Some((LockSymptom::ExpiredOnArrival, LockOperation::Acquire)));
    assert_eq!(waiting.sleep(16_000).verdict(), Some((LockSymptom::ExceedsWaitLimit, LockOperation::Acquire)));
}

#[test]
fn a_wait_inside_postgres_is_blamed_on_the_replica_that_is_held_up() {
    let blame = |log: LogBuilder, request| {
        let source = Source::Link { replica: "B".to_owned(), endpoint: Endpoint::Postgres };
        let text = "UPDATE locks".to_owned();
        let update =
            Kind::AdapterTraffic { connection: 2, nth: 1, direction: Direction::Request, text, is_held: false };
        let breach = first_breach(&log.send("B", request).add(source, update).sleep(19_000).transcript());
        breach.map(|breach| (breach.symptom, breach.replica))
    };
    for request in [WAITS, LONG] {
        assert_eq!(blame(holding(RENEWS).cut(), request), Some((LockSymptom::WaitsInStore, "A".to_owned())));
    }
    assert_eq!(blame(holding(RENEWS), WAITS), Some((LockSymptom::ExceedsWaitLimit, "B".to_owned())));
}

#[test]
fn a_client_need_not_reconnect_but_must_not_call_a_free_lock_busy() {
    let twice = |line| {
        let reset = holding(GRANTED).cut().heal(true).send("A", Request::Release).answer("A", Request::Release, ERROR);
        let tried = (0..2).fold(reset.sleep(2900), |log, _| log.send("A", SHORT).answer("A", SHORT, line));
        tried.call("B", LONG, GRANTED).verdict()
    };
    assert_eq!(twice(ERROR), None);
    assert_eq!(twice(REFUSED), Some((LockSymptom::RefusedWhileFree, LockOperation::Acquire)));
}

#[test]
fn a_run_whose_wait_step_ended_late_is_too_slow() {
    let slept = |ms| LogBuilder::default().step(Action::Wait(Wait::Ms(1000))).sleep(ms).transcript().was_too_slow();
    assert_eq!([slept(1100), slept(1400)], [false, true]);
}

#[test]
fn a_slow_machine_weakens_only_time_limits_near_its_delay() {
    let lag = |log: LogBuilder| {
        log.step(Action::Wait(Wait::Ms(1))).sleep(400).add(Source::Runner, Kind::StepEnded { step: 1, problem: None })
    };
    let stolen = |log: LogBuilder| log.call("B", SHORT, GRANTED);
    assert_eq!(stolen(lag(holding(RENEWS))).certainty(), Some((LockSymptom::TwoHolders, Certainty::ProvedByOrder)));
    // The watchdog may have been starved, unless its release says that the lock was held all along.
    let starved = stolen(lag(holding(RENEWS)).sleep(3000));
    assert_eq!(starved.clone().certainty(), Some((LockSymptom::TwoHolders, Certainty::SlowMachine)));
    assert_eq!(
        starved.call("A", Request::Release, RELEASED).certainty(),
        Some((LockSymptom::TwoHolders, Certainty::ProvedByOrder))
    );
    let long_after = lag(LogBuilder::default()).sleep(5000).call("A", SHORT, RENEWS).sleep(3000);
    assert_eq!(stolen(long_after).certainty(), Some((LockSymptom::TwoHolders, Certainty::TimeLimit)));
}

#[test]
fn names_are_judged_apart_unless_the_adapter_may_ignore_them() {
    assert_eq!(holding(GRANTED).on("mail").call("B", SHORT, GRANTED).verdict(), None);
    let mut refused = holding(GRANTED).on("mail").call("B", SHORT, REFUSED).transcript();
    assert_eq!(first_breach(&refused), None);
    refused.supports_several_locks = true;
    assert_eq!(first_breach(&refused).unwrap().lock, "mail");
}

#[test]
fn a_lock_may_apply_the_requesters_lease_or_wait_one_lease_before_a_takeover() {
    let crashed = || holding(GRANTED).kill().sleep(2900);
    let long_wait = Request::Acquire { lease_ms: 120_000, wait_ms: 8000, renew: false };
    assert_eq!(crashed().polls("B", long_wait, 8000, REFUSED).verdict(), None);
    assert_eq!(crashed().call("B", SHORT, REFUSED).polls("B", WAITS, 2500, GRANTED).verdict(), None);
    assert_eq!(
        crashed().polls("B", WAITS, 4000, GRANTED).verdict(),
        Some((LockSymptom::DoesNotExpire, LockOperation::Acquire))
    );
    let taken_after = |ms| LogBuilder::default().call("B", LONG, GRANTED).polls("A", WAITS, ms, GRANTED).verdict();
    assert_eq!([taken_after(2000), taken_after(1000)], [None, Some((LockSymptom::TwoHolders, LockOperation::Acquire))]);
}

#[test]
fn a_key_that_redis_has_expired_must_be_granted_at_once() {
    let crashed = holding(GRANTED).sends_to_store("A", "PEXPIRE job 2000").kill().sleep(2900);
    assert_eq!(
        crashed.polls("B", WAITS, 1500, GRANTED).verdict(),
        Some((LockSymptom::DoesNotExpire, LockOperation::Acquire))
    );
}

#[test]
fn a_short_last_acquire_of_a_row_without_a_lease_leaves_a_scenario_inconclusive() {
    for (sql, is_doubtful) in [("INSERT -- job, now", true), ("INSERT -- job, 2000", false)] {
        let granted = LogBuilder::default()
            .send("A", SHORT)
            .exchange("A", Endpoint::Postgres, sql, "1")
            .answer("A", SHORT, GRANTED);
        let verdict = judge::scenario(&granted.kill().sleep(2900).call("B", LONG, REFUSED).transcript());
        assert_eq!((verdict.ends_in_doubt, verdict.breaches.is_empty()), (is_doubtful, is_doubtful));
    }
}

#[test]
fn only_a_fault_excuses_an_early_refusal_or_a_cautious_loss() {
    let waiting = LogBuilder::default().call("B", LONG, GRANTED).send("A", WAITS).sleep(500);
    let refused = |log: LogBuilder| log.answer("A", WAITS, REFUSED).verdict();
    assert_eq!(refused(waiting.clone()), Some((LockSymptom::GivesUpEarly, LockOperation::Acquire)));
    assert_eq!(refused(waiting.clone().sleep(6000)), None);
    assert_eq!(refused(waiting.error_reply("A")), None);
    assert_eq!(
        holding(RENEWS).sleep(700).lost().verdict(),
        Some((LockSymptom::ReportsHeldLockAsLost, LockOperation::Renew))
    );
    assert_eq!(holding(RENEWS).sleep(700).error_reply("A").lost().verdict(), None);
    let restarted = holding(RENEWS).cut().heal(true).kill().step(Action::Start(vec!["A".into()])).sleep(3000);
    assert_eq!(
        restarted.call("A", SHORT, RENEWS).lost().verdict(),
        Some((LockSymptom::ReportsHeldLockAsLost, LockOperation::Renew))
    );
}

#[test]
fn a_later_loss_excuses_a_stale_grant_but_no_fresh_one() {
    let asked = LogBuilder::default().send("A", WAITS).sends_to_store("A", "EVAL job");
    let overtaken = asked.cut().sleep(2900).call("B", SHORT, GRANTED).heal(false);
    let ends_with =
        |text| overtaken.clone().sends_to_store("A", text).answer("A", WAITS, RENEWS).sleep(600).lost().verdict();
    assert_eq!(ends_with("EVAL job"), Some((LockSymptom::TwoHolders, LockOperation::Acquire)));
    assert_eq!(ends_with("INCR job:fence"), None);
}

#[test]
fn a_renewal_that_tolerates_an_error_keeps_just_the_old_lease() {
    let tolerated = holding(GRANTED).sleep(1000).send("A", RENEW).error_reply("A").answer("A", RENEW, HELD);
    assert_eq!(
        tolerated.clone().call("B", SHORT, GRANTED).certainty(),
        Some((LockSymptom::TwoHolders, Certainty::ProvedByOrder))
    );
    assert_eq!(tolerated.sleep(1000).call("B", SHORT, GRANTED).verdict(), None);
}

#[test]
fn a_refusal_right_after_a_release_is_proved_by_the_order_of_events() {
    let refused = holding(GRANTED).call("A", Request::Release, RELEASED).call("B", SHORT, REFUSED);
    assert_eq!(refused.certainty(), Some((LockSymptom::NotReleased, Certainty::ProvedByOrder)));
}

#[test]
fn a_renewal_that_was_turned_down_justifies_no_long_wait() {
    let verdict = |answer| {
        let overtaken = holding(GRANTED).sleep(2100).call("B", SHORT, GRANTED);
        let renewed = overtaken.call("A", Request::Renew { lease_ms: 120_000 }, answer);
        renewed.sleep(2900).polls("C", WAITS, 8000, REFUSED).verdict().map(|(symptom, _)| symptom)
    };
    assert_eq!(verdict(r#"{"held":false}"#), Some(LockSymptom::ExtendsOthersLease));
    assert_eq!(verdict(ERROR), None);
}

#[test]
fn the_excerpt_of_an_extended_lease_shows_whose_it_was() {
    let overtaken = holding(GRANTED).sleep(2100).call("B", SHORT, GRANTED).sleep(100);
    let renewed = overtaken.call("A", Request::Renew { lease_ms: 120_000 }, r#"{"held":false}"#);
    let transcript = renewed.sleep(2900).polls("C", WAITS, 8000, REFUSED).transcript();
    let excerpt = crate::judge::first_breach(&transcript).unwrap().excerpt(&transcript);
    assert!(excerpt.iter().any(|line| line.starts_with("B acquire")), "{excerpt:?}");
}

#[test]
fn a_slow_store_justifies_a_refusal_unless_the_request_waits_for_the_lock() {
    let probe = Request::Acquire { lease_ms: 2000, wait_ms: 400, renew: false };
    let verdict = |text: &str| {
        let link = Source::Link { replica: "B".into(), endpoint: NODE };
        let traffic =
            |direction| Kind::AdapterTraffic { connection: 2, nth: 1, direction, text: text.into(), is_held: false };
        let asked = holding(GRANTED).call("A", Request::Release, RELEASED).send("B", probe);
        let slow = asked.add(link.clone(), traffic(Direction::Request)).sleep(450).add(link, traffic(Direction::Reply));
        slow.answer("B", probe, REFUSED).verdict()
    };
    assert_eq!(verdict("SET job"), None);
    assert_eq!(verdict("BLPOP job"), Some((LockSymptom::NotReleased, LockOperation::Release)));
}

#[test]
fn a_slow_process_start_counts_as_a_slow_machine() {
    let probe = Request::Acquire { lease_ms: 2000, wait_ms: 400, renew: false };
    let certainty = |log: LogBuilder| {
        log.send("A", probe).sleep(6000).sends_to_store("A", "HELLO").answer("A", probe, GRANTED).certainty()
    };
    assert_eq!(certainty(LogBuilder::default()).unwrap().1, Certainty::SlowMachine);
    assert_eq!(certainty(holding(GRANTED).call("A", Request::Release, RELEASED)).unwrap().1, Certainty::TimeLimit);
}

#[test]
fn a_first_call_may_load_its_library_and_prepare_the_store() {
    let verdict = |start_ms, retry_ms| {
        let asked =
            LogBuilder::default().send("A", WAITS).sleep(start_ms).sends_to_store("A", "create job").sleep(retry_ms);
        asked.sends_to_store("A", "create job").sends_to_store("A", "create job").answer("A", WAITS, GRANTED).verdict()
    };
    assert_eq!(verdict(1500, 0), None);
    assert_eq!(verdict(3500, 0), None);
    assert_eq!(verdict(21_000, 0), None);
    assert_eq!(verdict(0, 1500), Some((LockSymptom::RefusedWhileFree, LockOperation::Acquire)));
}

#[test]
fn a_renewal_that_overwrites_the_next_holder_is_blamed_before_the_release() {
    let verdict = |reply| {
        let taken_over = holding(RENEWS).cut().sleep(2100).call("B", LONG, GRANTED).heal(false);
        let renewed = taken_over.exchange("A", NODE, "SET job 7 XX PX 2000", reply);
        renewed.call("A", Request::Release, RELEASED).call("C", LONG, GRANTED).verdict()
    };
    assert_eq!(verdict("OK"), Some((LockSymptom::OverwritesOthersLock, LockOperation::Renew)));
    assert_eq!(verdict("(nil)"), Some((LockSymptom::FreesOthersLock, LockOperation::Release)));
}

#[test]
fn a_missing_script_counts_only_if_it_kept_an_acquire_from_a_free_lock() {
    let missing = ("EVALSHA 5f 1 job", "NOSCRIPT");
    assert_eq!(
        LogBuilder::default().call_with_traffic("B", SHORT, &[missing], REFUSED).verdict(),
        Some((LockSymptom::MissesScripts, LockOperation::Acquire))
    );
    assert_eq!(holding(GRANTED).call_with_traffic("B", SHORT, &[missing], REFUSED).verdict(), None);
    let left_behind = LogBuilder::default().send("A", SHORT).sends_to_store("A", "SET job NX").kill();
    assert_eq!(left_behind.call_with_traffic("B", SHORT, &[("SET job NX", "(nil)"), missing], REFUSED).verdict(), None);
}

#[test]
fn a_waiter_that_polls_etcd_is_not_asleep() {
    let blame = |request| {
        let asked = LogBuilder::default().send("A", SHORT).exchange("A", Endpoint::Etcd, "Txn job", "succeeded");
        let waiting = asked.answer("A", SHORT, ERROR).send("B", WAITS);
        let waited = waiting.repeat(14, |log| {
            log.exchange("B", Endpoint::Etcd, request, "failed")
                .exchange("A", Endpoint::Etcd, "LeaseKeepAlive", "TTL 2")
                .sleep(500)
        });
        // With a second waiter, only the traffic tells whose fault the wait was.
        let breach = first_breach(&waited.send("C", WAITS).answer("B", WAITS, GRANTED).transcript()).unwrap();
        (breach.symptom, breach.replica)
    };
    assert_eq!(blame("Txn job"), (LockSymptom::KeptAfterFailure, "A".to_owned()));
    assert_eq!(blame("LeaseKeepAlive"), (LockSymptom::MissesWakeUp, "B".to_owned()));
}

#[test]
fn a_lost_reply_does_not_excuse_a_repeated_release_that_reports_a_loss() {
    let certainty = |request, grant, retries, line| {
        let hold = Fault::Hold { replica: "A".into(), endpoint: NODE, direction: Direction::Reply };
        let sent = LogBuilder::default().call("A", request, grant).fault(hold).send("A", Request::Release);
        let reset = sent.half_exchange("A", NODE, Direction::Request, "EVAL job").heal(true).sleep(5000);
        let retried = reset.repeat(retries, |log| log.exchange("A", NODE, "EVAL job", "0"));
        retried.answer("A", Request::Release, line).certainty()
    };
    assert_eq!(
        certainty(LONG, GRANTED, 1, NOT_RELEASED),
        Some((LockSymptom::ReportsOwnReleaseAsLoss, Certainty::ProvedByOrder))
    );
    assert_eq!(certainty(LONG, GRANTED, 1, ERROR), None);
    assert_eq!(certainty(LONG, GRANTED, 0, NOT_RELEASED), None);
    assert_eq!(certainty(SHORT, GRANTED, 1, NOT_RELEASED), None);
    assert_eq!(certainty(LONG, r#"{"granted":true,"lease_ms":null}"#, 1, NOT_RELEASED), None);
}

#[test]
fn waiters_that_block_each_other_are_not_blamed_on_a_release_that_worked() {
    for (reply, symptom) in [("ok", LockSymptom::MissesWakeUp), ("no node", LockSymptom::NotReleased)] {
        let queue =
            |log: LogBuilder, name| log.send(name, WAITS).exchange(name, Endpoint::ZooKeeper, "create /job/", "ok");
        let waiting =
            ["A", "C"].into_iter().fold(LogBuilder::default().call_with_traffic("B", LONG, &[], GRANTED), queue);
        let deleted = waiting.send("B", Request::Release).exchange("B", Endpoint::ZooKeeper, "delete /job/1", reply);
        let stuck = deleted.answer("B", Request::Release, RELEASED).sleep(8000);
        let breaches = judge::breaches(&stuck.answer("A", WAITS, REFUSED).answer("C", WAITS, REFUSED).transcript());
        assert_eq!(Vec::from_iter(breaches.iter().map(|breach| breach.symptom)), [symptom; 2]);
    }
}
