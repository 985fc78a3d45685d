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
pub(super) fn unpassed_gate_stop(
    id: &AttemptId,
    attempt: &AttemptState,
    passed_stops: &BTreeMap<AttemptId, u64>,
) -> Option<GateStop> {
    let last_passed = passed_stops.get(id).copied().unwrap_or(0);
    let (gate, number) = attempt.gate_stops.iter().find(|(_, number)| *number > last_passed)?;
    Some(GateStop { attempt: id.clone(), gate: gate.clone(), number: *number, outcome: attempt.progress.outcome() })
}

/// Returns the gate that a replica should pass next, preferring running attempts to finished ones. Returns `None`
/// if the replica has yet to start an attempt for a fired slot, because that attempt may take priority.
pub(super) fn next_gate_stop(replica: &ReplicaState, passed_stops: &BTreeMap<AttemptId, u64>) -> Option<GateStop> {
    if !replica.pending_slots.is_empty() {
        return None;
    }
    let gate_stops =
        || replica.attempts.iter().filter_map(|(id, attempt)| unpassed_gate_stop(id, attempt, passed_stops));
    gate_stops().find(|gate_stop| gate_stop.outcome.is_none()).or_else(|| gate_stops().next())
}

pub(super) fn pass(env: &Environment, gate_stop: GateStop) -> Result<(), ActionError> {
    let GateStop { attempt, gate, number, .. } = gate_stop;
    env.state().passed_gate_stops.insert(attempt.clone(), number);
    let name = attempt.replica.clone();
    env.replicas.send_control(&name, ControlMessage::Pass { attempt, gate: Some(gate) })
}
