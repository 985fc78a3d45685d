//! Formats the model checker's counterexample for the page and the command line.

use super::search::{BrokenRule, MAX_FAULT_FREE_SECOND, MAX_SECOND, ModelTrace};
use super::state::{CallState, HolderPhase, LockRow, ModelState, ModelTransition, StoreReply, Timer};
use super::table::{LeaseStart, TransitionTable};
use crate::homework::result::Failure;

/// One line of a counterexample: a transition of the model, and the resulting state.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TraceLine {
    pub second: u8,
    pub what: String,
    /// Replica A's state and deadline, as text.
    pub a: String,
    /// The lock's row in the store, as text.
    pub row: String,
    pub is_b_inside: bool,
}

/// Describes each transition of a counterexample in words, for display.
pub fn trace_lines(trace: &ModelTrace, table: &TransitionTable) -> Vec<TraceLine> {
    let mut before = ModelState::start();
    let mut lines = Vec::with_capacity(trace.len());
    for (transition, state) in trace {
        lines.push(TraceLine {
            second: state.now,
            what: describe_transition(*transition, &before, state),
            a: describe_replica_a(state, table),
            row: describe_row(state),
            is_b_inside: state.row == LockRow::HeldByB,
        });
        before = *state;
    }
    lines
}

fn describe_transition(transition: ModelTransition, before: &ModelState, state: &ModelState) -> String {
    let is_asking = before.a == HolderPhase::Asking;
    match transition {
        ModelTransition::SecondPasses => format!("time passes to second {}", state.now),
        ModelTransition::RequestArrives(StoreReply::Ok) if is_asking => {
            format!("A's request reaches the store: the lock is granted until second {}", state.expires)
        }
        ModelTransition::RequestArrives(StoreReply::Ok) => {
            format!("A's renewal reaches the store: the lease is extended until second {}", state.expires)
        }
        ModelTransition::RequestArrives(StoreReply::Zero) => {
            "A's renewal reaches the store, which answers that A no longer holds the lock".to_owned()
        }
        ModelTransition::RequestArrives(StoreReply::Error) => {
            "A's renewal fails with an error, so the lease is not extended".to_owned()
        }
        ModelTransition::LateRenewalArrives => {
            "a renewal reaches the store after A has stopped waiting for the answer".to_owned()
        }
        ModelTransition::ReplyArrives(StoreReply::Ok) if is_asking => {
            format!("A reads its grant and enters{}", describe_reaction_of_a(before, state))
        }
        ModelTransition::ReplyArrives(StoreReply::Ok) => {
            format!("A reads `ok`{}", describe_reaction_of_a(before, state))
        }
        ModelTransition::ReplyArrives(StoreReply::Zero) => {
            format!("A reads `zero`{}", describe_reaction_of_a(before, state))
        }
        ModelTransition::ReplyArrives(StoreReply::Error) => {
            format!("A reads `error`{}", describe_reaction_of_a(before, state))
        }
        ModelTransition::GrantArrivesTooLate => {
            "A's deadline has passed when the grant arrives, so A does not enter the critical section".to_owned()
        }
        ModelTransition::TimerFires(Timer::Deadline) => {
            format!("A's deadline is reached{}", describe_reaction_of_a(before, state))
        }
        ModelTransition::TimerFires(Timer::RenewDue) => {
            format!("a renewal is due{}", describe_reaction_of_a(before, state))
        }
        ModelTransition::TimerFires(Timer::Timeout) => {
            format!("A's call times out{}", describe_reaction_of_a(before, state))
        }
        ModelTransition::RowDeleted => "an operator deletes the row".to_owned(),
        ModelTransition::BTakesOver => {
            "the lease has expired in the store, so B takes the lock and enters the critical section".to_owned()
        }
    }
}

