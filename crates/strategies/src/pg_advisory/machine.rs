//! `pg-advisory` as a [`LockRecipe`]. A waiting replica polls for the lock, and never blocks in Postgres.

use domain::event::{CommandName, Why};
use domain::ids::{At, Endpoint};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::pg_advisory::*;
use domain::strategy::pg_row_lock::idle_limit_ms;

use crate::contract::{Session, SessionSpec, took_effect};
use crate::pg_advisory::AdvisoryAction;
use crate::recipe::{AcquireResult, AttemptProgress, LOCK, LockRecipe, NextStep, RecipeMachine, lock_session};

pub type PgAdvisory = RecipeMachine<AdvisoryRecipe>;

/// The second connection, on which the broken variant `pooled` sends its unlock.
const POOL: Session = Session("pool");

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct AdvisoryRecipe {
    variant: Option<&'static str>,
    idle_ms: u64,
}

impl AdvisoryRecipe {
    fn via_pooler_if_shared(&self, action: AdvisoryAction) -> AdvisoryAction {
        if self.variant == Some(SHARED_SESSION) { AdvisoryAction::Pooled(Box::new(action)) } else { action }
    }
}

impl LockRecipe for AdvisoryRecipe {
    type Action = AdvisoryAction;
    const INFO: &'static StrategyInfo = &INFO;

    fn new(setup: &Setup, variant: Option<&'static str>, _: &str) -> Self {
        AdvisoryRecipe { variant, idle_ms: idle_limit_ms(setup.lease_ms) }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        let main_session = lock_session(
            Endpoint::Postgres,
            INFO.texts(self.variant, &[CommandName::Acquire, CommandName::Confirm, CommandName::Release]),
        );
        let pool_session =
            (self.variant == Some(POOLED)).then(|| SessionSpec { session: POOL, ..main_session.clone() });
        [main_session].into_iter().chain(pool_session).collect()
    }

    fn start(&mut self) -> AdvisoryAction {
        self.via_pooler_if_shared(AdvisoryAction::Acquire {
            sql: INFO.text_of(self.variant, CommandName::Acquire),
            idle_ms: self.idle_ms,
        })
    }

    fn retry(&mut self, _: At, _: u64) -> AdvisoryAction {
        self.start()
    }

    fn next(&mut self, _: &AdvisoryAction, answer: &AcquireResult) -> NextStep<AdvisoryAction> {
        match took_effect(answer.reply) {
            Some(true) => NextStep::Granted { since: answer.sent, epoch: None, slot: None },
            Some(false) => NextStep::Busy(Why::Busy),
            None => NextStep::after_error(answer.reply),
        }
    }

    fn valid_ms(&self) -> u64 {
        self.idle_ms
    }

    fn renew(&self) -> AdvisoryAction {
        self.via_pooler_if_shared(AdvisoryAction::Confirm { idle_ms: self.idle_ms })
    }

    fn release(&self, progress: AttemptProgress) -> Option<AdvisoryAction> {
        let session = if self.variant == Some(POOLED) { POOL } else { LOCK };
        let sql = INFO.text_of(self.variant, CommandName::Release);
        (progress != AttemptProgress::NotGranted)
            .then(|| self.via_pooler_if_shared(AdvisoryAction::Release { sql, session }))
    }

    fn keeps_connection(&self) -> bool {
        self.variant == Some(KEEPS_CONNECTION)
    }
}
