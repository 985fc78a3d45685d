//! Parses the learner's choices from TOML. Errors carry a line and column.

use domain::guard::Guard;
use domain::setup::StrategyName;
use scenario::read::node::{Node, Table, Value};
use scenario::read::problems::Problems;

use super::stories::STORIES;
use crate::homework::result::Mistake;
use crate::homework::toml_answer;

/// The lease durations that the learner can choose from.
pub const LEASES_MS: [u64; 4] = [500, 1500, 5000, 30_000];

/// Only Postgres and Redis strategies, because the exercise's use cases have no other stores.
pub const STRATEGIES: [&str; 5] = ["pg-lease", "pg-claim", "pg-row-lock", "redis-set-nx", "redlock"];
const NO_CHOICES: &str = "the answer contains no choices";

/// The lock configuration that the learner chose for one use case.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockChoice {
    pub strategy: StrategyName,
    /// The check that the sink runs on each write. With `None`, it accepts every write.
    pub guard: Option<Guard>,
    pub lease_ms: u64,
    /// Whether the lease is renewed while the work goes on.
    pub renew: bool,
}

impl LockChoice {
    /// Summarises the chosen strategy, guard and lease in one line.
    pub fn summary(&self) -> String {
        let guard = self.guard.map_or_else(|| "none".to_owned(), |guard| guard.to_string());
        let renewed = if self.renew { ", renewed" } else { "" };
        format!("{}, check {guard}, a lease of {} ms{renewed}", self.strategy, self.lease_ms)
    }
}

/// Parses the learner's lock configuration for each use case in `STORIES`, in order. Returns the first error if the
/// file is invalid.
pub fn read(text: &str) -> Result<Vec<LockChoice>, Mistake> {
    toml_answer::read(text, NO_CHOICES, read_choices)
}

/// Parses the settings of a single story, without a table around them.
pub fn read_one(text: &str) -> Result<LockChoice, Mistake> {
    toml_answer::read(text, NO_CHOICES, |root, problems| {
        read_choice(Table::of(root, "the choice", problems)?, problems)
    })
}

fn read_choices(root: &Node, problems: &mut Problems) -> Option<Vec<LockChoice>> {
    let mut top_table = Table::of(root, "the file", problems)?;
    let mut choices = Vec::new();
    for story in &STORIES {
        let name = story.name;
        let table = top_table.require(name, problems).and_then(|node| Table::of(node, format!("[{name}]"), problems));
        choices.extend(table.and_then(|table| read_choice(table, problems)));
    }
    top_table.done(problems);
    (choices.len() == STORIES.len()).then_some(choices)
}

fn read_choice(mut table: Table, problems: &mut Problems) -> Option<LockChoice> {
    let strategy = table.require("strategy", problems).and_then(|node| read_strategy(node, problems));
    let guard = table.require("guard", problems).and_then(|node| read_guard(node, problems));
    let lease_ms = table.require("lease_ms", problems).and_then(|node| read_lease(node, problems));
    let renew = table.require("renew", problems).and_then(|node| match node.value {
        Value::Bool(renew) => Some(renew),
        _ => {
            problems.add(&node.span, "`renew` must be a boolean", "`true`, `false`");
            None
        }
    });
    table.done(problems);
    Some(LockChoice { strategy: strategy?, guard: guard?, lease_ms: lease_ms?, renew: renew? })
}

fn read_strategy(node: &Node, problems: &mut Problems) -> Option<StrategyName> {
    let options = STRATEGIES.map(|name| (name, name));
    toml_answer::option(node, &options, "`strategy` must be the name of a strategy", problems).map(StrategyName::from)
}

/// Returns `Some(None)` for the guard `"none"`, and `None` if the value is invalid.
fn read_guard(node: &Node, problems: &mut Problems) -> Option<Option<Guard>> {
    let found = match &node.value {
        Value::Text(text) if text == "none" => Some(None),
        Value::Text(text) => text.parse().ok().map(Some),
        _ => None,
    };
    if found.is_none() {
        let allowed = "`\"none\"`, `\"max-seen\"`, `\"current-epoch\"`, `\"unique-slot\"`";
        problems.add(&node.span, "`guard` must name the check that the bank runs on each payment", allowed);
    }
    found
}

fn read_lease(node: &Node, problems: &mut Problems) -> Option<u64> {
    let found = match node.value {
        Value::Int(n) => LEASES_MS.into_iter().find(|lease| i128::from(*lease) == n),
        _ => None,
    };
    if found.is_none() {
        let leases: Vec<String> = LEASES_MS.iter().map(u64::to_string).collect();
        problems.add(
            &node.span,
            "`lease_ms` must be one of the lease lengths that the exercise offers",
            leases.join(", "),
        );
    }
    found
}
