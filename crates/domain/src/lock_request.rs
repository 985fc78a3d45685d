//! Reads what a request to Redis or Postgres does to a lock, from the text that a link has logged. A request counts only
//! if its whole shape is known. Any other gives `None`, so that no advice rests on a guess.
//!
//! ```text
//! SET job 7 NX PX 2000                      takes the key `job` for 2 s
//! select pg_advisory_unlock($1) -- 77       releases the advisory lock `77`
//! delete from locks where name = 'job'      releases the row `job in locks`, if such rows are taken by `name`
//! ```

mod redis;
mod row;
mod sql;
#[cfg(test)]
mod tests;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use self::row::{RowStatement, TableLayout};
use self::sql::NormalizedSql;
use crate::ids::Endpoint;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum LockKind {
    /// A key in Redis.
    Key,
    /// An advisory lock that belongs to its connection.
    Advisory,
    /// An advisory lock that ends with its transaction.
    Transaction,
    /// A row that exists while the lock is taken, or says until when.
    Row,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operation {
    Take,
    /// A renewal, or a release that leaves a minimum hold.
    SetExpiry,
    Release,
    /// A release that can leave a minimum hold, as ShedLock's does.
    ReleaseAfterMinimum,
}

/// What one request to a store does to which lock.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockRequest {
    pub kind: LockKind,
    pub name: String,
    pub operation: Operation,
    pub has_lease: bool,
    /// How long the lease is, if the text tells. It is negative if its end has already passed.
    pub lease_ms: Option<i64>,
}

/// The names of columns prove nothing: `set x = now()` releases one lock, and renews another. So the reader learns what
/// the columns of a table mean from the statements that take its rows.
#[derive(Clone, Debug, Default)]
pub struct LockReader {
    layout_by_table: BTreeMap<String, TableLayout>,
}

impl LockReader {
    /// Returns whether it has learned something, so that earlier requests should be read again.
    pub fn learn(&mut self, store: Endpoint, text: &str) -> bool {
        let Some(sql) = NormalizedSql::read(store, text) else { return false };
        let Some(statement) = RowStatement::read(&sql) else { return false };
        let Some(layout) = statement.layout() else { return false };
        let is_new = self
            .layout_by_table
            .get(statement.table)
            .is_none_or(|known| known.lease.is_none() && layout.lease.is_some());
        if is_new {
            self.layout_by_table.insert(statement.table.to_owned(), layout);
        }
        is_new
    }

    pub fn read(&self, store: Endpoint, text: &str) -> Option<LockRequest> {
        if matches!(store, Endpoint::Redis(_)) {
            return redis::read(text);
        }
        let sql = NormalizedSql::read(store, text)?;
        let Some(statement) = RowStatement::read(&sql) else { return sql.advisory_lock_request() };
        statement.lock_request(self.layout_by_table.get(statement.table)?)
    }
}

impl LockRequest {
    /// Whether the store has done what was asked. `None` if the reply does not tell.
    pub fn has_succeeded(&self, reply: &str) -> Option<bool> {
        match (self.kind, reply) {
            (LockKind::Key, "OK" | "1") => Some(true),
            (LockKind::Key, "(nil)" | "0") => Some(false),
            // The forms that wait return an empty row.
            (LockKind::Advisory | LockKind::Transaction, "t" | "SELECT 1") => Some(true),
            (LockKind::Advisory | LockKind::Transaction, "f") => Some(false),
            (LockKind::Row, "UPDATE 0" | "DELETE 0" | "INSERT 0 0") => Some(false),
            (LockKind::Row, _) if reply.starts_with("error: duplicate key") => Some(false),
            // With RETURNING, the reply is the row.
            (LockKind::Row, _) if !reply.starts_with("error: ") => Some(true),
            _ => None,
        }
    }
}
