//! Reads a lock's current epoch (fencing token) from the lock database, for the bank's `current-epoch` check. The row
//! stays locked until the bank has committed. Otherwise a new holder could store its epoch between the check and the
//! commit, and the bank would accept a payment from the former holder.

use domain::ids::LockName;
use sqlx::postgres::PgConnectOptions;

use super::connections::{BorrowedConnection, Connections};

#[derive(Debug)]
pub(super) struct EpochReader(Connections);

/// A lock's epoch (fencing token). Its database row is locked, so the epoch cannot change until `unlock` is called.
#[derive(Debug)]
pub(super) struct LockedEpoch<'a> {
    /// The fencing token, or `None` if the lock has none yet.
    pub(super) epoch: Option<u64>,
    connection: BorrowedConnection<'a>,
}

impl EpochReader {
    pub(super) fn new(run_database: PgConnectOptions) -> EpochReader {
        // Without this timeout, the query would go on waiting for the row lock after the bank has given up.
        EpochReader(Connections::new(run_database.application_name("bank").options([("lock_timeout", "1s")])))
    }

    /// Reads the epoch (fencing token) of `lock`, and takes a Postgres row lock so that the epoch cannot change.
    pub(super) async fn lock(&self, lock: &LockName) -> sqlx::Result<LockedEpoch<'_>> {
        let mut connection = self.0.get().await?;
        sqlx::query("begin").execute(&mut *connection).await?;
        let epoch: Option<i64> = sqlx::query_scalar("select epoch from lock_epochs where name = $1 for share")
            .bind(lock)
            .fetch_optional(&mut *connection)
            .await?;
        Ok(LockedEpoch { epoch: epoch.and_then(|epoch| u64::try_from(epoch).ok()), connection })
    }
}

impl LockedEpoch<'_> {
    /// Unlocks the row. If the commit fails, the connection is closed, which unlocks it too.
    pub(super) async fn unlock(mut self) {
        match sqlx::query("commit").execute(&mut *self.connection).await {
            Ok(_) => self.connection.return_to_pool(),
            Err(error) => {
                tracing::debug!(%error, "the bank could not unlock an epoch row; closing the connection")
            }
        }
    }
}
