//! Adapts each strategy's commands to the model checker, and injects faults into the modelled stores.

use domain::event::CommandName;
use domain::ids::{At, Endpoint};

use crate::contract::{Op, Param, Reply, Session, took_effect};
use crate::none::NoCommand;
use crate::pg_claim::{ClaimAction, ClaimStatement, ClaimTables, FinalState, SlotState};
use crate::pg_lease::{LeaseStatement, LeaseTables};
use crate::pg_row_lock::{RowLockAction, RowLockStatement, RowLockTables};
use crate::redis_keys::{KeyLockCommand, KeyLockModel};

/// How a command has changed the lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockChange {
    /// The store granted the lock. Under `redlock`, this is one node's vote.
    Granted,
    Extended,
    Released,
    None,
}

#[diagnostic::on_unimplemented(note = "implement `ModelCommand` for this type in strategies/src/model/command.rs")]
pub trait ModelCommand: Op {
    /// The connection that the lock is bound to, if any. Commands on that connection cannot change another replica's
    /// lock.
    const LOCK_SESSION: Option<Session> = None;
    /// Whether the job's write is part of the lock's transaction, so that it counts only after a commit.
    const HAS_TRANSACTION: bool = false;

    /// The lock's current epoch (fencing token) in the store. A guard compares the epoch of each write against it.
    fn epoch(store: &Self::Store, lock: &str) -> Option<u64>;

    /// Runs the command on the modelled store. `standby` holds the data of the Redis standby, if there is one.
    fn execute(&self, store: &mut Self::Store, _standby: Option<&Self::Store>, now: At) -> Reply {
        self.apply(store, now)
    }

    /// How the command has changed the lock, according to the store's reply.
    fn lock_change(&self, reply: &Reply) -> LockChange {
        let took_effect = took_effect(reply) == Some(true);
        match self.wire().name {
            CommandName::Acquire | CommandName::Rescue if took_effect => LockChange::Granted,
            CommandName::Renew if took_effect => LockChange::Extended,
            CommandName::Release | CommandName::Complete if took_effect => LockChange::Released,
            _ => LockChange::None,
        }
    }

    /// Whether the store names this replica as the holder. If this returns `None`, the model uses the grants that
    /// [`ModelCommand::lock_change`] reports instead.
    fn holds(_store: &Self::Store, _replica: &str, _now: At) -> Option<bool> {
        None
    }

    /// Removes expired entries from the store, so that the model checker recognizes equivalent states.
    fn drop_expired(_store: &mut Self::Store, _now: At) {}

    /// Moves a node's clock ahead by `clock_jump_ms`, or deletes its keys if `clock_jump_ms` is `None`. Returns whether
    /// the node had keys.
    fn inject_fault(_store: &mut Self::Store, _node: Endpoint, _by_ms: Option<u64>) -> bool {
        false
    }

    /// Promotes the standby of a Redis node. Returns whether the store changed.
    fn promote(_store: &mut Self::Store, _standby: Self::Store, _node: Endpoint) -> bool {
        false
    }

    /// Whether the connection that carries this command is still open on the store's side.
    fn can_arrive(&self, _store: &Self::Store, _now: At) -> bool {
        true
    }

    /// Tells the modelled store that `host` has closed its [`ModelCommand::LOCK_SESSION`] connection.
    fn close_connection(_store: &mut Self::Store, _host: &str) {}

    /// Whether the lock connection of `host` holds a lock or an open transaction, and has not been closed for being
    /// idle.
    fn has_session(_store: &Self::Store, _host: &str, _now: At) -> bool {
        false
    }

    fn commits(&self) -> bool {
        false
    }
}

impl ModelCommand for NoCommand {
    fn epoch(_: &(), _: &str) -> Option<u64> {
        None
    }
}

impl ModelCommand for LeaseStatement {
    fn epoch(store: &LeaseTables, lock: &str) -> Option<u64> {
        store.epochs.get(lock).copied()
    }
}

impl ModelCommand for KeyLockCommand {
    fn epoch(store: &KeyLockModel, lock: &str) -> Option<u64> {
        store.epochs.published.get(lock).copied()
    }

