//! Coming back to a lab that has been started again: with the Back button, or by a shared link.

use fantoccini::Locator;
use serde_json::json;

use crate::common::served::Served;
use crate::device::InputDevice;
use crate::learner::Learner;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn back_shows_the_present_lab() {
    let lab = Served::start();
    let one = Learner::open(InputDevice::Mouse, 1440, 900).await;
    one.to_lab(&lab).await;
    one.press_selector("[value=redis-set-nx]").await;
    one.wait_for_text("[data-ready] .st-store", "Redis").await;
    one.make_moves("A", &["acquire"]).await;
    // A page that holds a web lock is not kept in memory, so Back has to load it.
    one.script("navigator.locks.request('test', () => new Promise(() => window.isOld = true))").await;
    one.until("the page holds the lock", "return window.isOld").await;
    one.client.goto(&format!("{}/matrix", lab.url)).await.unwrap();
    one.client.back().await.unwrap();
    one.until("the page is loaded anew", "return !window.isOld").await;
    one.wait_for_text("[data-ready] .st-store", "Redis").await;
    one.make_moves("A", &["run"]).await;
    one.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_watcher_follows_a_change_of_lock() {
    let lab = Served::start();
    let owner = crate::common::learner::Learner::new(&lab);
    owner.post("/api/lab/start", &json!({}));
    let watcher = Learner::open(InputDevice::Mouse, 1440, 900).await;
    watcher.client.goto(&format!("{}/runs/{}", lab.url, owner.live_run())).await.unwrap();
    watcher.until_ready().await;
    owner.post("/api/lab/start", &json!({ "set": { "strategy": "redlock" } }));
    watcher.wait_for_text(".notices", "Go on").await;
    watcher.navigate_by(".notices a").await;
    watcher.client.wait().for_element(Locator::Css(".lab[data-ready]")).await.unwrap();
    watcher.wait_for_text(".run-facts", "Redlock").await;
    watcher.close().await;
}
