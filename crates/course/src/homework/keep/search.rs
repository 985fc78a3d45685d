//! Explores all states breadth first, so that the first counterexample is a shortest one.
//!
//! Three rules must hold. A and B are never in the critical section together. A leaves once it learns that it lost the
//! lock. A keeps the lock in a fault-free run.

use std::collections::{HashMap, VecDeque};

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
    let violation = |state: &ModelState| match state.row {
        _ if !state.is_a_inside() => None,
        LockRow::HeldByB => Some(BrokenRule::BothInside),
        _ => state.has_read_zero.then_some(BrokenRule::IgnoredLoss),
    };
    // Once A has left the critical section, no rule can be broken any more.
    let next = |state: &ModelState| match state.a {
        HolderPhase::Stopped => Vec::new(),
        _ => state.moves(table).into_iter().filter(|(_, state)| state.now <= MAX_SECOND).collect(),
    };
    let all = match breadth_first(ModelState::start(), next, violation) {
        SearchOutcome::Passed(states) => states,
        violated => return violated,
    };
    let violation =
        |fault_free: &FaultFree| (fault_free.state.a == HolderPhase::Stopped).then_some(BrokenRule::NeedlessRelease);
    let start = FaultFree { state: ModelState::start(), is_answered: false };
    let next = |fault_free: &FaultFree| match fault_free.state.now < MAX_FAULT_FREE_SECOND {
        true => fault_free.moves(table),
        false => Vec::new(),
    };
    match breadth_first(start, next, violation) {
        SearchOutcome::Passed(states) => SearchOutcome::Passed(all + states),
        violated => violated,
    }
}

/// A state that [`breadth_first`] can explore.
trait SearchNode: Copy + Eq + std::hash::Hash {
    fn state(&self) -> ModelState;
}

impl SearchNode for ModelState {
    fn state(&self) -> ModelState {
        *self
    }
}

impl SearchNode for FaultFree {
    fn state(&self) -> ModelState {
        self.state
    }
}

fn breadth_first<S: SearchNode>(
    start: S,
    next: impl Fn(&S) -> Vec<(ModelTransition, S)>,
    violation: impl Fn(&S) -> Option<BrokenRule>,
) -> SearchOutcome {
    // Maps each visited state to its predecessor and the move between them.
    let mut from: HashMap<S, Option<(S, ModelTransition)>> = HashMap::from([(start, None)]);
    let mut open = VecDeque::from([start]);
    while let Some(state) = open.pop_front() {
        for (transition, after) in next(&state) {
            if from.contains_key(&after) {
                continue;
            }
            from.insert(after, Some((state, transition)));
            if let Some(violation) = violation(&after) {
                return SearchOutcome::Violation(violation, trace_to(&from, after));
            }
            open.push_back(after);
        }
    }
    SearchOutcome::Passed(u32::try_from(from.len()).unwrap_or(u32::MAX))
}

fn trace_to<S: SearchNode>(from: &HashMap<S, Option<(S, ModelTransition)>>, to: S) -> ModelTrace {
    let (mut trace, mut at) = (ModelTrace::new(), to);
    while let Some((before, transition)) = from.get(&at).copied().flatten() {
        trace.push((transition, at.state()));
        at = before;
    }
    trace.reverse();
    trace
}

/// A state of a fault-free run: the store replies within a second, nobody deletes the lock's row, and replica B does
/// not interfere. Within a second, replica A handles its deadline first. If both a reply and a timeout are due, A
/// handles the reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct FaultFree {
    state: ModelState,
    /// Whether the store's reply to A's pending call has already been in flight for one second.
    is_answered: bool,
}

impl FaultFree {
    fn moves(&self, table: &TransitionTable) -> Vec<(ModelTransition, FaultFree)> {
        let state = self.state;
        let fault_free = |state| FaultFree { state, is_answered: false };
        let due = state.due(table);
        if due.contains(&Timer::Deadline) {
            return vec![(
                ModelTransition::TimerFires(Timer::Deadline),
                fault_free(state.after_timer(Timer::Deadline, table)),
            )];
        }
        // The reply was already delayed by one second, so A must read it now.
        if self.is_answered {
            return state.read(table).into_iter().map(|(transition, state)| (transition, fault_free(state))).collect();
        }
        match state.call {
            CallState::RequestInFlight => vec![(
                ModelTransition::RequestArrives(StoreReply::Ok),
                fault_free(state.after_request_arrives(StoreReply::Ok)),
            )],
            CallState::ReplyInFlight(_) => {
                let second = ModelState { now: state.now + 1, ..state };
                let mut moves: Vec<(ModelTransition, FaultFree)> =
                    state.read(table).into_iter().map(|(transition, state)| (transition, fault_free(state))).collect();
                moves.push((ModelTransition::SecondPasses, FaultFree { state: second, is_answered: true }));
                moves
            }
            CallState::None => match due.first() {
                Some(timer) => {
                    vec![(ModelTransition::TimerFires(*timer), fault_free(state.after_timer(*timer, table)))]
                }
                None => vec![(ModelTransition::SecondPasses, fault_free(ModelState { now: state.now + 1, ..state }))],
            },
        }
    }
}
