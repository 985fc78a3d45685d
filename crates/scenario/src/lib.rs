//! Scenarios: a set-up, a script of actions, and expectations. The file format is described in
//! `docs/reference/scenarios.md`.
//!
//! | module | content |
//! |---|---|
//! | `read`, `write`, [`action`] | the file format. Every problem in a file gets its position and a remedy |
//! | `script_state` | finds steps that cannot work, before anything runs |
//! | `check` | compares a finished run with the expectations |
//! | [`incident`] | the scripts of the faults that lesson, lab and matrix share |
//! | [`narrate`] | describes an event in a sentence |
//! | [`cron`] | when schedules fire |
//!
//! Like `domain`, this crate does no I/O, and reads no clock.

use std::collections::BTreeMap;
use std::ops::Range;

use domain::action::{Action, EventPattern};
use domain::machine::Outcome;
use domain::promise::Promise;
use domain::setup::{Setup, StrategyName};
use serde::{Deserialize, Serialize};

pub mod action;
mod check;
pub mod cron;
pub mod incident;
pub mod narrate;
mod problem;
pub mod read;
#[cfg(test)]
mod round_trip;
mod script_state;
pub(crate) mod toml_text;
pub(crate) mod write;

pub use check::ExpectationResult;
pub use problem::FileProblem;

/// The manual of the scenario file format. `aegis format` prints it.
pub const FORMAT: &str = include_str!("../../../docs/reference/scenarios.md");

/// The maximum size of a scenario file. It is enough for a thousand long steps.
pub const MAX_BYTES: usize = 512 * 1024;

/// The default timeout of a scenario step (`limit_ms`), in milliseconds.
pub const LIMIT_MS: u64 = 5000;

/// A scenario, read and validated.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Scenario {
    /// The scenario's name. It may contain lower-case letters, digits and `-`, as in a file name.
    pub name: String,
    pub title: String,
    /// Whether the scenario is a recording of a user's actions in the live lab. Such a scenario replays those actions
    /// and has no expectations.
    #[serde(default)]
    pub timed: bool,
    pub setup: Setup,
    pub steps: Vec<Step>,
    pub expect: Expect,
    /// Set if the scenario tests a learner's homework submission. Such a scenario runs in a sandbox, never on the lab's
    /// stores.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub homework: Option<Homework>,
}

/// A learner's submitted code, and the exercise and test case to run it against.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Homework {
    pub exercise: String,
    /// The name of the test case (an interleaving of steps), such as `3`, `5-2` or `seed-17`.
    pub schedule: String,
    pub answer: String,
}

impl Homework {
    /// The exercises whose answers run in a store. Only their test cases can be written as scenario files.
    pub const EXERCISES: [&str; 9] =
        ["release", "lease", "claim", "fence", "renew", "rescue", "pay", "acquire", "optimistic"];
}

impl Scenario {
    /// A scenario that only plays `actions`, and expects nothing.
    pub fn new(name: String, title: String, setup: Setup, actions: impl IntoIterator<Item = Action>) -> Scenario {
        let steps = actions.into_iter().map(|action| Step { span: 0..0, action }).collect();
        Scenario { name, title, timed: false, setup, steps, expect: Expect::default(), homework: None }
    }

    /// Whether the scenario has any expectation or assertion. Without one, a run proves nothing.
    pub fn expects_something(&self) -> bool {
        // A homework scenario always has expectations: the rules of its exercise.
        self.homework.is_some()
            || self.expect != Expect::default()
            || self.steps.iter().any(|step| matches!(step.action, Action::Assert(_)))
    }

    /// Returns the initial strategy, followed by each strategy that a `set` step switches to.
    pub fn strategies(&self) -> Vec<&StrategyName> {
        let switched_to = self.steps.iter().filter_map(|step| match &step.action {
            Action::Set(change) => change.strategy.as_ref(),
            _ => None,
        });
        let mut all: Vec<&StrategyName> = std::iter::once(&self.setup.strategy).chain(switched_to).collect();
        all.dedup();
        all
    }
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Step {
    /// The position in the file, in bytes.
    pub span: Range<usize>,
    pub action: Action,
}

/// What must be true at the end of the run. Every part is optional.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Expect {
    pub overlaps: Option<Bound>,
    /// The allowed range for the highest effect count of any slot.
    pub effects_per_slot: Option<Bound>,
    pub stale_effects: Option<Bound>,
    pub foreign_releases: Option<Bound>,
    /// The allowed range for the number of slots without an accepted effect.
    pub missed_slots: Option<Bound>,
    /// The allowed range for the duration of each takeover.
    pub takeover_ms: Option<Bound>,
    /// The expected outcomes of each replica's attempts, ordered by slot.
    pub outcomes: BTreeMap<String, Vec<Outcome>>,
    pub event: Vec<ExpectEvent>,
    /// The promises that an own lock must keep in the script's `call` steps. The engine checks them.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub promises: Vec<Promise>,
}

/// A range of numbers that includes both limits.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Bound {
    pub min: u64,
    /// `None`: no upper limit.
    pub max: Option<u64>,
}

impl Bound {
    pub fn exactly(n: u64) -> Bound {
        Bound { min: n, max: Some(n) }
    }

    pub fn holds(&self, n: u64) -> bool {
        n >= self.min && self.max.is_none_or(|max| n <= max)
    }
}

/// An expectation about the number of events that match a pattern.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct ExpectEvent {
    #[serde(flatten)]
    pub event: EventPattern,
    pub count: Bound,
    /// The maximum time between the first and the last matching event.
    pub within_ms: Option<u64>,
    pub at_once: Option<AtOnce>,
}

/// Limits the number of matching events in any time window of a given length.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AtOnce {
    /// The length of the time window, in milliseconds.
    pub ms: u64,
    /// The name of the event field that holds the event's time in milliseconds. If `None`, the event's timestamp is
    /// used.
    pub by: Option<String>,
    pub count: Bound,
}
