//! Counterexamples that are saved as scenario files in `scenarios/`, where they run on real stores. These tests
//! check that the files match the shortest counterexamples. To write the files again:
//!
//! ```sh
//! KEEP_SCENARIOS=1 cargo test -p strategies --test model saved
//! ```

use std::path::Path;

use domain::setup::Setup;
use scenario::Scenario;

use crate::invariants::{no_stale_effect_during_overlap, sections_never_overlap};
use crate::lab::{Invariant, ModelCheck};
use crate::report::{Checkable, find_counterexample};
use crate::scenario::{ScenarioHeader, scenario_for};
use crate::{redis_set_nx, redlock};

/// Returns a set-up whose lease and timeouts are long enough for real stores on a busy machine.
fn setup(strategy: &str) -> Setup {
    let strategy = strategy.into();
    Setup { strategy, lease_ms: 6000, store_timeout_ms: 1000, node_timeout_ms: 300, ..Setup::default() }
}

fn matches_saved_scenario<S: Checkable>(lab: ModelCheck<S>, invariant: fn() -> Invariant<S>, header: ScenarioHeader) {
    let path = find_counterexample(&lab, invariant()).expect("the invariant should have a counterexample");
    let file = Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("../../scenarios/{}.toml", header.name));
    let scenario = scenario_for(&lab, &path, header).unwrap();
    let content = format!(
        "# A counterexample from the model checker. Violated invariant: {}.\n{}",
        invariant().0,
        scenario.to_toml_without_version()
    );
    Scenario::parse(&content).expect("the saved scenario is valid");
    if std::env::var_os("KEEP_SCENARIOS").is_some() {
        std::fs::write(&file, &content).unwrap();
    }
    let saved = std::fs::read_to_string(&file).unwrap_or_default();
    assert_eq!(saved, content, "{} differs from the counterexample; KEEP_SCENARIOS=1 writes it again", file.display());
}

#[test]
fn pause_past_lease_of_redis_set_nx_is_saved() {
    let header = ScenarioHeader {
        name: "model-redis-set-nx-pause",
        title: "A is paused after its last check until its lease has expired, and its payment arrives while B is inside",
        setup: setup("redis-set-nx"),
    };
    matches_saved_scenario(redis_set_nx::paused(), no_stale_effect_during_overlap, header);
}

#[test]
fn memory_loss_of_redis_set_nx_is_saved() {
    let header = ScenarioHeader {
        name: "model-redis-set-nx-memory-loss",
        title: "The node forgets A's lock while A is inside, and grants it to B",
        setup: setup("redis-set-nx"),
    };
    matches_saved_scenario(redis_set_nx::memory_loss(), sections_never_overlap, header);
}

#[test]
fn memory_loss_of_redlock_is_saved() {
    let header = ScenarioHeader {
        name: "model-redlock-memory-loss",
        title: "A holds three of five nodes, one of them forgets A's lock and grants it to B, and both are inside",
        setup: setup("redlock"),
    };
    matches_saved_scenario(redlock::memory_loss(), sections_never_overlap, header);
}
