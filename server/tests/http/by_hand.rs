//! Tests of the lab's sessions: new starts, moves, incidents, and what can be made of them.

use domain::event::{Event, Kind};
use domain::judge::{Judge, Verdict};
use domain::outcome::{Summary, TickOutcome};
use domain::setup::{Gated, Handler, Setup};
use scenario::{Bound, Scenario};
use serde_json::{Value, json};

use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::until_some;

pub struct Run<'a> {
    pub learner: &'a Learner<'a>,
    pub id: String,
}

impl<'a> Run<'a> {
    pub fn start(learner: &'a Learner<'a>, start: Value) -> Run<'a> {
        let answer = learner.post("/api/lab/start", &start);
        assert_eq!(answer.status, 201, "{start}: {}", answer.body);
        let body: Value = serde_json::from_str(&answer.body).unwrap();
        Run { learner, id: body["run"].as_str().unwrap().to_owned() }
    }

    pub fn post(&self, route: &str, body: Value, status: u16) -> Value {
        let answer = self.learner.post(&format!("/api/runs/{}/{route}", self.id), &body);
        assert_eq!(answer.status, status, "{route} {body}: {}", answer.body);
        serde_json::from_str(&answer.body).unwrap()
    }

    pub fn act(&self, action: Value) {
        self.post("actions", action, 202);
    }

    pub fn step(&self, replicas: &str) {
        replicas.chars().for_each(|name| self.act(json!({ "step": name })));
    }

    pub fn log(&self) -> Vec<Event> {
        self.learner.json(&format!("/api/runs/{}/log", self.id))
    }

    pub fn setup(&self) -> Setup {
        let Kind::Began { setup, .. } = self.log().remove(0).kind else { panic!("the log has no beginning") };
        *setup
    }

    pub fn verdict(&self) -> Verdict {
        judged(&self.log())
    }

    /// Waits until B has had the tick, and the tick is over.
    pub fn summary(&self) -> Summary {
        until_some("the tick is over", || {
            let log = self.log();
            let failed = log.iter().find(|event| matches!(event.kind, Kind::StepEnded { problem: Some(_), .. }));
            assert!(failed.is_none(), "{failed:?}");
            let has_woken = log.iter().any(|event| event.kind.attempt().is_some_and(|id| id.replica == "B"));
            let verdict = judged(&log);
            verdict.summary().filter(|_| has_woken && verdict.ticks.iter().all(|tick| tick.is_over))
        })
    }
}

fn judged(log: &[Event]) -> Verdict {
    let mut judge = Judge::default();
    log.iter().for_each(|event| judge.push(event));
    judge.verdict()
}

#[test]
fn a_double_payment_by_hand_can_be_shared_saved_and_undone() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({}));
    run.post("back", json!({}), 409);
    run.step("ABA");
    run.act(json!({ "pass_lease": true }));
    run.step("BBBBAA");
    assert_eq!(run.summary().to_string(), "paid twice (both ran, by a former holder)");

    let test = run.post("regression-test?schedule=settle-invoices", json!({}), 200);
    let test = Scenario::parse(test["text"].as_str().unwrap()).unwrap();
    assert_eq!((test.setup.retry, test.expect.effects_per_slot), (true, Some(Bound::exactly(2))));

    let moves: Value = learner.json(&format!("/api/runs/{}/moves", run.id));
    let (_, query) = moves["address"].as_str().unwrap().split_once('?').unwrap();
    let other = Learner::new(&served);
    assert_eq!(other.press("/lab/moves", query).status, 303);
    assert_eq!(Run { learner: &other, id: other.live_run() }.summary(), run.summary());

    run.post("back", json!({}), 202);
    assert_eq!(run.post("back", json!({}), 202)["left"], 8);
    run.act(json!({ "kill": "A" }));
    assert_eq!(run.summary().to_string(), "paid late (both ran)");
}

#[test]
fn a_lost_payment_is_decided_without_another_move() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({ "set": { "retry": false } }));
    run.step("ABA");
    run.act(json!({ "cut": { "replica": "A", "endpoint": "bank" } }));
    run.step("A");
    run.act(json!({ "kill": "A" }));
    assert_eq!(run.verdict().summary(), None, "the wire may still deliver the payment");
    run.act(json!({ "heal": { "replica": "A", "endpoint": "bank", "drop": true } }));
    assert_eq!(run.summary().outcome, TickOutcome::Never);
    assert_eq!(run.post("back", json!({}), 202)["left"], 6, "waiting for the judge is no move");
}

#[test]
fn an_incident_is_undone_move_by_move_and_leaves_the_set_up_alone() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({ "incident": "long-job" }));
    assert_eq!((run.summary().outcome, run.setup().handler), (TickOutcome::Twice, Handler::Stubborn));
    run.post("back", json!({}), 202);
    run.post("back", json!({}), 202);
    assert_eq!(run.verdict().summary().unwrap().outcome, TickOutcome::Once);
    assert_eq!(Run::start(&learner, json!({})).setup(), Setup { lockstep: true, ..Setup::by_hand() });
}

