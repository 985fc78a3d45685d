//! Reads what a request to Redis or Postgres does to a lock, from the text that a link has logged. It knows the usual
//! forms, and returns `None` for any other, so that no advice rests on a guess.
//!
//! ```text
//! SET job 7 NX PX 2000                      takes the key `job` for 2 s
//! select pg_advisory_unlock($1) -- 77       releases the advisory lock `77`
//! delete from locks where name = 'job'      releases the row `job in locks`
//! ```

mod redis;
mod sql;
#[cfg(test)]
mod tests;

use serde::{Deserialize, Serialize};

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
    /// A row that says whether, or until when, the lock is taken.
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
    /// A script that is known only by its hash, and gets at most a token. A renewal would also need its lease.
    PossibleRelease,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockRequest {
    pub kind: LockKind,
    pub name: String,
    pub operation: Operation,
    /// The expiry that it gives a key, if the text tells.
    pub lease_ms: Option<i64>,
}

impl LockRequest {
    pub fn read(store: Endpoint, text: &str) -> Option<LockRequest> {
        match store {
            Endpoint::Redis(_) => redis::read(text),
            Endpoint::Postgres => sql::read(text),
            _ => None,
        }
    }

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
