//! The [`LockRecipe`] of `redis-queue`: which command follows each reply.

use domain::event::{CommandName, Why};
use domain::ids::{At, Endpoint};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::redis_queue::*;

use crate::contract::{Param, Reply, SessionSpec};
use crate::recipe::{AcquireResult, AttemptProgress, LockRecipe, NextStep, RecipeMachine, lock_session};
use crate::redis_queue::QueueAction;

pub type RedisQueue = RecipeMachine<QueueRecipe>;

/// The longest time that a worker blocks on the queue before it checks for dead workers again.
const MAX_WAIT_MS: u64 = 250;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct QueueRecipe {
    variant: Option<&'static str>,
    lease_ms: u64,
    max_wait_ms: u64,
    /// When the worker sent the last heartbeat before getting its slot. The lease starts at this time.
    alive_since: At,
    /// Whether the last command timed out and may still reach Redis. If so, the worker stays registered: a late
    /// `acquire` could move a slot to its list, and other workers must be able to requeue that slot.
    is_in_doubt: bool,
}

impl QueueRecipe {
    fn acquire(&self, remaining_wait_ms: u64) -> QueueAction {
        match (self.variant, remaining_wait_ms.min(self.lease_ms / 3).min(self.max_wait_ms)) {
            (Some(BRPOP), _) => QueueAction::Pop,
            (Some(KEEPS_CONNECTION), _) => QueueAction::AcquireWaiting { wait_ms: 0 },
            // Do not block for 1 ms: Redis may round that down to 0, which means "block forever".
            (_, 0 | 1) => QueueAction::Acquire,
            (_, wait_ms) => QueueAction::AcquireWaiting { wait_ms },
        }
    }
}

impl LockRecipe for QueueRecipe {
    type Action = QueueAction;
    const INFO: &'static StrategyInfo = &INFO;

    fn new(setup: &Setup, variant: Option<&'static str>, _: &str) -> Self {
        // In lockstep, nobody adds a slot while this worker has its turn.
        let max_wait_ms = if setup.is_in_lockstep() { 0 } else { MAX_WAIT_MS };
        QueueRecipe { variant, lease_ms: setup.lease_ms, max_wait_ms, alive_since: At(0), is_in_doubt: false }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        let scripts = INFO.texts(
            self.variant,
            &[CommandName::Ensure, CommandName::Begin, CommandName::Reap, CommandName::Complete, CommandName::Release],
        );
        vec![SessionSpec { needs_all_keys: true, ..lock_session(Endpoint::Redis(1), scripts) }]
    }

    fn start(&mut self) -> QueueAction {
        QueueAction::Ensure { clears_queue: self.variant == Some(LATEST_ONLY) }
    }

    fn retry(&mut self, _: At, _: u64) -> QueueAction {
        QueueAction::Begin { lease_ms: self.lease_ms }
    }

    fn next(&mut self, action: &QueueAction, answer: &AcquireResult) -> NextStep<QueueAction> {
        self.is_in_doubt = *answer.reply == Reply::Unknown;
        let Reply::Redis(value) = answer.reply else { return NextStep::after_error(answer.reply) };
        match (action, value) {
            (QueueAction::Ensure { .. }, _) => NextStep::Send(QueueAction::Begin { lease_ms: self.lease_ms }),
            (QueueAction::Begin { .. }, _) => {
                self.alive_since = answer.sent;
                NextStep::Send(QueueAction::Reap { by_age: self.variant == Some(REAPS_LIVE) })
            }
            (QueueAction::Reap { .. }, _) => NextStep::Send(self.acquire(answer.remaining_wait_ms)),
            (_, Param::Text(slot)) => match slot.parse() {
                Ok(slot) => NextStep::Granted { since: self.alive_since, epoch: None, slot: Some(slot) },
                Err(_) => NextStep::Failed(Why::InvalidEntry),
            },
            _ => NextStep::Busy(Why::QueueEmpty),
        }
    }

    fn valid_ms(&self) -> u64 {
        self.lease_ms
    }

    fn renew(&self) -> QueueAction {
        QueueAction::Renew { lease_ms: self.lease_ms }
    }

    fn release(&self, progress: AttemptProgress) -> Option<QueueAction> {
        match progress {
            AttemptProgress::NotGranted => (!self.is_in_doubt).then_some(QueueAction::Rollback),
            AttemptProgress::Unfinished => Some(QueueAction::Release),
            AttemptProgress::Done => Some(QueueAction::Complete { unlocks: self.variant == Some(UNLOCKS_AT_END) }),
        }
    }

    fn keeps_connection(&self) -> bool {
        self.variant == Some(KEEPS_CONNECTION)
    }
}
