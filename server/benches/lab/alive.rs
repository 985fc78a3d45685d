//! How soon the page is interactive with a cold browser cache: from the start of the visit to the end of the first
//! frame after hydration. A script that runs before the page's own ones measures it.

use std::time::Duration;

use crate::Failure;
use crate::figures::{Many, seconds};
use crate::table::Figure;
use crate::visit::Visit;

/// How often the page is opened.
const TIMES: usize = 7;
const LIMIT: Duration = Duration::from_millis(300);

/// Stores the time at which the first frame with the map is done. Only the hydrated page draws the map.
const NOTE: &str = "
    const alive = new MessageChannel();
    alive.port1.onmessage = () => { window.alive = performance.now(); };
    const look = () => {
      if (document.querySelector('.map .sto')) alive.port2.postMessage(true); else requestAnimationFrame(look);
    };
    requestAnimationFrame(look);";

/// Opens the page of a running session. The time to open a session is measured in `arena`.
pub async fn measure(visit: &Visit) -> Result<Figure, Failure> {
    let (chrome, lab) = (&visit.chrome, format!("{}/lab", visit.serve.url));
    chrome.before_each_page(NOTE).await;
    let mut took = Many::default();
    for time in 0..=TIMES {
        chrome.client.goto("about:blank").await?;
        chrome.forget().await;
        chrome.client.goto(&lab).await?;
        chrome.until("the page is interactive", "return window.alive > 0").await;
        let ms = chrome.script("return window.alive").await.as_f64().ok_or("the page has no clock")?;
        if time > 0 {
            took.push(Duration::from_secs_f64(ms / 1000.0));
        }
    }
    let median = took.median();
    Ok(Figure {
        what: "page interactive, cold cache".to_owned(),
        measured: seconds(median),
        limit: Some("0.3 s"),
        over: median >= LIMIT,
        how: format!(
            "`/lab` of a live session, with the browser's cache emptied before: from the beginning of the visit \
             to the end of the first frame after hydration; median of {TIMES}, longest {}",
            seconds(took.longest())
        ),
    })
}
