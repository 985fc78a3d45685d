//! The rules of the shared lease state machine, tested with `pg-lease`.

use domain::setup::Handler;

use crate::pg_lease::PgLease;
use crate::testing::*;

fn new_driver() -> FakeDriver<PgLease> {
    FakeDriver::new(&setup(), None)
}

fn new_driver_with(change: impl FnOnce(&mut Setup)) -> FakeDriver<PgLease> {
    let mut setup = setup();
    change(&mut setup);
    FakeDriver::new(&setup, None)
}

#[test]
fn undisturbed_attempt_acquires_enters_sends_leaves_and_releases() {
    let mut driver = new_driver();
    assert_eq!(short(&driver.due()), ["send acquire"]);
    driver.at(1020);
    assert_eq!(short(&driver.reply(granted(7))), ["enter until 3950"], "the lease counts from the request");
    assert!(driver.entered().is_empty());
    assert_eq!(short(&driver.work_ended(WorkEnd::Done)), ["effect until 3950"]);
    assert!(driver.effect_sent().is_empty());
    assert_eq!(short(&driver.answered(EffectAnswer::Accepted)), ["leave until 3950: effect accepted"]);
    assert_eq!(short(&driver.left()), ["send release"]);
    assert_eq!(short(&driver.reply(rows(1))), ["executed: effect accepted"]);
    assert_eq!(driver.strategy.state(), "idle");
    assert_eq!(driver.strategy.next_timer(), None);
}

#[test]
fn enter_carries_token_epoch_and_node() {
    let mut driver = new_driver();
    driver.due();
    match &driver.reply(granted(7))[..] {
        [Output::Enter { token, epoch, nodes, .. }] => {
            assert_eq!(token.as_ref().unwrap().0, "token-1");
            assert_eq!(*epoch, Some(7));
            assert_eq!(nodes[..], [Endpoint::Postgres]);
        }
        other => panic!("{other:?}"),
    }
    driver.entered();
    match &driver.work_ended(WorkEnd::Done)[..] {
        [Output::Effect { epoch, .. }] => assert_eq!(*epoch, Some(7)),
        other => panic!("{other:?}"),
    }
}

#[test]
fn busy_lock_is_skipped_at_once_without_a_waiting_time() {
    for reply in [rows(0), Reply::Busy] {
        let mut driver = new_driver();
        driver.due();
        assert_eq!(short(&driver.reply(reply)), ["skipped: busy"]);
    }
    let mut driver = new_driver();
    driver.due();
    let refused = Reply::Refused { code: "42P01".to_owned(), message: "no such table".to_owned() };
    assert_eq!(short(&driver.reply(refused)), ["skipped: the store refused"]);
}

#[test]
fn busy_lock_is_retried_with_jitter_until_the_waiting_time_ends() {
    let mut driver = new_driver_with(|s| s.acquire_timeout_ms = 1000);
    driver.due();
    let mut pauses = Vec::new();
    let mut end = Vec::new();
    while end.is_empty() {
        end = short(&driver.reply(rows(0)));
        if let Some(at) = driver.strategy.next_timer() {
            pauses.push(at.0 - driver.now.0);
            driver.now = at;
            assert_eq!(short(&driver.fire_timer()), ["send acquire again"]);
        }
    }
    assert_eq!(end, ["skipped: busy"]);
    assert!((1900..=2000).contains(&driver.now.0), "waited until {:?}", driver.now);
    assert!(pauses.iter().all(|ms| (50..100).contains(ms)), "{pauses:?}");
    assert!(pauses.windows(2).any(|two| two[0] != two[1]), "no jitter: {pauses:?}");
}

#[test]
fn lease_counts_from_the_try_that_was_granted() {
    let mut driver = new_driver_with(|s| s.acquire_timeout_ms = 1000);
    driver.due();
    driver.reply(rows(0));
    driver.at(1200).fire_timer();
    driver.at(1210);
    assert_eq!(short(&driver.reply(granted(2))), ["enter until 4150"]);
}

#[test]
fn unsent_acquire_needs_no_release() {
    let mut driver = new_driver();
    driver.due();
    assert_eq!(short(&driver.reply(Reply::NotSent)), ["skipped: not sent"]);
}

