//! The data folder. Each running lab has its own subfolder, which it keeps locked while it runs. A subfolder that is
//! not locked was left by a crashed lab: the next lab kills the processes that still run there, then removes it.
//! Folders of other running labs are never touched, and neither are folders that no lab has created.
//!
//! | in the data folder | content |
//! |---|---|
//! | `labs/<id>/` | one running lab: `lock`, `processes` (the processes that it started), its arenas, and their used clusters |
//! | `templates/` | the Postgres clusters that arenas are copied from |
//! | `control/` | the control plane's Postgres cluster |

use std::fs::{self, File, TryLockError};
use std::io;
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant};

use crate::arena::embedded::{POSTGRES, USED_SUFFIX};
use crate::arena::{shared, standby};
use crate::error::LabError;
use crate::stores::user::check_reachable;
use crate::stores::{fetched, has_generated_name, memory, sockets};
use crate::warden::{User, processes};

/// How long to wait for another lab's folder lock. The slowest operation under such a lock is creating a Postgres
/// template.
const LOCK_TIMEOUT: Duration = Duration::from_secs(60);
/// The pause between two attempts to take a lock.
const LOCK_RETRY_DELAY: Duration = Duration::from_millis(20);
/// How long to wait for a crashed lab's leftover processes to exit after they are killed.
const KILL_TIMEOUT: Duration = Duration::from_secs(5);

/// The folder of the control plane's Postgres.
pub const CONTROL: &str = "control";
const LOCK_FILE: &str = "lock";
/// The file that lists the pid, start time and program of each process that a lab started.
pub(crate) const PROCESSES: &str = "processes";

#[derive(Clone, Debug)]
pub struct DataDir {
    root: PathBuf,
    /// True if stores run as another user. That user must be able to enter the folders.
    has_store_user: bool,
}

/// The default data folder. For root it is `/var/lib/aegis`, because the stores then run as an unprivileged user, who
/// cannot enter root's home.
pub fn default_data_dir() -> PathBuf {
    if nix::unistd::geteuid().is_root() {
        return PathBuf::from("/var/lib/aegis");
    }
    directories::ProjectDirs::from("", "", "aegis")
        .map_or_else(|| std::env::temp_dir().join("aegis-data"), |dirs| dirs.data_dir().to_owned())
}

impl DataDir {
    /// Open the folder, and create it if needed. `user` is the user that stores run as, if not the current one.
    pub fn open(chosen_root: Option<&Path>, user: Option<&User>) -> Result<DataDir, LabError> {
        let root = chosen_root.map_or_else(default_data_dir, Path::to_owned);
        let root = std::path::absolute(&root).map_err(|error| LabError::DataDir { path: root, error })?;
        let dir = DataDir { root, has_store_user: user.is_some() };
        for folder in [dir.root.clone(), dir.labs(), dir.templates()] {
            check_reachable(&folder, user)?;
            dir.make(&folder)?;
        }
        Ok(dir)
    }

    /// Check that files can be created. The disk may be read-only or full.
    pub fn check_writable(&self) -> Result<(), LabError> {
        let probe = self.labs().join(format!("probe-{:08x}", rand::random::<u32>()));
        let written = fs::write(&probe, b"written");
        // Ignore the error: the probe file may never have been created.
        let _ = fs::remove_file(&probe);
        written.map_err(|error| LabError::DataDir { path: self.root.clone(), error })
    }

    pub fn root(&self) -> &Path {
        &self.root
    }

    fn labs(&self) -> PathBuf {
        self.root.join("labs")
    }

    pub fn templates(&self) -> PathBuf {
        self.root.join("templates")
    }

    pub fn control(&self) -> PathBuf {
        self.root.join(CONTROL)
    }

