//! Tests how `redlock` acquires and holds a lock on a quorum of five nodes.

use super::Redlock;
use crate::redis_keys::KeyLockModel;
use crate::testing::*;

fn new_driver(variant: Option<&'static str>) -> FakeDriver<Redlock> {
    new_driver_with(variant, |_| {})
}

fn new_driver_with(variant: Option<&'static str>, change: impl FnOnce(&mut Setup)) -> FakeDriver<Redlock> {
    let mut setup = Setup { strategy: "redlock".into(), ..Setup::default() };
    change(&mut setup);
    FakeDriver::new(&setup, variant)
}

impl FakeDriver<Redlock> {
    /// Replies to the latest command sent to each node, starting with the last node.
    fn answer_all(&mut self, replies: [Reply; 5]) -> Vec<Output<<Redlock as Strategy>::Op>> {
        self.answer_in_order([4, 3, 2, 1, 0], replies)
    }

    fn answer_in_order(&mut self, order: [usize; 5], replies: [Reply; 5]) -> Vec<Output<<Redlock as Strategy>::Op>> {
        let asked = self.sent[self.sent.len() - 5..].to_vec();
        let mut out = Vec::new();
        for at in order {
            let (command, sent, _) = asked[at].clone();
            let reply = replies[at].clone();
            let outputs = self.feed(Input::Reply { command, sent, reply });
            out.extend(outputs);
        }
        out
    }
}

/// Returns the nodes that granted the lock. The last output must be `Enter`.
fn granting_nodes<O: Op>(out: &[Output<O>]) -> Vec<String> {
    match out.last() {
        Some(Output::Enter { nodes, .. }) => nodes.iter().map(Endpoint::to_string).collect(),
        _ => panic!("{:?}", short(out)),
    }
}

#[test]
fn all_nodes_are_asked_at_once_and_drift_and_margin_are_subtracted() {
    let mut driver = new_driver(None);
    assert_eq!(short(&driver.due()), ["send acquire"; 5]);
    driver.at(1080);
    // The deadline 3918 is the send time (1000) + lease (3000) - clock drift (30 + 2) - safety margin (50).
    assert_eq!(short(&driver.answer_all([ok(), ok(), ok(), ok(), ok()])), ["enter until 3918"]);
}

#[test]
fn order_of_answers_does_not_change_the_grant() {
    let mut orders = Vec::new();
    for n in 0..3125_usize {
        let order = [n % 5, n / 5 % 5, n / 25 % 5, n / 125 % 5, n / 625];
        if (0..5).all(|node| order.contains(&node)) {
            orders.push(order);
        }
    }
    assert_eq!(orders.len(), 120);
    for order in orders {
        let mut driver = new_driver(None);
        driver.due();
        let out = driver.answer_in_order(order, [ok(), nil(), ok(), Reply::Unknown, ok()]);
        assert_eq!(granting_nodes(&out), ["redis-1", "redis-3", "redis-5"]);
    }
}

#[test]
fn failed_quorum_is_released_on_all_nodes() {
    let mut driver = new_driver(None);
    driver.due();
    let out = short(&driver.answer_all([ok(), ok(), nil(), Reply::Unknown, nil()]));
    assert_eq!(out[0], "discard");
    assert_eq!(out[1..], ["send release"; 5]);
    assert_eq!(short(&driver.answer_all([count(1), count(1), count(0), count(0), count(0)])), ["skipped: no quorum"]);
}

#[test]
fn lock_that_no_node_granted_is_not_released() {
    let mut driver = new_driver(None);
    driver.due();
    assert_eq!(short(&driver.answer_all([nil(), nil(), nil(), nil(), nil()])), ["skipped: no quorum"]);
    let mut driver = new_driver(None);
    driver.due();
    assert_eq!(short(&driver.answer_all([const { Reply::NotSent }; 5])), ["skipped: not sent"]);
}

#[test]
fn each_try_has_a_new_token() {
    let mut driver = new_driver_with(None, |setup| setup.acquire_timeout_ms = 500);
    driver.due();
    let mut tokens = vec![driver.last_command().params[1].clone()];
    let end = loop {
        driver.answer_all([ok(), ok(), nil(), nil(), nil()]);
        let end = short(&driver.answer_all([count(1), count(1), count(0), count(0), count(0)]));
        if !end.is_empty() {
            break end;
        }
        assert_eq!(short(&driver.fire_next_timer()), ["send acquire again"; 5]);
        tokens.push(driver.last_command().params[1].clone());
    };
    assert_eq!(end, ["skipped: no quorum"]);
    assert!(driver.now.0 <= 1500 && tokens.len() > 3, "{} tries until {:?}", tokens.len(), driver.now);
    assert!(tokens.windows(2).all(|two| two[0] != two[1]));
}

