//! Tests of the scenario files in `scenarios/`. Every file must parse and meet its expectations. Every broken
//! variant of a strategy must fail a scenario. Every variant that improves a strategy must be needed by a scenario.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::process::Command;

use domain::event::Event;
use domain::ids::Endpoint;
use domain::setup::StrategyName;
use domain::strategy::{self, Variant};
use scenario::{FileProblem, Scenario};
use serde_json::Value;

use crate::common;

/// How many scenarios run in parallel. Runs mostly sleep, so this can exceed the number of cores.
const JOBS: usize = 10;

/// All scenario files, by name.
fn files() -> BTreeMap<String, PathBuf> {
    let folder = Path::new(env!("CARGO_MANIFEST_DIR")).join("../scenarios");
    let paths = std::fs::read_dir(folder).unwrap().map(|entry| entry.unwrap().path());
    let files: BTreeMap<String, PathBuf> = paths
        .filter(|path| path.extension().is_some_and(|of| of == "toml"))
        .map(|path| (path.file_stem().unwrap().to_str().unwrap().to_owned(), path))
        .collect();
    assert!(!files.is_empty());
    files
}

fn read(path: &Path) -> Scenario {
    let text = std::fs::read_to_string(path).unwrap();
    Scenario::parse(&text)
        .unwrap_or_else(|problems| panic!("{}", FileProblem::render_all(&problems, path.to_str().unwrap())))
}

/// Runs `aegis run` with a new data folder. Returns the JSON reports, in the order of the files. Also checks
/// that the stage can show each run.
fn run(files: &[&PathBuf], jobs: usize) -> Vec<Value> {
    let data = common::data_dir();
    let mut command = Command::new(common::aegis());
    command.args(["run", "--json", "--jobs", &jobs.to_string(), "--data-dir"]).arg(data.path()).args(files);
    let records = tempfile::tempdir().unwrap();
    let output = command.arg("--record").arg(records.path()).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout);
    let reports: Vec<Value> = text.lines().map(|line| serde_json::from_str(line).expect(line)).collect();
    assert_eq!(reports.len(), files.len(), "{}", String::from_utf8_lossy(&output.stderr));
    let paths: Vec<PathBuf> = std::fs::read_dir(records.path()).unwrap().map(|entry| entry.unwrap().path()).collect();
    assert_eq!(paths.len(), files.len());
    let mismatches: Vec<String> = paths.iter().filter_map(|path| film_mismatch(path)).collect();
    assert!(mismatches.is_empty(), "{}", mismatches.join("\n"));
    reports
}

fn film_mismatch(record: &Path) -> Option<String> {
    let mut export: Value = serde_json::from_slice(&std::fs::read(record).unwrap()).unwrap();
    let log: Vec<Event> = serde_json::from_value(export["events"].take()).unwrap();
    common::film::check(&log).err().map(|mismatch| format!("{}: {mismatch}", record.display()))
}

/// Like [`run`], but repeats the inconclusive runs, with fewer at a time.
fn run_patiently(files: &[&PathBuf]) -> Vec<Value> {
    let mut reports = run(files, JOBS);
    for _ in 1..common::TRIES {
        let open = files.iter().copied().zip(&mut reports).filter(|(_, report)| report["outcome"] == "inconclusive");
        let (again, open): (Vec<_>, Vec<_>) = open.unzip();
        if !again.is_empty() {
            open.into_iter().zip(run(&again, 2)).for_each(|(old, new)| *old = new);
        }
    }
    reports
}

#[test]
fn every_file_is_valid_has_its_own_name_and_expects_something() {
    for (name, path) in files() {
        let scenario = read(&path);
        assert_eq!(scenario.name, name);
        assert!(scenario.expects_something(), "{name} expects nothing");
        let rewritten = Scenario::parse(&scenario.to_toml()).unwrap();
        assert_eq!(rewritten.expect, scenario.expect, "{name}");
    }
}

#[test]
fn every_file_on_postgres_and_redis_holds() {
    assert_hold(files().values().filter(|path| !needs_a_coordinator(path)).collect());
}

#[test]
#[ignore = "needs etcd and ZooKeeper: scripts/test --full runs it"]
fn every_other_file_holds_with_all_stores() {
    assert_hold(files().values().filter(|path| needs_a_coordinator(path)).collect());
}

#[test]
fn report_shows_the_tick_that_summer_time_adds_or_loses() {
    let data = common::data_dir();
    let mut command = Command::new(common::aegis());
    command.args(["run", "--data-dir"]).arg(data.path());
    command.args([&files()["cron-repeated-hour-wrong"], &files()["cron-missing-hour-wrong"]]);
    let output = common::output_with_status(&mut command, 0);
    for line in [
        "the nightly job runs twice",
        "payout made 2 payments",
        "for the tick of Sun 2027-10-31 02:30:00 +02:00",
        "for the tick of Sun 2027-10-31 02:30:00 +01:00",
        "the job is lost",
        "payout made 1 payment from Sat 2027-03-27 01:00:00 +01:00 to Sun 2027-03-28 23:00:00 +02:00",
    ] {
        assert!(output.contains(line), "{line}: {output}");
    }
    assert!(!output.contains("paid once"), "{output}");
}

