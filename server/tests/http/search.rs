//! Tests of the feature "How can this break?", which searches for an interleaving that breaks a lock. They use real
//! stores.

use app::run::data::SearchReport;
use serde_json::{Value, json};

use crate::common::learner::Learner;
use crate::common::served::Served;

fn search(learner: &Learner, harm: &str, settings: &Value) -> SearchReport {
    let answer = learner.post(&format!("/api/search/{harm}"), settings);
    serde_json::from_str(&answer.body).expect(&answer.body)
}

#[test]
#[ignore = "scripts/test --all"]
fn real_runs_confirm_the_counterexamples_and_are_stored() {
    let served = Served::start();
    let learner = Learner::new(&served);
    for (harm, mut settings, payments) in [
        ("two-holders", json!({ "strategy": "pg-lease" }), 2),
        ("double", json!({ "strategy": "pg-skip-locked/reads-before-lock", "sink": "ledger" }), 2),
        ("double", json!({ "strategy": "redis-queue" }), 2),
        ("double", json!({ "strategy": "k8s-lease", "retry": true }), 2),
        // The one payment is that of the next tick.
        ("lost", json!({ "strategy": "pg-claim", "retry": true }), 1),
        ("lost", json!({ "strategy": "redlock", "guard": ["unique-slot"] }), 0),
    ] {
        // Use the maximum lease, so that it does not expire by accident on a busy machine.
        settings["lease_ms"] = json!(600_000);
        let report = search(&learner, harm, &settings);
        let run = report.real_run.as_ref().expect(&report.summary);
        assert!(run.confirms, "{settings}: {report:#?}");
        let id = run.id.as_ref().unwrap();
        let log: Vec<Value> = serde_json::from_str(&learner.page(&format!("/api/runs/{id}/log"))).unwrap();
        let accepted = log.iter().filter(|event| event["kind"] == "effect_settled" && event["answer"] == "accepted");
        assert_eq!(accepted.count(), payments, "{settings}");
        assert!(learner.page("/api/runs").contains(id));
    }
}

#[test]
fn search_reports_its_bound_and_refuses_bad_requests() {
    let served = Served::start();
    let learner = Learner::new(&served);
    let report = search(&learner, "double", &json!({ "guard": ["unique-slot"] }));
    assert!(report.real_run.is_none() && report.summary.contains("up to 8 moves"), "{report:?}");
    for (settings, text) in [
        (json!({ "strategy": "own/mine" }), "/matrix"),
        (json!({ "strategy": "unknown" }), "pg-lease"),
        (json!({ "lease_ms": 0 }), "safety margin"),
    ] {
        let answer = learner.post("/api/search/lost", &settings);
        assert!(answer.status == 422 && answer.body.contains(text), "{settings}: {}", answer.body);
    }
}
