//! Records the stage for the README, frame by frame. `scripts/shots --readme` sets the folder for the frames
//! (`AEGIS_RECORDING`), and joins them. Without it, this test does nothing.
//!
//! The run is played to its end first. During the replay the page's clock moves only between two screenshots, so the
//! result does not depend on the speed of the machine.

use std::path::{Path, PathBuf};

use course::lesson::scripts;
use engine::run::export::Export;
use engine::run::runner::{RunOutcome, run};
use fantoccini::Locator;
use serde::Deserialize;
use serde_json::json;

use crate::chrome::Chrome;
use crate::common;
use crate::common::served::Served;

const FRAME_MS: u32 = 40;
/// The first picture is cut short, so that readers see at once that it moves.
const OPENING_MS: u32 = 800;
/// How long the outcome stays before the recording begins again.
const REST_MS: u32 = 5000;
const MAX_MS: u32 = 90_000;

/// Keeps the callbacks of the page's intervals, among them the player's, so that [`ADVANCE`] can call them.
const TAKE_INTERVALS: &str = "
    window.intervals = new Map();
    let last = 0;
    window.setInterval = callback => (intervals.set(++last, callback), last);
    window.clearInterval = id => intervals.delete(id);";

const STOP_CLOCK: &str = "
    window.clockMs = performance.now();
    performance.now = () => clockMs;
    intervals.forEach(callback => callback());";

/// Moves the clock and all animations on, until the picture changes or the run is over. Answers with a [`Change`].
const ADVANCE: &str = "
    const [frameMs, maxMs, done] = arguments;
    const stage = document.querySelector('.stage');
    const moving = () => stage.getAnimations({ subtree: true }).filter(one => one.playState !== 'finished');
    const before = stage.innerHTML;
    const advance = async () => {
      for (let ms = frameMs; ; ms += frameMs) {
        const moved = moving();
        if (!moved.length && stage.querySelector('.lab-said .oc')) return null;
        clockMs += frameMs;
        for (const one of moved) {
          one.currentTime += frameMs;
          if (one.currentTime >= one.effect.getComputedTiming().endTime) one.finish();
        }
        intervals.forEach(callback => callback());
        await new Promise(rendered => setTimeout(rendered));
        for (const begun of moving().filter(one => one.playState === 'running')) {
          begun.pause();
          begun.currentTime = 0;
        }
        if (moved.length || stage.innerHTML !== before || ms > maxMs) return { after_ms: ms };
      }
    };
    advance().then(done);";

#[derive(Deserialize)]
struct Change {
    after_ms: u32,
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "needs the page and a browser: scripts/shots runs it"]
async fn twelve_replicas_on_the_stage() {
    let Some(folder) = std::env::var_os("AEGIS_RECORDING").map(PathBuf::from) else { return };
    let file = play().await.to_json().unwrap();
    let lab = Served::start();
    let chrome = Chrome::open(1440, 800).await;
    chrome.client.goto(&format!("{}/runs", lab.url)).await.unwrap();
    let imported = chrome.fetched("/api/runs/import", "POST", &file).await;
    let id = imported["run"].as_str().unwrap_or_else(|| panic!("the run was not imported: {imported}"));

    chrome.before_each_page(TAKE_INTERVALS).await;
    chrome.client.goto(&format!("{}/runs/{id}", lab.url)).await.unwrap();
    chrome.until_ready().await;
    chrome.script(STOP_CLOCK).await;
    chrome.script("document.querySelector('.st-redo').click()").await;
    chrome.until("the first frame", "return !document.querySelector('.lab-said .oc')").await;
    record(&chrome, &folder).await;
    chrome.close().await;
}

async fn play() -> Export {
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let finished = run(&lab, &scripts::find("late@pg-lease").unwrap(), None).await;
    lab.close().await;
    assert_eq!(finished.outcome, RunOutcome::Held, "{:#?}", finished.checks);
    Export::new(finished.scenario, finished.events)
}

/// Writes one picture for each change of the stage, and `frames.txt`, which tells ffmpeg how long each one stays.
async fn record(chrome: &Chrome, folder: &Path) {
    let stage = chrome.client.find(Locator::Css(".stage")).await.unwrap();
    let mut list = Vec::new();
    let mut at_ms = 0;
    loop {
        assert!(at_ms < MAX_MS, "the replay does not reach its outcome");
        let file = format!("{at_ms:05}.png");
        std::fs::write(folder.join(&file), stage.screenshot().await.unwrap()).unwrap();
        let change = chrome.client.execute_async(ADVANCE, vec![json!(FRAME_MS), json!(MAX_MS)]).await.unwrap();
        let Some(Change { after_ms }) = serde_json::from_value(change).unwrap() else {
            // ffmpeg ignores the duration of the last entry.
            list.push(format!("file {file}\nduration {REST_MS}ms\nfile {file}\n"));
            break;
        };
        let shown_ms = if at_ms == 0 { after_ms.min(OPENING_MS) } else { after_ms };
        list.push(format!("file {file}\nduration {shown_ms}ms\n"));
        at_ms += after_ms;
    }
    std::fs::write(folder.join("frames.txt"), list.concat()).unwrap();
}
