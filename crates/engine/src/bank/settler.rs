//! Handles one payment request (settlement): locks the database rows that the guards read, checks the guards, then
//! commits and reports the result. A settlement that has begun always completes, even if the client hangs up.

use std::time::Duration;

use domain::guard::{self, Guard, SinkState};
use parking_lot::Mutex;
use sqlx::postgres::PgConnectOptions;
use tokio::sync::{mpsc, watch};
use tokio::time::{sleep, timeout};
use tokio_util::task::TaskTracker;

use super::connections::{BorrowedConnection, Connections};
use super::epochs::{EpochReader, LockedEpoch};
use super::{BankError, SettledPayment, tables};
use crate::clock::now_us;
use crate::protocol::bank::{BankReply, Settlement, SettlementRecord};

/// How long the bank waits to read a lock's current epoch (fencing token) before it rejects the payment.
const GUARD_LIMIT: Duration = Duration::from_secs(2);
/// The timeout for each operation on the bank's database, except commits. Replicas wait a little longer than this for
/// the bank's reply.
const STORE_LIMIT: Duration = Duration::from_secs(3);
/// The timeout for a commit, and for checking its outcome if the reply is lost. It is long because a paused database
/// still commits when it resumes, and the bank must report that payment.
const COMMIT_LIMIT: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct Settler {
    pub(super) connections: Connections,
    /// Has a token for each settlement that is under way. It is closed, so it can be awaited at any time.
    pub(super) under_way: TaskTracker,
    /// The latest error of the bank's own database.
    pub(super) failure: watch::Sender<Option<String>>,
    epochs: EpochReader,
    guards: Mutex<Vec<Guard>>,
    settled: mpsc::UnboundedSender<SettledPayment>,
}

impl Settler {
    pub(super) fn new(
        own: PgConnectOptions,
        arena: PgConnectOptions,
        guards: &[Guard],
        settled: mpsc::UnboundedSender<SettledPayment>,
    ) -> Settler {
        let guards = Mutex::new(guards.to_vec());
        let under_way = TaskTracker::new();
        under_way.close();
        let failure = watch::Sender::new(None);
        Settler {
            connections: Connections::new(own),
            under_way,
            failure,
            epochs: EpochReader::new(arena),
            guards,
            settled,
        }
    }

    pub(super) fn set_guards(&self, guards: &[Guard]) {
        *self.guards.lock() = guards.to_vec();
    }

    fn guards(&self) -> Vec<Guard> {
        self.guards.lock().clone()
    }

    pub(super) async fn settle(&self, settlement: &Settlement) -> Result<BankReply, BankError> {
        let _token = self.under_way.token();
        self.try_to_settle(settlement).await.inspect_err(|error| self.report(error))
    }

    fn report(&self, error: &BankError) {
        if !matches!(error, BankError::Epoch(_)) {
            self.failure.send_replace(Some(error.to_string()));
        }
    }

    async fn try_to_settle(&self, settlement: &Settlement) -> Result<BankReply, BankError> {
        let read = within(STORE_LIMIT, async {
            let mut connection = self.connections.get().await?;
            sqlx::query("begin").execute(&mut *connection).await?;
            let seen = tables::read_sink_state(&mut connection, &settlement.slot, &settlement.lock).await?;
            Ok((connection, seen))
        });
        let guards = self.guards();
        let (mut connection, seen) = match read.await {
            Ok(read) => read,
            // The bank's database is unavailable, so the fencing check cannot run. Fail closed: reject the payment,
            // even though the rejection cannot be recorded.
            Err(error) if guards.contains(&Guard::CurrentEpoch) => {
                tracing::warn!(%error, attempt = %settlement.attempt, "rejected a settlement without recording it");
                // It may only have waited behind other payments, whose check waits for the lock's row.
                if !matches!(error, BankError::Timeout) {
                    self.report(&error);
                }
                return Ok(BankReply::GuardUnreachable { guard_unreachable: Guard::CurrentEpoch });
            }
            Err(error) => return Err(error),
        };
        let (reply, locked) = self.check(settlement, &guards, seen).await;
        let answer = reply.effect_answer();
        let recorded = within(STORE_LIMIT, tables::record(&mut connection, settlement, &answer)).await;
        let (id, nth) = match recorded {
            Ok(recorded) => recorded,
            Err(error) => {
                unlock(locked).await;
                return Err(error);
            }
        };
        let committed = self.commit(connection, id).await;
        let at_us = now_us();
        // Report the payment before unlocking the epoch's row. The next holder cannot store its epoch until then, so
        // the payment's timestamp is earlier than that of the next `granted` event.
        if committed.is_ok() {
            let Settlement { attempt, lock, slot, epoch, .. } = settlement.clone();
            // Ignore a failed send: the receiver may be gone.
            self.settled.send(SettledPayment { at_us, attempt, lock, slot, epoch, answer, nth }).unwrap_or_default();
        }
        unlock(locked).await;
        committed?;
        Ok(match reply {
            BankReply::Accepted { .. } => BankReply::Accepted { accepted: true, nth },
            rejected => rejected,
        })
    }