fn describe_reaction_of_a(before: &ModelState, state: &ModelState) -> String {
    let sends_renewal = state.call == CallState::RequestInFlight && state.a == HolderPhase::Renewing;
    match state.a {
        HolderPhase::Renewing if sends_renewal => ": it sends a renewal".to_owned(),
        HolderPhase::Stopped => ": it stops".to_owned(),
        _ if before.a == HolderPhase::Asking => String::new(),
        HolderPhase::Holding if state.deadline != before.deadline => {
            format!(": it continues in Holding, with its deadline moved to second {}", state.deadline)
        }
        phase => format!(": it continues in {phase:?}"),
    }
}

fn describe_replica_a(state: &ModelState, table: &TransitionTable) -> String {
    use super::table::Reaction::Ignore;
    let has_deadline = match state.a {
        HolderPhase::Asking => return "Asking".to_owned(),
        HolderPhase::Stopped => return "Stopped".to_owned(),
        HolderPhase::Holding => table.holding_deadline != Ignore,
        HolderPhase::Renewing => table.renewing_deadline != Ignore,
    };
    match has_deadline && !state.has_deadline_fired {
        true => format!("{:?}, until second {}", state.a, state.deadline),
        false => format!("{:?}, without a deadline", state.a),
    }
}

fn describe_row(state: &ModelState) -> String {
    match state.row {
        LockRow::Empty => "free".to_owned(),
        LockRow::HeldByA if state.now < state.expires => format!("A, until second {}", state.expires),
        LockRow::HeldByA => "A, expired".to_owned(),
        LockRow::Deleted => format!("deleted; B waits until second {}", state.expires),
        LockRow::HeldByB => "B".to_owned(),
    }
}

/// Converts a violation to the failure that the learner sees.
pub(super) fn failure(violation: BrokenRule, trace: &ModelTrace, table: &TransitionTable) -> Failure {
    let lines = trace_lines(trace, table);
    let last = trace.last().map(|(_, state)| *state).unwrap_or_else(ModelState::start);
    let (reason, why, expected, observed) = match violation {
        BrokenRule::BothInside => {
            let expected = match last.a {
                HolderPhase::Renewing => {
                    "A must leave the critical section before B gets the lock, even if A is waiting for a renewal."
                }
                _ => "A must leave the critical section before B gets the lock.",
            };
            let deadline_note = match (table.lease_start, last.deadline > last.expires) {
                (LeaseStart::Answered, true) => {
                    format!(" A counts its lease from the reply's arrival, so it works until second {}.", last.deadline)
                }
                _ => String::new(),
            };
            let observed = format!(
                "At second {} B is in the critical section, and A is still in state {:?}.{deadline_note}",
                last.now, last.a
            );
            ("both inside", "A and B are in the critical section at the same time.", expected.to_owned(), observed)
        }
        BrokenRule::IgnoredLoss => (
            "went on after \"not yours\"",
            "The store answered that A no longer holds the lock, but A kept working.",
            "A replica must stop immediately when its renewal returns `zero`, which means that it has lost the lock."
                .to_owned(),
            format!(
                "At second {} the store told A that it had lost the lock (`zero`), but A is still in state {:?}.",
                last.now, last.a
            ),
        ),
        BrokenRule::NeedlessRelease => (
            "let go without trouble",
            "A gave up the lock needlessly: the store answered every call within one second.",
            format!("If nothing fails, A must still be in the critical section at second {MAX_FAULT_FREE_SECOND}."),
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

        ..Failure::default()
    }
}

impl TraceLine {
    fn numbered(&self, n: usize) -> String {
        let b = if self.is_b_inside { "; B inside" } else { "" };
        format!("{n:>2}. second {:>2}: {} | A: {}; row: {}{b}", self.second, self.what, self.a, self.row)
    }
}

/// Tells the learner how many states were explored. Shown when a submission passes.
pub(super) fn describe_search(states: u32) -> String {
    format!(
        "All {states} states were explored: every order of events up to second {MAX_SECOND}, and every run without \
         failures up to second {MAX_FAULT_FREE_SECOND}, with a lease of 6 seconds and at most two calls in flight."
    )
}
