//! End-to-end tests with a real browser and real stores. Every test ends with [`Chrome::close`], which fails if the
//! browser's console has an error.

#[path = "../common/mod.rs"]
mod common;

mod application;
mod axe;
// The benchmark shares this module, so some of its functions are unused here.
#[allow(dead_code)]
mod chrome;
mod device;
mod every_page;
mod faults;
mod homework;
mod interrupted;
mod learner;
mod lesson;
mod machine;
mod matrix;
mod page;
mod places;
mod runs;
mod schedules;
mod shots;
mod start;
mod tabs;
mod tools;
mod walk;

use std::collections::BTreeMap;

use chrome::Chrome;
use common::served::Served;
use serde_json::{Value, json};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn visitor_sees_a_collision_then_a_lease_then_a_paused_holder() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&lab.url).await.unwrap();
    chrome.until("the start page", "return document.querySelector('main h1') !== null").await;
    chrome.save_screenshot("start").await;
    chrome.press("Open the lab").await;

    // The lab opens with one tick on the stage. The full lab shows the same run, and can then run freely.
    chrome.until("the first view", "return document.querySelector('#simple-lab[data-hydrated]') !== null").await;
    chrome.press("No lock").await;
    chrome.until("the bank pays twice", "return document.querySelector('.st-bank.wrong') !== null").await;
    chrome.press("More").await;
    chrome.until("the same run", "return hydrated() && tally('effects per slot') === 2").await;
    chrome.press("Run freely").await;

    // Without a lock, several replicas soon run the same slot. The timeline, the caption, the violation counts and the
    // audit table all show this collision.
    chrome.until("three replicas", "return document.querySelectorAll('article.card').length === 3").await;
    chrome
        .until(
            "the bank settled a slot more than once",
            "return document.querySelector('.caption .viol')?.textContent.includes('more than once')",
        )
        .await;
    chrome.until("the judge counts an overlap", "return tally('overlap') > 0").await;
    chrome
        .until(
            "the timeline shows an overlap",
            "return [...document.querySelectorAll('.tl text')].some(t => t.textContent.includes('overlap'))",
        )
        .await;
    chrome.until("the page is hydrated", "return hydrated()").await;
    chrome.tab("Rows").await;
    chrome.until("the audit has one slot several times", "return new Set(executed()).size < executed().length").await;
    chrome.save_screenshot("collision").await;

    // With a lease in Postgres, each of ten consecutive firings of the job takes effect exactly once.
    chrome.choose("Strategy", "pg-lease").await;
    // A replica that asks for the lock after the holder has released it would run the slot again. Make the work long
    // enough that even a slow replica asks while the lock is held.
    let run = chrome.script("return document.querySelector('.run-id').getAttribute('href')").await;
    let actions = format!("/api{}/actions", run.as_str().unwrap());
    chrome.fetched(&actions, "POST", r#"{"set":{"lease_ms":4000,"work_ms":2000}}"#).await;
    let switched = chrome.until_set("work_ms", &json!(2000)).await;
    let mut settled = BTreeMap::new();
    while settled.len() < 10 {
        chrome.client.execute_async(NEXT_EFFECT, Vec::new()).await.unwrap();
        settled = accepted_since(&chrome.log().await, switched);
    }
    assert!(settled.values().all(|n| *n == 1), "a slot was settled twice under pg-lease: {settled:?}");
    chrome.until("no overlap since the switch", "return tally('overlap') === 0").await;
    chrome.tab("Wire").await;
    chrome
        .until(
            "the statement as it was sent",
            "return document.querySelector('.wire').textContent.includes('insert into locks')",
        )
        .await;
    chrome.save_screenshot("pg-lease").await;

    // Pause the holder past its lease. The replica still believes that it holds the lock, but the store disagrees.
    chrome.choose("Handler", "stubborn").await;
    chrome.enter("Lease", 0).await;
    let explained = "return document.querySelector('.notices').textContent.includes('from 100 to 600000')";
    chrome.until("a lease of 0 is refused", explained).await;
    chrome.enter("Work", 9000).await;
    // Skip attempts that began before `work_ms` was set to 9000. They could end before the test pauses their replica.
    let changed = chrome.until_set("work_ms", &json!(9000)).await;
    let holder = chrome.find_in_log("a holder with the long work", |log| first_holder_since(log, changed)).await;
    let works = format!("return state('{holder}') === 'Running' && belief('{holder}').includes('holds')");
    chrome.until("the holder works", &works).await;
    chrome.to_replica(&holder, "Pause").await;
    chrome.until("the holder is paused", &format!("return card('{holder}').classList.contains('stopped')")).await;
    chrome
        .until(
            "the store denies that the holder has the lock",
            &format!("return card('{holder}').querySelector('.tr.cut') !== null"),
        )
        .await;
    chrome
        .until("the holder's bar on the timeline is hollow", "return document.querySelector('.tl .hollow') !== null")
        .await;
    chrome.save_screenshot("paused").await;
    chrome.to_replica(&holder, "Continue").await;
    chrome.until("the holder runs again", &format!("return !card('{holder}').classList.contains('stopped')")).await;
    chrome.close().await;
}

/// The first replica that entered the critical section of `settle-invoices`, the schedule that the page shows. Includes
/// only attempts that began after event `seq`.
fn first_holder_since(log: &[Value], seq: u64) -> Option<String> {
    let begun: Vec<&Value> = log
        .iter()
        .filter(|e| e["kind"] == "slot_due" && e["seq"].as_u64() > Some(seq))
        .filter(|e| e["slot"].as_str().is_some_and(|slot| slot.starts_with("settle-invoices@")))
        .map(|e| &e["attempt"])
        .collect();
    let entered = log.iter().find(|e| e["kind"] == "entered" && begun.contains(&&e["attempt"]))?;
    entered["attempt"].as_str()?.split('.').next().map(str::to_owned)
}

/// Counts, for each slot, the job's writes that the sink accepted. Includes only attempts that began after event
/// `seq`.
fn accepted_since(log: &[Value], seq: u64) -> BTreeMap<String, u32> {
    let begun: Vec<&Value> = log
        .iter()
        .filter(|e| e["kind"] == "slot_due" && e["seq"].as_u64() > Some(seq))
        .map(|e| &e["attempt"])
        .collect();
    let mut settled = BTreeMap::new();
    for event in log.iter().filter(|e| e["kind"] == "effect_settled" && e["answer"] == "accepted") {
        if begun.contains(&&event["attempt"]) {
            *settled.entry(event["slot"].as_str().unwrap().to_owned()).or_insert(0) += 1;
        }
    }
    settled
}

/// A script that waits until the run's event stream reports the next write of a job (`effect_settled`).
const NEXT_EFFECT: &str = "const done = arguments[arguments.length - 1];
    const id = document.querySelector('.run-id').getAttribute('href').split('/').pop();
    fetch(`/api/runs/${id}/log`).then(answer => answer.json()).then(events => {
      const next = new EventSource(`/api/runs/${id}/events?after=${events.at(-1).seq}`);
      next.addEventListener('events', message => {
        if (JSON.parse(message.data).some(event => event.kind === 'effect_settled')) { next.close(); done(true); }
      });
    });";
