//! A lease or a job runs out in real time while the learner thinks. Undo, links and saved files must repeat that.

use app::run::state::RunState;
use domain::event::{Event, Kind, Param, Reply};
use domain::machine::LockState;
use serde_json::{Value, json};

use super::back::Session;
use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::until_some;

impl<'a> Session<'a> {
    pub fn by_hand(lab: &'a Served, set: Value) -> Session<'a> {
        let learner = Learner::new(lab);
        assert_eq!(learner.post("/api/lab/start", &json!({ "set": set })).status, 201);
        Session { run: learner.live_run(), learner }
    }

    pub fn steps(&self, replicas: &str) {
        replicas.chars().for_each(|name| self.act(json!({ "step": name })));
    }

    fn events(&self) -> Vec<Event> {
        self.learner.json(&format!("/api/runs/{}/log", self.run))
    }

    pub fn moves(&self) -> Value {
        self.learner.json(&format!("/api/runs/{}/moves", self.run))
    }

    pub fn payments(&self) -> usize {
        RunState::of(&self.events()).verdict().ticks[0].payments.len()
    }

    fn think_until(&self, has_happened: impl Fn(&Kind) -> bool) {
        until_some("the event", || self.events().iter().any(|event| has_happened(&event.kind)).then_some(()));
    }

    /// Plays the link to the moves for another learner, who can also undo the tick.
    fn shared(&self) -> Session<'a> {
        let moves = self.moves();
        let learner = Learner::new(self.learner.lab);
        let (path, query) = moves["address"].as_str().unwrap().split_once('?').unwrap();
        assert_eq!(learner.press(path, query).status, 303);
        let theirs = Session { run: learner.live_run(), learner };
        until_some("all moves", || (theirs.moves()["moves"].as_u64() > moves["moves"].as_u64()).then_some(()));
        theirs
    }
}

/// A is paused before it pays, its lease runs out, and B takes the lock.
fn after_takeover(lab: &Served) -> Session<'_> {
    let run = Session::by_hand(lab, json!({ "lease_ms": 12_000 }));
    run.steps("AA");
    run.act(json!({ "pause": "A" }));
    run.think_until(|kind| matches!(kind, Kind::StoreSays { state: LockState::Expired, .. }));
    run.steps("B");
    run
}

fn pay_twice(run: &Session) {
    run.steps("BB");
    run.act(json!({ "resume": "A" }));
    run.steps("A");
    assert_eq!(run.payments(), 2);
}

#[test]
fn link_repeats_the_expiry() {
    let lab = Served::start();
    let run = after_takeover(&lab);
    pay_twice(&run);
    assert_eq!(run.shared().payments(), 2);
}

#[test]
fn file_that_is_saved_after_an_undo_has_the_expiry() {
    let lab = Served::start();
    let run = after_takeover(&lab);
    run.back();
    run.steps("B");
    pay_twice(&run);
    let test = run.learner.post(&format!("/api/runs/{}/regression-test?schedule=settle-invoices", run.run), &json!({}));
    assert!(test.status == 200 && test.body.contains("elapse = "), "{}", test.body);
}

#[test]
fn second_undo_keeps_the_expiry_and_the_next_takes_it_back() {
    let lab = Served::start();
    let run = after_takeover(&lab);
    run.back();
    run.steps("B");
    assert_eq!(run.back().0["left"], 3);
    assert!(run.moves()["address"].as_str().unwrap().contains("elapse"));
    assert_eq!(run.back().0["taken_back"], "pause = \"A\"");
    assert!(!run.moves()["address"].as_str().unwrap().contains("elapse"));
}

#[test]
fn link_repeats_the_end_of_a_job_even_while_a_store_is_down() {
    let lab = Served::start();
    for fault in [json!({ "pause": "B" }), json!({ "node": { "pause": "redis-1" } })] {
        let run = Session::by_hand(&lab, json!({ "strategy": "redis-set-nx", "work_ms": 4000 }));
        run.steps("A");
        run.act(fault);
        run.steps("A");
        run.think_until(|kind| matches!(kind, Kind::GateReached { gate: domain::ids::Gate::Effect, .. }));
        run.steps("A");
        assert_eq!([run.payments(), run.shared().payments()], [1, 1]);
    }
}

#[test]
#[ignore = "needs etcd and ZooKeeper: scripts/test --full runs it"]
fn skipped_time_ends_the_session_of_a_replica_that_has_no_lock_yet_with_all_stores() {
    let lab = Served::start();
    for (strategy, answer) in [("etcd-lease", "no lease"), ("zookeeper", "expired")] {
        let run = Session::by_hand(&lab, json!({ "strategy": strategy }));
        run.act(json!({ "elapse": { "ms": 600_000 } }));
        run.steps("A");
        let refusal = Reply::Rows { affected: 0, row: vec![Param::Text(answer.to_owned())] };
        let is_refusal = |event: &Event| matches!(&event.kind, Kind::Answered { reply, .. } if *reply == refusal);
        assert!(run.events().iter().any(is_refusal), "{strategy}");
    }
}
