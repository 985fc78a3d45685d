//! Measures the time to interactive with a cold browser cache: from navigation start to the end of the first frame
//! after hydration. An injected script, which runs before the page's scripts, takes the time.

use std::time::Duration;

use crate::Failure;
use crate::figures::{Samples, seconds};
use crate::table::Measurement;
use crate::visit::BrowserSession;

/// The number of page loads to measure.
const REPEATS: usize = 7;
/// Without a GPU, the first paint alone takes about half a second. The page then compiles its wasm, hydrates, and loads
/// the session's log of several thousand events.
const LIMIT: Duration = Duration::from_secs(2);

/// A script that records when the hydrated page has loaded its log.
const TIMING_SCRIPT: &str = "
    const alive = new MessageChannel();
    alive.port1.onmessage = () => { window.alive = performance.now(); };
    const look = () => {
      if (document.querySelector('.lab[data-ready]')) alive.port2.postMessage(true); else requestAnimationFrame(look);
    };
    requestAnimationFrame(look);";

/// Measures page loads for a run that has already started. The time to start a run is measured by the `arena`
/// benchmark.
pub async fn measure(visit: &BrowserSession) -> Result<Measurement, Failure> {
    let (chrome, lab) = (&visit.chrome, format!("{}/lab", visit.serve.url));
    chrome.before_each_page(TIMING_SCRIPT).await;
    let mut took = Samples::default();
    for time in 0..=REPEATS {
        chrome.client.goto("about:blank").await?;
        chrome.forget().await;
        chrome.client.goto(&lab).await?;
        chrome.until("the page is interactive", "return window.alive > 0").await;
        let ms = chrome.script("return window.alive").await.as_f64().ok_or("the page gave no time")?;
        if time > 0 {
            took.push(Duration::from_secs_f64(ms / 1000.0));
        }
    }
    let median = took.median();
    Ok(Measurement {
        what: "page interactive, cold cache".to_owned(),
        measured: seconds(median),
        limit: Some("2 s"),
        over: median >= LIMIT,
        how: format!(
            "`/lab` of a live session, with the browser's cache emptied before: from the beginning of the visit \
             to the end of the first frame after hydration; median of {REPEATS}, longest {}",
            seconds(took.longest())
        ),
    })
}
