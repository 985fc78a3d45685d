//! The list of runs: import, select two runs to compare, and delete.

use std::path::Path;

use fantoccini::Locator;
use serde_json::json;

use crate::chrome::Chrome;
use crate::common::served::Served;
use crate::test_pages::import;

const RECORDED: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../app/src/home/collision.json");

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn import_opens_the_run_or_says_why_it_failed() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open_list(&chrome, &lab).await;
    let file = lab.data.path().join("notes.json");
    std::fs::write(&file, "not a run").unwrap();
    choose_file(&chrome, &file).await;
    until_status(&chrome, "notes.json was not imported. Invalid request").await;
    expect_refusal(&chrome, 422).await;

    // The same file can be chosen again after it was corrected.
    std::fs::copy(RECORDED, &file).unwrap();
    choose_file(&chrome, &file).await;
    chrome.client.wait().for_element(Locator::Css(".lab[data-ready]")).await.expect("the imported run should open");
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn last_two_selected_runs_are_compared() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open_list(&chrome, &lab).await;
    let (a, b, c) = (import(&chrome).await, import(&chrome).await, import(&chrome).await);
    open_list(&chrome, &lab).await;
    click_in_row(&chrome, &b, "input").await;
    chrome.press("Compare two").await;
    until_status(&chrome, "select two runs").await;
    click_in_row(&chrome, &a, "input").await;
    click_in_row(&chrome, &c, "input").await;
    chrome.press("Compare two").await;
    chrome.client.wait().for_element(Locator::Css(".cmp-t")).await.expect("the comparison should open");
    let address = chrome.client.current_url().await.unwrap().to_string();
    assert!(address.contains(&a) && address.contains(&c), "{address}");
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn deleting_a_run_takes_two_clicks_in_a_row() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    open_list(&chrome, &lab).await;
    let (a, b) = (import(&chrome).await, import(&chrome).await);
    open_list(&chrome, &lab).await;
    for id in [&a, &b, &a] {
        click_in_row(&chrome, id, "button").await;
        let asking = "return [...document.querySelectorAll('.runs tr')]
            .filter(row => row.textContent.includes('Delete for good?')).map(row => row.querySelector('input').value)";
        assert_eq!(chrome.script(asking).await, json!([id]));
    }
    let second_click = "const fetched = []; const original = window.fetch;
        window.fetch = request => { fetched.push(request.method); return original(request); };
        document.activeElement.dispatchEvent(new MouseEvent('click', { detail: 2, bubbles: true }));
        return new Promise(done => setTimeout(() => { window.fetch = original; done(fetched); }))";
    assert_eq!(chrome.script(second_click).await, json!([]), "a double-click confirms nothing");
    assert_eq!(lab.get(&format!("/runs/{a}")).status, 200);
    click_in_row(&chrome, &a, "button").await;
    until_status(&chrome, &format!("Run {} was deleted", &a[..4])).await;
    assert_eq!(lab.get(&format!("/runs/{a}")).status, 404);
    assert_eq!(chrome.script("return document.activeElement.role").await, "status");

    // Deleting a run that another tab has already deleted still removes its row.
    chrome.fetched(&format!("/api/runs/{b}"), "DELETE", "").await;
    click_in_row(&chrome, &b, "button").await;
    click_in_row(&chrome, &b, "button").await;
    chrome
        .until("the empty list", "return document.querySelector('main').innerText.includes('No run is stored')")
        .await;
    expect_refusal(&chrome, 404).await;
    chrome.close().await;
}

async fn open_list(chrome: &Chrome, lab: &Served) {
    chrome.client.goto(&format!("{}/runs", lab.url)).await.unwrap();
    chrome.until("the list is hydrated", "return document.querySelector('#runs-page[data-hydrated]')").await;
}

async fn choose_file(chrome: &Chrome, file: &Path) {
    chrome.client.find(Locator::Id("import")).await.unwrap().send_keys(file.to_str().unwrap()).await.unwrap();
}

async fn click_in_row(chrome: &Chrome, run: &str, element: &str) {
    let selector = format!("tr:has([value='{run}']) {element}");
    chrome.client.find(Locator::Css(&selector)).await.expect(&selector).click().await.unwrap();
}

async fn until_status(chrome: &Chrome, text: &str) {
    chrome.until(text, &format!("return document.querySelector('.runs-status').innerText.includes('{text}')")).await;
}

/// Consumes the console error that the browser logs for a response with this `status`. Fails on any other error.
async fn expect_refusal(chrome: &Chrome, status: u16) {
    let errors: Vec<String> = chrome.console().await.into_iter().filter(|line| line.contains("SEVERE")).collect();
    assert!(errors.len() == 1 && errors[0].contains(&format!("status of {status}")), "{errors:?}");
}
