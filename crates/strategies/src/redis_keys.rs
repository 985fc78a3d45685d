//! The commands of [`domain::strategy::redis_keys`] as data, and what they do to a model of the store.

use std::collections::BTreeMap;

use domain::event::CommandName;
use domain::ids::{At, Endpoint, LockName, Token};
use domain::strategy::redis_keys::*;

use crate::contract::{CommandLanguage, Op, Param, Reply, Why, WireCommand, int};
use crate::epochs::{EpochStatement, EpochTables};
use crate::lease::{AcquireReply, LeaseRequest};

/// A command to a Redis node, or a statement to Postgres about epochs.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum KeyLockCommand {
    Key(KeyCommand),
    Epoch(EpochStatement),
}

/// A command about the lock's key on one node.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct KeyCommand {
    pub action: KeyAction,
    pub node: Endpoint,
    pub lock: LockName,
    pub token: Token,
    /// Whether to run Lua scripts only with `EVALSHA`, without falling back to `EVAL`.
    pub by_hash: bool,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum KeyAction {
    /// Take the lock if its key is missing.
    Set { lease_ms: u64 },
    /// Take the lock if its key is missing, with a lease in whole seconds.
    SetSeconds { lease_s: u64 },
    /// Take the lock if its key is missing or already holds this replica's token.
    SetOrSame { lease_ms: u64 },
    /// Read the key to check whether the lock is free.
    Look,
    /// Set the key, even if another replica holds the lock.
    Overwrite { lease_ms: u64 },
    /// Take the lock if its key is missing, without an expiry.
    SetWithoutExpiry,
    /// Set the key's expiry, without checking the owner.
    Expire { lease_ms: u64 },
    /// Renew the lease if the key still holds this replica's token.
    ExtendOwn { lease_ms: u64 },
    /// Delete the key if it still holds this replica's token.
    DeleteOwn,
    /// Delete the key if it still holds this replica's token, and wake waiting replicas through a second key.
    DeleteOwnAndSignal,
    /// Delete the key, without checking the owner.
    Delete,
    /// Let the key expire `rest_ms` from now if it still holds this replica's token.
    ShortenOwn { rest_ms: u64 },
    /// Let the key expire `rest_ms` from now, without checking the owner.
    Shorten { rest_ms: u64 },
    /// Wait up to `timeout_ms` until one Redis standby has acknowledged this connection's writes.
    Wait { timeout_ms: u64 },
}

impl KeyAction {
    /// The command that performs this action on the lock's key on one node.
    pub(crate) fn command(self, request: &LeaseRequest, node: Endpoint) -> KeyCommand {
        let (lock, token) = (request.lock.clone(), request.token.clone());
        KeyCommand { action: self, node, lock, token, by_hash: false }
    }
}

/// A model of the Redis nodes, and of the epochs in Postgres.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct KeyLockModel {
    /// All keys that were set and not deleted, expired ones included.
    pub keys: BTreeMap<(Endpoint, LockName), StoredKey>,
    /// The simulated reply to `WAIT`: the number of Redis replicas that acknowledged all writes.
    pub standby_acks: i64,
    pub epochs: EpochTables,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct StoredKey {
    pub token: Token,
    /// When the key expires, by the node's clock. `None`: never.
    pub expires_at: Option<At>,
}

impl KeyLockModel {
    /// Returns the lock's key on `node`, or `None` if the key is missing or has expired.
    pub fn key(&self, node: Endpoint, lock: &str, now: At) -> Option<&StoredKey> {
        self.keys.get(&(node, lock.to_owned())).filter(|key| key.expires_at.is_none_or(|at| at > now))
    }
}

impl Op for KeyLockCommand {
    type Store = KeyLockModel;

    fn wire(&self) -> WireCommand {
        match self {
            KeyLockCommand::Key(command) => command.wire(),
            KeyLockCommand::Epoch(statement) => statement.wire(),
        }
    }

    fn apply(&self, store: &mut KeyLockModel, store_now: At) -> Reply {
        match self {
            KeyLockCommand::Key(command) => command.apply(store, store_now),
            KeyLockCommand::Epoch(statement) => statement.apply(&mut store.epochs),
        }
    }
}

