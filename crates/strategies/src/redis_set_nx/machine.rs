//! Implements [`LeaseStrategy`] for `redis-set-nx`: the commands that acquire, renew and release the lock, and how
//! their replies are parsed.

use domain::event::Why;
use domain::ids::{At, Endpoint, Token};
use domain::setup::Setup;
use domain::strategy::redis_set_nx::*;
use domain::strategy::{StrategyInfo, redis_keys};

use crate::contract::{Param, Reply, Session};
use crate::epochs::EpochStatement;
use crate::lease::{AcquireReply, Defects, LeaseMachine, LeaseRequest, LeaseStrategy};
use crate::redis_keys::{KeyAction, KeyLockCommand, read_acquire_reply};

pub type RedisSetNx = LeaseMachine<SetNxCommands>;

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct SetNxCommands {
    variant: Option<&'static str>,
    host: Token,
    /// How long `WAIT` may block. This is shorter than the command timeout, so that Redis replies in time.
    wait_ms: u64,
}

impl SetNxCommands {
    fn is_variant(&self, variant: &str) -> bool {
        self.variant == Some(variant)
    }

    fn command(&self, action: KeyAction, request: &LeaseRequest, store: Endpoint) -> KeyLockCommand {
        let mut command = action.command(request, store);
        command.by_hash = self.is_variant(NO_EVAL);
        KeyLockCommand::Key(command)
    }
}

impl LeaseStrategy for SetNxCommands {
    type Op = KeyLockCommand;
    const INFO: &'static StrategyInfo = &INFO;
    const STORES: &'static [(Endpoint, Session)] = &[(Endpoint::Redis(1), Session("lock"))];

    fn new(setup: &Setup, variant: Option<&'static str>, host: &str) -> Self {
        SetNxCommands { variant, host: Token(host.to_owned()), wait_ms: (setup.store_timeout_ms / 2).max(1) }
    }

    fn texts(&self) -> Vec<&'static str> {
        let mut scripts = vec![redis_keys::EXTEND_OWN, redis_keys::DELETE_OWN];
        scripts.extend(self.is_variant(HOST_TOKEN).then_some(redis_keys::SET_OR_SAME));
        scripts.extend(self.is_variant(TWO_KEYS).then_some(redis_keys::DELETE_OWN_AND_SIGNAL));
        scripts
    }

    fn needs_all_keys(&self) -> bool {
        !self.is_variant(ANY_POLICY)
    }

    fn token(&self, fresh: Token) -> Token {
        if self.is_variant(HOST_TOKEN) { self.host.clone() } else { fresh }
    }

    fn acquire(&self, request: &LeaseRequest, lease_ms: u64, store: Endpoint) -> KeyLockCommand {
        let action = match self.variant {
            Some(LOOK_THEN_TAKE) => KeyAction::Look,
            Some(SETNX_EXPIRE) => KeyAction::SetWithoutExpiry,
            Some(WHOLE_SECONDS) => KeyAction::SetSeconds { lease_s: lease_ms / 1000 },
            Some(HOST_TOKEN) => KeyAction::SetOrSame { lease_ms },
            _ => KeyAction::Set { lease_ms },
        };
        self.command(action, request, store)
    }

    fn confirm(&self, request: &LeaseRequest, lease_ms: u64) -> Option<KeyLockCommand> {
        let action = match self.variant {
            Some(LOOK_THEN_TAKE) => KeyAction::Overwrite { lease_ms },
            Some(SETNX_EXPIRE) => KeyAction::Expire { lease_ms },
            Some(WAIT_1) => KeyAction::Wait { timeout_ms: self.wait_ms },
            _ => return None,
        };
        Some(self.command(action, request, Self::STORES[0].0))
    }

    fn renew(&self, request: &LeaseRequest, lease_ms: u64, _: At, store: Endpoint) -> KeyLockCommand {
        self.command(KeyAction::ExtendOwn { lease_ms }, request, store)
    }

    fn release(&self, request: &LeaseRequest, store: Endpoint) -> KeyLockCommand {
        let action = match self.variant {
            Some(PLAIN_DEL) => KeyAction::Delete,
            Some(TWO_KEYS) => KeyAction::DeleteOwnAndSignal,
            _ => KeyAction::DeleteOwn,
        };
        self.command(action, request, store)
    }

    fn release_after(&self, request: &LeaseRequest, rest_ms: u64, store: Endpoint) -> KeyLockCommand {
        let action =
            if self.is_variant(PLAIN_DEL) { KeyAction::Shorten { rest_ms } } else { KeyAction::ShortenOwn { rest_ms } };
        self.command(action, request, store)
    }

    fn read_acquire_reply(&self, reply: &Reply) -> AcquireReply {
        match reply {
            // The variant `look-then-take` starts with a GET: nil means that the lock is free.
            Reply::Redis(Param::Null) if self.is_variant(LOOK_THEN_TAKE) => AcquireReply::Granted(None),
            Reply::Redis(_) if self.is_variant(LOOK_THEN_TAKE) => AcquireReply::NotGranted(Why::Busy),
            reply => read_acquire_reply(reply),
        }
    }

    fn read_confirm_reply(&self, reply: &Reply) -> AcquireReply {
        match reply {
            Reply::Redis(Param::Int(0)) if self.is_variant(WAIT_1) => AcquireReply::NotGranted(Why::NotReplicated),
            reply => read_acquire_reply(reply),
        }
    }

    fn epoch_command(&self, statement: EpochStatement) -> Option<KeyLockCommand> {
        Some(KeyLockCommand::Epoch(statement))
    }

    fn defects(&self) -> Defects {
        Defects {
            ignores_deadline: self.is_variant(LEADS_ON),
            counts_lease_from_reply: self.is_variant(LATE_COUNT),
            retries_foreign_release: self.is_variant(INSISTS),
            skips_jitter: self.is_variant(NO_JITTER),
            keeps_lock_when_cancelled: self.is_variant(LEAKS_CANCELLED),
            ..Defects::default()
        }
    }
}
