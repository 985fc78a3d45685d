//! Implements [`LeaseStrategy`] for `pg-lease`: the statements that acquire, renew and release the lock, and how their
//! replies are parsed.

use domain::event::Why;
use domain::ids::{At, Endpoint, Token};
use domain::setup::{Clock, Setup};
use domain::strategy::StrategyInfo;
use domain::strategy::pg_lease::sql::*;
use domain::strategy::pg_lease::{
    HOST_TOKEN, INFO, LEADS_ON, NO_OWNER_CHECK, REPLICA_CLOCK, TIMEOUT_AS_GRANTED, ZONE_LESS,
};

use super::statements::{LeaseAction, LeaseStatement};
use crate::contract::{Param, Reply, Session};
use crate::lease::{AcquireReply, Defects, LeaseMachine, LeaseRequest, LeaseStrategy};

pub type PgLease = LeaseMachine<PgLeaseCommands>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct PgLeaseCommands {
    /// Set if leases are measured on the replica's clock. The value is how many milliseconds that clock is ahead of the
    /// store's. Only the model checker uses a value other than 0.
    replica_clock_ahead_ms: Option<i64>,
    ignores_time_zone: bool,
    skips_owner_check: bool,
    host_token: Option<Token>,
    defects: Defects,
}

impl PgLease {
    /// For the model checker: set how far this replica's wall clock is ahead of the store's clock.
    #[must_use]
    pub fn with_clock_ahead(self, ms: i64) -> Self {
        self.map(|commands| PgLeaseCommands {
            replica_clock_ahead_ms: commands.replica_clock_ahead_ms.map(|_| ms),
            ..commands
        })
    }
}

impl LeaseStrategy for PgLeaseCommands {
    type Op = LeaseStatement;
    const INFO: &'static StrategyInfo = &INFO;
    const STORES: &'static [(Endpoint, Session)] = &[(Endpoint::Postgres, Session("lock"))];

    fn new(setup: &Setup, variant: Option<&'static str>, host: &str) -> Self {
        let is_variant = |name| variant == Some(name);
        PgLeaseCommands {
            replica_clock_ahead_ms: (is_variant(REPLICA_CLOCK)
                || setup.clock == Clock::Replica && !is_variant(ZONE_LESS))
            .then_some(0),
            ignores_time_zone: is_variant(ZONE_LESS),
            skips_owner_check: is_variant(NO_OWNER_CHECK),
            host_token: is_variant(HOST_TOKEN).then(|| Token(host.to_owned())),
            defects: Defects {
                takes_timeout_for_grant: is_variant(TIMEOUT_AS_GRANTED),
                ignores_deadline: is_variant(LEADS_ON),
                ..Defects::default()
            },
        }
    }

    fn texts(&self) -> Vec<&'static str> {
        vec![self.acquire_text(), self.renew_text(), self.release_text()]
    }

    fn token(&self, fresh: Token) -> Token {
        self.host_token.clone().unwrap_or(fresh)
    }

    fn acquire(&self, request: &LeaseRequest, lease_ms: u64, _: Endpoint) -> LeaseStatement {
        let owner = request.attempt.clone();
        let re_entrant = self.host_token.is_some();
        self.statement(request, self.acquire_text(), LeaseAction::Acquire { owner, lease_ms, re_entrant })
    }

    fn renew(&self, request: &LeaseRequest, lease_ms: u64, _: At, _: Endpoint) -> LeaseStatement {
        self.statement(request, self.renew_text(), LeaseAction::Renew { lease_ms })
    }

    fn release(&self, request: &LeaseRequest, _: Endpoint) -> LeaseStatement {
        self.statement(request, self.release_text(), LeaseAction::Release)
    }

    fn release_after(&self, request: &LeaseRequest, rest_ms: u64, _: Endpoint) -> LeaseStatement {
        self.statement(request, self.renew_text(), LeaseAction::ReleaseAfter { rest_ms })
    }

    fn read_acquire_reply(&self, reply: &Reply) -> AcquireReply {
        match reply {
            Reply::Rows { affected: 0, .. } | Reply::Busy => AcquireReply::NotGranted(Why::Busy),
            Reply::Rows { row, .. } => AcquireReply::Granted(match row.first() {
                Some(Param::Int(epoch)) => u64::try_from(*epoch).ok(),
                _ => None,
            }),
            Reply::Refused { .. } => AcquireReply::NotGranted(Why::Refused),
            Reply::NotSent => AcquireReply::NotSent,
            Reply::Unknown | Reply::Adapter { .. } | Reply::Redis(_) => AcquireReply::Unknown,
        }
    }

    fn defects(&self) -> Defects {
        self.defects.clone()
    }
}

impl PgLeaseCommands {
    fn acquire_text(&self) -> &'static str {
        if self.ignores_time_zone {
            return ACQUIRE_ZONE_LESS;
        }
        match (self.host_token.is_some(), self.replica_clock_ahead_ms.is_some()) {
            (false, false) => ACQUIRE,
            (false, true) => ACQUIRE_REPLICA,
            (true, false) => ACQUIRE_REENTRANT,
            (true, true) => ACQUIRE_REENTRANT_REPLICA,
        }
    }

    fn renew_text(&self) -> &'static str {
        if self.ignores_time_zone {
            return RENEW_ZONE_LESS;
        }
        match (self.skips_owner_check, self.replica_clock_ahead_ms.is_some()) {
            (false, false) => RENEW,
            (false, true) => RENEW_REPLICA,
            (true, false) => RENEW_ANY,
            (true, true) => RENEW_ANY_REPLICA,
        }
    }

    fn release_text(&self) -> &'static str {
        if self.ignores_time_zone {
            return RELEASE_ZONE_LESS;
        }
        match (self.skips_owner_check, self.replica_clock_ahead_ms.is_some()) {
            (false, false) => RELEASE,
            (false, true) => RELEASE_REPLICA,
            (true, false) => RELEASE_ANY,
            (true, true) => RELEASE_ANY_REPLICA,
        }
    }

    fn statement(&self, request: &LeaseRequest, text: &'static str, action: LeaseAction) -> LeaseStatement {
        let skips_owner_check = self.skips_owner_check && !matches!(action, LeaseAction::Acquire { .. });
        let token = (!skips_owner_check).then(|| request.token.clone());
        LeaseStatement {
            action,
            text,
            lock: request.lock.clone(),
            token,
            replica_clock_ahead_ms: self.replica_clock_ahead_ms,
        }
    }
}
