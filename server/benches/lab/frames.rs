//! Measures how smoothly the browser draws a busy page: nine replicas, five Redis nodes and about 200 events a
//! second. Frame timings are read from Chromium's trace.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use engine::clock::now_us;
use serde_json::Value;

use crate::Failure;
use crate::figures::{Samples, milliseconds};
use crate::table::Measurement;
use crate::visit::BrowserSession;

/// The Chromium trace categories to record. The list is minimal, because chromedriver's trace buffer is limited. Trace
/// timestamps use the machine's monotonic clock.
pub const CATEGORIES: &str = "-*,disabled-by-default-devtools.timeline.frame";
/// How long the page is measured.
const MEASURE_TIME: Duration = Duration::from_secs(15);
const LIMIT: Duration = Duration::from_millis(20);

pub async fn measure(visit: &BrowserSession) -> Result<Measurement, Failure> {
    let (from_us, before) = (now_us(), visit.last_seq().await?);
    // Let the page run while Chromium records the trace.
    tokio::time::sleep(MEASURE_TIME).await;
    let (to_us, after) = (now_us(), visit.last_seq().await?);
    let trace = visit.chrome.trace().await;
    let watched = |event: &&Value| event["ts"].as_f64().is_some_and(|ts| ts >= from_us as f64 && ts <= to_us as f64);
    let events = of_page(trace.iter().filter(watched).collect());
    let Frames { kept, drawn, missed } = frames(&events);
    if drawn == 0 {
        return Err("the trace has no frames".into());
    }
    let (slowest, per_second) = (kept.percentile(95), (after - before) as f64 / MEASURE_TIME.as_secs_f64());
    let own = own(&events);
    Ok(Measurement {
        what: "from frame to frame, 95th percentile".to_owned(),
        measured: milliseconds(slowest),
        limit: Some("20 ms"),
        over: slowest >= LIMIT,
        how: format!(
            "from one kept frame to the next in headless Chromium's trace, on `/lab` with nine replicas under `redlock` \
             and {per_second:.0} events a second for {} s; a frame is kept if it was drawn, or nothing had changed; {} \
             frames, {drawn} drawn, {missed} missed, longest {}; the page's own part of a frame: median {}, 95th \
             percentile {}",
            MEASURE_TIME.as_secs(),
            kept.count() + missed,
            milliseconds(kept.longest()),
            milliseconds(own.median()),
            milliseconds(own.percentile(95)),
        ),
    })
}

/// Keeps only the trace events of the page's process. That is assumed to be the process that drew the most frames.
fn of_page(events: Vec<&Value>) -> Vec<&Value> {
    let mut by_process: BTreeMap<u64, usize> = BTreeMap::new();
    for event in events.iter().filter(|event| event["name"] == "DrawFrame") {
        *by_process.entry(event["pid"].as_u64().unwrap_or_default()).or_default() += 1;
    }
    let page = by_process.into_iter().max_by_key(|(_, drawn)| *drawn).map(|(pid, _)| pid);
    events.into_iter().filter(|event| event["pid"].as_u64() == page).collect()
}

struct Frames {
    /// The intervals between consecutive animation frames. Missed frames are left out, so they show up as longer
    /// intervals.
    kept: Samples,
    drawn: usize,
    missed: usize,
}

/// Counts drawn and missed frames. While the page animates, Chromium starts 60 frames per second. A frame counts as
/// missed if the page had changes to show but the frame was not drawn.
fn frames(events: &[&Value]) -> Frames {
    let (mut begun, mut drawn, mut wanted) = (BTreeMap::new(), BTreeSet::new(), BTreeSet::new());
    for event in events {
        let args = &event["args"];
        match event["name"].as_str() {
            Some("BeginFrame") => drop(begun.insert(args["frameSeqId"].as_u64(), event["ts"].as_f64())),
            Some("DrawFrame") => drop(drawn.insert(args["frameSeqId"].as_u64())),
            Some("PipelineReporter") if event["ph"] == "b" => {
                let reporter = &args["frame_reporter"];
                if reporter["state"] != "STATE_NO_UPDATE_DESIRED" {
                    wanted.insert(reporter["frame_sequence"].as_u64());
                }
            }
            _ => {}
        }
    }
    let is_kept = |frame: &Option<u64>| drawn.contains(frame) || !wanted.contains(frame);
    let moments: Vec<f64> = begun.iter().filter(|(frame, _)| is_kept(frame)).filter_map(|(_, ts)| *ts).collect();
    let mut kept = Samples::default();
    moments.windows(2).for_each(|two| kept.push(Duration::from_secs_f64((two[1] - two[0]).max(0.0) / 1e6)));
    Frames { kept, drawn: drawn.len(), missed: begun.len() - moments.len() }
}

/// The main thread's time per animation frame: script, style, layout and paint, up to the commit to the compositor.
fn own(events: &[&Value]) -> Samples {
    let (mut begun, mut own) = (BTreeMap::new(), Samples::default());
    for event in events.iter().filter(|event| event["name"] == "SendBeginMainFrameToCommit") {
        let key = (event["pid"].as_u64(), event["id2"]["local"].as_str());
        let Some(ts) = event["ts"].as_f64() else { continue };
        if event["ph"] == "b" {
            begun.insert(key, ts);
        } else if let Some(from) = begun.remove(&key) {
            own.push(Duration::from_secs_f64((ts - from).max(0.0) / 1e6));
        }
    }
    own
}
