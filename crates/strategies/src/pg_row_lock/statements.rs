//! The statements of `pg-row-lock`, and their effect on a model of the database: its rows, its open transactions, and
//! which rows each transaction has locked.

use std::collections::{BTreeMap, BTreeSet};

use domain::event::CommandName;
use domain::ids::{At, LockName};
use domain::strategy::pg_row_lock::sql;

use crate::contract::{CommandLanguage, Op, Param, Reply, WireCommand};
use crate::epochs::{EpochStatement, EpochTables};

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct RowLockStatement {
    pub lock: LockName,
    /// The host that sends the statement. Only the store model uses this field, to tell sessions apart.
    pub host: String,
    pub action: RowLockAction,
}

#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum RowLockAction {
    /// Create the row if it is missing.
    Ensure,
    /// Open a transaction.
    Begin {
        /// Whether to use REPEATABLE READ. Only a broken variant does.
        repeatable: bool,
        /// How long the transaction may be idle, in milliseconds. `None`: no limit.
        idle_limit_ms: Option<u64>,
    },
    /// Lock the row.
    Acquire {
        /// Whether to wait in Postgres while another transaction holds the row.
        waits: bool,
    },
    /// Read the row, to check that the transaction is still open.
    Confirm,
    /// End the transaction and keep what it wrote.
    Commit,
    /// End the transaction and undo what it wrote.
    Undo,
    /// End a transaction that did not get the lock.
    Rollback,
    /// A statement that generates or stores an epoch. It runs on a separate connection, outside the lock's transaction.
    Epoch(EpochStatement),
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct RowLockTables {
    /// The rows of the table `row_locks`.
    pub rows: BTreeSet<LockName>,
    /// The open transaction of each host.
    pub open: BTreeMap<String, OpenTransaction>,
    pub epochs: EpochTables,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct OpenTransaction {
    pub locked_rows: BTreeSet<LockName>,
    /// Whether a statement failed. The transaction has then lost its locks, and accepts only `commit` and `rollback`.
    pub has_failed: bool,
    /// How long the transaction may be idle, in milliseconds.
    pub idle_limit_ms: Option<u64>,
    /// The time of the transaction's latest statement.
    pub idle_since: At,
}

impl OpenTransaction {
    pub(crate) fn was_ended_by_postgres(&self, now: At) -> bool {
        self.idle_limit_ms.is_some_and(|idle_limit_ms| self.idle_since.plus(idle_limit_ms) <= now)
    }
}

/// The error that Postgres returns for any statement but `commit` or `rollback` in an aborted transaction.
fn aborted_transaction_error() -> Reply {
    let message = "current transaction is aborted, commands ignored until end of transaction block".to_owned();
    Reply::Refused { code: "25P02".to_owned(), message }
}

impl Op for RowLockStatement {
    type Store = RowLockTables;

    fn wire(&self) -> WireCommand {
        let lock_param = || vec![Param::Text(self.lock.clone())];
        let (command, text, params) = match &self.action {
            RowLockAction::Ensure => (CommandName::Ensure, sql::ENSURE, lock_param()),
            RowLockAction::Begin { repeatable, .. } => {
                (CommandName::Begin, if *repeatable { sql::BEGIN_REPEATABLE } else { sql::BEGIN }, Vec::new())
            }
            RowLockAction::Acquire { waits } => {
                (CommandName::Acquire, if *waits { sql::ACQUIRE_WAITING } else { sql::ACQUIRE }, lock_param())
            }
            RowLockAction::Confirm => (CommandName::Confirm, sql::CONFIRM, lock_param()),
            RowLockAction::Commit => (CommandName::Release, sql::COMMIT, Vec::new()),
            RowLockAction::Undo => (CommandName::Release, sql::ROLLBACK, Vec::new()),
            RowLockAction::Rollback => (CommandName::Rollback, sql::ROLLBACK, Vec::new()),
            RowLockAction::Epoch(statement) => return statement.wire(),
        };
        WireCommand { name: command, language: CommandLanguage::Sql, text, params }
    }

    fn apply(&self, store: &mut RowLockTables, now: At) -> Reply {
        // Postgres closes the session of a transaction that was idle for too long.
        store.open.retain(|_, transaction| !transaction.was_ended_by_postgres(now));
        let rows = |affected| Reply::Rows { affected, row: Vec::new() };
        match &self.action {
            RowLockAction::Ensure => rows(u64::from(store.rows.insert(self.lock.clone()))),
            RowLockAction::Begin { idle_limit_ms, .. } => {
                let new_transaction =
                    OpenTransaction { idle_limit_ms: *idle_limit_ms, idle_since: now, ..OpenTransaction::default() };
                let open = store.open.entry(self.host.clone()).or_insert(new_transaction);
                open.idle_since = now;
                if open.has_failed { aborted_transaction_error() } else { rows(0) }
            }
            RowLockAction::Acquire { .. } => {
                let is_locked = store
                    .open
                    .iter()
                    .any(|(host, transaction)| *host != self.host && transaction.locked_rows.contains(&self.lock));
                let exists = store.rows.contains(&self.lock);
                let mut own_transaction = store.open.get_mut(&self.host);
                if let Some(own_transaction) = &mut own_transaction {
                    own_transaction.idle_since = now;
                    if own_transaction.has_failed {
                        return aborted_transaction_error();
                    }
                    if exists && is_locked {
                        own_transaction.has_failed = true;
                        own_transaction.locked_rows.clear();
                    }
                }
                match (exists, is_locked) {
                    (false, _) => rows(0),
                    (true, true) => Reply::Busy,
                    (true, false) => {
                        if let Some(own_transaction) = own_transaction {
                            own_transaction.locked_rows.insert(self.lock.clone());
                        }
                        Reply::Rows { affected: 1, row: vec![Param::Text(self.lock.clone())] }
                    }
                }
            }
            RowLockAction::Confirm => {
                if let Some(own_transaction) = store.open.get_mut(&self.host) {
                    own_transaction.idle_since = now;
                    if own_transaction.has_failed {
                        return aborted_transaction_error();
                    }
                }
                let row: Vec<Param> =
                    store.rows.contains(&self.lock).then(|| Param::Text(self.lock.clone())).into_iter().collect();
                Reply::Rows { affected: row.len() as u64, row }
            }
            RowLockAction::Commit | RowLockAction::Undo | RowLockAction::Rollback => {
                store.open.remove(&self.host);
                rows(0)
            }
            RowLockAction::Epoch(statement) => statement.apply(&mut store.epochs),
        }
    }
}
