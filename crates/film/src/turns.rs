//! Manual stepping in the lesson. Each step lets one replica send one command, either to the lock store or to the
//! simulated bank that the job writes to.

use std::collections::BTreeMap;

use domain::action::{Action, Advance};
use domain::event::{CommandName, Event, Kind};
use domain::ids::Gate;
use serde::{Deserialize, Serialize};

use crate::Verb;

/// The time limit of one step. It is long enough for a busy machine.
const STEP_LIMIT_MS: u64 = 10_000;

/// What a replica can do next during manual stepping.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Turn {
    pub replica: String,
    /// Whether the replica has sent a command in this attempt.
    pub has_moved: bool,
    /// The gate at which the replica will stop next. `None` if its attempt has finished.
    pub until: Option<Gate>,
}

impl Turn {
    /// Returns the action that advances the replica to its next gate, or `None` if its attempt has finished.
    pub fn action(&self) -> Option<Action> {
        let until = Some(self.until.clone()?);
        Some(Action::Advance(Advance { replica: vec![self.replica.clone()], until, limit_ms: STEP_LIMIT_MS }))
    }
}

/// Returns the turn of each replica on which the job has fired.
pub fn turns<'a>(events: impl IntoIterator<Item = &'a Event>) -> Vec<Turn> {
    let mut turns: BTreeMap<&str, Turn> = BTreeMap::new();
    for event in events {
        let Kind::GateReached { attempt, gate, .. } = &event.kind else { continue };
        let send = |name: CommandName| Some(Gate::Send(Some(name)));
        let until = match gate {
            Gate::Send(Some(name)) => match Verb::of(*name) {
                Some(Verb::Look) => send(CommandName::Acquire),
                Some(Verb::Acquire) => Some(Gate::Effect),
                Some(Verb::Release) => Some(Gate::Done),
                _ => continue,
            },
            Gate::Enter => Some(Gate::Effect),
            Gate::Effect => send(CommandName::Release),
            Gate::Done => None,
            _ => continue,
        };
        let has_moved = turns.contains_key(attempt.replica.as_str());
        turns.insert(&attempt.replica, Turn { replica: attempt.replica.clone(), has_moved, until });
    }
    turns.into_values().collect()
}

/// Returns the run's first event and all events since the latest reset. Older events do not count, because the lesson
/// undoes a step by resetting the run and replaying the steps before it.
pub fn since_reset<'a>(events: impl IntoIterator<Item = &'a Event>) -> Vec<&'a Event> {
    let mut current = Vec::new();
    for event in events {
        if matches!(event.kind, Kind::StepBegan { action: Action::Reset, .. }) {
            current.truncate(1);
        }
        current.push(event);
    }
    current
}
