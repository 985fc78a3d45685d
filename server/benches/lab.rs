//! Measures how fast the lab is, on real stores and in a real browser, and prints a Markdown table of figures with
//! their limits. A figure over its limit is only marked, because this is a benchmark and not a test. Start it with
//! `scripts/bench`, which builds everything and cleans up afterwards.

#[path = "lab/alive.rs"]
mod alive;
#[path = "lab/arena.rs"]
mod arena;
#[path = "lab/by_hand.rs"]
mod by_hand;
// The browser tests share this module. The benchmark uses only part of it.
#[path = "../tests/browser/chrome.rs"]
#[allow(dead_code)]
mod chrome;
#[path = "lab/figures.rs"]
mod figures;
#[path = "lab/finale.rs"]
mod finale;
#[path = "lab/fleet.rs"]
mod fleet;
#[path = "lab/frames.rs"]
mod frames;
#[path = "lab/homework.rs"]
mod homework;
#[path = "lab/libraries/mod.rs"]
mod libraries;
#[path = "lab/link.rs"]
mod link;
#[path = "lab/link_cost.rs"]
mod link_cost;
#[path = "lab/lock_times.rs"]
mod lock_times;
#[path = "lab/long_log.rs"]
mod long_log;
#[path = "lab/memory.rs"]
mod memory;
#[path = "lab/on_screen.rs"]
mod on_screen;
#[path = "lab/serve.rs"]
mod serve;
#[path = "lab/sizes.rs"]
mod sizes;
#[path = "lab/strategies/mod.rs"]
mod strategies;
#[path = "lab/table.rs"]
mod table;
#[path = "lab/visit.rs"]
mod visit;
#[path = "lab/warm_start.rs"]
mod warm_start;
#[path = "lab/wasm.rs"]
mod wasm;

use std::cell::RefCell;
use std::path::PathBuf;
use std::process::ExitCode;
use std::rc::Rc;
use std::time::Duration;

use engine::lab::{Lab, LabConfig};
use engine::output;
use tokio::task::LocalSet;

use table::{Contention, Measurement, Table};
use visit::BrowserSession;

/// Why something could not be measured.
type Failure = Box<dyn std::error::Error>;

/// The program that is measured unless `scripts/bench` names another.
const DEBUG_BUILD: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../target/debug/aegis");

// The timeouts of the parts of the benchmark.
const START_LIMIT: Duration = Duration::from_secs(30);
const STORES_LIMIT: Duration = Duration::from_secs(180);
const BROWSER_LIMIT: Duration = Duration::from_secs(75);
const BUSY_LIMIT: Duration = Duration::from_secs(240);

/// Runs on one thread, as a replica does, so that the baseline commands are sent under the same conditions.
#[tokio::main(flavor = "current_thread")]
async fn main() -> ExitCode {
    let data = match serve::data_dir() {
        Ok(data) => data,
        Err(error) => {
            output::error(format_args!("cannot create a folder for the lab's data: {error}"));
            return ExitCode::FAILURE;
        }
    };
    let (path, mut table) = (data.path().to_owned(), Table::of(requested_parts()));
    let contentions = Rc::new(RefCell::new(Vec::new()));
    let parts = async {
        table.add("warm start", START_LIMIT, warm_start::measure(path.clone())).await;
        table.add("stores", STORES_LIMIT, on_stores(path.clone(), contentions.clone())).await;
        table.add("libraries", STORES_LIMIT, libraries::measure(path.clone())).await;
        table.add("browser", BROWSER_LIMIT, in_browser(path.clone())).await;
        table.add("by hand", BUSY_LIMIT, by_hand::measure(path.clone())).await;
        table.add("fleet", BUSY_LIMIT, fleet::measure(path.clone())).await;
        table.add("busy browser", BUSY_LIMIT, in_busy_browser(path.clone())).await;
        table.add("homework", BUSY_LIMIT, homework::measure(path.clone())).await;
        table.add("lock times", BUSY_LIMIT, lock_times::measure(path.clone())).await;
        table.add("visitors", BUSY_LIMIT, lock_times::measure_class(path.clone())).await;
        table.add("finale", BUSY_LIMIT, finale::measure()).await;
        table.add("sizes", BUSY_LIMIT, sizes::measure(path.clone())).await;
        table.add("wasm", START_LIMIT, wasm::measure(path)).await;
    };
    LocalSet::new().run_until(parts).await;
    table.print();
    table::print_contention(&contentions.borrow());
    if table.is_complete() { ExitCode::SUCCESS } else { ExitCode::FAILURE }
}

/// Returns the benchmark parts named on the command line. Ignores the options that cargo adds.
fn requested_parts() -> Vec<String> {
    std::env::args().skip(1).filter(|argument| !argument.starts_with('-')).collect()
}

/// The program that an environment variable names.
fn program(variable: &str) -> PathBuf {
    std::env::var_os(variable).map_or_else(|| DEBUG_BUILD.into(), PathBuf::from)
}

fn lab_config(data: PathBuf) -> LabConfig {
    let aegis = Some(program("AEGIS_BENCH_REPLICA"));
    LabConfig { data_dir: Some(data), aegis, no_spare_arena: true, ..LabConfig::default() }
}

/// Opens an in-process lab, and measures store start-up, link overhead and the lock strategies.
async fn on_stores(data: PathBuf, contentions: Rc<RefCell<Vec<Contention>>>) -> Result<Vec<Measurement>, Failure> {
    let lab = Lab::open(lab_config(data)).await?;
    let measured = async {
        let (made, arena) = arena::measure(&lab).await?;
        let figures = async {
            let mut figures = vec![made, link::measure(&arena).await?];
            let (of_one, of_many) = strategies::measure(&arena).await?;
            figures.extend(of_one);
            contentions.replace(of_many);
            Ok(figures)
        }
        .await;
        arena.close().await;
        figures
    };
    let figures = measured.await;
    lab.close().await;
    figures
}

/// Measures a live session of three replicas in the browser.
async fn in_browser(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    let visit = BrowserSession::open(&data).await?;
    let measured = async {
        let mut figures = vec![on_screen::measure(&visit).await?];
        figures.extend(memory::measure(&visit).await?);
        figures.push(alive::measure(&visit).await?);
        Ok(figures)
    };
    let figures = measured.await;
    visit.close().await?;
    figures
}

/// Measures a busy live session in the browser.
async fn in_busy_browser(data: PathBuf) -> Result<Vec<Measurement>, Failure> {
    let visit = BrowserSession::busiest(&data, frames::CATEGORIES).await?;
    let measured = async {
        let mut figures = vec![frames::measure(&visit).await?];
        figures.extend(long_log::measure(&visit).await?);
        Ok(figures)
    };
    let figures = measured.await;
    visit.close().await?;
    figures
}