#[test]
fn unanswered_acquire_is_released_with_the_same_token() {
    let mut driver = new_driver();
    driver.due();
    let asked = driver.last_command().params[1].clone();
    driver.at(1200);
    assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard", "send release"]);
    assert_eq!(driver.last_command().params[1], asked);
    driver.at(1400);
    assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard"]);
    assert_eq!(short(&driver.fire_next_timer()), ["send release again"]);
    assert_eq!(short(&driver.reply(rows(1))), ["skipped: no answer"]);
}

#[test]
fn release_is_retried_until_the_lease_expires() {
    let mut driver = new_driver();
    driver.enter_at_once().work_ended(WorkEnd::Failed);
    driver.left();
    let mut tries = 1;
    let end = loop {
        let end = short(&driver.reply(Reply::NotSent));
        if !end.is_empty() {
            break end;
        }
        driver.now = driver.strategy.next_timer().unwrap();
        assert!(driver.now < At(4000), "retried after the lease's end: {:?}", driver.now);
        assert_eq!(short(&driver.fire_timer()), ["send release again"]);
        tries += 1;
    };
    assert_eq!(end, ["failed: handler failed"]);
    assert!((3..12).contains(&tries), "{tries} tries: too few, or no growing pauses");
}

#[test]
fn release_is_retried_for_longer_after_a_renewal() {
    for reply in [rows(1), Reply::Unknown] {
        let mut driver = new_driver_with(|s| s.renew = true);
        driver.enter_at_once().at(3000).fire_timer();
        driver.reply(reply);
        driver.work_ended(WorkEnd::Failed);
        driver.left();
        driver.at(3500);
        driver.reply(Reply::NotSent);
        driver.at(5500);
        assert_eq!(short(&driver.fire_timer()), ["send release again"], "the renewal may hold until 6000");
        assert_eq!(short(&driver.at(6000).reply(Reply::NotSent)), ["failed: handler failed"]);
    }
}

#[test]
fn release_is_not_retried_after_a_pause_past_the_lease() {
    let mut driver = new_driver();
    driver.enter_at_once().work_ended(WorkEnd::Failed);
    driver.left();
    driver.reply(Reply::Busy);
    assert_eq!(short(&driver.at(9000).fire_timer()), ["failed: handler failed"]);
}

#[test]
fn release_of_a_lost_lock_ends_the_attempt_at_once() {
    let mut driver = new_driver();
    driver.enter_at_once().work_ended(WorkEnd::Done);
    driver.effect_sent();
    driver.answered(EffectAnswer::Accepted);
    driver.at(9000).left();
    assert_eq!(short(&driver.reply(rows(0))), ["executed: effect accepted"]);
}

#[test]
fn late_grant_is_released_and_not_entered() {
    let mut driver = new_driver();
    driver.due();
    assert_eq!(short(&driver.at(3950).reply(granted(1))), ["send release"]);
    assert_eq!(short(&driver.reply(rows(1))), ["skipped: granted too late"]);
    let mut driver = new_driver();
    driver.due();
    assert_eq!(short(&driver.at(3949).reply(granted(1))), ["enter until 3950"]);
}

#[test]
fn grant_that_expires_at_gate_enter_is_released() {
    let mut driver = new_driver();
    driver.due();
    driver.reply(granted(1));
    assert_eq!(driver.strategy.next_timer(), None, "nothing to do at the deadline before the gate is passed");
    driver.at(5000);
    assert_eq!(short(&driver.feed(Input::EnterRefused { attempt: attempt(1) })), ["send release"]);
    assert_eq!(short(&driver.reply(rows(0))), ["skipped: grant expired before entering"]);
}

