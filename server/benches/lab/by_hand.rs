//! Measures how soon the lab answers a click on Step or Undo.

use std::path::PathBuf;
use std::time::Duration;

use crate::Failure;
use crate::chrome::Chrome;
use crate::figures::{Samples, milliseconds};
use crate::serve::BenchServer;
use crate::table::Measurement;

const ROUNDS: usize = 3;
/// The replicas to step in each round, in order.
const MOVES: [&str; 5] = ["A", "B", "A", "A", "A"];
/// How long a learner looks at the stage between two clicks. The previous move's frames have been shown by then.
const LOOKING_TIME: Duration = Duration::from_millis(2500);

/// A script that clicks a button. It returns the time until the end of the first frame with another picture, and the
/// time until the server has done its part, so that the next move need not wait.
const CLICK: &str = "const [button, done] = arguments;
    const caption = () => document.querySelector('.lab-said p').textContent.split(' Step one')[0];
    const before = caption(), began = performance.now();
    const until = holds => new Promise(resolve => {
      const drawn = new MessageChannel();
      drawn.port1.onmessage = () => resolve(performance.now() - began);
      const look = () => holds() ? drawn.port2.postMessage(true) : requestAnimationFrame(look);
      requestAnimationFrame(look);
    });
    document.querySelector(button).click();
    Promise.all([until(() => caption() !== before), until(() => document.querySelector('.lab[data-ready]'))]).then(done);";

struct ClickTimes {
    shown: Duration,
    ready: Duration,
}

pub async fn measure(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    let serve = BenchServer::start(&data).await?;
    let chrome = Chrome::open(1440, 900).await;
    chrome.client.goto(&format!("{}/lab", serve.url)).await?;
    let mut steps = Samples::default();
    let mut undos = Samples::default();
    let mut replays = Samples::default();
    for _ in 0..ROUNDS {
        for replica in MOVES {
            steps.push(click(&chrome, &format!("[data-step={replica}]")).await?.shown);
            tokio::time::sleep(LOOKING_TIME).await;
        }
        for _ in MOVES {
            let undo = click(&chrome, ".lab-undo").await?;
            undos.push(undo.shown);
            replays.push(undo.ready);
        }
    }
    chrome.close().await;
    serve.end().await?;
    Ok(vec![
        figure("Step shows its first change", &steps, "200 ms", Duration::from_millis(200)),
        // This has the limit of a step, because the page draws while the replay uses the same cores.
        figure("Undo shows the earlier picture", &undos, "200 ms", Duration::from_millis(200)),
        figure("the next move works after Undo", &replays, "1 s", Duration::from_secs(1)),
    ])
}

async fn click(chrome: &Chrome, button: &str) -> Result<ClickTimes, Failure> {
    chrome
        .until(
            button,
            &format!(
                "return document.querySelector('.lab[data-ready]') && !document.querySelector('{button}').ariaDisabled"
            ),
        )
        .await;
    let ms: [f64; 2] = serde_json::from_value(chrome.client.execute_async(CLICK, vec![button.into()]).await?)?;
    let [shown, ready] = ms.map(|ms| Duration::from_secs_f64(ms / 1000.0));
    Ok(ClickTimes { shown, ready })
}

fn figure(what: &str, took: &Samples, limit_text: &'static str, limit: Duration) -> Measurement {
    Measurement {
        what: what.to_owned(),
        measured: milliseconds(took.median()),
        limit: Some(limit_text),
        over: took.median() >= limit,
        how: format!(
            "on `/lab` by hand under `pg-lease`, from the click to the end of the first frame in which this holds; median of {}, longest {}",
            took.count(),
            milliseconds(took.longest())
        ),
    }
}
