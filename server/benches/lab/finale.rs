//! Measures how long a switch of the finale takes, until all six nights have a new result.

use std::time::{Duration, Instant};

use app::lesson::finale::PATH;
use serde_json::Value;
use tokio::time::sleep;

use crate::Failure;
use crate::figures::{Samples, seconds};
use crate::serve::{BenchServer, data_dir};
use crate::table::Measurement;

/// In the order of the lesson.
const SWITCHES: [&str; 5] = ["lock", "at-least", "retry", "renew", "key"];
const POLL_INTERVAL: Duration = Duration::from_millis(100);

pub async fn measure() -> Result<Vec<Measurement>, Failure> {
    // A server stores the nights, so this needs a data folder of its own.
    let data = data_dir()?;
    let serve = BenchServer::start(data.path()).await?;
    set_switches(&serve, &[]).await?;

    let mut took = Samples::default();
    for count in 1..=SWITCHES.len() {
        took.push(set_switches(&serve, &SWITCHES[..count]).await?);
    }
    serve.end().await?;

    Ok(vec![Measurement {
        what: "a switch of the finale".to_owned(),
        measured: seconds(took.median()),
        limit: None,
        over: false,
        how: format!("until six new results; median of the five switches, longest {}", seconds(took.longest())),
    }])
}

/// Reads the answers without their types, so that the program of another release can be measured too.
async fn set_switches(serve: &BenchServer, switches: &[&str]) -> Result<Duration, Failure> {
    let began = Instant::now();
    serve.get_as(0, &format!("{PATH}?on={}", switches.join(","))).await?;
    loop {
        let page: Value = serde_json::from_slice(&serve.get_as(0, &format!("/api{PATH}")).await?)?;
        let nights = page["nights"].as_array().ok_or("the finale has no nights")?;
        if nights.iter().all(|night| night["status"] != "Running") {
            return match nights.iter().find(|night| night["status"]["Measured"].is_null()) {
                Some(night) => Err(format!("{}: {}", night["night"], night["status"]).into()),
                None => Ok(began.elapsed()),
            };
        }
        sleep(POLL_INTERVAL).await;
    }
}
