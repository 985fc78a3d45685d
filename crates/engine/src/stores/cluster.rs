//! A Postgres cluster on this machine: created by `initdb`, started by the warden, reached through a Unix
//! socket. The superuser has a password, so a client that can reach a link's TCP port cannot log in as superuser.
//! Replicas and readers log in without a password, as roles with few rights.

use std::fs;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use nix::sys::signal::Signal;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use tokio::io::AsyncWriteExt;

use super::programs::PostgresPrograms;
use super::{START_LIMIT, StoreStartError, environment, log_file, log_tail, private_folder, scram, with_path};
use crate::warden::limits::ResourceLimits;
use crate::warden::{Io, Process, Spawn, User, Warden};

/// The superuser of every cluster of the lab.
pub const SUPERUSER: &str = "aegis";
/// The Postgres role that replicas log in as.
pub const REPLICA_ROLE: &str = "aegis_replica";
/// The database name, both in a run's Postgres and in the control plane's.
pub const DATABASE: &str = "aegis";
/// Postgres uses this number only in the name of its socket, and opens no TCP port.
pub const PORT: u16 = 5432;

/// The `pg_hba.conf` entries for a run's Postgres and for the control plane's. Low-privilege roles log in without a
/// password. All other roles need one.
pub const LAB_LOGINS: &str = "local all aegis_replica,aegis_reader,aegis_adapter trust
local all all scram-sha-256
local replication aegis scram-sha-256";

const FIRST_VERSION_WITH_IO_WORKERS: (u32, u32) = (18, 0);

const TOOL_TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for an immediate shutdown.
const QUIT_TIMEOUT: Duration = Duration::from_secs(5);
/// How often to poll Postgres for readiness during start-up.
const CHECK_INTERVAL: Duration = Duration::from_millis(2);

#[derive(Clone, Debug)]
pub struct PostgresLauncher {
    pub warden: Warden,
    pub postgres: PostgresPrograms,
    /// The user that Postgres runs as. `None` keeps the server's user.
    pub user: Option<User>,
    pub limits: ResourceLimits,
}

/// The paths and the password of a cluster.
#[derive(Clone, Debug)]
pub struct Cluster {
    /// The data directory.
    pub data: PathBuf,
    /// The folder that contains the cluster's Unix socket.
    pub sockets: PathBuf,
    pub log: PathBuf,
    /// The superuser's password.
    pub password: String,
}

impl Cluster {
    pub fn socket(&self) -> PathBuf {
        self.sockets.join(format!(".s.PGSQL.{PORT}"))
    }

    /// How to connect as superuser.
    pub fn superuser(&self, database: &str) -> PgConnectOptions {
        PgConnectOptions::new_without_pgpass()
            .socket(&self.sockets)
            .port(PORT)
            .ssl_mode(PgSslMode::Disable)
            .username(SUPERUSER)
            .password(&self.password)
            .database(database)
    }

    /// Creates the cluster with `initdb` and writes its settings.
    pub async fn init(&self, launcher: &PostgresLauncher, settings: &str, logins: &str) -> Result<(), StoreStartError> {
        let folder = self.data.parent().unwrap_or(&self.data);
        private_folder(&self.data, launcher.user.as_ref())?;
        let password_file = folder.join("initdb.password");
        write_private(&password_file, &scram::verifier(&self.password), launcher.user.as_ref())?;
        let args = [
            format!("--pgdata={}", self.data.display()),
            format!("--username={SUPERUSER}"),
            format!("--pwfile={}", password_file.display()),
            "--auth=scram-sha-256".to_owned(),
            "--encoding=UTF8".to_owned(),
            "--locale=C".to_owned(),
            "--wal-segsize=1".to_owned(),
            "--no-sync".to_owned(),
        ];
        let spawned = launcher
            .warden
            .spawn(Spawn {
                program: launcher.postgres.initdb.clone(),
                args: args.into(),
                env: environment(),
                folder: folder.to_owned(),
                user: launcher.user.clone(),
                limits: ResourceLimits::default(),
                io: Io::Nothing,
                errors: log_file(&self.log)?,
            })
            .await?;
        let result = self.wait_for_success("initdb", &spawned.process).await;
        with_path(&password_file, fs::remove_file(&password_file))?;
        result?;
        let hba = format!(
            "# Who may log in, and how. Sockets only.\n\
             {logins}\n\
             local all {SUPERUSER} scram-sha-256\n"
        );
        write_private(&self.data.join("pg_hba.conf"), &hba, launcher.user.as_ref())?;
        write_private(&self.data.join("postgresql.conf"), settings, launcher.user.as_ref())
    }

    /// Creates the cluster as a copy of a running one, with `pg_basebackup`.
    pub async fn copy_from(&self, primary: &Cluster, launcher: &PostgresLauncher) -> Result<(), StoreStartError> {
        const PROGRAM: &str = "pg_basebackup";
        let mut env = environment();
        env.push(("PGPASSWORD".to_owned(), primary.password.clone()));
        let spawn = Spawn {
            program: launcher.postgres.initdb.with_file_name(PROGRAM),
            args: vec![
                format!("--pgdata={}", self.data.display()),
                format!("--host={}", primary.sockets.display()),
                format!("--port={PORT}"),
                format!("--username={SUPERUSER}"),
                "--checkpoint=fast".to_owned(),
                "--no-manifest".to_owned(),
                "--no-sync".to_owned(),
            ],
            env,
            folder: self.sockets.clone(),
            user: launcher.user.clone(),
            limits: ResourceLimits::default(),
            io: Io::Nothing,
            errors: log_file(&self.log)?,
        };
        let process = launcher.warden.spawn(spawn).await?.process;
        self.wait_for_success(PROGRAM, &process).await
    }

