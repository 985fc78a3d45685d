//! In lockstep, a replica that waits for a busy lock asks again only when the run gives it its turn. On their own timers,
//! several such replicas would race for the lock.

use domain::ids::{At, AttemptId};
use domain::setup::Setup;
use domain::strategy::WAITING;

use super::Driver;
use crate::run::state::SHORT_WAIT_MS;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum TurnState {
    NotNeeded,
    Awaited,
    Given,
}

impl TurnState {
    /// For a strategy that has just reached `state`. A long wait needs no turn, because `step` skips it.
    pub(super) fn in_state(state: &str, timer_ms: Option<u64>, setup: &Setup) -> TurnState {
        let asks_again_soon = state == WAITING && timer_ms.is_none_or(|ms| ms <= SHORT_WAIT_MS);
        if asks_again_soon && setup.acquire_timeout_ms > 0 && setup.is_in_lockstep() {
            TurnState::Awaited
        } else {
            TurnState::NotNeeded
        }
    }
}

impl Driver {
    /// The strategy's next timer, unless that has to wait for a turn.
    pub(super) fn strategy_timer(&self) -> Option<At> {
        self.strategy.next_timer().filter(|_| self.turn != TurnState::Awaited)
    }

    pub(super) fn give_turn(&mut self, attempt: &AttemptId) {
        if self.turn == TurnState::Awaited && self.current_attempt(attempt).is_some() {
            self.turn = TurnState::Given;
        }
    }

    /// A strategy may ask without changing its state, and then needs another turn.
    pub(super) fn use_turn(&mut self) {
        if self.turn == TurnState::Given {
            self.turn = TurnState::Awaited;
        }
    }
}
