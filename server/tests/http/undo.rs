//! Tests of step-by-step runs: undoing the learner's last action, and replaying the actions encoded in a URL.

use std::time::{Duration, Instant};

use app::run::state::RunProjection;
use domain::event::Event;
use serde_json::{Value, json};

use crate::common::learner::{Learner, form};
use crate::common::served::Served;
use crate::common::{until, until_some};

/// A learner's live session.
pub struct Session<'a> {
    pub learner: Learner<'a>,
    pub run: String,
}

impl<'a> Session<'a> {
    /// Opens a session in which no tick has fired, and three replicas advance one gate at a time. Its first move is `set`.
    pub fn stepped(lab: &'a Served, set: &str) -> Session<'a> {
        let learner = Learner::new(lab);
        let setup =
            "strategy = 'none'\nreplicas = ['A', 'B', 'C']\ngated = true\nlease_ms = 600000\nstore_timeout_ms = 3000";
        let begun = learner.press("/lab/moves", &form(&[("setup", setup), ("do", &format!("set = {{ {set} }}"))]));
        assert_eq!(begun.status, 303, "{}", begun.body);

        let session = Session { run: learner.live_run(), learner };
        until_some("the first move", || (session.moves()["moves"] == 1).then_some(()));
        session
    }

    pub fn act(&self, action: Value) {
        let done = self.learner.post(&format!("/api/runs/{}/actions", self.run), &action);
        assert_eq!(done.status, 202, "{action}: {}", done.body);
    }

    pub fn step(&self, name: &str) {
        self.act(json!({ "advance": { "replica": name } }));
    }

    pub fn moves(&self) -> Value {
        self.learner.json(&format!("/api/runs/{}/moves", self.run))
    }

    pub async fn is_at(&self, name: &str, gate: &str) {
        until(&format!("{name} is at gate {gate}"), || is_at_gate(&self.learner, &self.run, name, gate)).await;
    }

    /// Undoes the learner's last action. Returns the response and the request's duration.
    pub fn back(&self) -> (Value, Duration) {
        let began = Instant::now();
        let back = self.learner.post(&format!("/api/runs/{}/back", self.run), &json!({}));
        assert_eq!(back.status, 202, "{}", back.body);
        (serde_json::from_str(&back.body).unwrap(), began.elapsed())
    }
}

const FIRE: &str = "settle-invoices";

pub fn is_at_gate(learner: &Learner, run: &str, replica: &str, gate: &str) -> bool {
    let log: Vec<Event> = learner.json(&format!("/api/runs/{run}/log"));
    let run = RunProjection::of(&log);
    let attempt = run.replicas.get(replica).and_then(|replica| replica.attempts.get(FIRE));
    attempt.and_then(|attempt| attempt.gate.as_ref()).is_some_and(|at| at.to_string() == gate)
}

#[tokio::test]
async fn last_step_can_be_undone_and_replaced() {
    let lab = Served::start();
    let run = Session::stepped(&lab, "strategy = 'redis-set-nx'");
    run.act(json!({ "fire": { "schedule": FIRE, "to": ["A", "B"] } }));
    run.is_at("A", "send:acquire").await;
    run.step("A");
    run.is_at("A", "enter").await;
    run.is_at("B", "send:acquire").await;
    run.step("B");
    run.is_at("B", "done").await;
    // Undo B's step and then A's. Then let B go first.
    let (said, _) = run.back();
    assert_eq!((&said["taken_back"], &said["left"]), (&json!("B"), &json!(3)));
    run.is_at("A", "enter").await;
    run.is_at("B", "send:acquire").await;
    assert_eq!((&run.moves()["taken_back"], &run.moves()["moves"]), (&json!("B"), &json!(3)));
    run.back();
    run.is_at("A", "send:acquire").await;
    run.step("B");
    run.is_at("B", "enter").await;
    run.step("A");
    run.is_at("A", "done").await;

    // Undo all remaining actions, including changes of the set-up. After that, a further undo must be refused.
    for left in (0..4).rev() {
        let (said, _) = run.back();
        assert_eq!(said["left"], left);
    }
    let log = run.learner.page(&format!("/api/runs/{}/log", run.run));
    let log: Vec<Value> = serde_json::from_str(&log).unwrap();
    let set: Vec<&Value> = log.iter().filter(|event| event["setup"].is_object()).collect();
    assert_eq!(set.last().unwrap()["setup"]["strategy"], "none", "the strategy is the one of the beginning");
    let nothing = run.learner.post(&format!("/api/runs/{}/back", run.run), &json!({}));
    assert_eq!(nothing.status, 409, "{}", nothing.body);
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn undoing_replays_thirty_steps_without_waiting_for_the_work() {
    let lab = Served::start();
    let run = Session::stepped(&lab, "strategy = 'pg-lease', work_ms = 1200");
    for _ in 0..5 {
        run.act(json!({ "fire": { "schedule": FIRE, "to": ["A"] } }));
        run.is_at("A", "send:acquire").await;
        run.step("A");
        run.is_at("A", "enter").await;
        run.step("A");
        // A reaches the gate `effect` only after its job has run for 1.2 s.
        run.is_at("A", "effect").await;
        for gate in ["leave", "send:release", "done"] {
            run.step("A");
            run.is_at("A", gate).await;
        }
    }
    let (said, took) = run.back();
    assert_eq!(said["left"], 30);
    run.is_at("A", "send:release").await;
    // Waiting for the five jobs would make every undo take 6 s. A busy machine may delay one, so try two more.
    let is_quick = |took| took < Duration::from_secs(6);
    assert!(is_quick(took) || (0..2).any(|_| is_quick(run.back().1)), "undoing one step took {took:?}: {said}");
}

#[tokio::test]
async fn moves_can_be_played_by_another_learner_from_their_address() {
    let lab = Served::start();
    let run = Session::stepped(&lab, "strategy = 'redis-set-nx'");
    run.act(json!({ "fire": { "schedule": FIRE, "to": ["A", "B"] } }));
    run.step("A");
    run.is_at("A", "enter").await;
    run.step("B");
    let address = run.moves()["address"].as_str().unwrap().to_owned();
    assert!(address.starts_with("/lab/moves?setup="), "{address}");

    let other = Learner::new(&lab);
    let page = other.page(&address);
    assert!(page.contains("step A") && page.contains("redis-set-nx"), "{page}");
    let query = address.split_once('?').unwrap().1;
    let played = other.press("/lab/moves", query);
    assert_eq!((played.status, played.header("location")), (303, Some("/lab")), "{}", played.body);
    let theirs = Session { run: other.live_run(), learner: other };
    theirs.is_at("A", "enter").await;
    until("all moves are played", || theirs.moves()["moves"] == 4).await;
    // A request to replay invalid actions must leave the learner's current run open.
    let wrong = theirs.learner.press("/lab/moves", "setup=&do=Z");
    assert_eq!(wrong.status, 422, "{}", wrong.body);
    assert_eq!(theirs.learner.live_run(), theirs.run);
}

#[tokio::test]
async fn a_link_to_the_moves_is_offered_only_as_long_as_it_opens() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let moves = ["set = { work_ms = 200 }"; 200].join("; ");
    assert_eq!(learner.press("/lab/moves", &form(&[("do", &moves)])).status, 303);
    let run = Session { run: learner.live_run(), learner };
    until("all moves are played", || run.moves()["moves"] == 200).await;
    assert_eq!(run.moves()["can_replay"], true);
    assert_eq!(lab.get(run.moves()["address"].as_str().unwrap()).status, 200);

    run.act(json!({ "set": { "work_ms": 201 } }));
    assert_eq!(run.moves()["can_replay"], false);
    assert_eq!(lab.get(run.moves()["address"].as_str().unwrap()).status, 422);
}
