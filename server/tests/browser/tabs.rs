//! Tests the lab in many tabs at once. A browser allows only six connections per host, across all tabs.

use crate::chrome::Chrome;
use crate::common::served::Served;

const TABS: usize = 7;

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn seven_tabs_of_the_lab_all_work() {
    let lab = Served::start();
    let chrome = Chrome::open_with_reduced_motion(1440, 900).await;
    // A hidden tab closes its event stream, so give each tab its own window to keep it visible.
    chrome.before_each_page("addEventListener('visibilitychange', () => { window.wasHidden = true; });").await;
    let address = format!("{}/lab", lab.url);
    let mut tabs = vec![chrome.client.window().await.unwrap()];
    while tabs.len() < TABS {
        tabs.push(chrome.client.new_window(false).await.unwrap().handle);
    }
    for tab in &tabs {
        chrome.client.switch_to_window(tab.clone()).await.unwrap();
        chrome.client.goto(&address).await.unwrap();
        chrome.until("the stage moves", "return hydrated()").await;
    }
    // Act in the last tab, which would be starved if every tab kept a connection open. Then check that all tabs update.
    let last = tabs[TABS - 1].clone();
    for (entry, condition) in [("Pause", "return "), ("Resume", "return !")] {
        chrome.client.switch_to_window(last.clone()).await.unwrap();
        chrome.press(entry).await;
        for tab in &tabs {
            chrome.client.switch_to_window(tab.clone()).await.unwrap();
            let is_shown = format!("{condition}card('A').textContent.includes('Resume')");
            chrome.until("every tab shows the action", &is_shown).await;
            let is_connected = "return !document.body.textContent.includes('connection to the lab')";
            chrome.until("no tab has lost the connection", is_connected).await;
        }
    }
    assert_eq!(
        chrome.script("return [document.hidden, window.wasHidden ?? false]").await,
        serde_json::json!([false, false])
    );
    chrome.close().await;
}
