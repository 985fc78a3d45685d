//! Runs the locally installed Postgres and Redis. Stores listen only on Unix sockets in private folders. There are two
//! exceptions: ZooKeeper cannot use Unix sockets, and a Redis Cluster node needs a TCP port for its cluster bus. Apart
//! from these, only the links and the web server open TCP ports.
//!
//! | module | responsibility |
//! |---|---|
//! | `install` | instructions for installing what is missing or too old |
//! | `memory` | frees shared memory that a killed Postgres leaves behind |
//! | [`programs`] | finds the installed programs and checks their versions |
//! | [`fetched`] | the programs that the scripts have put into the cache folder |
//! | [`user`] | the unprivileged user that stores run as, and which folders it can access |
//! | [`cluster`] | creates, starts and stops a Postgres cluster |
//! | `scram` | hashes a cluster's password, so that a login is quick |
//! | [`sockets`] | folders for Unix sockets, whose paths must be short |
//! | [`template`] | the cluster that each arena's cluster is copied from |
//! | [`copies`] | copies a cluster's files, and reuses those that a run has not changed |
//! | [`reader`] | read-only access, for the statements of assertions |
//! | [`coordinators`] | etcd and ZooKeeper: their programs, servers and clients |
//! | [`redis_node`] | starts and stops a Redis node |

pub mod cluster;
pub mod coordinators;
pub mod copies;
pub mod fetched;
mod install;
pub mod memory;
pub mod programs;
pub mod reader;
pub mod redis_node;
pub mod redis_sandbox;
mod scram;
pub mod sockets;
pub mod template;
pub mod user;

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use crate::warden::{User, WardenError};

/// The timeout for a store to accept connections after it is started.
pub const START_LIMIT: Duration = Duration::from_secs(20);

/// Maximum length of a Unix socket's path, in bytes, that works on all supported systems.
pub const MAX_SOCKET_PATH: usize = 103;

