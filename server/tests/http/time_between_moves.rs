//! A lease or a job runs out in real time while the learner thinks. Undo, links and saved files must repeat that.

use std::thread::sleep;
use std::time::Duration;

use app::run::state::RunProjection;
use domain::event::{Event, Kind, Param, Reply};
use domain::machine::LockState;
use film::{Film, FrameChange};
use serde_json::{Value, json};

use super::undo::Session;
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

    pub fn events(&self) -> Vec<Event> {
        self.learner.json(&format!("/api/runs/{}/log", self.run))
    }

    pub fn payments(&self) -> usize {
        RunProjection::of(&self.events()).verdict().ticks[0].payments.len()
    }

    /// What the store has last said.
    fn lock(&self) -> LockState {
        let state = |event: &Event| if let Kind::StoreSays { state, .. } = event.kind { Some(state) } else { None };
        self.events().iter().rev().find_map(state).unwrap()
    }

    fn payers(&self) -> String {
        let film = Film::of(&self.events()).unwrap();
        film.frames.last().unwrap().bank.payments.iter().map(|payment| payment.replica.as_str()).collect()
    }

    fn changes(&self) -> Vec<FrameChange> {
        Film::of(&self.events()).unwrap().frames.into_iter().map(|frame| frame.change).collect()
    }

    fn pass(&self, seconds: u64) {
        self.act(json!({ "pass_time": { "ms": seconds * 1000 } }));
    }

    /// Checks who has paid: in the lab, in its link, and after an Undo.
    #[track_caller]
    fn always_paid_by(&self, payers: &str) {
        assert_eq!(self.payers(), payers, "in the lab");
        assert_eq!(self.shared().payers(), payers, "in the link");
        self.act(json!({ "pause": "B" }));
        self.back();
        assert_eq!(self.payers(), payers, "after Undo");
    }

    pub fn think_until(&self, has_happened: impl Fn(&Kind) -> bool) {
        until_some("the event", || self.events().iter().any(|event| has_happened(&event.kind)).then_some(()));
    }

    /// Plays the link to the moves for another learner, who can also undo the tick.
    pub fn shared(&self) -> Session<'a> {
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
fn a_partly_used_lease_stays_used() {
    let lab = Served::start();
    let run = Session::by_hand(&lab, json!({ "lease_ms": 60_000, "work_ms": 50_000 }));
    run.steps("A");
    sleep(Duration::from_secs(11));
    run.steps("AAAAABBBB");
    run.always_paid_by("B");
}

#[test]
fn a_renewed_lease_survives_and_the_job_goes_on() {
    let lab = Served::start();
    let run = Session::by_hand(&lab, json!({ "lease_ms": 9000, "work_ms": 300_000, "renew": true }));
    run.steps("AA");
    sleep(Duration::from_secs(11));
    run.steps("B");
    assert_eq!(run.lock(), LockState::Held);
    run.steps("AAA");
    run.always_paid_by("A");
}

#[test]
fn none_of_fifty_renewals_is_skipped() {
    let lab = Served::start();
    let run = Session::by_hand(&lab, json!({ "renew": true }));
    run.steps("AA");
    run.pass(50 * 200 + 50);
    assert_eq!(run.events().iter().filter(|event| matches!(event.kind, Kind::Extended { .. })).count(), 50);
    assert_eq!(run.lock(), LockState::Held);
}

#[test]
fn undo_adds_no_frames_for_the_time_between_moves() {
    let lab = Served::start();
    for strategy in ["pg-lease", "pg-claim", "redlock"] {
        let run = Session::by_hand(&lab, json!({ "strategy": strategy }));
        for name in ["A", "B", "A"] {
            run.steps(name);
            sleep(Duration::from_secs(1));
        }
        let before = run.changes();
        run.steps("AA");
        let back = |count| run.learner.post(&format!("/api/runs/{}/back?count={count}", run.run), &json!({}));
        assert_eq!([back(0).status, back(6).status, back(2).status], [409, 409, 202]);
        assert_eq!(run.changes(), before, "{strategy}");
        assert_eq!(run.events().iter().filter(|event| matches!(event.kind, Kind::Undone { .. })).count(), 1);
    }
}

#[test]
fn link_ends_with_what_ran_out_after_the_last_move() {
    let lab = Served::start();
    let run = Session::by_hand(&lab, json!({ "lease_ms": 3000 }));
    run.steps("A");
    run.think_until(|kind| matches!(kind, Kind::StoreSays { state: LockState::Expired, .. }));
    assert!(run.moves()["address"].as_str().unwrap().ends_with("+ms"));
}

#[test]
fn a_store_gets_the_time_that_it_missed_and_share_and_undo_warn() {
    let lab = Served::start();
    let run = Session::by_hand(&lab, json!({}));
    run.steps("A");
    run.pass(300);
    assert!(run.moves()["warning"].is_null());
    run.act(json!({ "postgres": "pause" }));
    run.pass(301);
    run.act(json!({ "postgres": "resume" }));
    run.steps("BBB");
    run.always_paid_by("B");
    for answer in [run.moves(), run.back().0] {
        assert!(answer["warning"].as_str().unwrap().contains("store was down"), "{answer}");
    }
}

/// The store lets a silent holder keep its lock for so long. Most of that time is repeated, and the rest is real.
fn time_adds_up_on_the_stores_own_clock(lab: &Served, strategy: &str, seconds: u64) {
    let run = Session::by_hand(lab, json!({ "strategy": strategy }));
    run.act(json!({ "step": { "replica": "A", "until": "effect" } }));
    run.act(json!({ "pause": "A" }));
    run.pass(seconds / 2);
    assert_eq!(run.lock(), LockState::Held, "{strategy}");
    run.pass(seconds / 2 - 5);
    until_some(strategy, || (run.lock() != LockState::Held).then_some(()));
    run.pass(60);
    run.act(json!({ "kill": "A" }));
    run.back();
    assert_ne!(run.lock(), LockState::Held, "{strategy}");
}

#[test]
fn repeated_time_counts_towards_the_idle_timeouts_of_postgres() {
    let lab = Served::start();
    for strategy in ["pg-row-lock", "pg-advisory", "pg-skip-locked"] {
        time_adds_up_on_the_stores_own_clock(&lab, strategy, 1800);
    }
}

#[test]
#[ignore = "needs etcd and ZooKeeper: scripts/test --full runs it"]
fn repeated_time_counts_towards_leases_and_sessions_with_all_stores() {
    let lab = Served::start();
    for strategy in ["etcd-lease", "zookeeper", "k8s-lease"] {
        time_adds_up_on_the_stores_own_clock(&lab, strategy, 600);
    }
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
    assert!(test.status == 200 && test.body.contains("pass_time = "), "{}", test.body);
}

#[test]
fn second_undo_keeps_the_expiry_and_the_next_takes_it_back() {
    let lab = Served::start();
    let run = after_takeover(&lab);
    run.back();
    run.steps("B");
    assert_eq!(run.back().0["left"], 3);
    assert_eq!(run.lock(), LockState::Expired);
    assert_eq!(run.back().0["taken_back"], "pause = \"A\"");
    assert_eq!(run.lock(), LockState::Held);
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
