//! Lists the moves that are possible in a search state, and detects states with a double or lost payment.
//!
//! The *mark* is the record that a slot is done. A replica sets it after paying, so that retries skip the slot.

use domain::harm::Harm;
use domain::ids::Gate;
use domain::machine::Outcome;
use domain::strategy::LockScope;

use super::scope::{MAX_FAULTS, SearchScope};
use super::script::{ScriptActivity, ScriptMove};
use super::state::SearchState;
use crate::contract::Strategy;
use crate::model::command::ModelCommand;
use crate::model::rules::ModelRules;
use crate::model::world::NAMES;

/// An upper bound on the number of gates that one attempt passes.
const MAX_GATES: usize = 32;
/// How often each replica retries before a slot counts as lost. A candidate for leader needs one retry to see the
/// leader's last write, and another to see that it has expired.
const FINAL_RETRIES: usize = 2;

pub(super) struct MoveGenerator<'a, S> {
    pub rules: ModelRules<'a, S>,
    pub scope: &'a SearchScope,
}

impl<S: Strategy<Op: ModelCommand>> MoveGenerator<'_, S> {
    /// Lists every move that is possible in `state`, with the resulting state. If two paths are equally short, the
    /// search prefers the move that is listed first.
    pub fn possible_moves(&self, state: &SearchState<S>) -> Vec<(ScriptMove, SearchState<S>)> {
        // Always let replica A move first. The replicas are identical, so starting with B would find nothing new.
        if !state.world.replicas[0].has_fired {
            return self.advance_moves(state, 0);
        }
        if let Some(replica_index) = state.paid_but_unmarked {
            return self.crash(state, replica_index).into_iter().collect();
        }
        let mut moves = self.advance_moves(state, 1);
        moves.extend(self.advance_moves(state, 0));
        if state.fault_count() < MAX_FAULTS {
            moves.extend(
                [self.crash(state, 0), self.crash(state, 1), self.pause(state), self.restart(state)]
                    .into_iter()
                    .flatten(),
            );
        }
        moves
    }

    /// Lists the moves that advance only replica `replica_index`: one move for each gate that it can reach, farthest
    /// first.
    fn advance_moves(&self, before: &SearchState<S>, replica_index: usize) -> Vec<(ScriptMove, SearchState<S>)> {
        let replica = &before.world.replicas[replica_index];
        let is_retry = replica.plans_retry && before.retrying_replica.is_none() && !before.is_marked_done;
        if !replica.is_alive || (replica.outcome.is_some() && !is_retry) {
            return Vec::new();
        }
        let mut state = before.clone();
        if state.paused[replica_index] {
            state.activities.push(ScriptActivity::Resumes);
            state.resume(&self.rules, replica_index);
        }
        // If the replica reaches the same gate several times, create a move only for the first time. A scenario
        // could not replay the later ones, because `advance` stops at the first match.
        let mut seen_gates = Vec::new();
        if is_retry || !replica.has_fired {
            state.retrying_replica = state.retrying_replica.or(is_retry.then_some(replica_index));
            state.activities.push(if is_retry { ScriptActivity::Retries } else { ScriptActivity::GetsSlot });
            state.fire(&self.rules, replica_index);
        } else {
            seen_gates.extend(before.gate(&self.rules, replica_index));
        }
        let mut moves = Vec::new();
        for _ in 0..MAX_GATES {
            let Some(gate) = state.reach_gate(&self.rules, replica_index) else { break };
            if !seen_gates.contains(&gate) {
                // A retry that finds the mark gives the lock back, which leads to no harm.
                if gate == Gate::Enter && state.retrying_replica == Some(replica_index) && state.is_marked_done {
                    break;
                }
                if gate == Gate::Enter && self.scope.has_lock() {
                    state.activities.push(ScriptActivity::TakesLock);
                }
                let mut after = state.clone();
                let (activities, outcome) =
                    (std::mem::take(&mut after.activities), after.world.replicas[replica_index].outcome);
                moves.push((
                    ScriptMove::Run { replica: replica_index, activities, until: gate.clone(), outcome },
                    after,
                ));
                seen_gates.push(gate.clone());
            }
            if gate == Gate::Done || state.pass_gate(&self.rules, replica_index).is_none() {
                break;
            }
            if gate == Gate::Effect && state.is_marked_done && !before.is_marked_done {
                moves.extend(self.stop_before_mark(&state, replica_index));
            }
        }
        moves.reverse();
        moves
    }

    /// The move that ends between replica `replica_index`'s payment and its mark. After a pause its lease may be over,
    /// and then it would not wait at the gate `leave`.
    fn stop_before_mark(&self, paid: &SearchState<S>, replica_index: usize) -> Option<(ScriptMove, SearchState<S>)> {
        let is_possible = self.scope.setup.retry && !paid.has_paused && paid.fault_count() < MAX_FAULTS;
        if !is_possible {
            return None;
        }
        let mut state = paid.clone();
        state.is_marked_done = false;
        state.paid_but_unmarked = Some(replica_index);
        let activities = std::mem::take(&mut state.activities);
        Some((ScriptMove::Run { replica: replica_index, activities, until: Gate::Leave, outcome: None }, state))
    }

    fn crash(&self, before: &SearchState<S>, replica_index: usize) -> Option<(ScriptMove, SearchState<S>)> {
        if before.world.deaths > 0 || !is_active(before, replica_index) {
            return None;
        }
        let mut state = before.clone();
        state.crash(&self.rules, replica_index);
        state.paid_but_unmarked = None;
        Some((ScriptMove::Crash(replica_index), state))
    }

    fn pause(&self, before: &SearchState<S>) -> Option<(ScriptMove, SearchState<S>)> {
        if !self.scope.has_lock() || before.has_paused {
            return None;
        }
        let mut state = before.clone();
        (state.has_paused, state.paused) = (true, [0, 1].map(|replica_index| is_active(before, replica_index)));
        state.pass_time(&self.rules, before.world.now.plus(self.scope.pause_ms()));
        Some((ScriptMove::Pause(state.paused), state))
    }

    fn restart(&self, before: &SearchState<S>) -> Option<(ScriptMove, SearchState<S>)> {
        // Do not restart Redis while a replica is paused: that replica could not reconnect before its next command.
        let is_possible = self.scope.has_one_redis() && before.world.faults == 0 && before.paused == [false; 2];
        if !is_possible {
            return None;
        }
        let mut state = before.clone();
        self.rules.disturb_node(&mut state.world, 1, None)?;
        Some((ScriptMove::RestartRedis, state))
    }

    /// Checks `state` for `harm`, such as a double payment. If it is found, returns the extra moves (often none) that a
    /// scenario needs to demonstrate it.
    pub fn moves_to_prove(&self, state: &SearchState<S>, harm: Harm) -> Option<Vec<ScriptMove>> {
        match harm {
            Harm::Double => (state.payments > 1).then(Vec::new),
            Harm::TwoHolders => (state.payments > 1 && state.had_two_holders).then(Vec::new),
            Harm::Lost => self.moves_to_prove_loss(state),
        }
    }

    /// Checks for a lost payment. Some strategies make up for an unpaid slot later, so for those it first runs the next
    /// slot and checks that there is still no payment.
    fn moves_to_prove_loss(&self, state: &SearchState<S>) -> Option<Vec<ScriptMove>> {
        let replicas = &state.world.replicas;
        if state.payments > 0 || replicas.iter().any(|replica| replica.is_alive && replica.outcome.is_none()) {
            return None;
        }
        let (mut moves, mut later) = self.run_final_retries(state)?;
        if S::info().scope != LockScope::Slot {
            return Some(moves);
        }
        let replica_index = (0..NAMES.len()).find(|replica_index| replicas[*replica_index].is_alive)?;
        later.pass_time(&self.rules, later.world.now.plus(self.scope.pause_ms()));
        later.slot += 1;
        later.fire(&self.rules, replica_index);
        if later.gate(&self.rules, replica_index) != Some(Gate::Done) {
            (_, later) = self.advance_moves(&later, replica_index).into_iter().next()?;
        }
        moves.push(ScriptMove::NextSlot(replica_index));
        (later.payments == 0).then_some(moves)
    }

    /// Lets the replicas that plan a retry make it, after every grant has expired. Returns `None` if one of them pays.
    fn run_final_retries(&self, before: &SearchState<S>) -> Option<(Vec<ScriptMove>, SearchState<S>)> {
        let mut state = before.clone();
        let mut moves = Vec::new();
        for replica_index in [0, 1].repeat(FINAL_RETRIES) {
            let replica = &state.world.replicas[replica_index];
            if replica.is_alive && replica.plans_retry {
                state.pass_time(&self.rules, state.world.now.plus(self.scope.pause_ms()));
                state.retrying_replica = None;
                let (retry, after) = self.advance_moves(&state, replica_index).into_iter().next()?;
                moves.extend([ScriptMove::Pause([false; 2]), retry]);
                state = after;
            }
        }
        (state.payments == 0).then_some((moves, state))
    }
}

/// Whether replica `replica_index` is running an attempt, or is a leader that holds the lock between attempts.
fn is_active<S: Strategy>(state: &SearchState<S>, replica_index: usize) -> bool {
    let replica = &state.world.replicas[replica_index];
    let leads = |outcome| outcome != Outcome::Skipped && replica.strategy.next_timer().is_some();
    replica.is_alive && replica.has_fired && replica.outcome.is_none_or(leads)
}
