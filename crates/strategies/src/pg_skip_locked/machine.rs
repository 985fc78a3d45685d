//! The [`LockRecipe`] of `pg-skip-locked`: which statement follows each reply.

use domain::event::{CommandName, Why};
use domain::ids::{At, Endpoint};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::pg_row_lock::idle_limit_ms;
use domain::strategy::pg_skip_locked::*;

use crate::contract::{Param, Reply, SessionSpec};
use crate::pg_skip_locked::JobAction;
use crate::recipe::{AcquireResult, AttemptProgress, LockRecipe, NextStep, RecipeMachine, lock_session, reply_values};

pub type PgSkipLocked = RecipeMachine<JobRecipe>;

/// The planner settings that the variant `LIMIT_IN_SUBQUERY` turns off, so that Postgres runs the subquery once per
/// row. In production, Postgres picks the same plan if its statistics say that the table has one row.
const DISABLED_PLANNER_SETTINGS: [&str; 5] =
    ["enable_hashagg", "enable_hashjoin", "enable_mergejoin", "enable_material", "enable_sort"];

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct JobRecipe {
    variant: Option<&'static str>,
    idle_ms: u64,
    /// How long the insert may block. It blocks if another replica has just inserted and locked the same row.
    lock_timeout_ms: u64,
    is_in_transaction: bool,
}

impl LockRecipe for JobRecipe {
    type Action = JobAction;
    const INFO: &'static StrategyInfo = &INFO;
    const COMMITS_EFFECT: bool = true;

    fn new(setup: &Setup, variant: Option<&'static str>, _: &str) -> Self {
        let lock_timeout_ms = setup.store_timeout_ms.div_ceil(2);
        JobRecipe { variant, lock_timeout_ms, idle_ms: idle_limit_ms(setup.lease_ms), is_in_transaction: false }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        let mut settings = vec![
            ("idle_in_transaction_session_timeout", format!("{}ms", self.idle_ms)),
            ("lock_timeout", format!("{}ms", self.lock_timeout_ms)),
        ];
        if self.variant == Some(LIMIT_IN_SUBQUERY) {
            settings.extend(DISABLED_PLANNER_SETTINGS.map(|name| (name, "off".to_owned())));
        }
        let texts = INFO.texts(
            self.variant,
            &[
                CommandName::Ensure,
                CommandName::Begin,
                CommandName::Look,
                CommandName::Acquire,
                CommandName::Confirm,
                CommandName::Release,
                CommandName::Rollback,
            ],
        );
        vec![SessionSpec { settings, ..lock_session(Endpoint::Postgres, texts) }]
    }

    fn start(&mut self) -> JobAction {
        self.is_in_transaction = false;
        JobAction::Ensure
    }

    fn retry(&mut self, _: At, _: u64) -> JobAction {
        JobAction::Begin { idle_ms: self.idle_ms }
    }

    fn next(&mut self, action: &JobAction, answer: &AcquireResult) -> NextStep<JobAction> {
        // A `Busy` reply to the insert is not a failure: another replica has just inserted the same row.
        if !matches!(answer.reply, Reply::Rows { .. } | Reply::Busy) {
            return NextStep::after_error(answer.reply);
        }
        self.is_in_transaction = !matches!(action, JobAction::Ensure | JobAction::Rollback);
        let slot = match reply_values(answer.reply) {
            [Param::Text(slot)] => slot.parse().ok(),
            _ => None,
        };
        NextStep::Send(match (action, slot) {
            (JobAction::Ensure, _) => JobAction::Begin { idle_ms: self.idle_ms },
            (JobAction::Begin { .. }, _) if self.variant == Some(READS_BEFORE_LOCK) => JobAction::Look,
            (JobAction::Begin { .. }, _) => {
                JobAction::Acquire { sql: INFO.text_of(self.variant, CommandName::Acquire) }
            }
            (JobAction::Rollback, _) => return NextStep::Busy(Why::NoDueSlot),
            (JobAction::Look, Some(slot)) => JobAction::AcquireChosen(slot),
            (_, slot @ Some(_)) => return NextStep::Granted { since: answer.sent, epoch: None, slot },
            (_, None) => JobAction::Rollback,
        })
    }

    fn valid_ms(&self) -> u64 {
        self.idle_ms
    }

    fn renew(&self) -> JobAction {
        JobAction::Confirm
    }

    fn release(&self, progress: AttemptProgress) -> Option<JobAction> {
        match progress {
            AttemptProgress::NotGranted => self.is_in_transaction.then_some(JobAction::Rollback),
            AttemptProgress::Unfinished => Some(JobAction::Undo),
            AttemptProgress::Done => Some(JobAction::Commit),
        }
    }
}
