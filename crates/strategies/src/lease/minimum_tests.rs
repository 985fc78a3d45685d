//! Tests of `lock_at_least_ms`. Attempts start at 1000 ms, with a lease of 3000 ms and a minimum of 2000 ms.

use domain::event::CommandName;

use crate::pg_lease::PgLease;
use crate::redis_set_nx::RedisSetNx;
use crate::redlock::Redlock;
use crate::testing::*;

type Store<S> = <<S as Strategy>::Op as Op>::Store;

fn new_driver<S: Strategy>(variant: Option<&'static str>) -> FakeDriver<S> {
    FakeDriver::new(&Setup { lock_at_least_ms: 2000, ..setup() }, variant)
}

/// Answers the commands from the `first` one on, with the replies of the modelled store.
fn serve<S: Strategy>(driver: &mut FakeDriver<S>, store: &mut Store<S>, first: usize) {
    let mut next = first;
    while let Some((command, sent, op)) = driver.sent.get(next).cloned() {
        let reply = op.apply(store, driver.now);
        driver.feed(Input::Reply { command, sent, reply });
        next += 1;
    }
}

/// Runs a job that ends at `end`, and returns the store after the release.
fn after_job<S: Strategy>(variant: Option<&'static str>, end: u64) -> Store<S> {
    let mut driver = new_driver::<S>(variant);
    let mut store = Store::<S>::default();
    driver.due();
    serve(&mut driver, &mut store, 0);
    let answered = driver.sent.len();
    driver.entered();
    driver.at(end).work_ended(WorkEnd::Done);
    driver.effect_sent();
    driver.answered(EffectAnswer::Accepted);
    driver.left();
    assert_eq!(driver.last_command().name, CommandName::Release);
    serve(&mut driver, &mut store, answered);
    assert_eq!(driver.strategy.state(), "idle", "the replica does not wait for the minimum");
    store
}

fn is_granted<S: Strategy>(store: &Store<S>, at: u64) -> bool {
    let mut driver = new_driver::<S>(None);
    driver.at(at).due_with(Token("another".to_owned()), 0);
    serve(&mut driver, &mut store.clone(), 0);
    driver.strategy.state() == "entering"
}

fn keeps_for_the_minimum<S: Strategy>(variant: Option<&'static str>) {
    let short = after_job::<S>(variant, 1200);
    assert_eq!([2999, 3000].map(|at| is_granted::<S>(&short, at)), [false, true], "{variant:?}");
    assert!(is_granted::<S>(&after_job::<S>(variant, 3500), 3500), "a longer job releases at once");
}

#[test]
fn a_short_job_keeps_the_lock_until_the_minimum_is_over() {
    keeps_for_the_minimum::<PgLease>(None);
    keeps_for_the_minimum::<PgLease>(Some("no-owner-check"));
    keeps_for_the_minimum::<RedisSetNx>(None);
    keeps_for_the_minimum::<RedisSetNx>(Some("plain-del"));
    keeps_for_the_minimum::<Redlock>(None);
}

#[test]
fn a_repeated_release_keeps_only_what_is_left_of_the_minimum() {
    let mut driver = new_driver::<PgLease>(None);
    driver.enter_at_once().work_ended(WorkEnd::Failed);
    driver.left();
    assert_eq!(driver.last_command().params.last(), Some(&Param::Int(2000)));
    driver.reply(Reply::Unknown);
    driver.at(2500).fire_timer();
    assert_eq!(driver.last_command().params.last(), Some(&Param::Int(500)));
}

#[test]
fn a_lock_under_which_no_job_started_is_released_at_once() {
    let mut driver = new_driver::<PgLease>(None);
    driver.due();
    driver.reply(granted(1));
    driver.cancel();
    driver.feed(Input::EnterRefused { attempt: attempt(1) });
    assert_eq!(driver.last_command().text, domain::strategy::pg_lease::sql::RELEASE);
}
