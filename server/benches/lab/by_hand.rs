//! Measures how soon the lab answers a click on Step or Undo.

use std::path::PathBuf;
use std::time::Duration;

use crate::Failure;
use crate::chrome::Chrome;
use crate::figures::{Samples, milliseconds};
use crate::serve::Serve;
use crate::table::Figure;

const ROUNDS: usize = 3;
/// The replicas to step in each round, in order.
const MOVES: [&str; 5] = ["A", "B", "A", "A", "A"];
/// How long a learner looks at the stage between two clicks. The previous move's frames have been shown by then.
const LOOKING_TIME: Duration = Duration::from_millis(2500);

/// A script that clicks a button, and returns the time until the end of the first frame with another picture.
const CLICK: &str = "const [button, done] = arguments, shown = new MessageChannel();
    const caption = () => document.querySelector('.lab-said p').textContent.split(' Step one')[0];
    const before = caption(), began = performance.now();
    shown.port1.onmessage = () => done(performance.now() - began);
    const look = () => {
      if (caption() !== before) shown.port2.postMessage(true);
      else requestAnimationFrame(look);
    };
    document.querySelector(button).click();
    requestAnimationFrame(look);";

pub async fn measure(data: PathBuf) -> Result<Vec<Figure>, Failure> {
    let serve = Serve::start(&data).await?;
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/lab", serve.url)).await?;
    let mut steps = Samples::default();
    let mut undos = Samples::default();
    for _ in 0..ROUNDS {
        for replica in MOVES {
            steps.push(click(&chrome, &format!("[data-step={replica}]")).await?);
            tokio::time::sleep(LOOKING_TIME).await;
        }
        for _ in MOVES {
            undos.push(click(&chrome, ".lab-undo").await?);
        }
    }
    chrome.close().await;
    serve.end().await?;
    Ok(vec![
        figure("Step shows its first change", &steps, "200 ms", Duration::from_millis(200)),
        figure("Undo shows the earlier picture", &undos, "100 ms", Duration::from_millis(100)),
    ])
}

async fn click(chrome: &Chrome, button: &str) -> Result<Duration, Failure> {
    chrome
        .until(
            button,
            &format!(
                "return document.querySelector('.lab[data-ready]') && !document.querySelector('{button}').ariaDisabled"
            ),
        )
        .await;
    let ms = chrome.client.execute_async(CLICK, vec![button.into()]).await?;
    Ok(Duration::from_secs_f64(ms.as_f64().ok_or("the page gave no time")? / 1000.0))
}

fn figure(what: &str, took: &Samples, limit_text: &'static str, limit: Duration) -> Figure {
    Figure {
        what: what.to_owned(),
        measured: milliseconds(took.median()),
        limit: Some(limit_text),
        over: took.median() >= limit,
        how: format!(
            "on `/lab` by hand under `pg-lease`, from the click to the end of the frame with the new caption; median of {}, longest {}",
            took.count(),
            milliseconds(took.longest())
        ),
    }
}