#[test]
fn deadline_stops_a_cooperative_handler_even_during_a_renewal() {
    for renewing in [false, true] {
        let mut driver = new_driver_with(|s| s.renew = renewing);
        driver.enter_at_once();
        if renewing {
            assert_eq!(short(&driver.at(2000).fire_timer()), ["send renew"]);
        }
        assert_eq!(driver.strategy.next_timer(), Some(At(3950)));
        assert!(driver.at(3949).fire_timer().is_empty());
        assert_eq!(short(&driver.at(3950).fire_timer()), ["stop"]);
        assert_eq!(short(&driver.work_ended(WorkEnd::Stopped)), ["leave at once: grant expired"]);
        if renewing {
            assert!(driver.left().is_empty(), "a second command was sent before the renewal was answered");
            assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard", "send release"]);
        } else {
            assert_eq!(short(&driver.left()), ["send release"]);
        }
        assert_eq!(short(&driver.reply(rows(0))), ["lost: grant expired"]);
    }
}

#[test]
fn work_that_ends_after_the_stop_sends_no_effect() {
    let mut driver = new_driver();
    driver.enter_at_once().at(3950).fire_timer();
    assert_eq!(short(&driver.work_ended(WorkEnd::Done)), ["leave at once: grant expired"]);
}

#[test]
fn deadline_is_not_checked_at_gate_effect_but_after_it() {
    let mut driver = new_driver();
    driver.enter_at_once().work_ended(WorkEnd::Done);
    assert_eq!(driver.strategy.next_timer(), None);
    assert!(driver.at(8000).fire_timer().is_empty());
    assert!(driver.effect_sent().is_empty());
    assert_eq!(driver.strategy.next_timer(), Some(At(3950)), "the deadline has passed, so the timer is due at once");
    assert_eq!(short(&driver.fire_timer()), ["leave at once: grant expired"]);
    assert_eq!(short(&driver.left()), ["send release"]);
    assert!(driver.reply(rows(0)).is_empty(), "the answer is still awaited");
    assert_eq!(driver.strategy.state(), "settling");
    assert_eq!(short(&driver.answered(EffectAnswer::Accepted)), ["executed: effect accepted"]);
}

#[test]
fn effect_refused_by_the_last_check_ends_as_lost() {
    let mut driver = new_driver();
    driver.enter_at_once().work_ended(WorkEnd::Done);
    driver.at(4000);
    assert_eq!(short(&driver.feed(Input::EffectRefused { attempt: attempt(1) })), ["leave at once: grant expired"]);
    driver.left();
    assert_eq!(short(&driver.reply(rows(1))), ["lost: grant expired"]);
}

#[test]
fn effect_answer_decides_the_outcome_whenever_it_arrives() {
    use EffectAnswer::*;
    let failed = [
        (Rejected(domain::guard::Guard::CurrentEpoch), "failed: effect rejected"),
        (GuardUnreachable(domain::guard::Guard::CurrentEpoch), "failed: guard unreachable"),
        (Unknown, "failed: effect unanswered"),
        (Accepted, "executed: effect accepted"),
    ];
    for (answer, end) in failed {
        // The answer to the side effect arrives before `Leave`, between `Leave` and `Left`, or during the release.
        for place in 0..3 {
            let mut driver = new_driver();
            driver.enter_at_once().work_ended(WorkEnd::Done);
            driver.effect_sent();
            if place == 0 {
                driver.answered(answer.clone());
                driver.left();
            } else {
                driver.at(3950).fire_timer();
                if place == 1 {
                    assert!(driver.answered(answer.clone()).is_empty());
                }
                driver.left();
                if place == 2 {
                    assert!(driver.answered(answer.clone()).is_empty());
                }
            }
            assert_eq!(short(&driver.reply(rows(1))), [end], "place {place}");
        }
    }
}

#[test]
fn stubborn_handler_has_no_deadline_inside() {
    let mut driver = new_driver_with(|s| s.handler = Handler::Stubborn);
    driver.due();
    assert_eq!(short(&driver.reply(granted(1))), ["enter until 3950"], "the replica checks it before entering");
    driver.entered();
    assert_eq!(driver.strategy.next_timer(), None);
    assert!(driver.at(9000).fire_timer().is_empty());
    assert_eq!(short(&driver.work_ended(WorkEnd::Done)), ["effect until ever"]);
    driver.effect_sent();
    assert_eq!(driver.strategy.next_timer(), None);
    assert_eq!(short(&driver.answered(EffectAnswer::Accepted)), ["leave until ever: effect accepted"]);
    driver.left();
    assert_eq!(short(&driver.reply(rows(0))), ["executed: effect accepted"]);
}

