//! `etcd-lease` as a [`LockRecipe`]. A waiter polls until its key is the oldest, and renews its lease meanwhile.

use domain::event::Why;
use domain::ids::{At, Endpoint, Token};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::etcd_lease::*;

use crate::contract::{Param, SessionSpec, took_effect};
use crate::etcd_lease::EtcdAction;
use crate::recipe::{AcquireResult, AttemptProgress, LockRecipe, NextStep, RecipeMachine, lock_session, reply_values};

pub type EtcdLease = RecipeMachine<EtcdRecipe>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct EtcdRecipe {
    variant: Option<&'static str>,
    host: String,
    lease_ms: u64,
    /// When the lease was requested, or when it was last renewed while the replica waited for the lock.
    renewed_at: At,
    /// The etcd revision at which this attempt's key was created.
    revision: i64,
    has_oldest_key: bool,
}

impl EtcdRecipe {
    fn look_action(&self) -> EtcdAction {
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
        EtcdRecipe { variant, host, lease_ms, renewed_at: At(0), revision: 0, has_oldest_key: false }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        vec![lock_session(Endpoint::Etcd, Vec::new())]
    }

    fn token(&mut self, fresh: Token) -> Token {
        if self.variant == Some(HOST_LEASE) { Token(self.host.clone()) } else { fresh }
    }

    fn start(&mut self) -> EtcdAction {
        self.has_oldest_key = false;
        EtcdAction::Grant { seconds: self.lease_ms.div_ceil(1000) }
    }

    fn retry(&mut self, now: At, _: u64) -> EtcdAction {
        if now >= self.renewed_at.plus(self.lease_ms / 3) { EtcdAction::Renew } else { self.look_action() }
    }

    fn next(&mut self, action: &EtcdAction, answer: &AcquireResult) -> NextStep<EtcdAction> {
        let Some(succeeded) = took_effect(answer.reply) else { return NextStep::after_error(answer.reply) };
        match (action, reply_values(answer.reply)) {
            (EtcdAction::Grant { .. }, _) if succeeded || self.variant == Some(HOST_LEASE) => {
                self.renewed_at = answer.sent;
                NextStep::Send(EtcdAction::Acquire)
            }
            (EtcdAction::Renew, _) if succeeded || self.variant == Some(OWN_KEY_UNCHECKED) => {
                self.renewed_at = answer.sent;
                if self.has_oldest_key { self.granted(answer.sent) } else { NextStep::Send(self.look_action()) }
            }
            (EtcdAction::Acquire, [Param::Int(own_revision), _, Param::Int(oldest_revision)]) => {
                self.revision = *own_revision;
                if own_revision == oldest_revision { self.granted(self.renewed_at) } else { NextStep::Busy(Why::Busy) }
            }
            // Either the key exists already, or the lease has expired. Read the keys to find out which.
            (EtcdAction::Acquire, _) => NextStep::Send(EtcdAction::Look),
            // This attempt's key is now the oldest. Renew the lease first, so that the work starts with a full lease.
            (EtcdAction::Look, [_, Param::Text(oldest_token), Param::Int(revision)])
                if *oldest_token == answer.request.token.0 =>
            {
                (self.has_oldest_key, self.revision) = (true, *revision);
                NextStep::Send(EtcdAction::Renew)
            }
            (EtcdAction::Look, _) if succeeded => NextStep::Busy(Why::Busy),
            (EtcdAction::LookUnchecked, [_, _, Param::Int(oldest_revision)]) if *oldest_revision < self.revision => {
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

    fn release(&self, progress: AttemptProgress) -> Option<EtcdAction> {
        Some(match progress {
            AttemptProgress::NotGranted => EtcdAction::Rollback,
            _ if self.variant == Some(UNLOCK_BY_NAME) => EtcdAction::DeleteAll,
            _ => EtcdAction::Release,
        })
    }
}
