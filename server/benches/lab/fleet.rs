//! Measures the lab with a fleet: its start, Step all, and how smoothly the markers move.

use std::path::PathBuf;
use std::time::Duration;

use crate::Failure;
use crate::chrome::Chrome;
use crate::figures::{Samples, seconds};
use crate::serve::BenchServer;
use crate::table::Measurement;

const LOCKS: [&str; 3] = ["pg-lease", "redlock", "none"];
/// Every lock has this many moves in a tick.
const STEPS: usize = 3;
const MIN_FRAMES_PER_SECOND: f64 = 30.0;

/// A script that clicks a button, and waits until nothing has moved for a second. It returns the time until the page
/// had the answer, and the lengths of the frames in which a marker moved.
const CLICK: &str = "const [button, done] = arguments, began = performance.now(), frames = [];
    let answered, last = began, moved = began, wasMoving = false;
    const look = () => {
      const now = performance.now();
      if (wasMoving) frames.push(now - last);
      if (document.querySelector('.lab[data-ready]')) answered ??= now - began;
      wasMoving = document.getAnimations().some(it => it.animationName === 'chart-travel');
      if (wasMoving || !answered) moved = now;
      last = now;
      if (now - moved > 1000) done([answered, frames]);
      else requestAnimationFrame(look);
    };
    document.querySelector(button).click();
    requestAnimationFrame(look);";

pub async fn measure(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    let serve = BenchServer::start(&data).await?;
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/lab", serve.url)).await?;
    chrome.until("the lab", "return document.querySelector('.lab[data-ready]') !== null").await;
    let mut starts = Samples::default();
    let mut steps = Samples::default();
    let mut lowest_rate = f64::INFINITY;
    for lock in LOCKS {
        click(&chrome, &format!("[name=strategy][value={lock}]")).await?;
        starts.push(click(&chrome, "button[name=replicas][value='24']").await?.0);
        for _ in 0..STEPS {
            let (_, frames_ms) = click(&chrome, ".lab-all").await?;
            if frames_ms.is_empty() {
                continue;
            }
            lowest_rate = lowest_rate.min(1000.0 * frames_ms.len() as f64 / frames_ms.iter().sum::<f64>());
        }
        click(&chrome, "button[name=replicas][value='12']").await?;
        for _ in 0..STEPS {
            steps.push(click(&chrome, ".lab-all").await?.0);
        }
    }
    chrome.close().await;
    serve.end().await?;
    if lowest_rate.is_infinite() {
        return Err("no marker has moved".into());
    }
    let motion = Measurement {
        what: "24 markers move".to_owned(),
        measured: format!("{:.1} ms a frame, or {lowest_rate:.0} frames a second", 1000.0 / lowest_rate),
        limit: Some("33.3 ms"),
        over: lowest_rate < MIN_FRAMES_PER_SECOND,
        how: "animation frames while a marker travels after Step all, under the same locks; the slowest move"
            .to_owned(),
    };
    Ok(vec![
        figure("24 replicas are ready", &starts, "4 s", 4),
        figure("Step all of twelve answers", &steps, "1 s", 1),
        motion,
    ])
}

async fn click(chrome: &Chrome, button: &str) -> Result<(Duration, Vec<f64>), Failure> {
    let (ms, frames_ms): (f64, _) =
        serde_json::from_value(chrome.client.execute_async(CLICK, vec![button.into()]).await?)?;
    if let Some(notice) = chrome.script("return document.querySelector('.notices .msg-b')?.textContent").await.as_str()
    {
        return Err(format!("{button}: {notice}").into());
    }
    Ok((Duration::from_secs_f64(ms / 1000.0), frames_ms))
}

fn figure(what: &str, took: &Samples, limit_text: &'static str, limit_s: u64) -> Measurement {
    Measurement {
        what: what.to_owned(),
        measured: seconds(took.longest()),
        limit: Some(limit_text),
        over: took.longest() >= Duration::from_secs(limit_s),
        how: format!(
            "on `/lab` under `{}`, from the click until the page has all events; longest of {}, median {}",
            LOCKS.join("`, `"),
            took.count(),
            seconds(took.median())
        ),
    }
}