impl KeyCommand {
    fn wire(&self) -> WireCommand {
        let (key, token) = (Param::Key(self.lock.clone()), Param::Text(self.token.0.clone()));
        let lua = if self.by_hash { CommandLanguage::LuaByHash } else { CommandLanguage::Lua };
        let plain = CommandLanguage::Redis;
        let (name, language, text, params) = match self.action {
            KeyAction::Set { lease_ms } => (CommandName::Acquire, plain, SET, vec![key, token, int(lease_ms)]),
            KeyAction::SetSeconds { lease_s } => {
                (CommandName::Acquire, plain, SET_SECONDS, vec![key, token, int(lease_s)])
            }
            KeyAction::SetOrSame { lease_ms } => {
                (CommandName::Acquire, lua, SET_OR_SAME, vec![key, token, int(lease_ms)])
            }
            KeyAction::Look => (CommandName::Look, plain, LOOK, vec![key]),
            KeyAction::Overwrite { lease_ms } => {
                (CommandName::Acquire, plain, OVERWRITE, vec![key, token, int(lease_ms)])
            }
            KeyAction::SetWithoutExpiry => (CommandName::Acquire, plain, SET_WITHOUT_EXPIRY, vec![key, token]),
            KeyAction::Expire { lease_ms } => (CommandName::Expire, plain, EXPIRE, vec![key, int(lease_ms)]),
            KeyAction::ExtendOwn { lease_ms } => (CommandName::Renew, lua, EXTEND_OWN, vec![key, token, int(lease_ms)]),
            KeyAction::DeleteOwn => (CommandName::Release, lua, DELETE_OWN, vec![key, token]),
            KeyAction::DeleteOwnAndSignal => {
                let signal = Param::Key(format!("{}:signal", self.lock));
                (CommandName::Release, lua, DELETE_OWN_AND_SIGNAL, vec![key, signal, token])
            }
            KeyAction::Delete => (CommandName::Release, plain, DELETE, vec![key]),
            KeyAction::ShortenOwn { rest_ms } => {
                (CommandName::Release, lua, EXTEND_OWN, vec![key, token, int(rest_ms)])
            }
            KeyAction::Shorten { rest_ms } => (CommandName::Release, plain, EXPIRE, vec![key, int(rest_ms)]),
            KeyAction::Wait { timeout_ms } => (CommandName::Confirm, plain, WAIT, vec![int(timeout_ms)]),
        };
        WireCommand { name, language, text, params }
    }

    fn apply(&self, store: &mut KeyLockModel, now: At) -> Reply {
        let map_key = (self.node, self.lock.clone());
        let current = store.key(self.node, &self.lock, now).cloned();
        let is_ours = current.as_ref().is_some_and(|key| key.token == self.token);
        let bool_reply = |value: bool| Reply::Redis(Param::Int(i64::from(value)));
        let ok = || Reply::Redis(Param::Text("OK".to_owned()));
        let mut set_key = |ttl_ms: Option<u64>| {
            let key = StoredKey { token: self.token.clone(), expires_at: ttl_ms.map(|ttl_ms| now.plus(ttl_ms)) };
            store.keys.insert(map_key.clone(), key);
        };
        match self.action {
            KeyAction::Set { lease_ms: 0 }
            | KeyAction::Overwrite { lease_ms: 0 }
            | KeyAction::SetSeconds { lease_s: 0 }
            | KeyAction::SetOrSame { lease_ms: 0 } => {
                let message = "invalid expire time in 'set' command".to_owned();
                Reply::Refused { code: "ERR".to_owned(), message }
            }
            KeyAction::Set { .. } | KeyAction::SetSeconds { .. } if current.is_some() => Reply::Redis(Param::Null),
            KeyAction::SetOrSame { .. } if current.is_some() && !is_ours => Reply::Redis(Param::Null),
            KeyAction::Set { lease_ms } | KeyAction::Overwrite { lease_ms } | KeyAction::SetOrSame { lease_ms } => {
                set_key(Some(lease_ms));
                ok()
            }
            KeyAction::Look => Reply::Redis(current.map_or(Param::Null, |key| Param::Text(key.token.0))),
            KeyAction::SetSeconds { lease_s } => {
                set_key(Some(lease_s * 1000));
                ok()
            }
            KeyAction::SetWithoutExpiry => {
                if current.is_none() {
                    set_key(None);
                }
                bool_reply(current.is_none())
            }
            KeyAction::Expire { lease_ms } | KeyAction::Shorten { rest_ms: lease_ms } => {
                if let Some(key) = store.keys.get_mut(&map_key).filter(|_| current.is_some()) {
                    key.expires_at = Some(now.plus(lease_ms));
                }
                bool_reply(current.is_some())
            }
            KeyAction::ExtendOwn { lease_ms } | KeyAction::ShortenOwn { rest_ms: lease_ms } => {
                if is_ours {
                    set_key(Some(lease_ms));
                }
                bool_reply(is_ours)
            }
            // The model omits the key that wakes waiting replicas, because nothing reads it.
            KeyAction::DeleteOwn | KeyAction::DeleteOwnAndSignal => {
                if is_ours {
                    store.keys.remove(&map_key);
                }
                bool_reply(is_ours)
            }
            KeyAction::Delete => {
                store.keys.remove(&map_key);
                bool_reply(current.is_some())
            }
            KeyAction::Wait { .. } => Reply::Redis(Param::Int(store.standby_acks)),
        }
    }
}

/// Parses a Redis node's reply to an acquire command.
pub(crate) fn read_acquire_reply(reply: &Reply) -> AcquireReply {
    match reply {
        Reply::Redis(Param::Null | Param::Int(0)) | Reply::Busy => AcquireReply::NotGranted(Why::Busy),
        Reply::Redis(_) => AcquireReply::Granted(None),
        Reply::Refused { .. } => AcquireReply::NotGranted(Why::Refused),
        Reply::NotSent => AcquireReply::NotSent,
        Reply::Unknown | Reply::Adapter { .. } | Reply::Rows { .. } => AcquireReply::Unknown,
    }
}
