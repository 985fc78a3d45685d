//! The bank: an external HTTP service with its own database. It receives the side effects of scheduled jobs, and knows
//! nothing about lock strategies. It applies only the checks that are enabled (guards), and must never deduplicate or
//! repair anything on its own.
//!
//! | file | responsibility |
//! |---|---|
//! | `listen` | connections: no request that arrives is lost |
//! | `http` | routes and their limits |
//! | `settler` | checks, records and commits a settlement |
//! | `tables` | the bank's own tables |
//! | `epochs` | reads a lock's current epoch and locks it |
//! | `connections` | idle connections for reuse |

mod connections;
mod epochs;
mod http;
mod listen;
mod settler;
mod tables;

use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use std::time::Duration;

use domain::event::EffectAnswer;
use domain::guard::Guard;
use domain::ids::{AttemptId, LockName, Slot};
use sqlx::postgres::PgConnectOptions;
use tokio::net::TcpListener;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

pub use tables::{MIGRATIONS, database_of};

use settler::Settler;

/// How long [`Bank::close`] waits for pending settlements. Only an unresponsive database makes them take this long.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);

/// A payment request whose outcome, accepted or rejected, the bank has committed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SettledPayment {
    /// The time of the commit, in microseconds of the machine's monotonic clock. With the `current-epoch` guard, the
    /// lock's epoch cannot have changed between the check and this time.
    pub at_us: u64,
    pub attempt: AttemptId,
    pub lock: LockName,
    pub slot: Slot,
    pub epoch: Option<u64>,
    pub answer: EffectAnswer,
    /// How many payments have been accepted for this job occurrence, including this one if it was accepted.
    pub nth: u32,
}

#[derive(Debug, thiserror::Error)]
pub enum BankError {
    #[error("the bank cannot open a port: {0}")]
    Listen(#[source] std::io::Error),
    #[error("the bank's database failed: {0}")]
    Database(#[from] sqlx::Error),
    #[error("the bank's database did not answer in time")]
    Timeout,
    #[error("epoch {0} is out of range")]
    Epoch(u64),
}

/// A running bank. It stops accepting settlements when it is closed or dropped.
pub struct Bank {
    address: SocketAddr,
    settler: Arc<Settler>,
    closing: CancellationToken,
    tasks: TaskTracker,
}

impl Bank {
    /// Starts a bank. `run_database` is the run's database, from which the bank reads the locks' epochs. The bank's own
    /// database is on the same server, and has come with the arena. Each committed payment request is sent to `settled`.
    pub async fn start(
        run_database: PgConnectOptions,
        guards: &[Guard],
        settled: mpsc::UnboundedSender<SettledPayment>,
    ) -> Result<Bank, BankError> {
        let bank_database = database_of(&run_database);
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, 0)).await.map_err(BankError::Listen)?;
        let address = listener.local_addr().map_err(BankError::Listen)?;
        let (closing, tasks) = (CancellationToken::new(), TaskTracker::new());
        let settler = Arc::new(Settler::new(bank_database, run_database, guards, settled));
        let router = http::router(settler.clone(), tasks.clone());
        tasks.spawn(listen::serve(listener, router, closing.clone(), tasks.clone()));
        Ok(Bank { address, settler, closing, tasks })
    }

    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Changes which checks the bank applies to payments. Payments already in progress keep the old checks.
    pub fn set_guards(&self, guards: &[Guard]) {
        self.settler.set_guards(guards);
    }

    /// Points the bank at another Postgres server, after its database has moved there.
    pub fn move_to(&self, server: &PgConnectOptions) {
        self.settler.connections.move_to(database_of(server));
    }

    /// The latest error with which the bank's own database has kept it from settling a payment.
    pub fn failures(&self) -> watch::Receiver<Option<String>> {
        self.settler.failure.subscribe()
    }

    /// Returns when no settlement is under way.
    pub async fn wait_until_idle(&self) {
        self.settler.in_progress.wait().await;
    }

    /// Deletes all payment records.
    pub async fn clear(&self) -> Result<(), BankError> {
        self.settler.clear().await
    }

    /// Stops accepting settlements, and waits up to `CLOSE_TIMEOUT` for pending settlements to be committed and
    /// reported.
    pub async fn close(&self) {
        self.closing.cancel();
        self.tasks.close();
        if timeout(CLOSE_TIMEOUT, self.tasks.wait()).await.is_err() {
            tracing::warn!("the bank shut down before all settlements were finished");
        }
    }
}

impl Drop for Bank {
    fn drop(&mut self) {
        self.closing.cancel();
    }
}
