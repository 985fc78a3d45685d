//! `aegis matrix`: measures the failure matrix, several cells in parallel, and compares it with the expected results.
//! Exit codes are those of `aegis run`: 0 all as expected, 1 a difference, 2 wrong usage, 3 inconclusive or the lab
//! failed.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::num::NonZeroUsize;
use std::path::{Path, PathBuf};
use std::pin::pin;
use std::process::ExitCode;
use std::sync::Arc;

use clap::Args as ClapArgs;
use domain::guard::Guard;
use domain::matrix::Coverage;
use domain::setup::StrategyName;
use domain::strategy;
use engine::lab::{Lab, LabConfig};
use engine::run::export::Export;
use engine::{output, own};
use indicatif::ProgressBar;
use testers::matrix::cell::{Cell, MeasuredCell};
use testers::matrix::faults::{self, MatrixFault};
use testers::matrix::report::{Matrix, tally};
use testers::matrix::timing::TimingOptions;
use testers::matrix::trial::CellError;
use tokio::sync::{Semaphore, oneshot};
use tokio::task::{JoinError, JoinSet};
use tokio_util::sync::CancellationToken;

use super::command::{self, EXIT_INCONCLUSIVE, EXIT_MISMATCH, EXIT_OK, worse_exit_code};
use super::junit::{self, JunitCase};
use super::lock_options::{LockOptions, Programs};
use super::tester::{self, Recordings, TesterOptions};

#[derive(Clone, Debug, ClapArgs)]
#[command(mut_arg("jobs", |jobs| jobs.help("How many cells to run in parallel (default: four per core)")))]
pub struct Args {
    /// Strategies, separated by commas; `strategy/mutant` for a broken variant (default: all strategies).
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    strategies: Vec<String>,
    /// Faults, separated by commas; `everyday` for those of the page's first view (default: those under "More faults").
    #[arg(long, value_name = "NAMES", value_delimiter = ',')]
    faults: Vec<String>,
    /// The bank's checks, separated by commas: none, max-seen, current-epoch, unique-slot, or all.
    #[arg(long, value_name = "NAMES", value_delimiter = ',', default_value = "none")]
    guards: Vec<String>,
    /// Let a replica that skipped a tick ask again. Applies to the everyday faults, and makes `everyday` the default.
    #[arg(long)]
    retry: bool,
    /// Exit with 1 unless each tick is paid once or late under these faults, and not by a former holder. Without a check
    /// at the bank, "both ran" fails too. If you supply your own locks, only they are checked. Other faults run only if
    /// --faults names them.
    #[arg(long, value_name = "FAULTS", value_delimiter = ',')]
    require: Vec<String>,
    /// Print Markdown (the default).
    #[arg(long, conflicts_with = "json")]
    markdown: bool,
    #[command(flatten)]
    tester: TesterOptions,
    #[command(flatten)]
    locks: LockOptions,
    #[command(flatten)]
    timing: TimingOptions,
    #[command(flatten)]
    lab: LabConfig,
}

/// How many matrix cells run in parallel per core. A run mostly sleeps, so one core can handle several.
const CELLS_PER_CORE: usize = 4;

pub fn main(args: Args) -> ExitCode {
    let (selection, lab) = (MatrixSelection::read(&args), args.lab.clone());
    command::run(selection, lab, |selection, lab, cancel| measure(args, selection, lab, cancel))
}

/// The name that stands for all incidents.
const EVERYDAY: &str = "everyday";

fn faults_named(name: &str) -> impl Iterator<Item = &'static MatrixFault> {
    faults::ALL.iter().filter(move |fault| fault.name == name || (name == EVERYDAY && fault.incident.is_some()))
}

/// The part of the matrix to measure.
struct MatrixSelection {
    strategies: Vec<StrategyName>,
    faults: Vec<&'static MatrixFault>,
    guards: Vec<Option<Guard>>,
    retry: bool,
    programs: Programs,
    timing: TimingOptions,
}

impl MatrixSelection {
    fn read(args: &Args) -> Result<MatrixSelection, Vec<String>> {
        let mut problems = Vec::new();
        let programs = args.locks.programs().map_err(|error| vec![error])?;
        let strategies = select_strategies(args, &programs, &mut problems);
        let faults = select_faults(args, &mut problems);
        let guards = select_guards(args, &mut problems);
        if problems.is_empty() {
            args.tester.check().map_err(|error| vec![error])?;
            Ok(MatrixSelection { strategies, faults, guards, retry: args.retry, programs, timing: args.timing })
        } else {
            Err(problems)
        }
    }

