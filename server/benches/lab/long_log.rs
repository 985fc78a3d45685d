//! Measures how fast a log of 50,000 events opens, and the longest stall while a user scrubs through it. The lab never
//! writes a longer log. A session of nine very busy replicas produces the events.

use std::time::Duration;

use serde_json::Value;

use crate::Failure;
use crate::figures::{Samples, milliseconds, seconds};
use crate::table::Measurement;
use crate::visit::BrowserSession;

/// The start of any page may take two seconds (see `alive`), and loading the log may take two more.
const OPEN_LIMIT: Duration = Duration::from_secs(4);
/// The longest stall is a jump, which replays up to 1,000 events, and then draws the stage and the timeline anew.
const STALL_LIMIT: Duration = Duration::from_millis(500);
/// Half of the inputs are steps with an arrow key, which have to feel immediate. So the median has a limit too.
const STEP_LIMIT: Duration = Duration::from_millis(100);
/// How long the live run may take to write and store 50,000 events.
const WRITE_LIMIT: Duration = Duration::from_secs(150);
/// The timeout for scrubbing through the timeline. The script makes 236 key presses and clicks and waits two animation
/// frames after each, so it takes at least 8 seconds.
const SCRUB_LIMIT: Duration = Duration::from_secs(60);
/// How many times the log is opened.
const REPEATS: usize = 3;

/// A script that records when the browser has first rendered an event of the opened run.
const TIMING_SCRIPT: &str = "
    const opened = new MessageChannel();
    opened.port1.onmessage = () => { window.opened = performance.now(); };
    const look = () => {
      const words = document.querySelector('.tl-bar')?.textContent;
      if (document.querySelector('.lab[data-ready]') && words?.includes('Event 100 ') && document.querySelector('.tl-label')) opened.port2.postMessage(true);
      else requestAnimationFrame(look);
    };
    requestAnimationFrame(look);";

/// A script that scrubs through the run with arrow keys and with clicks on the timeline, which it pans before each. Each input waits
/// until the previous one has rendered. Returns the latency from each input to the end of its frame.
const SCRUB: &str = "const done = arguments[0], took = [];
    const click = element => element.dispatchEvent(new MouseEvent('click', { bubbles: true }));
    const moments = () => document.querySelectorAll('.tl-lanes .tl-moment');
    const key = name => dispatchEvent(new KeyboardEvent('keydown', { key: name, bubbles: true }));
    const actions = [];
    for (let at = 1; at < 60; at += 1) {
      actions.push(() => click(document.querySelector('.tl-pages button:last-child')));
      actions.push(() => click(moments()[(at * 37) % moments().length]));
      actions.push(() => key('ArrowLeft'), () => key('ArrowRight'));
    }
    const shown = new MessageChannel();
    let began = 0;
    const next = () => {
      const action = actions.shift();
      if (!action) return done(took);
      requestAnimationFrame(() => {
        began = performance.now();
        action();
        requestAnimationFrame(() => shown.port2.postMessage(true));
      });
    };
    shown.port1.onmessage = () => { took.push(performance.now() - began); next(); };
    next();";

pub async fn measure(visit: &BrowserSession) -> Result<Vec<Measurement>, Failure> {
    visit.act(r#"{"set":{"every_s":1}}"#).await?;
    let events = visit.until_stored(WRITE_LIMIT).await?;
    visit.chrome.before_each_page(TIMING_SCRIPT).await;
    let mut opened = Samples::default();
    for _ in 0..REPEATS {
        visit.chrome.client.goto("about:blank").await?;
        visit.chrome.client.goto(&format!("{}/runs/{}?at=100&tab=timeline", visit.serve.url, visit.run)).await?;
        visit.chrome.until("the run opens", "return window.opened > 0").await;
        let ms = visit.chrome.script("return window.opened").await;
        opened.push(Duration::from_secs_f64(ms.as_f64().ok_or("the page gave no time")? / 1000.0));
    }
    let took = visit.asynchronous_within(SCRUB_LIMIT, SCRUB).await?;
    let mut scrubbed = Samples::default();
    for ms in took.as_array().into_iter().flatten().filter_map(Value::as_f64) {
        scrubbed.push(Duration::from_secs_f64(ms / 1000.0));
    }
    if scrubbed.count() == 0 {
        return Err(format!("the playhead could not be moved through the run: {took}").into());
    }
    let (open, stall) = (opened.median(), scrubbed.longest());
    Ok(vec![
        Measurement {
            what: "a log of 50,000 events opens".to_owned(),
            measured: seconds(open),
            limit: Some("4 s"),
            over: open >= OPEN_LIMIT,
            how: format!(
                "`/runs/ID?at=100` of a session with {events} events, from the beginning of the visit to the end of the frame \
                 that shows the event at which it opens, the whole log loaded; median of {REPEATS}, longest {}",
                seconds(opened.longest())
            ),
        },
        Measurement {
            what: "the longest stall while it is scrubbed".to_owned(),
            measured: milliseconds(stall),
            limit: Some("500 ms, median < 100 ms"),
            over: stall >= STALL_LIMIT || scrubbed.median() >= STEP_LIMIT,
            how: format!(
                "{} jumps and steps, each from the click or key to the end of the frame behind the one that shows it; \
                 median {}, 95th percentile {}",
                scrubbed.count(),
                milliseconds(scrubbed.median()),
                milliseconds(scrubbed.percentile(95))
            ),
        },
    ])
}