    /// Decides whether the `guards` accept the payment. If a guard read the current epoch, also returns the row lock
    /// that protects it. The caller must set `nth` in the reply.
    async fn check(
        &self,
        settlement: &Settlement,
        guards: &[Guard],
        seen: SinkState,
    ) -> (BankReply, Option<LockedEpoch<'_>>) {
        let others: Vec<Guard> = guards.iter().copied().filter(|guard| *guard != Guard::CurrentEpoch).collect();
        if let Some(rejected_by) = guard::rejects(&others, settlement.epoch, &seen) {
            return (BankReply::Rejected { rejected_by }, None);
        }
        if !guards.contains(&Guard::CurrentEpoch) {
            return (BankReply::Accepted { accepted: true, nth: 0 }, None);
        }
        let locked = match timeout(GUARD_LIMIT, self.epochs.lock(&settlement.lock)).await {
            Ok(Ok(locked)) => locked,
            failed => {
                let error = failed.map(|failed| failed.err());
                tracing::info!(?error, lock = settlement.lock, "the bank could not read the lock's current epoch");
                return (BankReply::GuardUnreachable { guard_unreachable: Guard::CurrentEpoch }, None);
            }
        };
        let seen = SinkState { current_epoch: locked.epoch, ..seen };
        let reply = match guard::rejects(&[Guard::CurrentEpoch], settlement.epoch, &seen) {
            Some(rejected_by) => BankReply::Rejected { rejected_by },
            None => BankReply::Accepted { accepted: true, nth: 0 },
        };
        (reply, Some(locked))
    }

    /// Commits. If the connection breaks before the reply arrives, looks in the table to see whether the commit
    /// succeeded.
    async fn commit(&self, mut connection: BorrowedConnection<'_>, id: i64) -> Result<(), BankError> {
        let committing = sqlx::query("commit").execute(&mut *connection);
        let lost = match timeout(COMMIT_LIMIT, committing).await {
            Ok(Ok(_)) => {
                connection.return_to_pool();
                return Ok(());
            }
            Ok(Err(error)) => BankError::from(error),
            Err(_) => BankError::Timeout,
        };
        drop(connection);
        let search = async {
            loop {
                match within(STORE_LIMIT, async {
                    Ok(tables::is_recorded(&mut *self.connections.get().await?, id).await?)
                })
                .await
                {
                    Ok(is_recorded) => return is_recorded,
                    Err(_) => sleep(Duration::from_millis(50)).await,
                }
            }
        };
        match timeout(COMMIT_LIMIT, search).await {
            Ok(true) => Ok(()),
            _ => Err(lost),
        }
    }

    pub(super) async fn clear(&self) -> Result<(), BankError> {
        within(STORE_LIMIT, async {
            let mut connection = self.connections.get().await?;
            tables::delete_all(&mut connection).await?;
            connection.return_to_pool();
            Ok(())
        })
        .await
    }

    /// The latest settlements, newest first.
    pub(super) async fn list(&self, limit: u32) -> Result<Vec<SettlementRecord>, BankError> {
        within(STORE_LIMIT, async {
            let mut connection = self.connections.get().await?;
            let listed = tables::list(&mut connection, limit).await?;
            connection.return_to_pool();
            Ok(listed)
        })
        .await
    }
}

async fn unlock(locked: Option<LockedEpoch<'_>>) {
    if let Some(locked) = locked
        && timeout(GUARD_LIMIT, locked.unlock()).await.is_err()
    {
        tracing::debug!("the bank timed out while unlocking an epoch's row; closing the connection instead");
    }
}

async fn within<T>(limit: Duration, work: impl Future<Output = Result<T, BankError>>) -> Result<T, BankError> {
    timeout(limit, work).await.unwrap_or(Err(BankError::Timeout))
}
