//! Tests that inject faults into a live session, and save the resulting incident as a regression test.

use std::process::Command;

use scenario::{Bound, Scenario};
use serde_json::{Value, json};

use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::{aegis, until};

const SCHEDULE: &str = "settle-invoices";
const REGRESSION_TEST: &str = "regression-test?schedule=settle-invoices";

struct LiveLab<'a> {
    learner: Learner<'a>,
    api: String,
}

impl LiveLab<'_> {
    /// Opens a live session without cron timers. The job duration, lease and store timeout are long enough for a busy
    /// machine.
    async fn open<'a>(served: &'a Served, handler: &str) -> LiveLab<'a> {
        let learner = Learner::new(served);
        let lab = LiveLab { api: format!("/api/runs/{}", learner.live_run()), learner };
        lab.act(json!({ "set": { "cron": false } }));
        lab.until_running(0).await;
        lab.act(json!({ "set": { "strategy": "pg-lease", "handler": handler } }));
        lab.act(json!({ "set": { "work_ms": 2000, "lease_ms": 60_000, "store_timeout_ms": 10_000 } }));
        lab
    }

    fn post(&self, route: &str, body: Value, status: u16) -> Value {
        let answer = self.learner.post(&format!("{}/{route}", self.api), &body);
        assert_eq!(answer.status, status, "{route} {body}: {}", answer.body);
        serde_json::from_str(&answer.body).unwrap()
    }

    fn act(&self, action: Value) {
        self.post("actions", action, 202);
    }

    fn pause_holder(&self, seconds: u64) -> Value {
        self.post("pause-holder", json!({ "schedule": SCHEDULE, "seconds": seconds }), 202)["replica"].take()
    }

    /// Waits until exactly `count` attempts are unfinished, counted over all slots fired so far.
    async fn until_running(&self, count: usize) {
        until("the attempts have finished", || {
            let events: Vec<Value> = serde_json::from_str(&self.learner.page(&format!("{}/log", self.api))).unwrap();
            let of = |kind: &'static str| events.iter().filter(move |event| event["kind"] == kind);
            let fired: usize = of("slot_fired").map(|event| event["to"].as_array().unwrap().len()).sum();
            fired + of("slot_due").filter(|event| event["by_timer"] == true).count() == of("finished").count() + count
        })
        .await;
    }

    fn regression_test(&self) -> (String, Scenario) {
        let text = self.post(REGRESSION_TEST, json!({}), 200)["text"].as_str().unwrap().to_owned();
        let scenario = Scenario::parse(&text).unwrap();
        (text, scenario)
    }
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn a_double_payment_becomes_a_test_for_the_command_line() {
    let served = Served::start();
    let lab = LiveLab::open(&served, "stubborn").await;
    // Add noise that the regression test must omit: a fault that ends before the incident, and another schedule.
    lab.act(json!({ "pause": "B" }));
    lab.act(json!({ "resume": "B" }));
    lab.act(json!({ "fire": { "schedule": "send-digests" } }));
    lab.until_running(0).await;

    let holder = lab.pause_holder(600);
    // Fire a newer slot first. `fire-again` must still pick the older slot, on which the paused holder is working.
    let other = if holder == "A" { "B" } else { "A" };
    lab.act(json!({ "fire": { "schedule": SCHEDULE, "to": [other] } }));
    lab.until_running(1).await;
    lab.act(json!({ "elapse": { "ms": 60_000 } }));
    lab.post("fire-again", json!({ "schedule": SCHEDULE }), 202);
    lab.until_running(1).await;
    lab.act(json!({ "resume": holder }));
    lab.until_running(0).await;

    let (text, scenario) = lab.regression_test();
    let steps: Vec<_> = scenario.steps.iter().map(|step| step.action.name()).collect();
    assert_eq!(steps, ["fire", "advance", "pause", "elapse", "fire", "advance", "resume", "advance"], "{text}");
    assert_eq!(scenario.expect.effects_per_slot, Some(Bound::exactly(2)), "{text}");
    let file = served.data.path().join("incident.toml");
    std::fs::write(&file, &text).unwrap();
    for (guard, code) in [("none", 0), ("current-epoch", 1)] {
        let output = Command::new(aegis())
            .args(["run", "--guard", guard, "--data-dir"])
            .args([served.data.path(), &file])
            .output()
            .unwrap();
        assert_eq!(output.status.code(), Some(code), "{text}\n{output:?}");
    }
}

#[tokio::test]
async fn a_paused_holder_resumes_by_itself_and_a_lock_that_held_becomes_a_test() {
    let served = Served::start();
    let lab = LiveLab::open(&served, "cooperative").await;
    lab.post(REGRESSION_TEST, json!({}), 409);
    lab.post("pause-holder", json!({ "schedule": SCHEDULE, "seconds": 0 }), 422);
    lab.post("pause-holder", json!({ "schedule": "unknown", "seconds": 1 }), 422);
    lab.pause_holder(1);
    lab.until_running(0).await;
    let (text, Scenario { expect, setup, .. }) = lab.regression_test();
    assert_eq!(
        (expect.effects_per_slot, expect.overlaps),
        (Some(Bound::exactly(1)), Some(Bound::exactly(0))),
        "{text}"
    );
    assert!(text.contains("pause = ") && setup.replicas.len() == 3, "{text}");
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn a_deposed_kubernetes_leader_becomes_a_test() {
    let served = Served::start();
    let lab = LiveLab::open(&served, "stubborn").await;
    lab.act(json!({ "set": { "strategy": "k8s-lease", "lease_ms": 6000 } }));
    let holder = lab.pause_holder(600);
    let other = if holder == "A" { "B" } else { "A" };
    lab.until_running(1).await;
    lab.act(json!({ "elapse": { "ms": 6000 } }));
    lab.act(json!({ "fire": { "schedule": SCHEDULE, "to": [other], "again": true } }));
    lab.until_running(1).await;
    lab.act(json!({ "resume": holder }));
    lab.until_running(0).await;
    let (text, scenario) = lab.regression_test();
    assert_eq!(scenario.expect.effects_per_slot, Some(Bound::exactly(2)), "{text}");
}
