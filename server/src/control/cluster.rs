//! The control plane's private Postgres: one cluster in the data folder, with the default durability of Postgres. If it
//! crashes, it is restarted.

use std::fs::File;
use std::sync::Arc;
use std::time::Duration;

use engine::data_dir::{kill_left_over, try_lock};
use engine::error::LabError;
use engine::lab::Lab;
use engine::stores::cluster::{Cluster, DATABASE, LAB_LOGINS, PostgresLauncher, shut_down};
use engine::stores::private_folder;
use engine::stores::programs::PostgresPrograms;
use engine::stores::sockets::{self, Sockets};
use engine::warden::Process;
use engine::warden::limits::ResourceLimits;
use parking_lot::Mutex;
use sqlx::postgres::PgConnectOptions;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, PgConnection};
use tokio::sync::watch;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::cluster_folder::ClusterFolder;

/// The control plane's Postgres settings. All durability settings keep their defaults.
const POSTGRES_SETTINGS: &str = "\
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
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// The SQLSTATE of a login with a wrong password.
const INVALID_PASSWORD: &str = "28P01";

/// The delay before a crashed Postgres is restarted. It doubles with each failed restart, up to `MAX_RESTART_DELAY`.
const RESTART_DELAY: Duration = Duration::from_millis(200);
const MAX_RESTART_DELAY: Duration = Duration::from_secs(10);

/// A running cluster.
pub(super) struct PrivatePostgres {
    supervisor: Arc<Supervisor>,
    _sockets: Sockets,
    /// The lock on the cluster's folder. `None` once the cluster was stopped.
    folder_lock: Mutex<Option<File>>,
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

impl PrivatePostgres {
    pub(super) async fn start(lab: &Lab) -> Result<PrivatePostgres, LabError> {
        let folder = lab.data_dir().control();
        lab.data_dir().make(&folder)?;
        let lock = try_lock(&folder)?.ok_or_else(|| LabError::ControlBusy { path: folder.clone() })?;
        let files = ClusterFolder::of(lab.data_dir());
        let version = files.version()?;
        let postgres = version.map_or_else(PostgresPrograms::find, PostgresPrograms::find_major)?;
        // Postgres processes of a crashed lab may still use the cluster. No file lists them, so find them by their
        // working directory, and kill them.
        kill_left_over(&folder, vec![postgres.postgres.path.clone()]).await;
        sockets::remove_left_over(&files.root);
        if version.is_none() {
            files.move_aside()?;
            private_folder(&files.root, lab.store_user())?;
        }
        let user = files.user(lab.store_user())?;
        let sockets = Sockets::for_folder(&files.root, user.as_ref())?;
        let mut cluster = Cluster {
            data: files.data(),
            sockets: sockets.folder().to_owned(),
            log: files.root.join("log"),
            password: files.password().unwrap_or_else(new_password),
        };
        let limits = ResourceLimits::default();
        let launcher = PostgresLauncher { warden: lab.warden().clone(), postgres, user, limits };
        cluster.remove_stale_lock_files()?;
        if version.is_none() {
            cluster.init(&launcher, POSTGRES_SETTINGS, LAB_LOGINS).await?;
        }
        let (process, connection) = start_and_log_in(&mut cluster, &launcher).await?;
        create_database_if_missing(connection).await?;
        files.save_password(&cluster.password)?;
        let (process, stopping) = (watch::Sender::new(process), CancellationToken::new());
        let supervisor = Arc::new(Supervisor { cluster, launcher, process, stopping });
        tokio::spawn({
            let supervisor = supervisor.clone();
            async move { supervisor.run().await }
        });
        Ok(PrivatePostgres { supervisor, _sockets: sockets, folder_lock: Mutex::new(Some(lock)) })
    }

    pub(super) fn options(&self) -> PgConnectOptions {
        self.supervisor.cluster.superuser(DATABASE)
    }

    pub(super) async fn stop(&self) {
        self.supervisor.stopping.cancel();
        let process = self.supervisor.process.borrow().clone();
        if let Err(error) = shut_down(&process, SHUTDOWN_TIMEOUT).await {
            tracing::warn!(%error, "the control plane's Postgres did not shut down; it recovers at the next start");
        }
        // Unlock the folder now, so that another server can open the cluster before `self` is dropped.
        self.folder_lock.lock().take();
    }
}

/// How to reach the cluster, if a server has it open.
pub(super) fn of_running_server(files: &ClusterFolder) -> Result<Option<PgConnectOptions>, LabError> {
    if try_lock(files.root.parent().unwrap_or(&files.root))?.is_some() {
        return Ok(None);
    }

    let root = std::path::absolute(&files.root).unwrap_or_else(|_| files.root.clone());
    let cluster = Cluster {
        data: files.data(),
        sockets: sockets::temporary_folder(&root).unwrap_or_else(|| root.clone()),
        log: root.join("log"),
        password: files.password().unwrap_or_default(),
    };
    Ok(Some(cluster.superuser(DATABASE)))
}

fn new_password() -> String {
    format!("{:032x}", rand::random::<u128>())
}

/// Starts the cluster and connects to it. If it refuses the password, it gets a new one.
async fn start_and_log_in(
    cluster: &mut Cluster,
    launcher: &PostgresLauncher,
) -> Result<(Process, PgConnection), LabError> {
    let process = cluster.start(launcher).await?;
    match cluster.superuser("postgres").connect().await {
        Err(sqlx::Error::Database(error)) if error.code().as_deref() == Some(INVALID_PASSWORD) => {}
        connected => return Ok((process, connected?)),
    }
    shut_down(&process, SHUTDOWN_TIMEOUT).await?;
    cluster.password = new_password();
    cluster.set_password(launcher).await?;
    tracing::warn!(
        "the database's password file was missing or wrong, so a new password was set; all progress is kept"
    );
    let process = cluster.start(launcher).await?;
    Ok((process, cluster.superuser("postgres").connect().await?))
}

async fn create_database_if_missing(mut connection: PgConnection) -> sqlx::Result<()> {
    let find = sqlx::query("select 1 from pg_database where datname = $1").bind(DATABASE);
    if find.fetch_optional(&mut connection).await?.is_none() {
        sqlx::query(AssertSqlSafe(format!("create database {DATABASE}"))).execute(&mut connection).await?;
    }
    connection.close().await
}
