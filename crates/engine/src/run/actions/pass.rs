//! Finds the gates at which replicas wait, and resumes the replicas. Used by `advance` and `chaos`.

use std::collections::BTreeMap;

use domain::ids::{AttemptId, Gate};
use domain::machine::Outcome;

use crate::protocol::control::ControlMessage;
use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::state::{AttemptState, ReplicaState};

/// An attempt that waits at a gate.
pub(super) struct GateStop {
    pub(super) attempt: AttemptId,
    pub(super) gate: Gate,
    /// A unique number for this arrival at the gate. An attempt may reach the same gate more than once.
    pub(super) number: u64,
    pub(super) outcome: Option<Outcome>,
}

/// Returns the gate at which an attempt has waited longest. Gates for which `Pass` was already sent are
/// skipped, even if the log does not show that yet.
pub(super) fn gate_of(id: &AttemptId, attempt: &AttemptState, passed: &BTreeMap<AttemptId, u64>) -> Option<GateStop> {
    let passed = passed.get(id).copied().unwrap_or(0);
    let (gate, number) = attempt.at.iter().find(|(_, number)| *number > passed)?;
    Some(GateStop { attempt: id.clone(), gate: gate.clone(), number: *number, outcome: attempt.progress.outcome() })
}

/// Returns the gate that a replica should pass next, preferring running attempts to finished ones. Returns `None`
/// if the replica has yet to start an attempt for a fired slot, because that attempt may take priority.
pub(super) fn next_gate(replica: &ReplicaState, passed: &BTreeMap<AttemptId, u64>) -> Option<GateStop> {
    if !replica.fired.is_empty() {
        return None;
    }
    let waiting = || replica.attempts.iter().filter_map(|(id, attempt)| gate_of(id, attempt, passed));
    waiting().find(|waiting| waiting.outcome.is_none()).or_else(|| waiting().next())
}

pub(super) fn pass(env: &Environment, waiting: GateStop) -> Result<(), ActionError> {
    let GateStop { attempt, gate, number, .. } = waiting;
    env.state().passed.insert(attempt.clone(), number);
    let name = attempt.replica.clone();
    env.replicas.send_control(&name, ControlMessage::Pass { attempt, gate: Some(gate) })
}
