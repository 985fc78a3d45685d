//! Measures the latency from an event in a store to its display in the browser. The time covers the store observer, the
//! event log, the event stream and rendering. It ends with the frame in which the buttons and the strip of ticks know
//! the event. The stage shows it later, at a pace that can be followed.

use std::time::Duration;

use engine::clock::now_us;
use serde_json::Value;

use crate::Failure;
use crate::figures::{Samples, milliseconds};
use crate::table::Measurement;
use crate::visit::BrowserSession;

/// How long the page is measured.
const MEASURE_TIME: Duration = Duration::from_secs(25);
/// The number of round trips used to estimate the offset between the page's clock and the machine's clock.
const CLOCK_SAMPLES: usize = 60;
/// The events of three jobs arrive together, while Chromium draws the stage on the same cores. On timers the stage takes
/// new events only every 200 ms, so the limit is that interval and 100 ms for drawing.
const LIMIT: Duration = Duration::from_millis(300);

/// A script that records when the page has rendered each new event. It posts a message from its animation callback,
/// which runs after the page's own callback. The browser delivers that message once the frame is rendered.
const WATCH: &str = "
    const lab = document.querySelector('.lab'), rendered = new MessageChannel();
    const shown = window.shown = [];
    let last = 0;
    rendered.port1.onmessage = ({ data }) => shown.push([data, performance.now()]);
    const look = () => {
      const now = Number(lab.dataset.seq);
      if (now !== last) rendered.port2.postMessage(last = now);
      requestAnimationFrame(look);
    };
    look();";

pub async fn measure(visit: &BrowserSession) -> Result<Measurement, Failure> {
    let clock = PageClock::compare(visit).await?;
    visit.chrome.script(WATCH).await;
    // Let the page run while the script collects samples.
    tokio::time::sleep(MEASURE_TIME).await;
    let shown: Vec<(u64, f64)> = serde_json::from_value(visit.chrome.script("return window.shown").await)?;
    let ((first, _), (last, _)) = (shown.first().ok_or("nothing")?, shown.last().ok_or("nothing")?);
    let mut took = Samples::default();
    for event in visit.events(*first, "event.source.startsWith('store ')").await? {
        if event.seq > *last {
            break;
        }
        if let Some((_, page_ms)) = shown.iter().find(|(number, _)| *number >= event.seq) {
            took.push(Duration::from_micros(clock.monotonic_us(*page_ms).saturating_sub(event.at_us)));
        }
    }
    if took.count() == 0 {
        return Err("no store event occurred during the measurement".into());
    }
    let slowest = took.percentile(99);
    Ok(Measurement {
        what: "a store event on screen, 99th percentile".to_owned(),
        measured: milliseconds(slowest),
        limit: Some("300 ms"),
        over: slowest >= LIMIT,
        how: format!(
            "from the store event's own time to the end of the frame that has applied it (its layout and paint \
             included, the compositor not), on `/lab` in headless Chromium; {} events in {} s of three replicas \
             under `pg-lease`, three schedules each second; median {}, longest {}, clocks known to ± {}",
            took.count(),
            MEASURE_TIME.as_secs(),
            milliseconds(took.median()),
            milliseconds(took.longest()),
            milliseconds(clock.within),
        ),
    })
}

/// Converts times of the page's clock to the machine's monotonic clock.
struct PageClock {
    /// The monotonic time at which the page's clock was 0, in microseconds.
    zero_us: f64,
    /// The maximum error of `zero_us`.
    within: Duration,
}

impl PageClock {
    /// Estimates the clock offset by reading the page's clock repeatedly. The page reads its clock at an unknown point
    /// of each round trip, so the shortest round trip gives the smallest error.
    async fn compare(visit: &BrowserSession) -> Result<PageClock, Failure> {
        let mut best: Option<PageClock> = None;
        for _ in 0..CLOCK_SAMPLES {
            let asked_us = now_us();
            let page_ms = visit.chrome.script("return performance.now()").await;
            let answered_us = now_us();
            let Some(page_ms) = Value::as_f64(&page_ms) else { return Err("the page gave no time".into()) };
            let within = Duration::from_micros((answered_us - asked_us) / 2);
            if best.as_ref().is_none_or(|best| within < best.within) {
                let zero_us = (asked_us + answered_us) as f64 / 2.0 - page_ms * 1000.0;
                best = Some(PageClock { zero_us, within });
            }
        }
        best.ok_or_else(|| "the clocks were never compared".into())
    }

    fn monotonic_us(&self, page_ms: f64) -> u64 {
        (self.zero_us + page_ms * 1000.0) as u64
    }
}
