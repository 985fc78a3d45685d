//! Implements [`LeaseStrategy`] for `redlock`: the commands that acquire, renew and release the lock, the quorum, the
//! node timeout and the margin for clock drift.

use domain::ids::{At, Endpoint};
use domain::setup::Setup;
use domain::strategy::redlock::*;
use domain::strategy::{StrategyInfo, redis_keys};

use crate::contract::{Reply, Session};
use crate::epochs::EpochStatement;
use crate::lease::{AcquireReply, Defects, LeaseMachine, LeaseRequest, LeaseSettings, LeaseStrategy};
use crate::redis_keys::{KeyAction, KeyLockCommand, read_acquire_reply};

pub type Redlock = LeaseMachine<RedlockCommands>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RedlockCommands {
    variant: Option<&'static str>,
}

impl RedlockCommands {
    fn is_variant(&self, variant: &str) -> bool {
        self.variant == Some(variant)
    }
}

impl LeaseStrategy for RedlockCommands {
    type Op = KeyLockCommand;
    const INFO: &'static StrategyInfo = &INFO;
    const STORES: &'static [(Endpoint, Session)] = &[
        (NODES[0], Session("lock-1")),
        (NODES[1], Session("lock-2")),
        (NODES[2], Session("lock-3")),
        (NODES[3], Session("lock-4")),
        (NODES[4], Session("lock-5")),
    ];

    fn new(_: &Setup, variant: Option<&'static str>, _: &str) -> Self {
        RedlockCommands { variant }
    }

    fn settings(&self, setup: &Setup) -> LeaseSettings {
        // Allow for clock drift of 1% of the lease, plus 2 ms because nodes round expiry times to milliseconds.
        let drift_ms = setup.lease_ms / 100 + 2;
        let quorum = if self.is_variant(ALL_NODES_NEEDED) { NODES.len() } else { usize::from(QUORUM) };
        LeaseSettings {
            timeout_ms: setup.node_timeout_ms,
            margin_ms: setup.margin_ms + drift_ms,
            quorum,
            ..LeaseSettings::of(setup)
        }
    }

    fn texts(&self) -> Vec<&'static str> {
        vec![redis_keys::EXTEND_OWN, redis_keys::DELETE_OWN]
    }

    fn needs_all_keys(&self) -> bool {
        true
    }

    fn acquire(&self, request: &LeaseRequest, lease_ms: u64, store: Endpoint) -> KeyLockCommand {
        KeyLockCommand::Key(KeyAction::Set { lease_ms }.command(request, store))
    }

    fn renew(&self, request: &LeaseRequest, lease_ms: u64, _: At, store: Endpoint) -> KeyLockCommand {
        KeyLockCommand::Key(KeyAction::ExtendOwn { lease_ms }.command(request, store))
    }

    fn release(&self, request: &LeaseRequest, store: Endpoint) -> KeyLockCommand {
        let action = if self.is_variant(PLAIN_DEL) { KeyAction::Delete } else { KeyAction::DeleteOwn };
        KeyLockCommand::Key(action.command(request, store))
    }

    fn release_after(&self, request: &LeaseRequest, rest_ms: u64, store: Endpoint) -> KeyLockCommand {
        let action =
            if self.is_variant(PLAIN_DEL) { KeyAction::Shorten { rest_ms } } else { KeyAction::ShortenOwn { rest_ms } };
        KeyLockCommand::Key(action.command(request, store))
    }

    fn read_acquire_reply(&self, reply: &Reply) -> AcquireReply {
        read_acquire_reply(reply)
    }

    fn epoch_command(&self, statement: EpochStatement) -> Option<KeyLockCommand> {
        Some(KeyLockCommand::Epoch(statement))
    }

    fn defects(&self) -> Defects {
        Defects {
            counts_lease_from_reply: self.is_variant(ELAPSED_UNCHECKED),
            keeps_lock_after_failed_try: self.is_variant(LEAKS_ON_FAILURE),
            ..Defects::default()
        }
    }
}
