//! Explores all states breadth first, so that the first counterexample is a shortest one.
//!
//! Three rules must hold. A and B are never in the critical section together. A leaves once it learns that it lost the
//! lock. A keeps the lock in a fault-free run.

use std::collections::{HashMap, VecDeque};

use super::state::{Call, Move, Phase, Row, State, StoreReply, Timer};
use super::table::Table;

/// All interleavings are explored up to this tick.
pub const MAX_TICK: u8 = 14;

/// Fault-free runs are explored up to this tick.
pub const MAX_FAULT_FREE_TICK: u8 = 40;

/// The rule that the learner's transition table breaks.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Violation {
    /// A and B are in the critical section at the same time.
    BothInside,
    /// A stays in the critical section although the store has told it that it lost the lock.
    IgnoredLoss,
    /// A gave up the lock, or never used it, although the store answered every call within a tick.
    NeedlessRelease,
}

/// A path from the initial state: each transition, paired with the resulting state.
pub type Trace = Vec<(Move, State)>;

#[derive(Clone, Debug)]
pub enum Outcome {
    /// No rule is broken. Contains the number of explored states.
    Passed(u32),
    /// A broken rule, and the shortest sequence of moves that breaks it.
    Violation(Violation, Trace),
}

/// Explores all interleavings up to [`MAX_TICK`], then all fault-free runs up to [`MAX_FAULT_FREE_TICK`].
pub fn search(table: &Table) -> Outcome {
    let violation = |state: &State| match state.row {
        _ if !state.is_a_inside() => None,
        Row::HeldByB => Some(Violation::BothInside),
        _ => state.has_read_zero.then_some(Violation::IgnoredLoss),
    };
    // Once A has left the critical section, no rule can be broken any more.
    let next = |state: &State| match state.a {
        Phase::Stopped => Vec::new(),
        _ => state.moves(table).into_iter().filter(|(_, state)| state.now <= MAX_TICK).collect(),
    };
    let all = match breadth_first(State::start(), next, violation) {
        Outcome::Passed(states) => states,
        violated => return violated,
    };
    let violation =
        |fault_free: &FaultFree| (fault_free.state.a == Phase::Stopped).then_some(Violation::NeedlessRelease);
    let start = FaultFree { state: State::start(), is_answered: false };
    let next = |fault_free: &FaultFree| match fault_free.state.now < MAX_FAULT_FREE_TICK {
        true => fault_free.moves(table),
        false => Vec::new(),
    };
    match breadth_first(start, next, violation) {
        Outcome::Passed(states) => Outcome::Passed(all + states),
        violated => violated,
    }
}

/// A state that [`breadth_first`] can explore.
trait Node: Copy + Eq + std::hash::Hash {
    fn state(&self) -> State;
}

impl Node for State {
    fn state(&self) -> State {
        *self
    }
}

impl Node for FaultFree {
    fn state(&self) -> State {
        self.state
    }
}

fn breadth_first<S: Node>(
    start: S,
    next: impl Fn(&S) -> Vec<(Move, S)>,
    violation: impl Fn(&S) -> Option<Violation>,
) -> Outcome {
    // Maps each visited state to its predecessor and the move between them.
    let mut from: HashMap<S, Option<(S, Move)>> = HashMap::from([(start, None)]);
    let mut open = VecDeque::from([start]);
    while let Some(state) = open.pop_front() {
        for (by, after) in next(&state) {
            if from.contains_key(&after) {
                continue;
            }
            from.insert(after, Some((state, by)));
            if let Some(violation) = violation(&after) {
                return Outcome::Violation(violation, trace_to(&from, after));
            }
            open.push_back(after);
        }
    }
    Outcome::Passed(u32::try_from(from.len()).unwrap_or(u32::MAX))
}

fn trace_to<S: Node>(from: &HashMap<S, Option<(S, Move)>>, to: S) -> Trace {
    let (mut trace, mut at) = (Trace::new(), to);
    while let Some((before, by)) = from.get(&at).copied().flatten() {
        trace.push((by, at.state()));
        at = before;
    }
    trace.reverse();
    trace
}

/// A state of a fault-free run: the store replies within a tick, nobody deletes the lock's row, and replica B does not
/// interfere. Within a tick, replica A handles its deadline first. If both a reply and a timeout are due, A handles the
/// reply.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
struct FaultFree {
    state: State,
    /// Whether the store's reply to A's pending call has already been in flight for one tick.
    is_answered: bool,
}

impl FaultFree {
    fn moves(&self, table: &Table) -> Vec<(Move, FaultFree)> {
        let state = self.state;
        let fault_free = |state| FaultFree { state, is_answered: false };
        let due = state.due(table);
        if due.contains(&Timer::Deadline) {
            return vec![(Move::Due(Timer::Deadline), fault_free(state.after_timer(Timer::Deadline, table)))];
        }
        // The reply was already delayed by one tick, so A must read it now.
        if self.is_answered {
            return state.read(table).into_iter().map(|(by, state)| (by, fault_free(state))).collect();
        }
        match state.call {
            Call::Asked => vec![(Move::Reaches(StoreReply::Ok), fault_free(state.reached(StoreReply::Ok)))],
            Call::Answered(_) => {
                let tick = State { now: state.now + 1, ..state };
                let mut moves: Vec<(Move, FaultFree)> =
                    state.read(table).into_iter().map(|(by, state)| (by, fault_free(state))).collect();
                moves.push((Move::Tick, FaultFree { state: tick, is_answered: true }));
                moves
            }
            Call::None => match due.first() {
                Some(timer) => vec![(Move::Due(*timer), fault_free(state.after_timer(*timer, table)))],
                None => vec![(Move::Tick, fault_free(State { now: state.now + 1, ..state }))],
            },
        }
    }
}