#[test]
fn one_dead_node_stops_neither_grant_nor_release() {
    let mut driver = new_driver(None);
    driver.due();
    let out = driver.answer_all([ok(), Reply::NotSent, ok(), ok(), ok()]);
    assert_eq!(granting_nodes(&out).len(), 4);
    driver.entered();
    driver.work_ended(WorkEnd::Failed);
    assert_eq!(short(&driver.left()), ["send release"; 5]);
    assert!(driver.answer_all([count(1), Reply::NotSent, count(1), count(1), count(1)]).is_empty());
    for _ in 0..2 {
        assert_eq!(short(&driver.fire_next_timer()), ["send release again"]);
        if driver.strategy.state() == "releasing" {
            let end = short(&driver.reply(Reply::NotSent));
            if !end.is_empty() {
                assert_eq!(end, ["failed: handler failed"]);
                assert!(driver.now < At(4000), "the lock is free: nobody waits for a dead node");
                return;
            }
        }
    }
    panic!("no end");
}

#[test]
fn all_nodes_needed_fails_with_one_dead_node() {
    let mut driver = new_driver(Some("all-nodes-needed"));
    driver.due();
    let out = short(&driver.answer_all([ok(), Reply::NotSent, ok(), ok(), ok()]));
    assert_eq!(out, ["send release"; 5]);
}

#[test]
fn late_quorum_is_released_unless_elapsed_time_is_unchecked() {
    for (variant, enters) in [(None, false), (Some("elapsed-unchecked"), true)] {
        let mut driver = new_driver(variant);
        driver.due();
        driver.at(4100);
        let out = short(&driver.answer_all([ok(), ok(), ok(), ok(), ok()]));
        assert_eq!(out[0].starts_with("enter"), enters, "{out:?}");
    }
}

#[test]
fn leaks_on_failure_keeps_its_keys() {
    let mut driver = new_driver(Some("leaks-on-failure"));
    driver.due();
    assert_eq!(short(&driver.answer_all([ok(), ok(), nil(), nil(), nil()])), ["skipped: no quorum"]);
}

#[test]
fn renewal_needs_a_quorum() {
    let renewing = || {
        let mut driver = new_driver_with(None, |setup| setup.renew = true);
        driver.due();
        driver.answer_all([ok(), ok(), ok(), ok(), ok()]);
        driver.entered();
        assert_eq!(short(&driver.at(2000).fire_timer()), ["send renew"; 5]);
        driver
    };
    let mut driver = renewing();
    assert_eq!(
        short(&driver.answer_all([count(1), count(1), count(1), Reply::Unknown, count(0)])),
        ["discard", "extended until 4918"]
    );
    let mut driver = renewing();
    assert_eq!(short(&driver.answer_all([count(1), count(1), count(0), count(0), count(0)])), ["stop"]);
    let mut driver = renewing();
    assert_eq!(driver.answer_all([count(1), count(1), count(0), Reply::NotSent, Reply::NotSent]).len(), 0);
    assert!(driver.strategy.next_timer() < Some(At(2200)), "tried again soon");
}

#[test]
fn duplicate_timers_and_unknown_replies_are_ignored() {
    let mut driver = new_driver_with(None, |setup| setup.renew = true);
    driver.due();
    driver.answer_all([ok(), ok(), ok(), ok(), ok()]);
    driver.entered();
    driver.at(2000).fire_timer();
    assert!(driver.fire_timer().is_empty(), "a renewal is under way");
    let before = driver.strategy.clone();
    assert!(driver.feed(Input::Reply { command: CommandId(999), sent: At(0), reply: ok() }).is_empty());
    let (command, sent, _) = driver.sent[0].clone();
    assert!(driver.feed(Input::Reply { command, sent, reply: ok() }).is_empty(), "answered before");
    assert_eq!(driver.strategy, before);
}

#[test]
fn cancel_while_acquiring_releases_the_granted_keys() {
    let mut driver = new_driver(None);
    driver.due();
    driver.cancel();
    assert_eq!(short(&driver.answer_all([ok(), ok(), ok(), nil(), nil()])), ["send release"; 5]);
    assert_eq!(short(&driver.answer_all([count(1), count(1), count(1), count(0), count(0)])), ["skipped: cancelled"]);
}

#[test]
fn model_keeps_the_nodes_apart() {
    let mut driver = new_driver(None);
    driver.due();
    let mut store = KeyLockModel::default();
    for (_, _, op) in &driver.sent {
        assert_eq!(op.apply(&mut store, At(0)), ok());
    }
    assert_eq!(store.keys.len(), 5);
}

#[test]
fn only_delayed_restart_delays_the_restart_of_a_node() {
    let setup = |strategy: &str| Setup { strategy: strategy.into(), ..Setup::default() };
    assert_eq!(domain::setup::restart_delay_ms(&setup("redlock/delayed-restart")), 3050);
    assert_eq!(domain::setup::restart_delay_ms(&setup("redlock")), 0);
}