    /// Returns the selected cells in execution order. Cells that must run alone come last.
    fn cells(&self, lab: &Lab) -> Vec<Cell> {
        let mut cells = Vec::new();
        for &guard in &self.guards {
            for &fault in &self.faults {
                cells.extend(self.strategies.iter().map(|name| Cell {
                    own: own::find(lab, name),
                    timing: self.timing,
                    ..Cell::new(fault, name.clone(), guard).with_retry(self.retry)
                }));
            }
        }
        cells.sort_by_key(|cell| cell.fault.heavy);
        cells
    }
}

/// The strategies that `--strategies` and `--lock` select. Adds mistakes to `problems`.
fn select_strategies(args: &Args, programs: &Programs, problems: &mut Vec<String>) -> Vec<StrategyName> {
    let mut strategies: Vec<StrategyName> = args
        .strategies
        .iter()
        .map(|name| match strategy::info(name).is_none() && programs.contains_key(name) {
            true => format!("own/{name}").into(),
            false => name.as_str().into(),
        })
        .collect();
    if strategies.is_empty() {
        strategies = strategy::ALL.iter().map(|info| info.name.into()).collect();
    }
    // Select every user-supplied lock, unless --strategies already names at least one.
    if strategies.iter().all(|name| name.own().is_none()) {
        strategies.extend(programs.keys().map(|name| format!("own/{name}").into()));
    }
    for lock in strategies.iter().filter_map(StrategyName::own).filter(|lock| !programs.contains_key(*lock)) {
        problems.push(format!("--strategies: {}", engine::run::ActionError::NoOwnLock(lock.to_owned())));
    }
    for name in &strategies {
        if let Err(error) = strategy::find(name) {
            problems.push(format!("--strategies: {error}"));
        }
    }
    strategies
}

/// The faults that `--faults`, `--require` and `--retry` select. Adds mistakes to `problems`.
fn select_faults(args: &Args, problems: &mut Vec<String>) -> Vec<&'static MatrixFault> {
    let mut faults: Vec<&MatrixFault> = Vec::new();
    let required = args.require.iter().map(|name| ("--require", name));
    for (option, name) in args.faults.iter().map(|name| ("--faults", name)).chain(required) {
        if faults_named(name).next().is_none() {
            let names: Vec<_> = faults::ALL.iter().map(|fault| fault.name).chain([EVERYDAY]).collect();
            problems.push(format!("{option}: there is no fault {name:?}. Choose from {}", names.join(", ")));
        }
        for fault in faults_named(name) {
            if faults.iter().all(|other| other.name != fault.name) {
                faults.push(fault);
            }
        }
    }
    if faults.is_empty() && args.retry {
        faults.extend(faults_named(EVERYDAY));
    } else if faults.is_empty() {
        faults.extend(faults::ALL.iter().filter(|fault| fault.incident.is_none()));
    }
    let has_everyday = faults.iter().any(|fault| fault.incident.is_some());
    if args.retry && !has_everyday {
        problems.push(
            "--retry: the scripts of these faults decide what B does. Leave it out, or add --faults everyday"
                .to_owned(),
        );
    }
    if has_everyday && !args.timing.is_default() {
        let text = "--lease-ms, --work-ms, --pause-ms and --renew do not apply to the everyday faults, which skip \
                        time. Choose faults that wait, such as pause-past-lease and work-longer-than-lease";
        problems.push(text.to_owned());
    }
    faults
}

/// The bank's checks that `--guards` selects, with `None` for no check. Adds mistakes to `problems`.
fn select_guards(args: &Args, problems: &mut Vec<String>) -> Vec<Option<Guard>> {
    let mut guards = Vec::new();
    for name in &args.guards {
        match (name.as_str(), name.parse()) {
            ("none", _) => guards.push(None),
            ("all", _) => guards.extend([None].into_iter().chain(Guard::ALL.map(Some))),
            (_, Ok(guard)) => guards.push(Some(guard)),
            (_, Err(error)) => problems.push(format!("--guards: {error}")),
        }
    }
    guards.sort();
    guards.dedup();
    guards
}

