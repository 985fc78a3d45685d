//! Tests of runs on real stores: scenarios, the command `aegis run`, and live sessions. The tests force race conditions
//! by stopping replicas at gates and holding back network traffic.

use crate::common;

mod catalog;
mod chaos;
mod cli;
mod effects_in_flight;
mod free_play;
mod gates;
mod idle;
mod lab_failure;
mod links;
mod live;
mod minimum;
mod missed_slots;
mod nodes;
mod outsider;
mod postgres;
mod retry;
mod setup_change;
mod store_crash;
mod time;

use std::sync::Arc;
use std::time::Duration;

use domain::action::{Action, Advance, Wait};
use domain::event::{Event, Kind};
use domain::setup::Setup;
use engine::run::runner::{Finished, RunOutcome, run};
use scenario::{LIMIT_MS, Scenario};

/// The timeout for events that must happen. It is generous, because the tests run in parallel on a slow machine.
const LIMIT: Duration = Duration::from_secs(60);

/// Runs a scenario in its own lab. Raises the limits and timeouts that the scenario leaves at their defaults, because
/// the stores of a busy machine may need longer.
async fn run_text(text: &str) -> Finished {
    let mut scenario = Scenario::parse(text).unwrap_or_else(|problems| panic!("{problems:#?}"));
    if scenario.setup.store_timeout_ms == Setup::default().store_timeout_ms {
        scenario.setup.store_timeout_ms = 5000;
    }
    if scenario.setup.node_timeout_ms == Setup::default().node_timeout_ms {
        scenario.setup.node_timeout_ms = 5000;
    }
    scenario.steps.iter_mut().for_each(|step| raise_default_limit(&mut step.action));
    let data = common::data_dir();
    let lab = common::lab(data.path()).await;
    let finished = run(&lab, &scenario, None).await;
    lab.close().await;
    assert_eq!(common::processes_of(data.path()), [], "all processes of the run have ended");
    finished
}

fn raise_default_limit(action: &mut Action) {
    let limit_ms = match action {
        Action::Advance(Advance { limit_ms, .. })
        | Action::Wait(Wait::Lock { limit_ms, .. } | Wait::Event { limit_ms, .. }) => limit_ms,
        _ => return,
    };
    if *limit_ms == LIMIT_MS {
        *limit_ms = 30_000;
    }
}

/// Checks that all expectations held, and shows the report if not.
fn assert_held(finished: &Finished) {
    assert_eq!(finished.outcome, RunOutcome::Held, "{}", server::cli::run_report::text("test", finished));
}

fn count(events: &[Arc<Event>], matches: impl Fn(&Kind) -> bool) -> usize {
    events.iter().filter(|event| matches(&event.kind)).count()
}