    /// Creates a folder with mode 0700. If stores run as another user, the mode is 0755, so that they can enter it.
    pub fn make(&self, path: &Path) -> Result<(), LabError> {
        use std::os::unix::fs::{DirBuilderExt, PermissionsExt};
        let failed = |error| LabError::DataDir { path: path.to_owned(), error };
        let mode = if self.has_store_user { 0o755 } else { 0o700 };
        let folders: Vec<&Path> = path.ancestors().collect();
        for folder in folders.into_iter().rev().filter(|folder| !folder.is_dir()) {
            // With `recursive`, it is no error if another lab creates the folder at the same moment.
            fs::DirBuilder::new().recursive(true).mode(mode).create(folder).map_err(failed)?;
            // The umask may have removed some of the rights.
            fs::set_permissions(folder, fs::Permissions::from_mode(mode)).map_err(failed)?;
        }
        Ok(())
    }

    /// Clean up after crashed labs, then create and lock the folder of a new lab.
    pub async fn new_lab(&self, shared: Option<&shared::SharedConfig>) -> Result<LabFolder, LabError> {
        // Hold this lock until the new folder is locked. Otherwise another lab could mistake the folder for a leftover
        // and remove it.
        let _lock = self.lock(&self.labs()).await?;
        self.clean_up_crashed_labs(shared).await?;
        let path = self.labs().join(format!("{:08x}", rand::random::<u32>()));
        self.make(&path)?;
        let lock = try_lock(&path)?.ok_or_else(|| LabError::Busy { path: path.clone() })?;
        Ok(LabFolder { path, _lock: lock })
    }

    /// Lock a folder. Waits if another lab holds the lock.
    pub(crate) async fn lock(&self, folder: &Path) -> Result<File, LabError> {
        let deadline = Instant::now() + LOCK_TIMEOUT;
        loop {
            if let Some(lock) = try_lock(folder)? {
                return Ok(lock);
            }
            if Instant::now() > deadline {
                return Err(LabError::Busy { path: folder.to_owned() });
            }
            tokio::time::sleep(LOCK_RETRY_DELAY).await;
        }
    }

    async fn clean_up_crashed_labs(&self, shared: Option<&shared::SharedConfig>) -> Result<(), LabError> {
        let labs = self.labs();
        let entries = fs::read_dir(&labs).map_err(|error| LabError::DataDir { path: labs.clone(), error })?;
        for folder in entries.filter_map(Result::ok).map(|entry| entry.path()).filter(|path| path.is_dir()) {
            let has_lab_name = has_generated_name(&folder, "", 8);
            // A removal that was interrupted at its very end leaves an empty folder.
            if has_lab_name && fs::remove_dir(&folder).is_ok() {
                continue;
            }
            if !has_lab_name || !(folder.join(LOCK_FILE).is_file() || has_only_arenas(&folder)) {
                tracing::warn!(folder = %folder.display(), "this is not the folder of a lab, so it is left alone");
                continue;
            }
            let Some(_lock) = try_lock(&folder)? else { continue };
            let killed = kill_left_over(&folder, Vec::new()).await;
            if let Some(shared) = shared
                && !shared.drop_left_over(&folder).await
            {
                continue;
            }
            tracing::info!(folder = %folder.display(), killed, "cleaning up after a lab that ended unexpectedly");
            for arena in fs::read_dir(&folder).into_iter().flatten().filter_map(Result::ok) {
                for part in [arena.path(), arena.path().join(standby::STANDBY), arena.path().join(standby::BANK)] {
                    memory::free(&part.join(POSTGRES));
                    sockets::remove_left_over(&part);
                }
            }
            sockets::remove_left_over(&folder);
            remove_lab_folder(&folder).map_err(|error| LabError::DataDir { path: folder.clone(), error })?;
        }
        Ok(())
    }
}