async fn measure(args: Args, selection: MatrixSelection, lab: Arc<Lab>, cancel: CancellationToken) -> u8 {
    if let Err(status) = super::lock::load_or_close(&lab, &selection.programs, &cancel).await {
        return status;
    }
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let jobs = args.tester.jobs.map_or(cores * CELLS_PER_CORE, NonZeroUsize::get);
    let cells = selection.cells(&lab);
    let recordings = args.tester.recordings(&lab);
    let mut results = CellCollector {
        folder: recordings.folder.clone(),
        bar: tester::progress(cells.len(), "cells"),
        status: EXIT_OK,
        measured: Vec::new(),
    };
    let cell_count = cells.len() as u64;
    let mut running = spawn_cells(&lab, cells, jobs, &cancel);
    {
        let bar = results.bar.clone();
        let remaining_cells = || format!("{} of {cell_count} cells", cell_count - bar.position());
        let mut collect = pin!(super::waiting::with_status_above(&bar, remaining_cells, async {
            while let Some(joined) = running.join_next().await {
                results.add(joined);
            }
        }));
        if cancel.run_until_cancelled(&mut collect).await.is_none() {
            lab.finish_or_kill(collect).await;
        }
    }
    lab.close().await;
    results.bar.finish_and_clear();
    let CellCollector { status, mut measured, .. } = results;
    let row = |fault: &MatrixFault| faults::ALL.iter().position(|other| other.name == fault.name);
    let column = |cell: &Cell| selection.strategies.iter().position(|name| *name == cell.strategy);
    measured.sort_by_key(|measured| (measured.cell.guard, row(measured.cell.fault), column(&measured.cell)));
    let matrix = Matrix {
        strategies: selection.strategies,
        guards: selection.guards,
        cells: measured,
        own_locks: own::all(&lab),
        required: args.require.iter().flat_map(|name| faults_named(name)).map(|fault| fault.name).collect(),
        link: Some(recordings.affixes()),
    };
    args.tester.publish(&MatrixReport { matrix, recordings, status })
}

struct MatrixReport {
    matrix: Matrix,
    recordings: Recordings,
    /// The worst exit code of all cells.
    status: u8,
}

impl tester::TestReport for MatrixReport {
    fn text(&self) -> String {
        let matrix = &self.matrix;
        let mut paragraphs = vec![matrix.markdown().trim_end().to_owned()];
        if matrix.cells.iter().any(|measured| !matrix.explanation(measured).is_empty()) {
            paragraphs.push(self.recordings.how_to_open());
        }
        let reasons: BTreeSet<_> = matrix.cells.iter().filter_map(why_untested).collect();
        paragraphs.extend(reasons.iter().map(|why| format!("Some cells were not tested: {why}.")));
        paragraphs.push(summary(&matrix.cells));
        for lock in matrix.flawed_locks() {
            paragraphs.push(format!(
                "{} has a bug that these results do not count. See “Found without any fault” above.",
                lock.strategy()
            ));
        }
        paragraphs.join("\n\n")
    }

    fn json(&self) -> serde_json::Value {
        self.matrix.json()
    }

    fn cases(&self) -> Vec<JunitCase> {
        junit::matrix_cases(&self.matrix)
    }

    fn exit_code(&self) -> u8 {
        let matrix = &self.matrix;
        let misses_requirement = matrix.cells.iter().any(|measured| matrix.misses_requirement(measured))
            || matrix.rejected_locks().next().is_some();
        if misses_requirement { EXIT_MISMATCH } else { self.status }
    }
}

/// Why a cell with an expected result could not run here, for example because its store is missing.
fn why_untested(measured: &MeasuredCell) -> Option<&str> {
    let was_tried = measured.figures.is_some() && measured.cell.expected().is_some();
    if was_tried && measured.coverage == Coverage::NotApplicable { measured.why.as_deref() } else { None }
}

