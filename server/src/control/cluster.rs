//! The control plane's private Postgres: one cluster in the data folder, with the default durability of Postgres. If it
//! crashes, it is restarted.

use std::fs::{self, File};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;

use engine::data_dir::{DataDir, kill_left_over, try_lock};
use engine::error::LabError;
use engine::stores::cluster::{Cluster, DATABASE, LAB_LOGINS, PostgresLauncher, shut_down};
use engine::stores::programs::Postgres;
use engine::stores::sockets::{self, Sockets};
use engine::stores::{at, private_folder};
use engine::warden::limits::ResourceLimits;
use engine::warden::{Process, User, Warden};
use sqlx::postgres::PgConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection};
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

/// The control plane's Postgres settings. All durability settings keep their defaults.
const SETTINGS: &str = "\
listen_addresses = ''
unix_socket_permissions = 0700
max_connections = 40
shared_buffers = 32MB
wal_level = minimal
max_wal_senders = 0
min_wal_size = 16MB
max_wal_size = 256MB
dynamic_shared_memory_type = mmap
jit = off
log_checkpoints = off
timezone = 'UTC'
log_timezone = 'UTC'
datestyle = 'iso, mdy'
";

/// How long a shutdown with its checkpoint may take. After that the cluster is killed, and recovers at the next start.
const SHUTDOWN_LIMIT: Duration = Duration::from_secs(10);

/// What is needed to start the lab's own Postgres, which stores learners and finished runs.
pub(crate) struct EmbeddedConfig<'a> {
    pub(crate) warden: &'a Warden,
    pub(crate) user: Option<&'a User>,
    pub(crate) data_dir: &'a DataDir,
}

/// The delay before a crashed Postgres is restarted. It doubles with each failed restart, up to `MAX_RESTART_DELAY`.
const RESTART_DELAY: Duration = Duration::from_millis(200);
const MAX_RESTART_DELAY: Duration = Duration::from_secs(10);

/// A running cluster.
pub(super) struct Embedded {
    supervisor: Arc<Supervisor>,
    _sockets: Sockets,
    /// The lock on the cluster's folder. `None` once the cluster was stopped.
    lock: Mutex<Option<File>>,
}

/// Restarts the cluster when it crashes.
struct Supervisor {
    cluster: Cluster,
    launcher: PostgresLauncher,
    process: watch::Sender<Process>,
    /// Cancelled when the cluster is stopped on purpose.
    stopping: CancellationToken,
}

impl Supervisor {
    /// Restart the cluster after each crash, until it is stopped on purpose.
    async fn run(&self) {
        let mut delay = RESTART_DELAY;
        loop {
            let process = self.process.borrow().clone();
            let Some(exit) = self.stopping.run_until_cancelled(process.exited()).await else { return };
            tracing::error!(%exit, "the control plane's Postgres crashed; restarting it");
            loop {
                if self.launcher.warden.is_gone() || self.stopping.is_cancelled() {
                    return;
                }
                // Remove the lock files of the dead Postgres, or the new one may refuse to start.
                let started = match self.cluster.remove_stale_lock_files() {
                    Ok(()) => self.cluster.start(&self.launcher).await,
                    Err(error) => Err(error),
                };
                match started {
                    Ok(process) => {
                        delay = RESTART_DELAY;
                        self.process.send_replace(process);
                        break;
                    }
                    Err(error) => tracing::error!(%error, "cannot restart the control plane's Postgres; retrying"),
                }
                if self.stopping.run_until_cancelled(sleep(delay)).await.is_none() {
                    return;
                }
                delay = (delay * 2).min(MAX_RESTART_DELAY);
            }
        }
    }
}

impl Embedded {
    pub(super) async fn start(config: EmbeddedConfig<'_>) -> Result<Embedded, LabError> {
        let folder = config.data_dir.control();
        config.data_dir.make(&folder)?;
        let lock = try_lock(&folder)?.ok_or_else(|| LabError::ControlBusy { path: folder.clone() })?;
        let root = folder.join("cluster");
        let data = root.join("data");
        let version = fs::read_to_string(data.join("PG_VERSION")).ok().and_then(|text| text.trim().parse().ok());
        let postgres = match version {
            None => Postgres::find()?,
            Some(major) => Postgres::find_major(major)?,
        };
        // Postgres processes of a crashed lab may still use the cluster. No file lists them, so find them by their
        // working directory, and kill them.
        kill_left_over(&folder, vec![postgres.postgres.path.clone()]).await;
        if root.exists() {
            sockets::remove_left_over(&root);
        }
        let password_file = root.join("password");
        let finished = version.is_some() && password_file.exists();
        if !finished {
            if root.exists() {
                at(&root, fs::remove_dir_all(&root))?;
            }
            private_folder(&root, config.user)?;
        }
        let sockets = Sockets::for_folder(&root, config.user)?;
        let password = match finished {
            true => at(&password_file, fs::read_to_string(&password_file))?,
            false => format!("{:032x}", rand::random::<u128>()),
        };
        let log = root.join("log");
        let cluster = Cluster { data, sockets: sockets.folder().to_owned(), log, password };
        let limits = ResourceLimits::default();
        let launcher = PostgresLauncher { warden: config.warden.clone(), postgres, user: config.user.cloned(), limits };
        cluster.remove_stale_lock_files()?;
        if !finished {
            cluster.init(&launcher, SETTINGS, LAB_LOGINS).await?;
        }
        let process = cluster.start(&launcher).await?;
        if !finished {
            let mut connection = cluster.superuser("postgres").connect().await?;
            sqlx::query(AssertSqlSafe(format!("create database {DATABASE}"))).execute(&mut connection).await?;
            connection.close().await?;
            // Write the password file last. A cluster without this file counts as incomplete and is recreated.
            at(&password_file, engine::stores::write_secret(&password_file, &cluster.password))?;
        }
        let (process, stopping) = (watch::Sender::new(process), CancellationToken::new());
        let supervisor = Arc::new(Supervisor { cluster, launcher, process, stopping });
        tokio::spawn({
            let supervisor = supervisor.clone();
            async move { supervisor.run().await }
        });
        Ok(Embedded { supervisor, _sockets: sockets, lock: Mutex::new(Some(lock)) })
    }

    pub(super) fn options(&self) -> PgConnectOptions {
        self.supervisor.cluster.superuser(DATABASE)
    }

    pub(super) async fn stop(&self) {
        self.supervisor.stopping.cancel();
        let process = self.supervisor.process.borrow().clone();
        if let Err(error) = shut_down(&process, SHUTDOWN_LIMIT).await {
            tracing::warn!(%error, "the control plane's Postgres did not shut down; it recovers at the next start");
        }
        // Unlock the folder now, so that another server can open the cluster before `self` is dropped.
        self.lock.lock().unwrap_or_else(PoisonError::into_inner).take();
    }
}
