//! Browser tests of the waiting page that appears when all labs are in use, and of “This run” and the search.

use std::time::Duration;

use fantoccini::Locator;
use serde_json::{Value, json};

use crate::chrome::Chrome;
use crate::common::data_dir;
use crate::common::learner::Learner;
use crate::common::served::{Served, serve};

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn visitor_waits_for_a_lab_and_keeps_a_named_run() {
    let data = data_dir();
    let lab = Served::spawn(serve(data.path(), 0).args(["--labs", "1"]), data);
    let chrome = Chrome::open_with_reduced_motion(1440, 900).await;
    let first = Learner::new(&lab);
    let first_run = first.live_run();
    chrome.client.goto(&format!("{}/lab", lab.url)).await.unwrap();
    shows(&chrome, "You are number 1 in line").await;
    first.press(&format!("/runs/{first_run}/end"), "");
    chrome.client.wait().for_element(Locator::Css(".lab[data-ready]")).await.expect("the lab should open by itself");

    chrome.press("On timers").await;
    chrome.until_ready().await;
    chrome.send_action(r#"{"set":{"cron":false,"work_ms":2000}}"#).await;
    chrome.press("Go on").await;
    chrome.until("the timers run", "return !document.body.innerText.includes('This run is paused')").await;
    chrome.press("Pause the next holder").await;
    shows(&chrome, "Resume").await;
    chrome.press("This run").await;
    type_into(&chrome, "run-name", "Friday night\n").await;
    shows(&chrome, "The name is saved").await;

    chrome.press("Share").await;
    let link =
        chrome.value("the link to the event", "return document.querySelectorAll('.share-link input')[1]?.value").await;
    assert_eq!(chrome.accessibility_problems(None).await, Vec::<String>::new());
    chrome.client.goto(link.as_str().unwrap()).await.unwrap();
    chrome.until_ready().await;
    chrome.press("Timeline").await;
    let is_at_event = "const at = new URLSearchParams(location.search).get('at');
        return document.querySelector('.tl-bar').textContent.replaceAll(',', '').includes(`Event ${at} of `)";
    chrome.until("the playhead is at the event", is_at_event).await;
    chrome.press("This run").await;
    chrome.client.find(Locator::Css(".pop form button")).await.unwrap().click().await.unwrap();
    chrome.client.wait().for_element(Locator::Css(".run-facts")).await.expect("the stored run should open");

    let mut cell: Value = serde_json::from_str(include_str!("../../../app/src/home/collision.json")).unwrap();
    cell["events"][0]["tag"] = json!("matrix/two-at-once/none/none");
    chrome.fetched("/api/runs/import", "POST", &cell.to_string()).await;
    chrome.client.goto(&format!("{}/runs", lab.url)).await.unwrap();
    chrome.until("the list is hydrated", "return document.querySelector('#runs-page[data-hydrated]')").await;
    shows(&chrome, "Matrix (1)").await;
    for (filter, title) in [
        ("", &json!("Friday night")),
        ("two-at-once", &cell["events"][0]["title"]),
        ("NIGHT fri", &json!("Friday night")),
    ] {
        type_into(&chrome, "filter", filter).await;
        let visible = "[...document.querySelectorAll('.runs td:nth-child(2) a')].filter(a => a.checkVisibility())";
        chrome.until(filter, &format!("return {visible}.map(a => a.textContent).join() === {title}")).await;
    }
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn search_follows_the_setup_and_links_to_the_real_run() {
    let lab = Served::start();
    let chrome = Chrome::open_with_reduced_motion(1440, 900).await;
    chrome.client.goto(&format!("{}/lab", lab.url)).await.unwrap();
    chrome.client.wait().for_element(Locator::Css(".lab[data-ready]")).await.expect("the lab should open");
    chrome.press("No lock").await;
    let says = async |harm: &str, text: &str| {
        let script = format!("return document.getElementById('search-{harm}').innerText.includes({text:?})");
        chrome.until_within(Duration::from_secs(120), text, &script).await;
    };
    chrome.press("How can this break?").await;
    says("double", "makes a second payment").await;
    says("two-holders", "Confirmed on real stores. The run's log shows 2 payments").await;
    says("lost", "could not cause this failure in up to 8 moves").await;
    assert_eq!(chrome.accessibility_problems(None).await, Vec::<String>::new());
    let link = chrome.value("the link to the run", "return document.querySelector('#search-double a').href").await;

    chrome.press("No check").await;
    chrome.press("Idempotency key").await;
    chrome.press("How can this break?").await;
    says("double", "could not cause this failure in up to 8 moves").await;
    says("lost", "could not cause this failure in up to 8 moves").await;

    chrome.client.goto(link.as_str().unwrap()).await.unwrap();
    shows(&chrome, "How can this break? Double payment").await;
    chrome.close().await;
}

async fn shows(chrome: &Chrome, text: &str) {
    chrome.until(text, &format!("return document.body.innerText.includes({text:?})")).await;
}

/// Replaces the text of a field, by pressing Ctrl+A first.
async fn type_into(chrome: &Chrome, id: &str, text: &str) {
    let field = chrome.client.find(Locator::Id(id)).await.unwrap();
    field.send_keys(&format!("\u{e009}a\u{e000}{text}")).await.unwrap();
}
