//! Measures how long a visitor of `/lesson/times` waits for its four runs, alone and in a class.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use app::lesson::times::PATH;
use futures_util::future::try_join_all;
use serde_json::Value;

use crate::Failure;
use crate::figures::{Samples, seconds};
use crate::serve::BenchServer;
use crate::table::Measurement;

/// A description of each setting, and its query.
const SETTINGS: [(&str, &str); 3] = [
    ("the default times", ""),
    ("the suggested times, with renewal", "fill=suggestion"),
    ("a lease of three hours, and a tick every minute", "period=1m&usual=20s&slowest=20s&at_least=0&at_most=3h"),
];
const VISITS: usize = 3;
const VISITORS: u16 = 30;

pub async fn measure(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    let mut figures = Vec::new();
    for (setting, query) in SETTINGS {
        let mut took = Samples::default();
        for _ in 0..VISITS {
            took.push(first_visit(&data, query).await?);
        }
        figures.push(Measurement {
            what: format!("`{PATH}` with {setting}"),
            measured: seconds(took.median()),
            limit: None,
            over: false,
            how: format!(
                "from the first request to a new server until all four runs have a result; median of {VISITS}, longest {}",
                seconds(took.longest())
            ),
        });
    }
    Ok(figures)
}

pub async fn measure_class(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    let serve = BenchServer::start(&data).await?;
    let query =
        |n| format!("period=10m&usual={}s&slowest={}s&at_least={}s&at_most={}s", 20 + n, 90 + n, 30 + n, 200 + n);
    let waits = try_join_all((0..VISITORS).map(|visitor| visit(&serve, visitor, query(visitor)))).await?;
    serve.end().await?;

    let mut took = Samples::default();
    waits.into_iter().for_each(|wait| took.push(wait));
    Ok(vec![Measurement {
        what: format!("`{PATH}` for {VISITORS} visitors at once"),
        measured: seconds(took.median()),
        limit: None,
        over: false,
        how: format!(
            "each with other times, until their four runs have a result; median, longest {}",
            seconds(took.longest())
        ),
    }])
}

/// Starts a server for this visit alone, because a server remembers the runs that it has played.
async fn first_visit(data: &Path, query: &str) -> Result<Duration, Failure> {
    let serve = BenchServer::start(data).await?;
    let took = visit(&serve, 0, query.to_owned()).await?;
    serve.end().await?;
    Ok(took)
}

/// Reads the answers without their types, so that the program of another release can be measured too.
async fn visit(serve: &BenchServer, visitor: u16, query: String) -> Result<Duration, Failure> {
    let began = Instant::now();
    loop {
        // The server answers when all runs have ended, or when it has waited long enough.
        let page: Value =
            serde_json::from_slice(&serve.get_as(visitor, &format!("/api{PATH}?{query}&wait_for=all")).await?)?;
        let runs = page["runs"].as_array().filter(|runs| !runs.is_empty());
        let runs = runs.ok_or_else(|| format!("the page refuses \"{query}\""))?;
        if runs.iter().any(|run| run["status"] == "running") {
            continue;
        }

        return match runs.iter().find(|run| run["status"]["measured"].is_null()) {
            Some(run) => Err(format!("{}: {}", run["title"], run["status"]).into()),
            None => Ok(began.elapsed()),
        };
    }
}