#[derive(Debug, thiserror::Error)]
pub enum StoreStartError {
    #[error("{program} was not found. (In a checkout, scripts/run can fetch it without root.) {install}")]
    Missing {
        program: &'static str,
        /// Installation instructions for the missing program.
        install: String,
    },
    #[error(
        "your progress was stored by Postgres {major}, which is not installed, and only that version can open it. \
         Nothing is lost. {install} Without root, scripts/run fetches it if apt has that version, or if micromamba is \
         installed. To move the data to a newer version afterwards, see \"Upgrade Postgres\" in \
         docs/reference/installation.md. To start without your progress, choose an empty folder with --data-dir"
    )]
    MissingMajor { major: u32, install: String },
    #[error("{program} is {found}, but the lab needs {needed} or newer. {install}")]
    TooOld {
        /// The program's path.
        program: String,
        found: String,
        needed: String,
        /// Installation instructions for a newer version.
        install: String,
    },
    #[error(
        "Postgres cannot run as root, so a lab that runs as root needs a user `postgres` or `nobody`, but \
         neither exists. Create one of them, or run the lab as another user"
    )]
    NoUser,
    #[error(
        "the lab runs as root, so the stores run as the user `{user}`. That user cannot access {folder}, because \
         {barrier} denies access to other users. Choose another folder with --data-dir, such as /var/lib/aegis, or \
         let other users enter that one: chmod o+x {}",
        shell_word(barrier)
    )]
    Unreachable {
        folder: PathBuf,
        user: String,
        /// The ancestor folder that the user cannot enter.
        barrier: PathBuf,
    },
    #[error(
        "{file} does not belong to the user `{user}`, as whom Postgres runs. That happens if a backup is restored \
         without its owner. Nothing is lost. Run: chown -R {user}: {}",
        shell_word(folder)
    )]
    WrongOwner { folder: PathBuf, file: PathBuf, user: String },
    #[error(
        "the socket path {path} has {length} bytes, but the maximum is {MAX_SOCKET_PATH}. \
         Choose a shorter --data-dir, or a shorter TMPDIR"
    )]
    SocketPath { path: PathBuf, length: usize },
    #[error("{what} exited during startup ({exit}). The end of its log:\n{log}")]
    Died {
        what: String,
        exit: String,
        /// The last lines of the store's log.
        log: String,
    },
    #[error("{what} did not answer within {limit:?}. The end of its log:\n{log}")]
    Silent {
        what: String,
        limit: Duration,
        /// The last lines of the store's log.
        log: String,
    },
    #[error("{path}: {error}")]
    File { path: PathBuf, error: io::Error },
    /// A write found no space. The disk may have room again, because a store that fails to start removes its files.
    #[error("{}", crate::disk::full_because(&format!("{}: {error}", path.display())))]
    DiskFull { path: PathBuf, error: io::Error },
    #[error(transparent)]
    Warden(#[from] WardenError),
    #[error("Postgres: {0}")]
    Postgres(#[from] sqlx::Error),
    #[error("Postgres migration: {0}")]
    Migration(#[from] sqlx::migrate::MigrateError),
    #[error("Redis: {0}")]
    Redis(#[from] redis::RedisError),
}

fn shell_word(path: &Path) -> String {
    // Only a NUL cannot be quoted, and no path has one.
    shlex::try_quote(&path.to_string_lossy()).unwrap_or_default().into_owned()
}

/// Adds the path to the error of a file operation, and says so if the disk was full.
pub fn with_path<T>(path: &Path, result: io::Result<T>) -> Result<T, StoreStartError> {
    result.map_err(|error| {
        let path = path.to_owned();
        match error.kind() {
            io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded => StoreStartError::DiskFull { path, error },
            _ => StoreStartError::File { path, error },
        }
    })
}

/// Whether the last part of `path` is `prefix` and so many hexadecimal digits. The lab names its temporary folders like
/// this. It must remove no others, because `--data-dir` may name a folder that also has the user's own files.
pub(crate) fn has_generated_name(path: &Path, prefix: &str, digits: usize) -> bool {
    let id = path.file_name().and_then(|name| name.to_str()?.strip_prefix(prefix));
    id.is_some_and(|id| id.len() == digits && id.bytes().all(|byte| byte.is_ascii_hexdigit()))
}

/// Creates a folder that only the store user can access.
pub fn private_folder(path: &Path, user: Option<&User>) -> Result<(), StoreStartError> {
    use std::os::unix::fs::{DirBuilderExt, chown};
    with_path(path, fs::DirBuilder::new().mode(0o700).create(path))?;
    if let Some(user) = user {
        with_path(path, chown(path, Some(user.uid), Some(user.gid)))?;
    }
    Ok(())
}

/// Creates a file that only the lab's own user can read.
pub fn write_secret(path: &Path, text: &str) -> io::Result<()> {
    use std::io::Write;
    use std::os::unix::fs::OpenOptionsExt;
    fs::File::options().create_new(true).write(true).mode(0o600).open(path)?.write_all(text.as_bytes())
}

/// Opens a store's log file.
pub fn log_file(path: &Path) -> Result<fs::File, StoreStartError> {
    with_path(path, fs::File::options().create(true).append(true).open(path))
}

/// The last lines of a log, for error messages.
pub fn log_tail(log: &Path) -> String {
    let text = fs::read(log).unwrap_or_default();
    let text = String::from_utf8_lossy(&text);
    let lines: Vec<&str> = text.lines().collect();
    lines[lines.len().saturating_sub(6)..].join("\n")
}

/// The environment variables of a store process. Only `PATH` is inherited from the server.
pub fn environment() -> Vec<(String, String)> {
    let path = std::env::var("PATH").unwrap_or_else(|_| "/usr/local/bin:/usr/bin:/bin".to_owned());
    [("PATH", path.as_str()), ("LC_ALL", "C"), ("TZ", "UTC")]
        .map(|(key, value)| (key.to_owned(), value.to_owned()))
        .into()
}
