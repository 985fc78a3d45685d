//! The files of the control plane's private Postgres: its data directory `data`, and the file `password`, which a first
//! start writes last. They may be the only copy of a learner's progress, so the data is never deleted.

use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::{fs, io};

use engine::data_dir::DataDir;
use engine::error::LabError;
use engine::stores::user::{check_reachable, owner_of};
use engine::stores::{StoreStartError, with_path, write_secret};
use engine::warden::User;

/// Postgres names a database's folder after its object id. The databases that `initdb` creates have lower ids.
const FIRST_USER_OID: u32 = 16_384;

pub(crate) struct ClusterFolder {
    pub(super) root: PathBuf,
}

impl ClusterFolder {
    pub(crate) fn of(data_dir: &DataDir) -> ClusterFolder {
        ClusterFolder::in_data_folder(data_dir.root())
    }

    pub(super) fn in_data_folder(folder: &Path) -> ClusterFolder {
        ClusterFolder { root: folder.join(engine::data_dir::CONTROL).join("cluster") }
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
        version.map(Some).map_err(|error| damaged_error(&file, error))
    }

    /// The user that the cluster runs as, if the lab runs as root. Fails unless that user owns its data.
    pub(crate) fn user(&self, store_user: Option<&User>) -> Result<Option<User>, StoreStartError> {
        let Some(store_user) = store_user else { return Ok(None) };
        let user = owner_of(&self.root).unwrap_or_else(|| store_user.clone());
        let inaccessible = if is_inaccessible(&self.root, &user) {
            Some(self.root.clone())
        } else {
            first_inaccessible(self.data(), &user)
        };
        if let Some(file) = inaccessible {
            return Err(StoreStartError::WrongOwner { folder: self.root.clone(), file, user: user.name });
        }
        check_reachable(&self.root, Some(&user))?;
        Ok(Some(user))
    }

    fn has_database(&self) -> Result<bool, LabError> {
        let base = self.data().join("base");
        let entries = match fs::read_dir(&base).and_then(Iterator::collect::<io::Result<Vec<_>>>) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => return Ok(false),
            entries => entries.map_err(|error| damaged_error(&base, error))?,
        };
        let mut ids = entries.iter().filter_map(|entry| entry.file_name().to_str()?.parse::<u32>().ok());
        Ok(ids.any(|id| id >= FIRST_USER_OID))
    }

    /// Makes room for a new cluster, if an interrupted first start has left a part of one.
    pub(super) fn move_aside(&self) -> Result<(), StoreStartError> {
        if !self.root.exists() {
            return Ok(());
        }
        let mut names = (1..u32::MAX).map(|number| self.root.with_file_name(format!("cluster-unfinished-{number}")));
        let new_path = names.find(|name| !name.exists()).unwrap_or_default();
        with_path(&self.root, fs::rename(&self.root, &new_path))?;
        tracing::warn!(
            "an earlier start did not finish creating the database; its files are now in {}",
            new_path.display()
        );
        Ok(())
    }

    /// `None` if the file is missing, or has nothing that the lab could have written.
    pub(super) fn password(&self) -> Option<String> {
        let text = fs::read_to_string(self.password_file()).ok()?;
        (!text.is_empty() && text.bytes().all(|byte| byte.is_ascii_graphic())).then_some(text)
    }

    pub(super) fn save_password(&self, password: &str) -> Result<(), StoreStartError> {
        if self.password().as_deref() == Some(password) {
            return Ok(());
        }
        let file = self.password_file();
        // If the old file exists and stays, writing the new one reports that.
        _ = fs::remove_file(&file);
        with_path(&file, write_secret(&file, password))
    }
}

/// Whether the file belongs to somebody else, and the user cannot read it, or cannot write to the folder.
fn is_inaccessible(path: &Path, user: &User) -> bool {
    fs::metadata(path).is_ok_and(|file| file.uid() != user.uid && (file.is_dir() || file.mode() & 0o004 == 0))
}

fn first_inaccessible(path: PathBuf, user: &User) -> Option<PathBuf> {
    if is_inaccessible(&path, user) {
        return Some(path);
    }
    fs::read_dir(path).ok()?.flatten().find_map(|entry| first_inaccessible(entry.path(), user))
}

fn damaged_error(path: &Path, error: io::Error) -> LabError {
    LabError::ControlDamaged { path: path.to_owned(), error }
}
