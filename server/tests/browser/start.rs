//! The replay of a recorded run on the start page.

use serde_json::json;

use crate::chrome::Chrome;
use crate::common::served::Served;

const HYDRATED: &str = "return document.querySelector('#replay[data-hydrated]')";

/// A script that checks the replay's last caption on every animation frame, and appends each change of its visibility
/// to `window.seen`.
const WATCH_LAST_CAPTION: &str = "window.seen = [];
    (function watch() {
      const caption = document.querySelector('.replay-captions li:last-child');
      const now = caption && getComputedStyle(caption).visibility;
      if (now && now !== seen.at(-1)) seen.push(now);
      requestAnimationFrame(watch);
    })();";

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn replay_starts_when_it_is_visible_and_can_be_repeated() {
    let lab = Served::start();
    let chrome = Chrome::open(390, 400).await;
    chrome.before_each_page(WATCH_LAST_CAPTION).await;
    chrome.client.goto(&lab.url).await.unwrap();
    chrome.until("the replay is hydrated", HYDRATED).await;
    let progress = "return document.querySelector('#replay figure').style.getPropertyValue('--progress')";
    chrome.until("the end of the run is hidden", "return seen[0] === 'hidden' && seen.at(-1) === 'hidden'").await;
    assert_eq!(chrome.script(progress).await, "0.00%", "the replay is not on the screen yet");

    chrome.script("document.getElementById('replay').scrollIntoView()").await;
    chrome.until("the replay ends", &format!("{progress} === '100.00%' && seen.at(-1) === 'visible'")).await;
    chrome.script("window.seen = ['visible']").await;
    chrome.press("Play again").await;
    chrome.until("the replay is repeated", "return seen.join() === 'visible,hidden,visible'").await;
    chrome.close().await;
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/test --all runs it"]
async fn reduced_motion_shows_the_whole_run_at_once() {
    let lab = Served::start();
    let chrome = Chrome::open_with_reduced_motion(1440, 900).await;
    chrome.before_each_page(WATCH_LAST_CAPTION).await;
    chrome.client.goto(&lab.url).await.unwrap();
    chrome.until("the replay is hydrated", &format!("{HYDRATED} && seen.length > 0")).await;
    let state = "return [seen, !!document.querySelector('.playing'),
        getComputedStyle(document.querySelector('#replay button')).visibility]";
    assert_eq!(chrome.script(state).await, json!([["visible"], false, "hidden"]));
    chrome.close().await;
}
