//! Formats the model checker's counterexample for the page and the command line.

use super::search::{MAX_FAULT_FREE_TICK, MAX_TICK, Trace, Violation};
use super::state::{Call, Move, Phase, Row, State, StoreReply, Timer};
use super::table::{Base, Table};
use crate::homework::result::Failure;

/// One line of a counterexample: a transition of the model, and the resulting state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceLine {
    pub tick: u8,
    pub what: String,
    /// Replica A's state and deadline, as text.
    pub a: String,
    /// The lock's row in the store, as text.
    pub row: String,
    pub is_b_inside: bool,
}

/// Describes each transition of a counterexample in words, for display.
pub fn trace_lines(trace: &Trace, table: &Table) -> Vec<TraceLine> {
    let mut before = State::start();
    let mut lines = Vec::with_capacity(trace.len());
    for (by, state) in trace {
        lines.push(TraceLine {
            tick: state.now,
            what: what_happens(*by, &before, state),
            a: what_a_does(state, table),
            row: row(state),
            is_b_inside: state.row == Row::HeldByB,
        });
        before = *state;
    }
    lines
}

fn what_happens(by: Move, before: &State, state: &State) -> String {
    let is_asking = before.a == Phase::Asking;
    match by {
        Move::Tick => format!("time passes to second {}", state.now),
        Move::Reaches(StoreReply::Ok) if is_asking => {
            format!("A's request reaches the store: the lock is granted until second {}", state.expires)
        }
        Move::Reaches(StoreReply::Ok) => {
            format!("A's renewal reaches the store: the lease is extended until second {}", state.expires)
        }
        Move::Reaches(StoreReply::Zero) => {
            "A's renewal reaches the store, which answers that A no longer holds the lock".to_owned()
        }
        Move::Reaches(StoreReply::Error) => "A's renewal fails with an error, so the lease is not extended".to_owned(),
        Move::ReachesLate => "a renewal reaches the store after A has stopped waiting for the answer".to_owned(),
        Move::Reads(StoreReply::Ok) if is_asking => {
            format!("A reads its grant and enters{}", a_continues(before, state))
        }
        Move::Reads(StoreReply::Ok) => format!("A reads `ok`{}", a_continues(before, state)),
        Move::Reads(StoreReply::Zero) => format!("A reads `zero`{}", a_continues(before, state)),
        Move::Reads(StoreReply::Error) => format!("A reads `error`{}", a_continues(before, state)),
        Move::ReadsTooLate => {
            "A's deadline has passed when the grant arrives, so A does not enter the critical section".to_owned()
        }
        Move::Due(Timer::Deadline) => format!("A's deadline is reached{}", a_continues(before, state)),
        Move::Due(Timer::RenewDue) => format!("a renewal is due{}", a_continues(before, state)),
        Move::Due(Timer::Timeout) => format!("A's call times out{}", a_continues(before, state)),
        Move::Deletes => "an operator deletes the row".to_owned(),
        Move::TakesOver => {
            "the lease has expired in the store, so B takes the lock and enters the critical section".to_owned()
        }
    }
}

fn a_continues(before: &State, state: &State) -> String {
    let asks = state.call == Call::Asked && state.a == Phase::Renewing;
    match state.a {
        Phase::Renewing if asks => ": it sends a renewal".to_owned(),
        Phase::Stopped => ": it stops".to_owned(),
        _ if before.a == Phase::Asking => String::new(),
        Phase::Holding if state.deadline != before.deadline => {
            format!(": it continues in Holding, with its deadline moved to second {}", state.deadline)
        }
        phase => format!(": it continues in {phase:?}"),
    }
}

fn what_a_does(state: &State, table: &Table) -> String {
    use super::table::Target::Ignore;
    let has_deadline = match state.a {
        Phase::Asking => return "Asking".to_owned(),
        Phase::Stopped => return "Stopped".to_owned(),
        Phase::Holding => table.holding_deadline != Ignore,
        Phase::Renewing => table.renewing_deadline != Ignore,
    };
    match has_deadline && !state.is_deadline_over {
        true => format!("{:?}, until second {}", state.a, state.deadline),
        false => format!("{:?}, without a deadline", state.a),
    }
}

fn row(state: &State) -> String {
    match state.row {
        Row::Empty => "free".to_owned(),
        Row::HeldByA if state.now < state.expires => format!("A, until second {}", state.expires),
        Row::HeldByA => "A, expired".to_owned(),
        Row::Deleted => format!("deleted; B waits until second {}", state.expires),
        Row::HeldByB => "B".to_owned(),
    }
}

/// Converts a violation to the failure that the learner sees.
pub(super) fn failure(violation: Violation, trace: &Trace, table: &Table) -> Failure {
    let lines = trace_lines(trace, table);
    let last = trace.last().map(|(_, state)| *state).unwrap_or_else(State::start);
    let (reason, why, expected, observed) = match violation {
        Violation::BothInside => {
            let expected = match last.a {
                Phase::Renewing => {
                    "A must leave the critical section before B gets the lock, even if A is waiting for a renewal."
                }
                _ => "A must leave the critical section before B gets the lock.",
            };
            let believed = match (table.base, last.deadline > last.expires) {
                (Base::Answered, true) => {
                    format!(" A counts its lease from the reply's arrival, so it works until second {}.", last.deadline)
                }
                _ => String::new(),
            };
            let observed = format!(
                "At second {} B is in the critical section, and A is still in state {:?}.{believed}",
                last.now, last.a
            );
            ("both inside", "A and B are in the critical section at the same time.", expected.to_owned(), observed)
        }
        Violation::IgnoredLoss => (
            "went on after \"not yours\"",
            "The store answered that A no longer holds the lock, but A kept working.",
            "A replica must stop immediately when its renewal returns `zero`, which means that it has lost the lock."
                .to_owned(),
            format!(
                "At second {} the store told A that it had lost the lock (`zero`), but A is still in state {:?}.",
                last.now, last.a
            ),
        ),
        Violation::NeedlessRelease => (
            "let go without trouble",
            "A gave up the lock needlessly: the store answered every call within one second.",
            format!("If nothing fails, A must still be in the critical section at second {MAX_FAULT_FREE_TICK}."),
            match trace.iter().any(|(_, state)| state.is_a_inside()) {
                true => format!("A stopped at second {}.", last.now),
                false => {
                    format!("A never entered the critical section: its deadline had passed at second {}.", last.now)
                }
            },
        ),
    };
    let steps: Vec<String> = lines.iter().zip(1..).map(|(line, n)| line.numbered(n)).collect();
    Failure {
        test_case: format!("{} moves", trace.len()),
        title: format!("The shortest sequence of events that breaks the rule has {} moves", trace.len()),
        reason: reason.to_owned(),
        why: why.to_owned(),
        expected,
        observed,
        steps: steps.join("\n") + "\n",
        evidence: Vec::new(),
        at: 0,
        ..Failure::default()
    }
}

impl TraceLine {
    fn numbered(&self, n: usize) -> String {
        let b = if self.is_b_inside { "; B inside" } else { "" };
        format!("{n:>2}. second {:>2}: {} | A: {}; row: {}{b}", self.tick, self.what, self.a, self.row)
    }
}

/// Tells the learner how many states were explored. Shown when a submission passes.
pub(super) fn explored(states: u32) -> String {
    format!(
        "All {states} states were explored: every order of events up to second {MAX_TICK}, and every run without \
         failures up to second {MAX_FAULT_FREE_TICK}, with a lease of 6 seconds and at most two calls in flight."
    )
}
