//! Lists the moves that are possible in a search state, and detects states with a double or lost payment.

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
use crate::model::world::{ModelStep, NAMES};

/// An upper bound on the number of gates that one attempt passes.
const MAX_GATES: usize = 32;
/// How often each replica retries before a slot counts as lost. A candidate for leader needs one retry to see the
/// leader's last write, and another to see that it has expired.
const LAST_RETRIES: usize = 2;

pub(super) struct MoveGenerator<'a, S> {
    pub rules: ModelRules<'a, S>,
    pub scope: &'a SearchScope,
}

impl<S: Strategy<Op: ModelCommand>> MoveGenerator<'_, S> {
    /// Lists every move that is possible in `state`, with the resulting state. If two paths are equally short, the
    /// search prefers the move that is listed first.
    pub fn after(&self, state: &SearchState<S>) -> Vec<(ScriptMove, SearchState<S>)> {
        // Always let replica A move first. The replicas are identical, so starting with B would find nothing new.
        if !state.world.replicas[0].fired {
            return self.runs(state, 0);
        }
        if let Some(r) = state.before_mark {
            return self.crash(state, r).into_iter().collect();
        }
        let mut moves = self.runs(state, 1);
        moves.extend(self.runs(state, 0));
        if state.faults() < MAX_FAULTS {
            moves.extend(
                [self.crash(state, 0), self.crash(state, 1), self.pause(state), self.restart(state)]
                    .into_iter()
                    .flatten(),
            );
        }
        moves
    }

    /// Lists the moves that advance only replica `r`: one move for each gate that it can reach, farthest first.
    fn runs(&self, before: &SearchState<S>, r: usize) -> Vec<(ScriptMove, SearchState<S>)> {
        let replica = &before.world.replicas[r];
        let is_again = replica.plans_retry && before.retrier.is_none() && !before.is_marked_done;
        if !replica.alive || (replica.outcome.is_some() && !is_again) {
            return Vec::new();
        }
        let mut state = before.clone();
        if state.paused[r] {
            state.activities.push(ScriptActivity::Resumes);
            state.resume(&self.rules, r);
        }
        // If the replica reaches the same gate several times, create a move only for the first time. A scenario
        // could not replay the later ones, because `advance` stops at the first match.
        let mut seen = Vec::new();
        if is_again || !replica.fired {
            state.retrier = state.retrier.or(is_again.then_some(r));
            state.activities.push(if is_again { ScriptActivity::Retries } else { ScriptActivity::GetsSlot });
            state.fire(&self.rules, r);
        } else {
            seen.extend(before.gate(&self.rules, r));
        }
        let mut runs = Vec::new();
        for _ in 0..MAX_GATES {
            let Some(gate) = state.reach_gate(&self.rules, r) else { break };
            if !seen.contains(&gate) {
                // A retry that finds the mark gives the lock back, which leads to no harm.
                if gate == Gate::Enter && state.retrier == Some(r) && state.is_marked_done {
                    break;
                }
                if gate == Gate::Enter && self.scope.has_lock() {
                    state.activities.push(ScriptActivity::TakesLock);
                }
                let mut after = state.clone();
                let (activities, outcome) = (std::mem::take(&mut after.activities), after.world.replicas[r].outcome);
                runs.push((ScriptMove::Run { replica: r, activities, until: gate.clone(), outcome }, after));
                seen.push(gate.clone());
            }
            if gate == Gate::Done || state.pass_gate(&self.rules, r).is_none() {
                break;
            }
            if gate == Gate::Effect && state.is_marked_done && !before.is_marked_done {
                runs.extend(self.stop_before_mark(&state, r));
            }
        }
        runs.reverse();
        runs
    }

    /// The move that ends between replica `r`'s payment and its mark. After a pause its lease may be over, and then it
    /// would not wait at the gate `leave`.
    fn stop_before_mark(&self, paid: &SearchState<S>, r: usize) -> Option<(ScriptMove, SearchState<S>)> {
        let is_possible = self.scope.setup.retry && !paid.has_paused && paid.faults() < MAX_FAULTS;
        let mut state = is_possible.then(|| paid.clone())?;
        state.is_marked_done = false;
        state.before_mark = Some(r);
        let activities = std::mem::take(&mut state.activities);
        Some((ScriptMove::Run { replica: r, activities, until: Gate::Leave, outcome: None }, state))
    }

    fn crash(&self, before: &SearchState<S>, r: usize) -> Option<(ScriptMove, SearchState<S>)> {
        let mut state = (before.world.deaths == 0 && is_active(before, r)).then(|| before.clone())?;
        state.crash(&self.rules, r)?;
        state.before_mark = None;
        Some((ScriptMove::Crash(r), state))
    }

    fn pause(&self, before: &SearchState<S>) -> Option<(ScriptMove, SearchState<S>)> {
        let mut state = (self.scope.has_lock() && !before.has_paused).then(|| before.clone())?;
        (state.has_paused, state.paused) = (true, [0, 1].map(|r| is_active(before, r)));
        state.pass_time(&self.rules, before.world.now.plus(self.scope.pause_ms()));
        Some((ScriptMove::Pause(state.paused), state))
    }

    fn restart(&self, before: &SearchState<S>) -> Option<(ScriptMove, SearchState<S>)> {
        // Do not restart Redis while a replica is paused: that replica could not reconnect before its next command.
        let is_possible = self.scope.has_one_redis() && before.world.faults == 0 && before.paused == [false; 2];
        let mut state = is_possible.then(|| before.clone())?;
        self.rules.take_step(&mut state.world, ModelStep::Fault)?;
        Some((ScriptMove::RestartRedis, state))
    }

    /// Checks `state` for `harm`, such as a double payment. If it is found, returns the extra moves (often none) that a
    /// scenario needs to demonstrate it.
    pub fn proof(&self, state: &SearchState<S>, harm: Harm) -> Option<Vec<ScriptMove>> {
        match harm {
            Harm::Double => (state.payments > 1).then(Vec::new),
            Harm::TwoHolders => (state.payments > 1 && state.had_two_holders).then(Vec::new),
            Harm::Lost => self.proof_of_loss(state),
        }
    }

    /// Checks for a lost payment. Some strategies make up for an unpaid slot later, so for those it first runs the next
    /// slot and checks that there is still no payment.
    fn proof_of_loss(&self, state: &SearchState<S>) -> Option<Vec<ScriptMove>> {
        let replicas = &state.world.replicas;
        if state.payments > 0 || replicas.iter().any(|replica| replica.alive && replica.outcome.is_none()) {
            return None;
        }
        let (mut moves, mut later) = self.last_retries(state)?;
        if S::info().scope != LockScope::Slot {
            return Some(moves);
        }
        let r = (0..NAMES.len()).find(|r| replicas[*r].alive)?;
        later.pass_time(&self.rules, later.world.now.plus(self.scope.pause_ms()));
        later.slot += 1;
        later.fire(&self.rules, r);
        if later.gate(&self.rules, r) != Some(Gate::Done) {
            (_, later) = self.runs(&later, r).into_iter().next()?;
        }
        moves.push(ScriptMove::NextSlot(r));
        (later.payments == 0).then_some(moves)
    }

    /// Lets the replicas that plan a retry make it, after every grant has expired. Returns `None` if one of them pays.
    fn last_retries(&self, before: &SearchState<S>) -> Option<(Vec<ScriptMove>, SearchState<S>)> {
        let mut state = before.clone();
        let mut moves = Vec::new();
        for r in [0, 1].repeat(LAST_RETRIES) {
            let replica = &state.world.replicas[r];
            if replica.alive && replica.plans_retry {
                state.pass_time(&self.rules, state.world.now.plus(self.scope.pause_ms()));
                state.retrier = None;
                let (retry, after) = self.runs(&state, r).into_iter().next()?;
                moves.extend([ScriptMove::Pause([false; 2]), retry]);
                state = after;
            }
        }
        (state.payments == 0).then_some((moves, state))
    }
}

/// Whether replica `r` is running an attempt, or is a leader that holds the lock between attempts.
fn is_active<S: Strategy>(state: &SearchState<S>, r: usize) -> bool {
    let replica = &state.world.replicas[r];
    let leads = |outcome| outcome != Outcome::Skipped && replica.strategy.next_timer().is_some();
    replica.alive && replica.fired && replica.outcome.is_none_or(leads)
}
