//! Errors of the lab's infrastructure: configuration, stores, the warden and the control plane. Nothing
//! here is caused by a learner's input.

use std::io;
use std::path::{Path, PathBuf};
use std::time::Duration;

use domain::capability::MissingCapability;

use crate::disk;
use crate::stores::StoreStartError;
use crate::warden::WardenError;

#[derive(Debug, thiserror::Error)]
pub enum LabError {
    /// A setting is invalid. The text names the setting and what to do.
    #[error("{0}")]
    Config(String),
    #[error("{}", unusable_folder_message(path, error))]
    DataDir { path: PathBuf, error: io::Error },
    /// Another process has kept a folder locked for longer than the time limit.
    #[error("{path} is in use by another lab. Stop that lab, or choose another folder with --data-dir")]
    Busy { path: PathBuf },
    /// Another process has locked the data folder of the lab's own database.
    #[error(
        "another `aegis serve` is using {path}. Stop it, or start this one with another folder (--data-dir) or with a \
         database of its own (AEGIS_DATABASE_URL)"
    )]
    ControlBusy { path: PathBuf },
    /// The lab's own database may hold learners' data, but lacks a part.
    #[error(
        "the database with your progress cannot be opened, because {path} cannot be read: {error}. Nothing was \
         changed. Check who owns it, restore it from a backup, or start without your progress in another folder \
         (--data-dir)"
    )]
    ControlDamaged { path: PathBuf, error: io::Error },
    /// The configured stores do not support the operation. For example, a shared store cannot be killed.
    #[error("not applicable here: {0}")]
    NotApplicable(&'static str),
    /// A fault cannot be injected, because its target process is not running.
    #[error("the process is not running")]
    NotRunning,
    /// The warden, the parent process of all stores and replicas, died.
    #[error("the warden (process supervisor) died, so all stores and replicas were stopped. Restart the lab")]
    WardenGone,
    #[error("{what} did not answer within {limit:?}")]
    Silent { what: String, limit: Duration },
    /// Says that the disk is full, and what has failed.
    #[error("{0}")]
    DiskFull(String),
    /// A bug in the lab, or a failure that it does not expect.
    #[error("the lab itself failed: {0}")]
    Lab(String),
    #[error(transparent)]
    Store(#[from] StoreStartError),
    #[error(transparent)]
    Warden(WardenError),
    #[error("Postgres: {0}")]
    Postgres(#[from] sqlx::Error),
    #[error("Postgres migration: {0}")]
    Migration(#[from] sqlx::migrate::MigrateError),
    #[error("Redis: {0}")]
    Redis(#[from] redis::RedisError),
}

impl LabError {
    /// Names the disk of `folder` if it is short of space, and this is an error that it can have caused.
    pub fn or_full_disk(self, folder: &Path) -> LabError {
        let may_be_disk = matches!(
            self,
            LabError::Store(
                StoreStartError::Died { .. } | StoreStartError::Silent { .. } | StoreStartError::File { .. }
            ) | LabError::Postgres(_)
                | LabError::Warden(_)
        );
        if may_be_disk && disk::low_space_message(folder).is_some() {
            LabError::DiskFull(disk::with_low_space_hint(self.to_string(), folder))
        } else {
            self
        }
    }
}

fn unusable_folder_message(path: &Path, error: &io::Error) -> String {
    let path = path.display();
    if matches!(error.kind(), io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded) {
        return disk::full_because(&format!("{path}: {error}"));
    }
    format!(
        "{path} cannot be used for the lab's data: {error}. Choose another folder with --data-dir or AEGIS_DATA_DIR"
    )
}

impl From<MissingCapability> for LabError {
    fn from(missing: MissingCapability) -> LabError {
        LabError::NotApplicable(missing.text())
    }
}

impl From<WardenError> for LabError {
    fn from(error: WardenError) -> LabError {
        match error {
            WardenError::Gone => LabError::WardenGone,
            other => LabError::Warden(other),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_folder_on_a_full_disk_names_the_disk() {
        let error = LabError::DataDir { path: "labs".into(), error: io::ErrorKind::StorageFull.into() };
        assert!(error.to_string().contains("is full (labs: ") && error.to_string().contains("Free some space"));
    }

    #[test]
    fn a_write_that_found_no_space_names_the_disk_even_if_there_is_room_again() {
        let message = |kind: io::ErrorKind| {
            let error = crate::stores::with_path::<()>(Path::new("postgres"), Err(kind.into())).unwrap_err();
            LabError::Store(error).to_string()
        };
        for kind in [io::ErrorKind::StorageFull, io::ErrorKind::QuotaExceeded] {
            let message = message(kind);
            assert!(message.contains("is full (postgres: ") && message.contains("--data-dir"), "{message}");
        }
        assert!(!message(io::ErrorKind::PermissionDenied).contains("is full"));
    }
}
