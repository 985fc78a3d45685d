//! Finds the newest installed Postgres and Redis. Searches `PATH`, the fetched programs and the usual package folders.
//! If a program is missing or too old, the error says what to install.

use std::collections::HashSet;
use std::fmt;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::fetched::search_path;
use super::{StoreStartError, install};

/// The oldest Postgres version that runs can use. Postgres 13 lacks `client_connection_check_interval`, and its
/// `pg_terminate_backend` cannot wait for the backend to exit. This limit does not apply to existing learner data,
/// which is opened with the version that created it. Postgres 14 supports that setting only on Linux.
pub const OLDEST_POSTGRES: (u32, u32) = if cfg!(target_os = "linux") { (14, 0) } else { (15, 0) };
/// The oldest Redis that is supported. Every Valkey is new enough.
pub const OLDEST_REDIS: (u32, u32) = (6, 2);

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InstalledProgram {
    pub path: PathBuf,
    /// Major and minor version.
    pub version: (u32, u32),
    /// The version as the program prints it, shortened.
    pub text: String,
}

impl fmt::Display for InstalledProgram {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} ({})", self.text, self.path.display())
    }
}

impl InstalledProgram {
    fn require_version(
        &self,
        oldest: (u32, u32),
        needed: String,
        install: fn() -> String,
    ) -> Result<(), StoreStartError> {
        if self.version >= oldest {
            return Ok(());
        }
        let (program, found) = (self.path.display().to_string(), self.text.clone());
        Err(StoreStartError::TooOld { program, found, needed, install: install() })
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PostgresPrograms {
    pub postgres: InstalledProgram,
    pub initdb: PathBuf,
}

impl PostgresPrograms {
    /// Finds the newest Postgres that can create a cluster.
    pub fn find() -> Result<PostgresPrograms, StoreStartError> {
        PostgresPrograms::newest(all_postgres().into_iter().filter(|program| program.initdb.is_file()).collect())
    }

    /// Finds a Postgres of exactly this major version. A cluster only opens with the version that created it. Its
    /// `initdb` need not exist, because a package that is meant for upgrades may leave that out.
    pub fn find_major(major: u32) -> Result<PostgresPrograms, StoreStartError> {
        let mut installed = all_postgres();
        installed.retain(|program| program.postgres.version.0 == major);
        installed
            .into_iter()
            .next()
            .ok_or_else(|| StoreStartError::MissingMajor { major, install: install::postgres_major(major) })
    }

    /// Returns the first Postgres if it is new enough. `installed` must be sorted, newest first.
    fn newest(installed: Vec<PostgresPrograms>) -> Result<PostgresPrograms, StoreStartError> {
        let Some(newest) = installed.into_iter().next() else {
            return Err(StoreStartError::Missing { program: "postgres", install: install::postgres() });
        };
        newest.postgres.require_version(
            OLDEST_POSTGRES,
            format!("Postgres {}", OLDEST_POSTGRES.0),
            install::newer_postgres,
        )?;
        Ok(newest)
    }
}

/// Where packages install Postgres. Each entry is a parent folder and the name prefix of its versioned subfolders.
const PACKAGE_FOLDERS: [(&str, &str); 7] = [
    ("usr/lib/postgresql", ""),
    ("usr", "pgsql-"),
    // The previous major version on Arch and on Fedora.
    ("opt", "pgsql-"),
    ("usr/lib64/pgsql", "postgresql-"),
    ("opt/homebrew/opt", "postgresql"),
    ("usr/local/opt", "postgresql"),
    ("Applications/Postgres.app/Contents/Versions", ""),
];

/// All Postgres installations, newest first. For equal versions, the one in `PATH` comes first.
fn all_postgres() -> Vec<PostgresPrograms> {
    postgres_among(search_path().into_iter().chain(package_folders(Path::new("/"))))
}

fn package_folders(root: &Path) -> impl Iterator<Item = PathBuf> {
    PACKAGE_FOLDERS
        .iter()
        .filter_map(|&(parent, prefix)| Some((fs::read_dir(root.join(parent)).ok()?, prefix)))
        .flat_map(|(entries, prefix)| {
            entries.filter_map(Result::ok).filter(move |entry| entry.file_name().to_string_lossy().starts_with(prefix))
        })
        .map(|entry| entry.path().join("bin"))
}

fn postgres_among(folders: impl Iterator<Item = PathBuf>) -> Vec<PostgresPrograms> {
    let mut seen = HashSet::new();
    let mut installed: Vec<PostgresPrograms> = folders
        .map(|folder| folder.join("postgres"))
        .filter(|path| is_unseen_file(path, &mut seen))
        .filter_map(|path| postgres_in(path.parent()?))
        .collect();
    installed.sort_by_key(|program| std::cmp::Reverse(program.postgres.version));
    installed
}

/// Whether the file exists and is not yet in `seen`. Resolves symbolic links, so each file counts once.
fn is_unseen_file(path: &Path, seen: &mut HashSet<PathBuf>) -> bool {
    fs::canonicalize(path).is_ok_and(|real| seen.insert(real))
}

/// Finds `postgres` in a folder, and the matching `initdb`. Resolves symbolic links, because on Debian `PATH` may
/// contain a link to only one of the two programs.
fn postgres_in(folder: &Path) -> Option<PostgresPrograms> {
    let postgres = version_of(&folder.join("postgres"))?;
    let real = fs::canonicalize(&postgres.path).ok()?;
    let initdb = Some(real.with_file_name("initdb")).filter(|path| path.is_file()).unwrap_or(folder.join("initdb"));
    Some(PostgresPrograms { postgres, initdb })
}

/// Finds the newest Redis or Valkey.
pub fn find_redis() -> Result<InstalledProgram, StoreStartError> {
    let packaged = ["/usr/bin", "/usr/local/bin", "/opt/homebrew/bin", "/usr/sbin"].map(PathBuf::from);
    newest_redis(redis_among(search_path().into_iter().chain(packaged)))
}

fn redis_among(folders: impl Iterator<Item = PathBuf>) -> Vec<InstalledProgram> {
    let mut seen = HashSet::new();
    let mut installed: Vec<InstalledProgram> = folders
        .flat_map(|folder| ["redis-server", "valkey-server"].map(|name| folder.join(name)))
        .filter(|path| is_unseen_file(path, &mut seen))
        .filter_map(|path| version_of(&path))
        .collect();
    installed.sort_by_key(|program| std::cmp::Reverse(program.version));
    installed
}

/// Returns the first program if it is new enough. `installed` must be sorted, newest first.
fn newest_redis(installed: Vec<InstalledProgram>) -> Result<InstalledProgram, StoreStartError> {
    let Some(newest) = installed.into_iter().next() else {
        return Err(StoreStartError::Missing { program: "redis-server or valkey-server", install: install::redis() });
    };
    newest.require_version(
        OLDEST_REDIS,
        format!("Redis {}.{}", OLDEST_REDIS.0, OLDEST_REDIS.1),
        install::newer_redis,
    )?;
    Ok(newest)
}

/// Runs a program with `--version`. `None` if it does not exist or prints no version.
pub(super) fn version_of(path: &Path) -> Option<InstalledProgram> {
    if !path.is_file() {
        return None;
    }
    // Stores do not get the lab's preloaded libraries when they run either. Redis hangs with libfaketime.
    let output = Command::new(path).arg("--version").env_remove("LD_PRELOAD").output().ok()?;
    let text = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    Some(InstalledProgram { path: path.to_owned(), version: version_in(&text)?, text: shorten_version_text(&text) })
}

/// Extracts the major and minor version from output such as `Redis server v=7.0.15 sha=...`.
pub(crate) fn version_in(text: &str) -> Option<(u32, u32)> {
    text.split_whitespace().find_map(|word| {
        let word = word.trim_start_matches("v=");
        let mut numbers = word.split('.');
        let digits = |text: &str| text.chars().take_while(char::is_ascii_digit).collect::<String>().parse::<u32>();
        let major = digits(numbers.next()?).ok()?;
        Some((major, numbers.next().map_or(0, |minor| digits(minor).unwrap_or(0))))
    })
}

/// Shortens `--version` output by removing build details such as `sha=00000000:0 malloc=...`.
fn shorten_version_text(text: &str) -> String {
    text.split(" sha=")
        .next()
        .unwrap_or(text)
        .replace("v=", "")
        .replace(" (PostgreSQL)", "")
        .replace("postgres ", "Postgres ")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn program(version: (u32, u32)) -> InstalledProgram {
        InstalledProgram { path: "/x/program".into(), version, text: format!("Program {}.{}", version.0, version.1) }
    }

    #[test]
    fn printed_versions_are_parsed() {
        assert_eq!(version_in("postgres (PostgreSQL) 15.18 (Debian 15.18-0+deb12u1)"), Some((15, 18)));
        assert_eq!(version_in("postgres (PostgreSQL) 18beta1"), Some((18, 0)));
        assert_eq!(version_in("Redis server v=7.0.15 sha=00000000:0 malloc=jemalloc-5.3.0 bits=64"), Some((7, 0)));
        assert_eq!(version_in("Valkey server v=8.1.1 sha=00000000:0"), Some((8, 1)));
        assert_eq!(version_in("no number"), None);
    }

    #[test]
    fn errors_say_what_to_install() {
        let old = PostgresPrograms { postgres: program((13, 13)), initdb: "/x/initdb".into() };
        let error = PostgresPrograms::newest(vec![old]).unwrap_err().to_string();
        assert!(
            error.contains("Program 13.13")
                && error.contains(&format!("Postgres {}", OLDEST_POSTGRES.0))
                && error.contains("nstall"),
            "{error}"
        );
        let error = newest_redis(vec![program((6, 0))]).unwrap_err().to_string();
        assert!(error.contains("Program 6.0") && error.contains("Redis 6.2") && error.contains("nstall"), "{error}");
        let error = newest_redis(vec![]).unwrap_err().to_string();
        assert!(error.contains("valkey-server") && error.contains("nstall"), "{error}");
        assert!(PostgresPrograms::newest(vec![]).unwrap_err().to_string().contains("postgresql"));
    }

    /// Creates programs that only print their version.
    fn install(folder: &Path, programs: &[(&str, &str)]) -> PathBuf {
        use std::os::unix::fs::PermissionsExt;
        fs::create_dir_all(folder).unwrap();
        for (name, version) in programs {
            let path = folder.join(name);
            fs::write(&path, format!("#!/bin/sh\necho '{version}'\n")).unwrap();
            fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        }
        folder.to_owned()
    }

    #[test]
    fn the_newest_version_is_found_in_any_folder() {
        let top = tempfile::tempdir().unwrap();
        let postgres = |version: &str| {
            let text = format!("postgres (PostgreSQL) {version}");
            install(&top.path().join(version), &[("postgres", &text), ("initdb", "")])
        };
        let folders = [postgres("13.13"), postgres("16.2"), postgres("14.9")];
        // A symbolic link must not count as a second installation.
        let linked = top.path().join("linked");
        fs::create_dir(&linked).unwrap();
        std::os::unix::fs::symlink(folders[0].join("postgres"), linked.join("postgres")).unwrap();
        let installed = postgres_among([linked].into_iter().chain(folders));
        let versions: Vec<_> = installed.iter().map(|program| program.postgres.version).collect();
        assert_eq!(versions, [(16, 2), (14, 9), (13, 13)]);
        assert_eq!(PostgresPrograms::newest(installed).unwrap().postgres.version, (16, 2));

        let redis = [("6.0", "redis-server", "Redis server v=6.0.16"), ("8", "valkey-server", "Valkey server v=8.1.1")]
            .map(|(folder, name, text)| install(&top.path().join(folder), &[(name, text)]));
        assert_eq!(newest_redis(redis_among(redis.into_iter())).unwrap().version, (8, 1));
    }

    #[test]
    fn previous_version_is_found_on_arch_and_fedora() {
        let root = tempfile::tempdir().unwrap();
        install(&root.path().join("opt/pgsql-17/bin"), &[("postgres", "postgres 17.6"), ("initdb", "")]);
        install(&root.path().join("usr/lib64/pgsql/postgresql-16/bin"), &[("postgres", "postgres 16.9")]);
        let installed = postgres_among(package_folders(root.path()));
        assert_eq!(installed.iter().map(|program| program.postgres.version.0).collect::<Vec<_>>(), [17, 16]);
    }
}