#[test]
fn stubborn_handler_continues_after_a_failed_renewal() {
    let mut driver = new_driver_with(|s| (s.handler, s.renew) = (Handler::Stubborn, true));
    driver.enter_at_once().at(2000).fire_timer();
    assert!(driver.reply(rows(0)).is_empty());
    assert_eq!(driver.strategy.state(), "working");
    assert_eq!(driver.strategy.next_timer(), None);
}

#[test]
fn renewal_is_sent_after_a_third_of_the_lease_and_counts_from_then() {
    let mut driver = new_driver_with(|s| s.renew = true);
    driver.enter_at_once();
    assert_eq!(driver.strategy.next_timer(), Some(At(2000)));
    assert_eq!(short(&driver.at(2000).fire_timer()), ["send renew"]);
    assert_eq!(short(&driver.at(2100).reply(rows(1))), ["extended until 4950"]);
    assert_eq!(driver.strategy.next_timer(), Some(At(3000)));
    driver.at(2900).work_ended(WorkEnd::Done);
    assert_eq!(short(&driver.at(3000).fire_timer()), ["send renew"], "the lease is renewed at gate effect, too");
    driver.reply(rows(1));
    driver.effect_sent();
    assert_eq!(short(&driver.answered(EffectAnswer::Accepted)), ["leave until 5950: effect accepted"]);
    assert_eq!(driver.strategy.next_timer(), None, "no renewal while leaving");
}

#[test]
fn renewal_of_a_lost_lock_stops_the_handler() {
    let mut driver = new_driver_with(|s| s.renew = true);
    driver.enter_at_once().at(2000).fire_timer();
    assert_eq!(short(&driver.reply(rows(0))), ["stop"]);
    assert_eq!(short(&driver.work_ended(WorkEnd::Stopped)), ["leave at once: lock lost"]);
    driver.left();
    assert_eq!(short(&driver.reply(rows(0))), ["lost: lock lost"]);
}

#[test]
fn lock_lost_at_gate_effect_ends_the_attempt_after_the_gate() {
    let mut driver = new_driver_with(|s| s.renew = true);
    driver.enter_at_once().work_ended(WorkEnd::Done);
    driver.at(2000).fire_timer();
    assert!(driver.reply(rows(0)).is_empty());
    assert_eq!(short(&driver.effect_sent()), ["leave at once: lock lost"]);
}

#[test]
fn unanswered_renewal_is_retried_before_the_deadline() {
    let mut driver = new_driver_with(|s| s.renew = true);
    driver.enter_at_once().at(2000).fire_timer();
    assert_eq!(short(&driver.at(2200).reply(Reply::Unknown)), ["discard"]);
    driver.now = driver.strategy.next_timer().unwrap();
    assert!((2250..2300).contains(&driver.now.0), "{:?}", driver.now);
    assert_eq!(short(&driver.fire_timer()), ["send renew again"]);
    let until = driver.now.plus(2950).0;
    assert_eq!(short(&driver.reply(rows(1))), [format!("extended until {until}")]);
}

#[test]
fn holder_that_cannot_renew_stops_at_its_deadline() {
    let mut driver = new_driver_with(|s| s.renew = true);
    driver.enter_at_once();
    loop {
        driver.now = driver.strategy.next_timer().unwrap();
        match &short(&driver.fire_timer())[..] {
            [stop] if stop == "stop" => break,
            [renew] if renew.starts_with("send renew") => {
                let late = driver.now.plus(200);
                if late >= At(3950) {
                    assert_eq!(short(&driver.at(3950).fire_timer()), ["stop"]);
                    break;
                }
                driver.now = late;
                assert_eq!(short(&driver.reply(Reply::Unknown)), ["discard"]);
            }
            other => panic!("{other:?}"),
        }
    }
    assert_eq!(driver.now, At(3950));
}

#[test]
fn late_renewal_does_not_revive_a_stopped_handler() {
    let mut driver = new_driver_with(|s| s.renew = true);
    driver.enter_at_once().at(2000).fire_timer();
    driver.at(3950).fire_timer();
    assert!(driver.reply(rows(1)).is_empty(), "a handler that was told to stop does not continue");
    driver.work_ended(WorkEnd::Stopped);
    driver.left();
    assert_eq!(short(&driver.reply(rows(1))), ["lost: grant expired"]);
}