/// Removes the lock file last. If the removal fails, that file still tells the next start that a lab left this folder.
fn remove_lab_folder(folder: &Path) -> io::Result<()> {
    for entry in fs::read_dir(folder)? {
        let path = entry?.path();
        if path.ends_with(LOCK_FILE) {
            continue;
        }

        let removed = if path.is_dir() { fs::remove_dir_all(&path) } else { fs::remove_file(&path) };
        // An arena that is still closing removes its own folder.
        if path.exists() {
            removed?;
        }
    }

    fs::remove_dir_all(folder)
}

/// A store that was still starting or ending while its lab closed can bring the lab's folder back, without the lock.
fn has_only_arenas(folder: &Path) -> bool {
    let entries: Vec<_> = fs::read_dir(folder).into_iter().flatten().flatten().collect();
    let is_arena = |entry: &fs::DirEntry| {
        let name = entry.file_name().to_string_lossy().into_owned();
        entry.path().is_dir() && name.trim_end_matches(USED_SUFFIX).parse::<u64>().is_ok()
    };
    !entries.is_empty() && entries.iter().all(is_arena)
}

/// Tries to lock a folder. Returns `None` if another process holds the lock.
pub fn try_lock(folder: &Path) -> Result<Option<File>, LabError> {
    let path = folder.join(LOCK_FILE);
    let failed = |error: io::Error| LabError::DataDir { path: path.clone(), error };
    let file = File::options().create(true).truncate(false).write(true).open(&path).map_err(failed)?;
    match file.try_lock() {
        Ok(()) => Ok(Some(file)),
        Err(TryLockError::WouldBlock) => Ok(None),
        Err(TryLockError::Error(error)) => Err(failed(error)),
    }
}

/// The folder of a running lab. Unlocked when dropped.
#[derive(Debug)]
pub struct LabFolder {
    path: PathBuf,
    _lock: File,
}

impl LabFolder {
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Remove the folder. Call this after every process of the lab has ended.
    pub fn remove(&self) {
        if let Err(error) = remove_lab_folder(&self.path) {
            tracing::warn!(folder = %self.path.display(), %error, "the lab's folder could not be removed");
        }
    }
}

/// Kill the processes that a crashed lab left behind, and return how many were killed. A process is killed if:
///
/// - the folder's `processes` file lists it, with the same pid and start time, or
/// - its working directory is in the folder, and it runs a program from that file or from `programs`. This finds
///   Postgres backends, which the file does not list.
pub async fn kill_left_over(folder: &Path, programs: Vec<PathBuf>) -> usize {
    let folder = folder.to_owned();
    tokio::task::spawn_blocking(move || kill_left_over_now(&folder, programs)).await.unwrap_or(0)
}

fn kill_left_over_now(folder: &Path, programs: Vec<PathBuf>) -> usize {
    let deadline = Instant::now() + KILL_TIMEOUT;
    let text = fs::read_to_string(folder.join(PROCESSES)).unwrap_or_default();
    let mut killed = 0;
    let mut programs: Vec<PathBuf> = programs.iter().filter_map(|path| fetched::executable(path).ok()).collect();
    for line in text.lines() {
        let mut fields = line.splitn(3, ' ');
        let (Some(Ok(pid)), Some(Ok(start_time)), Some(program)) =
            (fields.next().map(str::parse), fields.next().map(str::parse), fields.next())
        else {
            continue;
        };
        programs.extend(fetched::executable(Path::new(program)));
        if processes::started(pid) == Some(start_time) {
            killed += usize::from(processes::kill_unrelated(pid, start_time, deadline));
        }
    }
    let is_ours = |program: &Path| programs.iter().any(|known| known == program);
    loop {
        let remaining: Vec<u32> = processes::working_in(folder)
            .into_iter()
            .filter(|(_, program)| is_ours(program))
            .map(|(pid, _)| pid)
            .collect();
        if remaining.is_empty() || Instant::now() > deadline {
            return killed;
        }
        for pid in remaining {
            if let Some(start_time) = processes::started(pid) {
                killed += usize::from(processes::kill_unrelated(pid, start_time, deadline));
            }
        }
    }
}
