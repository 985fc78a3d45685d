//! The home page and its recorded run.

use crate::chrome::Chrome;
use crate::common::served::Served;

const CAPTION: &str = "document.querySelector('#replay[data-hydrated] .st-caption')?.textContent";
const BUTTON: &str = "document.querySelector('#replay[data-hydrated] button')";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn recorded_run_plays_by_itself_and_can_be_paused() {
    let lab = Served::start();
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&lab.url).await.unwrap();
    chrome.until("the run begins", &format!("return {CAPTION}?.includes('It is 02:00')")).await;
    chrome.press("Pause").await;
    chrome.until("it is paused", &format!("return {BUTTON}.textContent === 'Play'")).await;
    chrome.press("Play").await;
    chrome.until("the bank pays twice", &format!("return {CAPTION}.includes('paid twice')")).await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn with_reduced_motion_the_run_stands_at_its_end() {
    let lab = Served::start();
    let chrome = Chrome::open_with_reduced_motion(1440, 900).await;
    chrome.client.goto(&lab.url).await.unwrap();
    chrome.until("the run is hydrated", &format!("return {BUTTON}?.textContent === 'Play'")).await;
    assert_eq!(chrome.script("return document.querySelectorAll('.st-payment').length").await, 2);
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn a_phone_shows_the_whole_run_and_every_link_of_the_top_bar() {
    let lab = Served::start();
    let chrome = Chrome::open_with_reduced_motion(390, 844).await;
    chrome.client.goto(&lab.url).await.unwrap();
    let is_uncovered = "const box = css => document.querySelector(css).getBoundingClientRect();
        return box('.st-audit').bottom <= box('.st-controls').top";
    chrome.until("the audit table above the caption", is_uncovered).await;
    let are_whole = "const bar = document.querySelector('.nav');
        return bar.scrollWidth <= bar.clientWidth && bar.getBoundingClientRect().right <= innerWidth";
    for width in [390, 360, 320] {
        chrome.resize(width, 844).await;
        chrome
            .until(&format!("all links at {width}"), &format!("if (innerWidth !== {width}) return false; {are_whole}"))
            .await;
    }
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn the_lesson_begins_without_scrolling() {
    let lab = Served::start();
    let chrome = Chrome::open_with_reduced_motion(1440, 900).await;
    chrome.client.goto(&lab.url).await.unwrap();
    let in_view = "const box = document.querySelector('main [href=\"/lesson/1\"]').getBoundingClientRect();
        return box.height > 0 && box.bottom <= innerHeight";
    for (width, height) in [(1366, 657), (1024, 600), (390, 844)] {
        chrome.resize(width, height).await;
        chrome.until(&format!("the button at {width}×{height}"), in_view).await;
    }
    chrome.close().await;
}