/// Counts the measured cells whose result was as expected. If no measured cell has an expected result, counts the
/// results themselves.
fn summary(cells: &[MeasuredCell]) -> String {
    let tested = || cells.iter().filter(|measured| measured.figures.is_some() && why_untested(measured).is_none());
    let compared = || tested().filter(|measured| measured.cell.expected().is_some());
    let (total, as_expected) =
        (compared().count(), compared().filter(|measured| exit_code_of(measured) == EXIT_OK).count());
    if total > 0 {
        return format!(
            "{as_expected} of {total} results were as expected. Cells without an expected result are not counted."
        );
    }
    format!("Results: {}. None was compared with an expected result.", tally(cells.iter()))
}

/// Collects the results of the cells as they finish.
struct CellCollector {
    folder: PathBuf,
    bar: ProgressBar,
    /// The worst exit code of all cells.
    status: u8,
    measured: Vec<MeasuredCell>,
}

impl CellCollector {
    fn add(&mut self, joined: Result<Result<MeasuredCell, CellError>, JoinError>) {
        self.bar.inc(1);
        let cell = match joined {
            Ok(Ok(cell)) => cell,
            Ok(Err(error)) => return self.report_error(error),
            Err(error) => return self.report_error(format_args!("a cell was aborted: {error}")),
        };
        self.bar.set_message(format!("{} · {}", cell.cell.fault.title, cell.cell.strategy));
        self.status = worse_exit_code(self.status, exit_code_of(&cell));
        if let Err(error) = save_runs(&self.folder, &cell) {
            self.report_error(error);
        }
        self.measured.push(MeasuredCell { run: None, longer_run: None, ..cell });
    }

    fn report_error(&mut self, why: impl Display) {
        self.bar.suspend(|| output::error(why));
        self.status = worse_exit_code(self.status, EXIT_INCONCLUSIVE);
    }
}

/// Spawns a task for each matrix cell. At most `jobs` cells run at the same time.
fn spawn_cells(
    lab: &Arc<Lab>,
    cells: Vec<Cell>,
    jobs: usize,
    cancel: &CancellationToken,
) -> JoinSet<Result<MeasuredCell, CellError>> {
    let permits = Arc::new(Semaphore::new(jobs));
    let mut running = JoinSet::new();
    // Tasks start in any order. A heavy cell that overtook a light one would leave cores idle before and after it.
    let (_, mut previous_started) = oneshot::channel::<()>();
    for cell in cells {
        let (lab, permits, cancel) = (lab.clone(), permits.clone(), cancel.clone());
        let needed_permits = u32::try_from(if cell.fault.heavy { jobs } else { 1 }).unwrap_or(u32::MAX);
        let (started, next) = oneshot::channel();
        let own_turn = std::mem::replace(&mut previous_started, next);
        running.spawn(async move {
            _ = own_turn.await;
            // Acquiring cannot fail, because the semaphore is never closed.
            let _permits = permits.acquire_many_owned(needed_permits).await;
            drop(started);
            cell.measure(&lab, &cancel).await
        });
    }
    running
}

fn exit_code_of(measured: &MeasuredCell) -> u8 {
    if measured.differs() {
        EXIT_MISMATCH
    } else if measured.coverage == Coverage::Inconclusive {
        EXIT_INCONCLUSIVE
    } else {
        EXIT_OK
    }
}

/// Write the runs of a cell as files, replacing those of an earlier measurement.
fn save_runs(folder: &Path, measured: &MeasuredCell) -> Result<(), String> {
    let name = measured.cell.file_stem();
    for (run, suffix) in [(&measured.run, ""), (&measured.longer_run, "--beyond")] {
        let Some((scenario, events)) = run else { continue };
        tester::save_run(folder, &format!("{name}{suffix}"), &Export::new(scenario.clone(), events.clone()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use clap::{Command, FromArgMatches};

    use domain::incident::Incident;

    use super::*;

    fn selected(line: &str) -> Vec<&'static str> {
        let matches = Args::augment_args(Command::new("matrix")).try_get_matches_from(line.split(' ')).unwrap();
        let selection = MatrixSelection::read(&Args::from_arg_matches(&matches).unwrap()).unwrap();
        selection.faults.iter().map(|fault| fault.name).collect()
    }

    #[test]
    fn everyday_means_all_ten_faults() {
        for line in ["matrix --faults everyday", "matrix --require everyday", "matrix --retry"] {
            assert_eq!(selected(line), Incident::ALL.map(Incident::name), "{line}");
        }
        assert!(selected("matrix").into_iter().all(|name| Incident::named(name).is_none()));
    }
}
