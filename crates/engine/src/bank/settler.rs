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
const EPOCH_READ_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for each operation on the bank's database, except commits. Replicas wait a little longer than this for
/// the bank's reply.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(3);
/// The timeout for a commit, and for checking its outcome if the reply is lost. It is long because a paused database
/// still commits when it resumes, and the bank must report that payment.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(super) struct Settler {
    pub(super) connections: Connections,
    /// Has a token for each settlement that is under way. It is closed, so it can be awaited at any time.
    pub(super) in_progress: TaskTracker,
    /// The latest error of the bank's own database.
    pub(super) failure: watch::Sender<Option<String>>,
    epochs: EpochReader,
    guards: Mutex<Vec<Guard>>,
    settled: mpsc::UnboundedSender<SettledPayment>,
}

impl Settler {
    pub(super) fn new(
        bank_database: PgConnectOptions,
        run_database: PgConnectOptions,
        guards: &[Guard],
        settled: mpsc::UnboundedSender<SettledPayment>,
    ) -> Settler {
        let guards = Mutex::new(guards.to_vec());
        let in_progress = TaskTracker::new();
        in_progress.close();
        let failure = watch::Sender::new(None);
        Settler {
            connections: Connections::new(bank_database),
            in_progress,
            failure,
            epochs: EpochReader::new(run_database),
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
        let _token = self.in_progress.token();
        self.try_to_settle(settlement).await.inspect_err(|error| self.report_failure(error))
    }

    fn report_failure(&self, error: &BankError) {
        if !matches!(error, BankError::Epoch(_)) {
            self.failure.send_replace(Some(error.to_string()));
        }
    }

    async fn try_to_settle(&self, settlement: &Settlement) -> Result<BankReply, BankError> {
        let read = with_timeout(DATABASE_TIMEOUT, async {
            let mut connection = self.connections.get().await?;
            sqlx::query("begin").execute(&mut *connection).await?;
            let sink_state = tables::read_sink_state(&mut connection, &settlement.slot, &settlement.lock).await?;
            Ok((connection, sink_state))
        });
        let guards = self.guards();
        let (mut connection, sink_state) = match read.await {
            Ok(read) => read,
            // The bank's database is unavailable, so the fencing check cannot run. Fail closed: reject the payment,
            // even though the rejection cannot be recorded.
            Err(error) if guards.contains(&Guard::CurrentEpoch) => {
                tracing::warn!(%error, attempt = %settlement.attempt, "rejected a settlement without recording it");
                // It may only have waited behind other payments, whose check waits for the lock's row.
                if !matches!(error, BankError::Timeout) {
                    self.report_failure(&error);
                }
                return Ok(BankReply::GuardUnreachable { guard_unreachable: Guard::CurrentEpoch });
            }
            Err(error) => return Err(error),
        };
        let (reply, locked_epoch) = self.check(settlement, &guards, sink_state).await;
        let answer = reply.effect_answer();
        let recorded = with_timeout(DATABASE_TIMEOUT, tables::record(&mut connection, settlement, &answer)).await;
        let (id, nth) = match recorded {
            Ok(recorded) => recorded,
            Err(error) => {
                unlock(locked_epoch).await;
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
        unlock(locked_epoch).await;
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
        sink_state: SinkState,
    ) -> (BankReply, Option<LockedEpoch<'_>>) {
        let other_guards: Vec<Guard> = guards.iter().copied().filter(|guard| *guard != Guard::CurrentEpoch).collect();
        if let Some(rejected_by) = guard::first_rejecting(&other_guards, settlement.epoch, &sink_state) {
            return (BankReply::Rejected { rejected_by }, None);
        }
        if !guards.contains(&Guard::CurrentEpoch) {
            return (BankReply::Accepted { accepted: true, nth: 0 }, None);
        }
        let locked_epoch = match timeout(EPOCH_READ_TIMEOUT, self.epochs.lock(&settlement.lock)).await {
            Ok(Ok(locked_epoch)) => locked_epoch,
            failed => {
                let error = failed.map(|failed| failed.err());
                tracing::info!(?error, lock = settlement.lock, "the bank could not read the lock's current epoch");
                return (BankReply::GuardUnreachable { guard_unreachable: Guard::CurrentEpoch }, None);
            }
        };
        let sink_state = SinkState { current_epoch: locked_epoch.epoch, ..sink_state };
        let reply = match guard::first_rejecting(&[Guard::CurrentEpoch], settlement.epoch, &sink_state) {
            Some(rejected_by) => BankReply::Rejected { rejected_by },
            None => BankReply::Accepted { accepted: true, nth: 0 },
        };
        (reply, Some(locked_epoch))
    }

    /// Commits. If the connection breaks before the reply arrives, looks in the table to see whether the commit
    /// succeeded.
    async fn commit(&self, mut connection: BorrowedConnection<'_>, id: i64) -> Result<(), BankError> {
        let committing = sqlx::query("commit").execute(&mut *connection);
        let commit_error = match timeout(COMMIT_TIMEOUT, committing).await {
            Ok(Ok(_)) => {
                connection.return_to_pool();
                return Ok(());
            }
            Ok(Err(error)) => BankError::from(error),
            Err(_) => BankError::Timeout,
        };
        drop(connection);
        let look_for_record = async {
            loop {
                match with_timeout(DATABASE_TIMEOUT, async {
                    Ok(tables::is_recorded(&mut *self.connections.get().await?, id).await?)
                })
                .await
                {
                    Ok(is_recorded) => return is_recorded,
                    Err(_) => sleep(Duration::from_millis(50)).await,
                }
            }
        };
        match timeout(COMMIT_TIMEOUT, look_for_record).await {
            Ok(true) => Ok(()),
            _ => Err(commit_error),
        }
    }

    pub(super) async fn clear(&self) -> Result<(), BankError> {
        with_timeout(DATABASE_TIMEOUT, async {
            let mut connection = self.connections.get().await?;
            tables::delete_all(&mut connection).await?;
            connection.return_to_pool();
            Ok(())
        })
        .await
    }

    /// The latest settlements, newest first.
    pub(super) async fn list(&self, limit: u32) -> Result<Vec<SettlementRecord>, BankError> {
        with_timeout(DATABASE_TIMEOUT, async {
            let mut connection = self.connections.get().await?;
            let listed = tables::list(&mut connection, limit).await?;
            connection.return_to_pool();
            Ok(listed)
        })
        .await
    }
}

async fn unlock(locked_epoch: Option<LockedEpoch<'_>>) {
    if let Some(locked_epoch) = locked_epoch
        && timeout(EPOCH_READ_TIMEOUT, locked_epoch.unlock()).await.is_err()
    {
        tracing::debug!("the bank timed out while unlocking an epoch's row; closing the connection instead");
    }
}

async fn with_timeout<T>(limit: Duration, work: impl Future<Output = Result<T, BankError>>) -> Result<T, BankError> {
    timeout(limit, work).await.unwrap_or(Err(BankError::Timeout))
}