    /// Makes `password` the superuser's password. This uses the single-user mode of Postgres, which asks for no login,
    /// so the cluster must not be running.
    pub async fn set_password(&self, launcher: &PostgresLauncher) -> Result<(), StoreStartError> {
        const PROGRAM: &str = "Postgres in single-user mode";
        let data = self.data.display().to_string();
        let spawn = Spawn {
            program: launcher.postgres.postgres.path.clone(),
            args: ["--single", "-D", &data, "-c", "exit_on_error=on", "template1"].map(str::to_owned).into(),
            env: environment(),
            folder: self.sockets.clone(),
            user: launcher.user.clone(),
            limits: launcher.limits,
            io: Io::Pipes,
            errors: log_file(&self.log)?,
        };
        let spawned = launcher.warden.spawn(spawn).await?;
        let (input, _output) = spawned.pipes.unzip();
        if let Some(mut input) = input {
            let statement = format!("alter role {SUPERUSER} password '{}'\n", self.password.replace('\'', "''"));
            // This fails only if Postgres has exited, which is reported below with its log.
            _ = input.write_all(statement.as_bytes()).await;
        }
        self.wait_for_success(PROGRAM, &spawned.process).await
    }

    /// Waits until a tool that works on the cluster has ended with success.
    async fn wait_for_success(&self, what: &str, process: &Process) -> Result<(), StoreStartError> {
        match tokio::time::timeout(TOOL_TIMEOUT, process.exited()).await {
            Ok(exit) if exit.success() => Ok(()),
            Ok(exit) => Err(self.died_error(what, exit.to_string())),
            Err(_) => {
                process.kill().await?;
                Err(self.timeout_error(what, TOOL_TIMEOUT))
            }
        }
    }

    /// Removes the lock files that a killed Postgres leaves behind. Call this only if no process of the cluster is
    /// running. Stale lock files can block a restart, because Postgres mistakes a zombie process for a live server.
    pub fn remove_stale_lock_files(&self) -> Result<(), StoreStartError> {
        for file in [self.data.join("postmaster.pid"), self.sockets.join(format!(".s.PGSQL.{PORT}.lock"))] {
            if file.exists() {
                with_path(&file, fs::remove_file(&file))?;
            }
        }
        Ok(())
    }

    /// Starts Postgres. Returns when it accepts connections.
    pub async fn start(&self, launcher: &PostgresLauncher) -> Result<Process, StoreStartError> {
        let pid_file = self.data.join("postmaster.pid");
        // `-k` takes a list of folders.
        let sockets = format!("\"{}\"", self.sockets.display().to_string().replace('"', "\"\""));
        let mut args = vec!["-D".to_owned(), self.data.display().to_string(), "-k".to_owned(), sockets];
        // Disable background processes that the lab does not need. Pass these settings as command-line arguments,
        // because the configuration file of an existing control plane cluster is never updated.
        args.push("--max_logical_replication_workers=0".to_owned());
        if launcher.postgres.postgres.version >= FIRST_VERSION_WITH_IO_WORKERS {
            args.push("--io_method=sync".to_owned());
        }
        let spawned = launcher
            .warden
            .spawn(Spawn {
                program: launcher.postgres.postgres.path.clone(),
                args,
                env: environment(),
                folder: self.sockets.clone(),
                user: launcher.user.clone(),
                limits: launcher.limits,
                io: Io::Nothing,
                errors: log_file(&self.log)?,
            })
            .await?;
        let process = spawned.process;
        let deadline = Instant::now() + START_LIMIT;
        loop {
            if is_ready(&pid_file, process.pid()) {
                return Ok(process);
            }
            if let Some(exit) = process.exit() {
                return Err(self.died_error("Postgres", exit.to_string()));
            }
            if Instant::now() > deadline {
                process.kill().await?;
                return Err(self.timeout_error("Postgres", START_LIMIT));
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    fn died_error(&self, what: &str, exit: String) -> StoreStartError {
        StoreStartError::Died { what: what.to_owned(), exit, log: log_tail(&self.log) }
    }

    fn timeout_error(&self, what: &str, limit: Duration) -> StoreStartError {
        StoreStartError::Silent { what: what.to_owned(), limit, log: log_tail(&self.log) }
    }
}

/// Whether `postmaster.pid` belongs to process `pid` and reports that Postgres is ready.
fn is_ready(pid_file: &Path, pid: u32) -> bool {
    let Ok(text) = fs::read_to_string(pid_file) else { return false };
    let mut lines = text.lines();
    lines.next().is_some_and(|line| line.trim() == pid.to_string())
        && lines.nth(6).is_some_and(|line| line.trim() == "ready")
}

/// Shuts Postgres down immediately, without writing anything. Unlike a kill, this releases its shared memory.
pub async fn quit(process: &Process) -> Result<(), StoreStartError> {
    process.end(Signal::SIGQUIT, QUIT_TIMEOUT).await?;
    Ok(())
}

/// Shuts Postgres down with a checkpoint and closes its sessions.
pub async fn shut_down(process: &Process, limit: Duration) -> Result<(), StoreStartError> {
    process.end(Signal::SIGINT, limit).await?;
    Ok(())
}

pub(crate) fn write_private(path: &Path, text: &str, user: Option<&User>) -> Result<(), StoreStartError> {
    use std::io::Write;
    use std::os::unix::fs::{OpenOptionsExt, chown};
    let opened = fs::File::options().create(true).truncate(true).write(true).mode(0o600).open(path);
    with_path(path, opened.and_then(|mut file| file.write_all(text.as_bytes())))?;
    if let Some(user) = user {
        with_path(path, chown(path, Some(user.uid), Some(user.gid)))?;
    }
    Ok(())
}
