//! Prints the table of docs/benchmarks.md: each figure with its limit and how it was measured. Also describes the
//! machine, because the figures depend on it.

use std::fs;
use std::time::Duration;

use engine::output;
use tokio::task::spawn_local;
use tokio::time::timeout;

use crate::Failure;
use crate::figures::milliseconds;

/// One benchmark result, printed as a row of the results table.
pub struct Measurement {
    pub what: String,
    /// The value with its unit.
    pub measured: String,
    /// The target that the measured value should not exceed, if there is one.
    pub limit: Option<&'static str>,
    /// Whether the measured value exceeds `limit`.
    pub over: bool,
    /// A description of the measurement method.
    pub how: String,
}

/// The benchmark's results, including an error for each part that could not be measured.
#[derive(Default)]
pub struct Table {
    figures: Vec<Measurement>,
    missing: Vec<String>,
    /// The benchmark parts to run. An empty list selects all parts.
    wanted: Vec<String>,
}

impl Table {
    /// Creates a table for the benchmark parts in `wanted`. An empty list selects all parts.
    pub fn of(wanted: Vec<String>) -> Table {
        Table { wanted, ..Table::default() }
    }

    /// Runs one part of the benchmark and adds its results. A failure or panic does not stop the other parts.
    pub async fn add(
        &mut self,
        part: &str,
        limit: Duration,
        measuring: impl Future<Output = Result<Vec<Measurement>, Failure>> + 'static,
    ) {
        if !self.wanted.is_empty() && !self.wanted.iter().any(|wanted| wanted == part) {
            return;
        }
        match spawn_local(timeout(limit, measuring)).await {
            Ok(Ok(Ok(figures))) => self.figures.extend(figures),
            Ok(Ok(Err(error))) => self.missing.push(format!("{part}: {error}")),
            Ok(Err(_)) => self.missing.push(format!("{part}: not within {limit:?}")),
            Err(panicked) => self.missing.push(format!("{part}: {panicked}")),
        }
    }

    pub fn is_complete(&self) -> bool {
        self.missing.is_empty()
    }

    pub fn print(&self) {
        output::line(format_args!("Measured on {}.\n", machine()));
        output::line("| what | measured | limit | how |\n|---|---|---|---|");
        for Measurement { what, measured, limit, over, how } in &self.figures {
            let limit = limit.map_or_else(|| "–".to_owned(), |limit| format!("< {limit}"));
            let measured = if *over { format!("**{measured}** (over)") } else { measured.clone() };
            output::line(format_args!("| {what} | {measured} | {limit} | {how} |"));
        }
        for missing in &self.missing {
            output::error(format_args!("not measured: {missing}"));
        }
    }
}

/// Throughput and latency when several clients compete for one lock.
pub struct Contention {
    pub strategy: &'static str,
    /// The kind of contender: `replicas`, or `bare` for baseline clients.
    pub who: &'static str,
    pub contenders: usize,
    /// Finished lock attempts per second, including those that found the lock busy. `None` for a single contender,
    /// whose pauses between attempts would distort the rate.
    pub attempts_per_second: Option<f64>,
    /// The median time to acquire and release the lock. Only attempts that got the lock count.
    pub median: Duration,
    /// The 99th percentile of the time to acquire and release the lock.
    pub percentile_99: Duration,
    /// The commands of all attempts, divided by the number of attempts that got the lock.
    pub commands_per_acquisition: f64,
}

pub fn print_contention(rows: &[Contention]) {
    if rows.is_empty() {
        return;
    }
    output::line(
        "\n| strategy | contenders | | attempts a second | acquire + release, median | 99th percentile | commands an \
         acquisition |\n|---|---|---|---|---|---|---|",
    );
    for row in rows {
        let per_second =
            row.attempts_per_second.map_or_else(|| "–".to_owned(), |per_second| format!("{per_second:.0}"));
        output::line(format_args!(
            "| `{}` | {} | {} | {per_second} | {} | {} | {:.1} |",
            row.strategy,
            row.contenders,
            row.who,
            milliseconds(row.median),
            milliseconds(row.percentile_99),
            row.commands_per_acquisition
        ));
    }
}

/// Describes the machine: cores, processor, memory, operating system, load.
fn machine() -> String {
    let cores = std::thread::available_parallelism().map_or(1, usize::from);
    let cores = if cores == 1 { "1 core".to_owned() } else { format!("{cores} cores") };
    // Only Linux has these `/proc` files. Other systems omit processor, memory and load.
    let processor = fs::read_to_string("/proc/cpuinfo").ok().and_then(|info| field(&info, "model name"));
    let memory = fs::read_to_string("/proc/meminfo").ok().and_then(|info| field(&info, "MemTotal"));
    let memory = memory.and_then(|kib| kib.trim_end_matches(" kB").parse::<u64>().ok());
    let memory = memory.map(|kib| format!("{:.0} GB of memory", kib as f64 / 1e6));
    let load = fs::read_to_string("/proc/loadavg").ok();
    let load = load.and_then(|load| load.split(' ').next().map(|minute| format!("load {minute} when it ended")));
    [Some(cores), processor, memory, Some(std::env::consts::OS.to_owned()), load]
        .into_iter()
        .flatten()
        .collect::<Vec<_>>()
        .join(", ")
}

/// The value after the colon in the line that begins with `name`.
fn field(info: &str, name: &str) -> Option<String> {
    let line = info.lines().find(|line| line.starts_with(name))?;
    Some(line.split_once(':')?.1.trim().to_owned())
}
