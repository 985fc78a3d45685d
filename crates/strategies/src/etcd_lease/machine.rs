//! `etcd-lease` as a [`LockRecipe`]. A waiter polls until its key is the oldest, and renews its lease meanwhile.

use domain::event::Why;
use domain::ids::{At, Endpoint, Token};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::etcd_lease::*;

use crate::contract::{Param, SessionSpec};
use crate::etcd_lease::EtcdAction;
use crate::recipe::{
    AcquireResult, AttemptProgress, LockRecipe, NextStep, RecipeMachine, lock_session, took_effect, values,
};

pub type EtcdLease = RecipeMachine<EtcdRecipe>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EtcdRecipe {
    variant: Option<&'static str>,
    host: String,
    lease_ms: u64,
    /// When the lease was requested, or when it was last renewed while the replica waited for the lock.
    renewed: At,
    /// The etcd revision at which this attempt's key was created.
    revision: i64,
    is_first: bool,
}

impl EtcdRecipe {
    fn look(&self) -> EtcdAction {
        if self.variant == Some(OWN_KEY_UNCHECKED) { EtcdAction::LookUnchecked } else { EtcdAction::Look }
    }

    fn granted(&self, since: At) -> NextStep<EtcdAction> {
        NextStep::Granted { since, epoch: u64::try_from(self.revision).ok(), slot: None }
    }
}

impl LockRecipe for EtcdRecipe {
    type Action = EtcdAction;
    const INFO: &'static StrategyInfo = &INFO;

    fn new(setup: &Setup, variant: Option<&'static str>, host: &str) -> Self {
        let (host, lease_ms) = (host.to_owned(), setup.lease_ms);
        EtcdRecipe { variant, host, lease_ms, renewed: At(0), revision: 0, is_first: false }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        vec![lock_session(Endpoint::Etcd, Vec::new())]
    }

    fn token(&mut self, fresh: Token) -> Token {
        if self.variant == Some(HOST_LEASE) { Token(self.host.clone()) } else { fresh }
    }

    fn start(&mut self) -> EtcdAction {
        self.is_first = false;
        EtcdAction::Grant { seconds: self.lease_ms.div_ceil(1000) }
    }

    fn retry(&mut self, now: At, _: u64) -> EtcdAction {
        if now >= self.renewed.plus(self.lease_ms / 3) { EtcdAction::Renew } else { self.look() }
    }

    fn next(&mut self, action: &EtcdAction, answer: &AcquireResult) -> NextStep<EtcdAction> {
        let Some(has_worked) = took_effect(answer.reply) else { return NextStep::after_error(answer.reply) };
        match (action, values(answer.reply)) {
            (EtcdAction::Grant { .. }, _) if has_worked || self.variant == Some(HOST_LEASE) => {
                self.renewed = answer.sent;
                NextStep::Send(EtcdAction::Acquire)
            }
            (EtcdAction::Renew, _) if has_worked || self.variant == Some(OWN_KEY_UNCHECKED) => {
                self.renewed = answer.sent;
                if self.is_first { self.granted(answer.sent) } else { NextStep::Send(self.look()) }
            }
            (EtcdAction::Acquire, [Param::Int(own), _, Param::Int(first)]) => {
                self.revision = *own;
                if own == first { self.granted(self.renewed) } else { NextStep::Busy(Why::Busy) }
            }
            // Either the key exists already, or the lease has expired. Read the keys to find out which.
            (EtcdAction::Acquire, _) => NextStep::Send(EtcdAction::Look),
            // This attempt's key is now the oldest. Renew the lease first, so that the work starts with a full lease.
            (EtcdAction::Look, [_, Param::Text(first), Param::Int(revision)]) if *first == answer.request.token.0 => {
                (self.is_first, self.revision) = (true, *revision);
                NextStep::Send(EtcdAction::Renew)
            }
            (EtcdAction::Look, _) if has_worked => NextStep::Busy(Why::Busy),
            (EtcdAction::LookUnchecked, [_, _, Param::Int(first)]) if *first < self.revision => {
                NextStep::Busy(Why::Busy)
            }
            (EtcdAction::LookUnchecked, _) => self.granted(answer.sent),
            _ => NextStep::Failed(Why::LeaseExpired),
        }
    }

    fn valid_ms(&self) -> u64 {
        self.lease_ms
    }

    fn renew(&self) -> EtcdAction {
        EtcdAction::Renew
    }

    fn release(&self, ending: AttemptProgress) -> Option<EtcdAction> {
        Some(match ending {
            AttemptProgress::NotGranted => EtcdAction::Rollback,
            _ if self.variant == Some(UNLOCK_BY_NAME) => EtcdAction::DeleteAll,
            _ => EtcdAction::Release,
        })
    }
}