/// Whether the set-up or a step names a strategy on etcd or ZooKeeper.
fn needs_a_coordinator(path: &Path) -> bool {
    let text = read(path).to_toml();
    let named = strategy::ALL.iter().filter(|info| text.contains(&format!("strategy = \"{}", info.name)));
    named.flat_map(|info| info.uses).any(|store| Endpoint::COORDINATORS.contains(store))
}

fn assert_hold(files: Vec<&PathBuf>) {
    assert!(!files.is_empty());
    let reports = run_patiently(&files);
    let describe = |run: &Value| format!("{}: {} {} {}", run["name"], run["outcome"], run["why"], run["checks"]);
    let others: Vec<String> = reports.iter().filter(|report| report["outcome"] != "held").map(describe).collect();
    assert!(others.is_empty(), "{}", others.join("\n"));
}

/// Each scenario `x-wrong` names a deliberately broken strategy variant. Scenario `x` must fail when run with that
/// variant. Another test checks that every broken variant has such a pair of files.
#[test]
#[ignore = "scripts/test --all"]
fn every_broken_variant_is_caught() {
    let files = files();
    let changed: Vec<_> = files
        .iter()
        .filter_map(|(name, path)| {
            let (right, wrong) = (files.get(name.strip_suffix("-wrong")?)?, read(path).setup);
            let breaks = wrong.strategy.variant.is_some() || !wrong.broken_parts.is_empty();
            breaks.then_some(ScenarioVariant { path: right, strategy: wrong.strategy, parts: wrong.broken_parts })
        })
        .collect();
    for (changed, outcome, report) in run_changed(&changed) {
        assert_eq!(outcome, "failed", "{changed:?}:\n{report:#}");
    }
}

/// Each variant that improves a strategy must have a scenario that fails when it runs with the plain strategy.
#[test]
#[ignore = "scripts/test --all"]
fn every_helpful_variant_is_needed_by_a_file() {
    let files = files();
    let helps = |variant: &Variant| !variant.broken;
    let mut not_needed: Vec<String> = strategy::ALL
        .iter()
        .flat_map(|info| info.variants.iter().filter(|of| helps(of)).map(|of| format!("{}/{}", info.name, of.name)))
        .collect();
    let without: Vec<_> = files
        .values()
        .map(|path| (path, read(path).setup.strategy))
        .filter(|(_, name)| strategy::find(name).unwrap().1.is_some_and(helps))
        .map(|(path, name)| ScenarioVariant {
            path,
            strategy: StrategyName { variant: None, ..name },
            parts: Vec::new(),
        })
        .collect();
    for (changed, outcome, report) in run_changed(&without) {
        // With its strategy variant removed, a scenario may wait for an event that never happens, so allow an
        // inconclusive run.
        assert!(matches!(&outcome[..], "held" | "failed" | "inconclusive"), "{changed:?}:\n{report:#}");
        if outcome == "failed" {
            let with = read(changed.path).setup.strategy.to_string();
            not_needed.retain(|variant| *variant != with);
        }
    }
    assert_eq!(not_needed, [""; 0], "no file needs these variants");
}

/// A scenario file, and the strategy and deliberately broken components to substitute when running it.
#[derive(Debug)]
struct ScenarioVariant<'a> {
    path: &'a PathBuf,
    strategy: StrategyName,
    parts: Vec<String>,
}

/// Runs each scenario with its overrides. Returns the outcome and the JSON report of each run.
fn run_changed<'a>(all: &'a [ScenarioVariant<'a>]) -> Vec<(&'a ScenarioVariant<'a>, String, Value)> {
    assert!(!all.is_empty());
    let folder = common::data_dir();
    let write = |(nth, changed): (usize, &ScenarioVariant)| {
        let mut scenario = read(changed.path);
        scenario.setup.strategy = changed.strategy.clone();
        scenario.setup.broken_parts.clone_from(&changed.parts);
        let file = folder.path().join(format!("{nth:03}.toml"));
        std::fs::write(&file, scenario.to_toml()).unwrap();
        file
    };
    let files: Vec<PathBuf> = all.iter().enumerate().map(write).collect();
    let lines = run_patiently(&files.iter().collect::<Vec<_>>());
    let outcome = |line: &Value| line["outcome"].as_str().unwrap().to_owned();
    all.iter().zip(lines).map(|(changed, line)| (changed, outcome(&line), line)).collect()
}