#[test]
fn cancel_releases_the_lock_in_every_state() {
    // Cancel while acquiring: the store's answer shows whether there is anything to release.
    for (reply, end) in [
        (granted(1), vec!["send release"]),
        (Reply::Unknown, vec!["discard", "send release"]),
        (rows(0), vec!["skipped: cancelled"]),
        (Reply::NotSent, vec!["skipped: cancelled"]),
    ] {
        let mut driver = new_driver_with(|s| s.acquire_timeout_ms = 1000);
        driver.due();
        assert!(driver.cancel().is_empty());
        assert_eq!(short(&driver.reply(reply)), end);
    }
    // Cancel while waiting for a busy lock.
    let mut driver = new_driver_with(|s| s.acquire_timeout_ms = 1000);
    driver.due();
    driver.reply(rows(0));
    assert_eq!(short(&driver.cancel()), ["skipped: cancelled"]);
    // Cancel just before the critical section. The driver either refuses `Enter`, or has already performed it.
    let mut driver = new_driver();
    driver.due();
    driver.reply(granted(1));
    assert!(driver.cancel().is_empty());
    assert_eq!(short(&driver.feed(Input::EnterRefused { attempt: attempt(1) })), ["send release"]);
    assert_eq!(short(&driver.reply(rows(1))), ["skipped: cancelled"]);
    let mut driver = new_driver();
    driver.due();
    driver.reply(granted(1));
    driver.cancel();
    assert_eq!(short(&driver.entered()), ["stop"]);
    // Cancel while the handler works.
    let mut driver = new_driver();
    driver.enter_at_once();
    assert_eq!(short(&driver.cancel()), ["stop"]);
    assert_eq!(short(&driver.work_ended(WorkEnd::Stopped)), ["leave at once: cancelled"]);
    assert_eq!(short(&driver.left()), ["send release"]);
    assert!(driver.cancel().is_empty(), "nothing cancels a release");
    assert_eq!(short(&driver.reply(rows(1))), ["failed: cancelled"]);
    // Cancel just before the side effect is sent.
    let mut driver = new_driver();
    driver.enter_at_once().work_ended(WorkEnd::Done);
    driver.cancel();
    assert_eq!(short(&driver.feed(Input::EffectRefused { attempt: attempt(1) })), ["leave at once: cancelled"]);
    // Cancel after the effect was sent.
    let mut driver = new_driver();
    driver.enter_at_once().work_ended(WorkEnd::Done);
    driver.effect_sent();
    assert_eq!(short(&driver.cancel()), ["leave at once: cancelled"]);
    driver.left();
    driver.reply(rows(1));
    assert_eq!(short(&driver.answered(EffectAnswer::Accepted)), ["executed: effect accepted"]);
}

#[test]
fn shutdown_stops_the_handler_like_a_cancel() {
    let mut driver = new_driver();
    driver.enter_at_once();
    assert_eq!(short(&driver.feed(Input::Shutdown)), ["stop"]);
    let mut driver = new_driver();
    assert!(driver.feed(Input::Shutdown).is_empty());
}

#[test]
fn unknown_inputs_are_ignored() {
    let mut driver = new_driver();
    assert!(driver.entered().is_empty());
    assert!(driver.fire_timer().is_empty());
    driver.enter_at_once();
    let strange = Input::Reply { command: CommandId(99), sent: At(0), reply: granted(1) };
    assert!(driver.feed(strange).is_empty());
    assert!(driver.feed(Input::Cancel { attempt: attempt(99) }).is_empty());
    assert!(driver.feed(Input::SessionLost { session: Session("lock") }).is_empty(), "a lease outlives its connection");
    assert_eq!(driver.strategy.state(), "working");
    let first = driver.attempts;
    assert_eq!(short(&driver.due()), ["skipped: another attempt is running"]);
    driver.attempts = first;
    assert_eq!(short(&driver.work_ended(WorkEnd::Done)), ["effect until 3950"]);
}
