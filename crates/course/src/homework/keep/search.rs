//! Explores all states breadth first, so that the first counterexample is a shortest one.
//!
//! Three rules must hold. A and B are never in the critical section together. A leaves once it learns that it lost the
//! lock. A keeps the lock in a fault-free run.

use std::collections::{HashMap, VecDeque};
use std::hash::Hash;

use super::state::{CallState, HolderPhase, LockRow, ModelState, ModelTransition, StoreReply, Timer};
use super::table::TransitionTable;

/// All interleavings are explored up to this second.
pub const MAX_SECOND: u8 = 14;

/// Fault-free runs are explored up to this second.
pub const MAX_FAULT_FREE_SECOND: u8 = 40;

/// The rule that the learner's transition table breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum BrokenRule {
    /// A and B are in the critical section at the same time.
    BothInside,
    /// A stays in the critical section although the store has told it that it lost the lock.
    IgnoredLoss,
    /// A gave up the lock, or never used it, although the store answered every call within a second.
    NeedlessRelease,
}

/// A path from the initial state: each transition, paired with the resulting state.
pub type ModelTrace = Vec<(ModelTransition, ModelState)>;

#[derive(Clone, Debug)]
pub enum SearchOutcome {
    /// No rule is broken. Contains the number of explored states.
    Passed(u32),
    /// A broken rule, and the shortest sequence of moves that breaks it.
    Violation(BrokenRule, ModelTrace),
}

/// Explores all interleavings up to [`MAX_SECOND`], then all fault-free runs up to [`MAX_FAULT_FREE_SECOND`].
pub fn search(table: &TransitionTable) -> SearchOutcome {
    let safety_violation = |state: &ModelState| match state.row {
        _ if !state.is_a_inside() => None,
        LockRow::HeldByB => Some(BrokenRule::BothInside),
        _ => state.knows_lock_is_lost.then_some(BrokenRule::IgnoredLoss),
    };
    // Once A has left the critical section, no rule can be broken any more.
    let successors = |state: &ModelState| match state.a {
        HolderPhase::Stopped => Vec::new(),
        _ => state.moves(table).into_iter().filter(|(_, state)| state.now <= MAX_SECOND).collect(),
    };
    let interleaving_states = match breadth_first(ModelState::start(), |state| state, successors, safety_violation) {
        SearchOutcome::Passed(states) => states,
        violated => return violated,
    };
    let needless_release = |fault_free: &FaultFreeState| {
        (fault_free.state.a == HolderPhase::Stopped).then_some(BrokenRule::NeedlessRelease)
    };
    let start = FaultFreeState { state: ModelState::start(), is_reply_delayed: false };
    let fault_free_successors = |fault_free: &FaultFreeState| match fault_free.state.now < MAX_FAULT_FREE_SECOND {
        true => fault_free.moves(table),
        false => Vec::new(),
    };
    match breadth_first(start, |fault_free| fault_free.state, fault_free_successors, needless_release) {
        SearchOutcome::Passed(states) => SearchOutcome::Passed(interleaving_states + states),
        violated => violated,
    }
}

fn breadth_first<S: Copy + Eq + Hash>(
    start: S,
    model_state: fn(S) -> ModelState,
    successors: impl Fn(&S) -> Vec<(ModelTransition, S)>,
    broken_rule: impl Fn(&S) -> Option<BrokenRule>,
) -> SearchOutcome {
    // Maps each visited state to its predecessor and the move between them.
    let mut predecessors: HashMap<S, Option<(S, ModelTransition)>> = HashMap::from([(start, None)]);
    let mut queue = VecDeque::from([start]);
    while let Some(state) = queue.pop_front() {
        for (transition, successor) in successors(&state) {
            if predecessors.contains_key(&successor) {
                continue;
            }
            predecessors.insert(successor, Some((state, transition)));
            if let Some(rule) = broken_rule(&successor) {
                return SearchOutcome::Violation(rule, trace_to(&predecessors, successor, model_state));
            }
            queue.push_back(successor);
        }
    }
    SearchOutcome::Passed(u32::try_from(predecessors.len()).unwrap_or(u32::MAX))
}

fn trace_to<S: Copy + Eq + Hash>(
    predecessors: &HashMap<S, Option<(S, ModelTransition)>>,
    last: S,
    model_state: fn(S) -> ModelState,
) -> ModelTrace {
    let (mut trace, mut current) = (ModelTrace::new(), last);
    while let Some((before, transition)) = predecessors.get(&current).copied().flatten() {
        trace.push((transition, model_state(current)));
        current = before;
    }
    trace.reverse();
    trace
}

/// A state of a fault-free run: the store replies within a second, nobody deletes the lock's row, and replica B does
/// not interfere. Within a second, replica A handles its deadline first. If both a reply and a timeout are due, A
/// handles the reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct FaultFreeState {
    state: ModelState,
    /// Whether the store's reply to A's pending call has already been in flight for one second.
    is_reply_delayed: bool,
}

impl FaultFreeState {
    fn moves(&self, table: &TransitionTable) -> Vec<(ModelTransition, FaultFreeState)> {
        let state = self.state;
        let fault_free = |state| FaultFreeState { state, is_reply_delayed: false };
        let due = state.due_timer(table);
        if due == Some(Timer::Deadline) {
            return vec![(
                ModelTransition::TimerFires(Timer::Deadline),
                fault_free(state.after_timer(Timer::Deadline, table)),
            )];
        }
        // The reply was already delayed by one second, so A must read it now.
        let reply = state.deliver_reply(table).map(|(transition, state)| (transition, fault_free(state)));
        if self.is_reply_delayed {
            return Vec::from_iter(reply);
        }
        match state.call {
            CallState::RequestInFlight => vec![(
                ModelTransition::RequestArrives(StoreReply::Ok),
                fault_free(state.after_request_arrives(StoreReply::Ok)),
            )],
            CallState::ReplyInFlight(_) => {
                let second = ModelState { now: state.now + 1, ..state };
                let mut moves = Vec::from_iter(reply);
                moves.push((ModelTransition::SecondPasses, FaultFreeState { state: second, is_reply_delayed: true }));
                moves
            }
            CallState::None => match due {
                Some(timer) => {
                    vec![(ModelTransition::TimerFires(timer), fault_free(state.after_timer(timer, table)))]
                }
                None => vec![(ModelTransition::SecondPasses, fault_free(ModelState { now: state.now + 1, ..state }))],
            },
        }
    }
}
