//! Times the other clicks and commands that users wait for, each once. Where the input has a size, there is a small one
//! and one that is ten times as large.

use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Instant;

use serde_json::{Value, json};
use tokio::process::Command;

use crate::figures::seconds;
use crate::serve::BenchServer;
use crate::table::Measurement;
use crate::{Failure, program};

const SCHEDULE: &str = "settle-invoices";
/// The fire and four steps.
const MOVES_PER_TICK: u16 = 5;
const MATRICES: [(usize, &str, &str); 2] =
    [(3, "pg-lease", "late-timer,long-job,long-pause"), (30, "pg-lease,redis-set-nx,pg-row-lock", "everyday")];

#[derive(Default)]
struct Timings(Vec<Measurement>);

impl Timings {
    async fn time<T>(&mut self, what: String, work: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
        let began = Instant::now();
        let result = work.await?;

        let (measured, how) = (seconds(began.elapsed()), "one request or command, to its end".to_owned());
        self.0.push(Measurement { what, measured, limit: None, over: false, how });
        Ok(result)
    }
}

pub async fn measure(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    let mut timings = Timings::default();
    let serve = BenchServer::start(&data).await?;
    time_guide(&serve, &mut timings).await?;
    for ticks in [1, 10] {
        time_run(&serve, &mut timings, ticks).await?;
    }
    for strategy in ["pg-lease", "pg-row-lock"] {
        let search = serve.post_as(0, "/api/search/two-holders", json!({ "strategy": strategy }).to_string());
        timings.time(format!("\"How can this break?\" with `{strategy}`, for two holders"), search).await?;
    }
    serve.end().await?;

    for (cells, strategies, faults) in MATRICES {
        timings.time(format!("`aegis matrix` with {cells} cells"), matrix(&data, strategies, faults)).await?;
    }
    Ok(timings.0)
}

async fn time_guide(serve: &BenchServer, timings: &mut Timings) -> Result<(), Failure> {
    // A server's first request opens the database.
    serve.get_as(0, "/lesson").await?;
    timings.time("a server's first view of the guide".to_owned(), serve.get_as(0, "/lesson/guide")).await?;

    for (period, cron) in [("day", "0+30+2+*+*+*"), ("second", "*+*+*+*+*+*")] {
        let path = format!("/lesson/guide/project.zip?work=batch&key=yes&zone=Europe/Berlin&cron={cron}");
        timings.time(format!("the guide's download, for a tick each {period}"), serve.get_as(0, &path)).await?;
    }
    Ok(())
}

/// Plays so many ticks by hand, and times what can then be done with the run.
async fn time_run(serve: &BenchServer, timings: &mut Timings, ticks: u16) -> Result<(), Failure> {
    let (learner, moves) = (ticks, ticks * MOVES_PER_TICK);
    let started = serve.post_as(learner, "/api/lab/start", r#"{"set":{"strategy":"pg-lease"}}"#).await?;
    let started: Value = serde_json::from_slice(&started)?;
    let run = started["run"].as_str().ok_or("the lab has named no run")?;
    let route = |name: &str| format!("/api/runs/{run}/{name}");

    for tick in 0..ticks {
        // The start has fired the first tick.
        if tick > 0 {
            serve.post_as(learner, &route("actions"), json!({ "fire": { "schedule": SCHEDULE } }).to_string()).await?;
        }
        for (replica, until) in [("A", "effect"), ("B", "done"), ("A", "leave"), ("A", "done")] {
            let step = json!({ "step": { "replica": replica, "until": until } });
            serve.post_as(learner, &route("actions"), step.to_string()).await?;
        }
    }

    let test = route(&format!("regression-test?schedule={SCHEDULE}"));
    timings.time(format!("a regression test of {moves} moves"), serve.post_as(learner, &test, "")).await?;
    timings.time(format!("Undo after {moves} moves"), serve.post_as(learner, &route("back"), "")).await?;

    serve.post_as(learner, &format!("/runs/{run}/end"), "").await?;
    let file = timings.time(format!("the export of {moves} moves"), serve.get_as(learner, &route("export"))).await?;
    timings.time(format!("the import of {moves} moves"), serve.post_as(0, "/api/runs/import", file)).await?;
    Ok(())
}

async fn matrix(data: &Path, strategies: &str, faults: &str) -> Result<(), Failure> {
    let mut command = Command::new(program("AEGIS_BENCH_PROGRAM"));
    command.args(["matrix", "--strategies", strategies, "--faults", faults]).env("AEGIS_DATA_DIR", data);

    let output = command.stdin(Stdio::null()).kill_on_drop(true).output().await?;
    if !output.status.success() {
        return Err(format!("the matrix failed: {}", String::from_utf8_lossy(&output.stderr)).into());
    }
    Ok(())
}
