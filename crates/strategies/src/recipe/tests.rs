use domain::ids::SinkName;

use crate::k8s_lease::K8sLease;
use crate::pg_skip_locked::PgSkipLocked;
use crate::redis_queue::RedisQueue;
use crate::testing::*;

type Store<S> = <<S as Strategy>::Op as Op>::Store;

/// Answers the strategy's commands from the simulated store until the strategy stops sending. Returns its last outputs.
fn serve<S: Strategy>(driver: &mut FakeDriver<S>, store: &mut Store<S>) -> Vec<String> {
    let mut out = Vec::new();
    while driver.strategy.awaits_reply() {
        out = driver.reply(driver.sent.last().unwrap().2.apply(store, driver.now));
    }
    short(&out)
}

/// Runs an attempt until it has left its critical section.
fn work<S: Strategy>(driver: &mut FakeDriver<S>, store: &mut Store<S>, answer: EffectAnswer) -> Vec<String> {
    driver.due();
    serve(driver, store);
    driver.entered();
    driver.work_ended(WorkEnd::Done);
    driver.effect_sent();
    driver.answered(answer);
    short(&driver.left())
}

#[test]
fn queue_keeps_a_slot_until_the_sink_has_its_effect() {
    for (answer, command) in [
        (EffectAnswer::Accepted, "send complete"),
        (EffectAnswer::Rejected(Guard::UniqueSlot), "send complete"),
        (EffectAnswer::Rejected(Guard::CurrentEpoch), "send release"),
        (EffectAnswer::Unknown, "send release"),
    ] {
        assert_eq!(
            work(&mut FakeDriver::<RedisQueue>::new(&setup(), None), &mut Default::default(), answer),
            [command]
        );
    }
}

#[test]
fn effect_in_a_transaction_fails_without_its_commit() {
    for (reply, end) in [(Reply::Unknown, "failed: commit unanswered"), (Reply::NotSent, "failed: not committed")] {
        let mut driver = FakeDriver::<PgSkipLocked>::new(&Setup { sink: SinkName::Ledger, ..setup() }, None);
        work(&mut driver, &mut Default::default(), EffectAnswer::Accepted);
        assert_eq!(short(&driver.reply(reply)), ["discard", end]);
    }
}

#[test]
fn candidate_counts_the_lease_from_its_own_first_look() {
    let mut store = Default::default();
    work(&mut FakeDriver::<K8sLease>::new(&setup(), None), &mut store, EffectAnswer::Accepted);
    let mut candidate = FakeDriver::<K8sLease>::new(&setup(), None);
    for (now, result) in
        [(50_000, "skipped: not the leader"), (52_999, "skipped: not the leader"), (53_000, "enter until 54950")]
    {
        candidate.at(now).due_with(Token("other".to_owned()), 0);
        assert_eq!(serve(&mut candidate, &mut store), [result]);
    }
}

#[test]
fn slot_waits_for_a_renewal_between_slots_and_survives_its_lost_reply() {
    let (mut leader, mut store) = (FakeDriver::<K8sLease>::new(&setup(), None), Default::default());
    work(&mut leader, &mut store, EffectAnswer::Accepted);
    assert_eq!(short(&leader.fire_next_timer()), ["send renew"]);
    assert_eq!(leader.at(2000).due(), []);
    leader.sent.last().unwrap().2.apply(&mut store, leader.now);
    assert_eq!(short(&leader.reply(Reply::Unknown)), ["discard", "send look"]);
    assert_eq!(serve(&mut leader, &mut store), ["enter until 3950"]);
}