#[test]
fn starts_build_on_each_other_and_a_refused_one_changes_nothing() {
    let served = Served::start();
    let learner = Learner::new(&served);
    std::thread::scope(|scope| {
        scope.spawn(|| Run::start(&learner, json!({ "set": { "strategy": "none" } })));
        scope.spawn(|| Run::start(&learner, json!({ "replicas": 3 })));
    });
    let run = Run::start(&learner, json!({}));
    let by_hand = run.setup();
    assert_eq!((by_hand.strategy.strategy.as_str(), by_hand.replicas.len()), ("none", 3));
    for wrong in [json!({ "replicas": 0 }), json!({ "set": { "lease_ms": 1 } }), json!({ "incident": "lost-reply" })] {
        assert_eq!(learner.post("/api/lab/start", &wrong).status, 422, "{wrong}");
    }
    run.step("A");
    let on_timers = Run::start(&learner, json!({ "ticks": "on_timers" }));
    assert_eq!(on_timers.setup(), Setup { cron: true, gated: Gated::No, lockstep: false, ..by_hand });

    let untouched = Run::start(&learner, json!({ "ticks": "by_hand" }));
    Run::start(&learner, json!({}));
    let stored = learner.page("/api/runs");
    assert!(stored.contains(&run.id) && !stored.contains(&untouched.id), "{stored}");
}

#[test]
#[ignore = "scripts/test --all"]
fn on_timers_the_tick_of_a_paused_holder_is_retried() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({ "ticks": "on_timers", "set": { "work_ms": 2000, "handler": "stubborn" } }));
    // The first tick can be due before both replicas have started, and then there is nobody to retry it.
    until_some("the first tick is over", || run.verdict().ticks.first().filter(|tick| tick.is_over).map(|_| ()));
    let holder = run.post("pause-holder", json!({ "schedule": "settle-invoices" }), 202)["replica"].take();
    let slot = run.verdict().ticks.pop().unwrap().slot;
    let is_plan = |event: &&Event| matches!(&event.kind, Kind::RetryPlanned { slot: planned, .. } if *planned == slot);
    until_some("a plan to retry", || run.log().iter().find(is_plan).map(|_| ()));
    run.act(json!({ "set": { "cron": false } }));

    run.act(json!({ "pass_lease": true }));
    let until_paid = |wanted: TickOutcome| {
        let outcome = || run.verdict().ticks.into_iter().find(|tick| tick.slot == slot)?.outcome;
        until_some(wanted.title(), || outcome().filter(|outcome| *outcome == wanted))
    };
    until_paid(TickOutcome::Late);
    run.act(json!({ "resume": holder }));
    until_paid(TickOutcome::Twice);
    run.summary();
    let test = run.post("regression-test?schedule=settle-invoices", json!({}), 200);
    let test = Scenario::parse(test["text"].as_str().unwrap()).unwrap();
    assert_eq!(test.expect.effects_per_slot, Some(Bound::exactly(2)));
}

#[test]
#[ignore = "scripts/test --all"]
fn a_failover_ends_the_same_way_after_an_undo() {
    let served = Served::start();
    let learner = Learner::new(&served);
    for strategy in ["redis-set-nx", "pg-lease"] {
        let run = Run::start(&learner, json!({ "set": { "strategy": strategy }, "incident": "store-fails-over" }));
        assert_eq!(run.summary().outcome, TickOutcome::Twice);
        run.post("back", json!({}), 202);
        run.step("B");
        assert_eq!(run.summary().outcome, TickOutcome::Twice);
    }
}

#[test]
fn the_outcome_names_the_crash_and_not_a_pause_that_did_no_harm() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let run = Run::start(&learner, json!({ "set": { "retry": false } }));
    run.step("A");
    run.act(json!({ "pause": "A" }));
    run.act(json!({ "resume": "A" }));
    run.step("B");
    run.act(json!({ "kill": "A" }));
    let sentence = film::Film::of(&run.log()).unwrap().outcome_sentence(&run.verdict().ticks[0]);
    assert_eq!(sentence, "A crashed, and nobody paid the tick afterwards.");
}

#[test]
fn a_replica_starts_behind_a_slow_wire_and_every_move_can_be_saved() {
    let served = Served::start();
    let learner = Learner::new(&served);
    for ticks in ["by_hand", "on_timers"] {
        let run = Run::start(&learner, json!({ "ticks": ticks, "set": { "work_ms": 60_000 } }));
        run.act(json!({ "fire": { "schedule": "settle-invoices" } }));
        run.act(json!({ "kill": "A" }));
        run.act(json!({ "delay": { "replica": "A", "endpoint": "postgres", "ms": 1750 } }));
        run.act(json!({ "start": "A" }));
        run.post("actions", json!({ "resume": "A" }), 409);
        run.act(json!({ "cut": { "replica": "B", "endpoint": "bank" } }));
        run.act(json!({ "heal": { "replica": ["A", "B"], "endpoint": "bank" } }));
        let file = learner.page(&format!("/api/runs/{}/scenario", run.id));
        Scenario::parse(&file).expect(&file);
        assert!(file.contains(r#"heal = { replica = "B", endpoint = "bank" }"#), "{file}");
    }
}

#[test]
fn a_new_start_brings_back_a_replica_that_has_left_and_keeps_one_that_was_added() {
    let served = Served::start();
    let learner = Learner::new(&served);
    Run::start(&learner, json!({})).act(json!({ "remove": "A" }));
    let again = Run::start(&learner, json!({}));
    assert_eq!(again.setup().replicas, ["A", "B"]);
    again.act(json!({ "add": "C" }));
    let three = Run::start(&learner, json!({}));
    assert_eq!(three.setup().replicas, ["A", "B", "C"]);

    three.act(json!({ "remove": "A" }));
    three.act(json!({ "add": "D" }));
    assert_eq!(Run::start(&learner, json!({})).setup().replicas, ["A", "B", "C", "D"]);

    let full = Run::start(&learner, json!({ "replicas": Setup::MAX_LIVE_REPLICAS }));
    let replicas = full.setup().replicas;
    full.act(json!({ "remove": "A" }));
    full.act(json!({ "add": "Z" }));
    assert_eq!(Run::start(&learner, json!({})).setup().replicas, replicas);
}
