//! The files of the control plane's private Postgres: its data directory `data`, and the file `password`, which a first
//! start writes last. They may be the only copy of a learner's progress, so the data is never deleted.

use std::path::{Path, PathBuf};
use std::{fs, io};

use engine::data_dir::DataDir;
use engine::error::LabError;
use engine::stores::{StoreError, at, write_secret};

/// Postgres names a database's folder after its object id. The databases that `initdb` creates have lower ids.
const FIRST_USER_OID: u32 = 16_384;

pub(crate) struct ClusterFolder {
    pub(super) root: PathBuf,
}

impl ClusterFolder {
    pub(crate) fn of(data_dir: &DataDir) -> ClusterFolder {
        ClusterFolder { root: data_dir.control().join("cluster") }
    }

    pub(super) fn data(&self) -> PathBuf {
        self.root.join("data")
    }

    fn password_file(&self) -> PathBuf {
        self.root.join("password")
    }

    /// The major version of Postgres that created the cluster. `None` if no start got far enough to store anything.
    pub(crate) fn version(&self) -> Result<Option<u32>, LabError> {
        if !self.password_file().exists() && !self.has_database()? {
            return Ok(None);
        }
        let file = self.data().join("PG_VERSION");
        let version = fs::read_to_string(&file)
            .and_then(|text| text.trim().parse().map_err(|_| io::Error::other("it has no version number")));
        version.map(Some).map_err(|error| damaged(&file, error))
    }

    fn has_database(&self) -> Result<bool, LabError> {
        let base = self.data().join("base");
        let entries = match fs::read_dir(&base).and_then(Iterator::collect::<io::Result<Vec<_>>>) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            entries => entries.map_err(|error| damaged(&base, error))?,
        };
        let mut ids = entries.iter().filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
        Ok(ids.any(|id| id >= FIRST_USER_OID))
    }

    /// Makes room for a new cluster, if an interrupted first start has left a part of one.
    pub(super) fn move_aside(&self) -> Result<(), StoreError> {
        if !self.root.exists() {
            return Ok(());
        }
        let mut names = (1..u32::MAX).map(|number| self.root.with_file_name(format!("cluster-unfinished-{number}")));
        let aside = names.find(|name| !name.exists()).unwrap_or_default();
        at(&self.root, fs::rename(&self.root, &aside))?;
        tracing::warn!(
            "an earlier start did not finish creating the database; its files are now in {}",
            aside.display()
        );
        Ok(())
    }

    /// `None` if the file is missing, or has nothing that the lab could have written.
    pub(super) fn password(&self) -> Option<String> {
        let text = fs::read_to_string(self.password_file()).ok()?;
        (!text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic())).then_some(text)
    }

    pub(super) fn save_password(&self, password: &str) -> Result<(), StoreError> {
        if self.password().as_deref() == Some(password) {
            return Ok(());
        }
        let file = self.password_file();
        // If the old file exists and stays, writing the new one reports that.
        _ = fs::remove_file(&file);
        at(&file, write_secret(&file, password))
    }
}

fn damaged(path: &Path, error: io::Error) -> LabError {
    LabError::ControlDamaged { path: path.to_owned(), error }
}
