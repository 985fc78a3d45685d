//! Measures how long a visitor of `/lesson/times` waits for its four runs.

use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use app::lesson::times::PATH;
use app::lesson::times::data::{TimesPage, TimesRunStatus};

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

/// Starts a server for this visit alone, because a server remembers the runs that it has played.
async fn first_visit(data: &Path, query: &str) -> Result<Duration, Failure> {
    let serve = BenchServer::start(data).await?;
    let began = Instant::now();
    while !has_all_results(&serve, query).await? {}
    let took = began.elapsed();
    serve.end().await?;
    Ok(took)
}

/// The server answers when all runs have ended, or when it has waited long enough.
async fn has_all_results(serve: &BenchServer, query: &str) -> Result<bool, Failure> {
    let page: TimesPage = serve.json(&format!("/api{PATH}?{query}&wait_for=all")).await?;
    if page.runs.is_empty() {
        return Err(format!("the page refuses \"{query}\"").into());
    }
    for run in page.runs {
        match run.status {
            TimesRunStatus::Running => return Ok(false),
            TimesRunStatus::Inconclusive(why) => return Err(format!("{}: {why}", run.title).into()),
            TimesRunStatus::Measured(_) => {}
        }
    }
    Ok(true)
}