    /// Runs the command with a simplified `WAIT`: the standby acknowledges if it has the key with this token.
    fn execute(&self, store: &mut KeyLockModel, standby: Option<&KeyLockModel>, now: At) -> Reply {
        let KeyLockCommand::Key(command) = self else { return self.apply(store, now) };
        let has_key = |standby: &KeyLockModel| {
            standby.key(command.node, &command.lock, now).is_some_and(|key| key.token == command.token)
        };
        store.standby_acks = i64::from(standby.is_some_and(has_key));
        let reply = self.apply(store, now);
        store.standby_acks = 0;
        reply
    }

    fn promote(store: &mut KeyLockModel, mut standby: KeyLockModel, node: Endpoint) -> bool {
        let before = store.keys.clone();
        standby.keys.retain(|(key_node, _), _| *key_node == node);
        store.keys.retain(|(key_node, _), _| *key_node != node);
        store.keys.append(&mut standby.keys);
        store.keys != before
    }

    fn drop_expired(store: &mut KeyLockModel, now: At) {
        store.keys.retain(|_, key| key.expires_at.is_none_or(|at| at > now));
    }

    fn inject_fault(store: &mut KeyLockModel, node: Endpoint, clock_jump_ms: Option<u64>) -> bool {
        let had_keys = store.keys.keys().any(|(key_node, _)| *key_node == node);
        match clock_jump_ms {
            None => store.keys.retain(|(key_node, _), _| *key_node != node),
            Some(ms) => {
                for (_, key) in store.keys.iter_mut().filter(|((key_node, _), _)| *key_node == node) {
                    key.expires_at = key.expires_at.map(|at| at.minus(ms));
                }
            }
        }
        had_keys
    }
}

impl ModelCommand for ClaimStatement {
    fn epoch(store: &ClaimTables, lock: &str) -> Option<u64> {
        store.epochs.get(lock).copied()
    }

    /// Taking over a dead replica's claim counts as a grant, unless the statement only marks the slot as `doubtful`.
    fn lock_change(&self, reply: &Reply) -> LockChange {
        let doubtful = Param::Text(SlotState::Ended(FinalState::Doubtful).name().to_owned());
        match (&self.action, reply) {
            (_, Reply::Rows { affected: 0, .. }) => LockChange::None,
            (ClaimAction::Rescue { .. }, Reply::Rows { row, .. }) if row.get(1) == Some(&doubtful) => LockChange::None,
            (ClaimAction::Claim { .. } | ClaimAction::Rescue { .. }, Reply::Rows { .. }) => LockChange::Granted,
            (ClaimAction::Renew { .. }, Reply::Rows { .. }) => LockChange::Extended,
            (ClaimAction::Release { .. } | ClaimAction::Complete { .. }, Reply::Rows { .. }) => LockChange::Released,
            _ => LockChange::None,
        }
    }
}

impl ModelCommand for RowLockStatement {
    const LOCK_SESSION: Option<Session> = Some(Session("lock"));
    const HAS_TRANSACTION: bool = true;

    fn epoch(store: &RowLockTables, lock: &str) -> Option<u64> {
        store.epochs.published.get(lock).copied()
    }

    /// A commit or rollback counts as a release, although it affects no rows.
    fn lock_change(&self, reply: &Reply) -> LockChange {
        match (&self.action, reply) {
            (RowLockAction::Acquire { .. }, Reply::Rows { affected: 1.., .. }) => LockChange::Granted,
            (RowLockAction::Confirm, Reply::Rows { affected: 1.., .. }) => LockChange::Extended,
            (RowLockAction::Commit | RowLockAction::Undo | RowLockAction::Rollback, Reply::Rows { .. }) => {
                LockChange::Released
            }
            _ => LockChange::None,
        }
    }

    /// A statement of a transaction is lost if Postgres has closed the connection, for example after an idle timeout.
    fn can_arrive(&self, store: &RowLockTables, now: At) -> bool {
        match self.action {
            RowLockAction::Ensure | RowLockAction::Begin { .. } | RowLockAction::Epoch(_) => true,
            _ => Self::has_session(store, &self.host, now),
        }
    }

    fn close_connection(store: &mut RowLockTables, host: &str) {
        store.open.remove(host);
    }

    fn has_session(store: &RowLockTables, host: &str, now: At) -> bool {
        store.open.get(host).is_some_and(|transaction| !transaction.was_ended_by_postgres(now))
    }

    fn commits(&self) -> bool {
        self.action == RowLockAction::Commit
    }
}
