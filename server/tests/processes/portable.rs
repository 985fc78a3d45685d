//! Runs the code for macOS on Linux, with `AEGIS_WARDEN=portable`.

use std::collections::BTreeMap;
use std::pin::pin;
use std::process::Command;

use engine::warden::platform::{self, Platform};
use tokio::time::timeout;

use crate::common::{self, data_dir, output_with_status};

/// Runs the tests whose names contain `filter` again. They need a new process, because the variable is read only once.
fn repeat(filter: &str) {
    let mut tests = Command::new(std::env::current_exe().unwrap());
    let output = output_with_status(tests.args([filter, "--test-threads=1"]).env(platform::VARIABLE, "portable"), 0);
    assert!(!output.contains("ok. 0 passed"), "no test is called {filter}");
}

fn aegis(arguments: &str, status: i32) -> String {
    let data = data_dir();
    let mut command = Command::new(common::aegis());
    command.args(arguments.split_whitespace()).current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/../scenarios"));
    command.env("AEGIS_DATA_DIR", data.path()).env(platform::VARIABLE, "portable");
    let output = output_with_status(&mut command, status);
    assert_eq!(common::processes_of(data.path()), []);
    output
}

#[test]
fn tests_of_the_warden_pass() {
    repeat("warden::");
}

#[test]
fn scenarios_kill_and_pause_replicas_and_stores() {
    aegis(
        "run --jobs 1 c15-crash-at-birth.toml c26-node-crash.toml c28-paused-holding.toml c35-advisory-restart.toml \
         failover-bank-remembers.toml",
        0,
    );
}

#[test]
fn exercise_is_graded() {
    aegis("grade lease ../crates/course/src/homework/lease/model.sql", 0);
}

#[test]
fn crash_reaches_an_application_behind_a_shell_script() {
    repeat("verdicts::example_behind_a_shell_script");
}

#[tokio::test]
async fn runs_wait_at_the_limit_on_clusters() {
    let Some(limit) = Platform::current().max_arenas() else { return repeat("runs_wait_at_the_limit_on_clusters") };
    let data = data_dir();
    let lab = common::lab(data.path()).await;
    let setups = BTreeMap::new();
    let began = std::time::Instant::now();
    let mut arenas = Vec::new();
    for _ in 0..limit {
        arenas.push(lab.arena_with_nodes(&setups, Vec::new()).await.unwrap());
    }
    let mut next = pin!(lab.arena_with_nodes(&setups, Vec::new()));
    assert!(timeout(began.elapsed(), &mut next).await.is_err(), "it had as much time as all the others together");
    arenas[0].close().await;
    arenas.push(timeout(common::LIMIT, next).await.unwrap().unwrap());
    for arena in arenas {
        arena.close().await;
    }
    lab.close().await;
}

#[test]
fn unknown_value_of_the_variable_is_refused() {
    let output = output_with_status(Command::new(common::aegis()).arg("format").env(platform::VARIABLE, "mac"), 2);
    assert!(output.contains("Set it to portable"), "{output}");
}
