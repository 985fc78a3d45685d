//! Measures the overhead of third-party lock libraries. Each library is compared with plain commands sent through the
//! same store client, so the programming language does not affect the result. A Python or JavaScript helper prints both
//! median times, and then makes one more lock attempt for each line on its standard input.

use std::path::PathBuf;
use std::process::Stdio;
use std::time::{Duration, Instant};

use domain::ids::Endpoint;
use engine::arena::Arena;
use engine::lab::Lab;
use engine::link::{Links, Upstream};
use engine::protocol::adapter::Addresses;
use server::cli::gallery;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::process::Command;
use tokio::sync::mpsc;
use tokio::time::timeout;

use crate::Failure;
use crate::figures::milliseconds;
use crate::table::Measurement;

/// The libraries to measure. `postgres-advisory` is left out: it only sends plain commands, so it has no overhead.
const LIBRARIES: [&str; 6] =
    ["redis-py", "redis-semaphore", "redlock-py", "node-redlock", "node-redlock-timeout", "kazoo"];
const HANG_LIMIT: Duration = Duration::from_secs(15);

pub async fn measure(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    let lab = Lab::open(crate::lab_config(data)).await?;
    let figures = async {
        let arena = lab.arena(&Default::default()).await?;
        let figures = measure_all(&arena).await;
        arena.close().await;
        figures
    }
    .await;
    lab.close().await;
    figures
}

async fn measure_all(arena: &Arena) -> Result<Vec<Measurement>, Failure> {
    let mut figures = Vec::new();
    for name in LIBRARIES {
        // The `kazoo` library needs ZooKeeper, which is optional. Skip it if ZooKeeper cannot start.
        if name != "kazoo" || arena.start_coordinator(Endpoint::ZooKeeper).await.is_ok() {
            figures.extend(measure_one(arena, name).await?);
        }
    }
    Ok(figures)
}

async fn measure_one(arena: &Arena, name: &str) -> Result<Vec<Measurement>, Failure> {
    let entry = gallery::find(name)?;
    entry.install()?;
    let program = entry.program()?;
    let script =
        if program.command == "node" { ["-e", include_str!("measure.js")] } else { ["-c", include_str!("measure.py")] };
    let links = Links::start(
        |store| arena.upstream(store).unwrap_or(Upstream::Unix(PathBuf::new())),
        mpsc::unbounded_channel().0,
    )?;
    if let Some(upstream) = arena.upstream(Endpoint::ZooKeeper) {
        links.set_upstream(Endpoint::ZooKeeper, upstream);
    }
    let addresses = Addresses { ports: links.add(name)?, ..Addresses::default() }.hello(name, name);

    let mut command = Command::new(&program.command);
    command.args(script).args([name, &addresses]).current_dir(&program.folder).kill_on_drop(true);
    let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
    let mut lines = BufReader::new(child.stdout.take().ok_or("the script has no output")?).lines();
    let line = lines.next_line().await?.ok_or_else(|| format!("the script for {name} failed"))?;
    let [library_us, plain_us]: [f64; 2] = serde_json::from_str(&line)?;
    let mut figures = vec![figure(
        format!("acquire + release of `{name}`, library to plain"),
        format!("{:.2} times", library_us / plain_us),
        format!("{library_us:.0} µs, and {plain_us:.0} µs for plain commands of its client; medians of 400, in turns"),
    )];

    if name.contains("redlock") {
        let node = arena.store(Endpoint::Redis(5)).ok_or("the arena has no node 5")?;
        node.stop().await?;
        let began = Instant::now();
        child.stdin.as_mut().ok_or("the script has no input")?.write_all(b"\n").await?;
        let measured = match timeout(HANG_LIMIT, lines.next_line()).await {
            Ok(line) => format!("{} after {}", line?.ok_or("the script failed")?, milliseconds(began.elapsed())),
            Err(_) => format!("no answer within {} s", HANG_LIMIT.as_secs()),
        };
        node.cont().await?;
        figures.push(figure("the same with one node paused".to_owned(), measured, "one acquire + release".to_owned()));
    }
    child.kill().await?;
    Ok(figures)
}

fn figure(what: String, measured: String, how: String) -> Measurement {
    Measurement { what, measured, limit: None, over: false, how }
}
