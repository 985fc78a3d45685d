//! Tests of strategy comparisons, which replay a learner's recorded actions under every strategy.

use std::collections::BTreeMap;
use std::time::Duration;

use serde_json::{Value, json};

use super::undo::Session;
use crate::common::learner::Learner;
use crate::common::served::Served;
use crate::common::until;

/// The maximum number of rounds that the test runs while waiting for replica B to get the lock first.
const MAX_ROUNDS: usize = 60;

/// The maximum number of tries for a strategy comparison. It is retried if any of its runs is inconclusive.
const MAX_RACES: usize = 4;

impl Session<'_> {
    fn log(&self, run: &str) -> Vec<Value> {
        serde_json::from_str(&self.learner.page(&format!("/api/runs/{run}/log"))).unwrap()
    }

    /// Counts the session's events that match the predicate.
    fn count(&self, is: impl Fn(&Value) -> bool) -> usize {
        self.log(&self.run).iter().filter(|event| is(event)).count()
    }

    fn script(&self) -> String {
        self.learner.page(&format!("/api/runs/{}/scenario", self.run))
    }

    /// Replays the session under every strategy. Returns the HTML of the results and each strategy's run. Retries runs
    /// that were inconclusive because the machine was busy.
    async fn race(&self) -> (String, BTreeMap<String, String>) {
        let address = format!("/matrix?race={}&columns=all", self.run);
        let mut race = String::new();
        for _ in 0..MAX_RACES {
            let begun = self.learner.post("/api/matrix/runs", &json!({ "race": self.run }));
            assert_eq!(begun.status, 202, "{}", begun.body);
            until("the race ends", || !self.learner.page(&address).contains("data-busy=\"true\"")).await;
            // Remove the markers that Leptos adds for hydration.
            let page = self.learner.page(&address).replace("<!>", "");
            race = page.split("id=\"race\"").nth(1).unwrap().split("</main>").next().unwrap().to_owned();
            if !race.contains("Inconclusive") {
                break;
            }
        }
        let page: app::matrix::MatrixPage = self.learner.json(&address.replace("/matrix", "/api/matrix/page"));
        let lines = page.rows[0].cells.iter().map(|cell| {
            let run = cell.shown_result().and_then(|result| result.run.clone());
            (cell.name.strategy.clone(), run.unwrap_or_else(|| panic!("no run: {cell:?}")))
        });
        let lines: BTreeMap<String, String> = lines.collect();
        assert_eq!(lines.len(), domain::strategy::ALL.len());
        (race, lines)
    }
}

fn is(event: &Value, kind: &str, replica: &str) -> bool {
    event["kind"] == kind
        && event["attempt"].as_str().is_some_and(|attempt| attempt.starts_with(&format!("{replica}.")))
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn fault_on_the_holder_hits_the_holder_with_every_strategy() {
    let lab = Served::start();
    let learner = Learner::new(&lab);
    let session = Session { run: learner.live_run(), learner };
    session.act(json!({ "set": { "cron": false, "strategy": "pg-lease", "lease_ms": 4000, "work_ms": 3000 } }));
    session.act(json!({ "set": { "store_timeout_ms": 2000, "node_timeout_ms": 2000 } }));
    let fire = json!({ "fire": { "schedule": "settle-invoices" } });
    // Let all replicas compete for the lock until B gets it. Wait for `entered`, because a pause right after
    // `granted` could stop B outside its critical section.
    for round in 0.. {
        assert!(round < MAX_ROUNDS, "B never was the first of three");
        session.act(json!({ "reset": true }));
        let before = session.count(|event| event["kind"] == "entered");
        session.act(fire.clone());
        until("somebody is inside", || session.count(|event| event["kind"] == "entered") > before).await;
        let log = session.log(&session.run);
        if log.iter().rfind(|event| event["kind"] == "entered").is_some_and(|event| is(event, "entered", "B")) {
            break;
        }
    }
    let expired = || session.count(|event| event["kind"] == "store_says" && event["state"] == "expired");
    let before = expired();
    session.act(json!({ "pause": "B" }));
    until("the lease of B is over", || expired() > before).await;
    session.act(fire);
    until("another replica is inside", || {
        let log = session.log(&session.run);
        log.iter().rfind(|event| event["kind"] == "entered").is_some_and(|event| !is(event, "entered", "B"))
    })
    .await;
    session.act(json!({ "resume": "B" }));

    let script = session.script();
    assert!(script.contains("role = { replica = \"B\", is = \"holder\""), "{script}");
    assert!(script.contains("wait = { lease = \"B\""), "{script}");
    let (page, lines) = session.race().await;
    for (strategy, run) in lines {
        let log = session.log(&run);
        let pause = log.iter().find(|event| event["kind"] == "fault_began" && event["what"]["fault_kind"] == "pause");
        let pause = pause.unwrap_or_else(|| panic!("nobody was paused under {strategy}: {page}"));
        let struck = pause["what"]["process"]["replica"].as_str().unwrap();
        let first = |kind: &str| log.iter().find(|event| is(event, kind, struck)).map(|event| event["at_us"].as_u64());
        let entered =
            first("entered").flatten().unwrap_or_else(|| panic!("{strategy}: {struck} never entered: {page}"));
        let stopped = entered..first("left").flatten().unwrap_or(u64::MAX);
        assert!(stopped.contains(&pause["until_us"].as_u64().unwrap()), "{strategy}: {struck} was not inside");
        let says = if strategy == "none" { "working without a lock" } else { "the holder" };
        assert!(page.contains(&format!("paused {struck}, {says}")), "{strategy}: {page}");
    }
    assert!(!page.contains("Inconclusive") && !page.contains("not possible here"), "{page}");
}

#[tokio::test]
#[ignore = "scripts/test --all"]
async fn strategy_that_keeps_a_replica_out_has_a_result() {
    let lab = Served::start();
    let session = Session::stepped(&lab, "work_ms = 200");
    session.act(json!({ "fire": { "schedule": "settle-invoices", "to": ["A", "B"] } }));
    // Advance replica B by one step and undo it. Then advance A and B into the critical section, with long pauses
    // between the steps.
    session.is_at("B", "enter").await;
    session.step("B");
    session.is_at("B", "effect").await;
    session.back();
    for name in ["A", "B"] {
        session.is_at(name, "enter").await;
        tokio::time::sleep(Duration::from_millis(700)).await;
        session.step(name);
        session.is_at(name, "effect").await;
    }
    for name in ["A", "B"] {
        session.step(name);
        session.is_at(name, "leave").await;
        session.step(name);
        session.is_at(name, "done").await;
    }

    let script = session.script();
    // The time between the moves is recorded too, and decides how many steps a replica's moves become.
    let mut movers: Vec<&str> = script.split("advance = { replica = \"").skip(1).map(|step| &step[..1]).collect();
    movers.dedup();
    assert_eq!(movers, ["A", "B", "A", "B"], "{script}");
    let (page, _) = session.race().await;
    assert!(page.contains("oc oc-twice"), "{page}");
    let others = domain::strategy::ALL.len() - 1;
    assert_eq!(page.matches("B was kept out").count(), others, "{page}");
    assert_eq!(page.matches(r#"og-outcome"><span class="oc oc-once"#).count(), others, "{page}");
}
