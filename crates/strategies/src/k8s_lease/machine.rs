//! `k8s-lease` as a [`LockRecipe`]. Between slots, the leader renews the Lease and the other replicas poll it. The leader
//! also writes the Lease at the start of each slot, and uses that write's revision as the epoch.

use domain::event::{CommandName, Why};
use domain::ids::{At, Endpoint, Token};
use domain::setup::Setup;
use domain::strategy::StrategyInfo;
use domain::strategy::k8s_lease::*;

use super::commands::timestamp;
use crate::contract::{Param, Reply, SessionSpec, took_effect};
use crate::k8s_lease::{LeaseObject, LeaseObjectAction, LeaseSpec};
use crate::recipe::{
    AcquireResult, AttemptProgress, LockRecipe, NextStep, RecipeMachine, RenewalResult, lock_session, reply_values,
};

pub type K8sLease = RecipeMachine<ElectionRecipe>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ElectionRecipe {
    variant: Option<&'static str>,
    host: String,
    /// The replica's identity in the election. The first attempt sets it, and later attempts reuse it.
    identity: String,
    lease_ms: u64,
    wall_us: i64,
    /// The revision of the Lease when this replica last saw it.
    seen_revision: u64,
    /// The content of the Lease at that revision.
    seen_spec: LeaseSpec,
    /// When this replica first saw that revision.
    seen_since: At,
}

impl ElectionRecipe {
    fn is_leader(&self) -> bool {
        !self.identity.is_empty() && self.seen_spec.holder_identity == self.identity
    }

    fn may_write(&self, now: At) -> bool {
        let spec = &self.seen_spec;
        let duration_ms = spec.lease_duration_seconds.saturating_mul(1000);
        let has_expired = match self.variant {
            Some(TRUSTS_TIMES) => {
                spec.renew_time < timestamp(self.wall_us.saturating_sub_unsigned(duration_ms.saturating_mul(1000)))
            }
            _ => now >= self.seen_since.plus(duration_ms),
        };
        has_expired || spec.holder_identity.is_empty() || self.is_leader()
    }

    fn write_action(&self, name: CommandName, holder: &str) -> LeaseObjectAction {
        let revision = self.seen_revision;
        let mut spec = self.seen_spec.clone();
        spec.renew_time = timestamp(self.wall_us);
        if !self.is_leader() {
            spec.acquire_time.clone_from(&spec.renew_time);
            spec.lease_transitions += u64::from(revision > 0);
        }
        holder.clone_into(&mut spec.holder_identity);
        spec.lease_duration_seconds =
            if self.variant == Some(WHOLE_SECONDS) { self.lease_ms / 1000 } else { self.lease_ms.div_ceil(1000) };
        LeaseObjectAction::Write { name, revision, spec }
    }

    /// Stores the Lease's state from a reply. Returns whether this replica wrote the Lease, or `None` if the reply does
    /// not contain that information.
    fn observe(&mut self, action: &LeaseObjectAction, reply: &Reply, now: At) -> Option<bool> {
        let has_written = took_effect(reply)? && *action != LeaseObjectAction::Look;
        let (revision, spec) = match (action, reply_values(reply)) {
            (LeaseObjectAction::Write { spec, .. }, [Param::Int(revision)]) if has_written => {
                (revision.unsigned_abs(), spec.clone())
            }
            (_, [_, Param::Text(json), Param::Int(revision)]) => {
                (revision.unsigned_abs(), LeaseObject::parse(json)?.spec)
            }
            _ => Default::default(),
        };
        if revision != self.seen_revision || spec != self.seen_spec {
            self.seen_revision = revision;
            self.seen_spec = spec;
            self.seen_since = now;
        }
        Some(has_written)
    }
}

impl LockRecipe for ElectionRecipe {
    type Action = LeaseObjectAction;
    const INFO: &'static StrategyInfo = &INFO;

    fn new(setup: &Setup, variant: Option<&'static str>, host: &str) -> Self {
        ElectionRecipe {
            variant,
            host: host.to_owned(),
            identity: String::new(),
            lease_ms: setup.lease_ms,
            wall_us: 0,
            seen_revision: 0,
            seen_spec: LeaseSpec::default(),
            seen_since: At(0),
        }
    }

    fn sessions(&self) -> Vec<SessionSpec> {
        vec![lock_session(Endpoint::Etcd, Vec::new())]
    }

    fn token(&mut self, fresh: Token) -> Token {
        if self.identity.is_empty() {
            self.identity = if self.variant == Some(HOST_IDENTITY) { self.host.clone() } else { fresh.0 };
        }
        Token(self.identity.clone())
    }

    fn start(&mut self) -> LeaseObjectAction {
        LeaseObjectAction::Look
    }

    fn retry(&mut self, _: At, _: u64) -> LeaseObjectAction {
        LeaseObjectAction::Look
    }

    fn next(&mut self, action: &LeaseObjectAction, answer: &AcquireResult) -> NextStep<LeaseObjectAction> {
        match self.observe(action, answer.reply, answer.now) {
            Some(true) => NextStep::Granted { since: answer.sent, epoch: Some(self.seen_revision), slot: None },
            Some(false) if self.may_write(answer.now) => {
                NextStep::Send(self.write_action(CommandName::Acquire, &self.identity))
            }
            Some(false) => NextStep::Busy(Why::NotLeader),
            None => NextStep::after_error(answer.reply),
        }
    }

    fn valid_ms(&self) -> u64 {
        self.lease_ms * 2 / 3
    }

    fn renew(&self) -> LeaseObjectAction {
        self.write_action(CommandName::Renew, &self.identity)
    }

    fn read_renewal(&mut self, action: &LeaseObjectAction, reply: &Reply, now: At) -> RenewalResult {
        match self.observe(action, reply, now) {
            _ if !self.is_leader() => RenewalResult::Lost,
            Some(true) => RenewalResult::Renewed,
            // This replica is still the leader, so retry. Any write conflict must come from the replica's own earlier
            // renewal, which timed out but was applied.
            Some(false) | None => RenewalResult::TryAgain,
        }
    }

    fn release(&self, _: AttemptProgress) -> Option<LeaseObjectAction> {
        None
    }

    fn between_slots(&self) -> Option<LeaseObjectAction> {
        Some(if self.is_leader() { self.renew() } else { LeaseObjectAction::Look })
    }

    fn resign(&self, is_working: bool) -> Option<LeaseObjectAction> {
        (self.is_leader() && (!is_working || self.variant == Some(RELEASES_FIRST)))
            .then(|| self.write_action(CommandName::Release, ""))
    }

    fn set_wall_clock(&mut self, wall_us: i64) {
        self.wall_us = wall_us;
    }
}
