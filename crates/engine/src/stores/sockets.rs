//! Folders for Unix sockets. The path of a socket is limited to about a hundred bytes. If the data folder is too deep
//! or has a comma, its sockets are put into a short folder inside the system's temporary folder.

use std::fs;
use std::path::{Path, PathBuf};

use super::{MAX_SOCKET_PATH, StoreStartError, has_generated_name, private_folder, with_path};
use crate::warden::User;

/// The length of the longest socket file name. Postgres's `.lock` file does not count, because it is not a socket.
const MAX_SOCKET_NAME: usize = ".s.PGSQL.5432".len();

/// A private folder for Unix sockets. Dropping this value removes the folder only if it is a temporary one.
#[derive(Debug)]
pub struct Sockets {
    folder: PathBuf,
    is_temporary: bool,
}

impl Sockets {
    /// Chooses a folder for sockets: `data_folder` if its path is short enough, and a new temporary folder otherwise.
    /// `data_folder` must exist and be private.
    pub fn for_folder(data_folder: &Path, user: Option<&User>) -> Result<Sockets, StoreStartError> {
        Sockets::with_temp_root(data_folder, &std::env::temp_dir(), user)
    }

    fn with_temp_root(data_folder: &Path, temp_root: &Path, user: Option<&User>) -> Result<Sockets, StoreStartError> {
        // Postgres' clients read a comma as the start of another address, and have no way to quote it.
        if fits_socket_path(data_folder) && !data_folder.to_string_lossy().contains(',') {
            return Ok(Sockets { folder: data_folder.to_owned(), is_temporary: false });
        }
        let folder = temp_root.join(format!("aegis-{:08x}", rand::random::<u32>()));
        if !fits_socket_path(&folder) {
            let path = folder.join(".s.PGSQL.5432");
            return Err(StoreStartError::SocketPath { length: path.as_os_str().len(), path });
        }
        private_folder(&folder, user)?;
        let sockets = Sockets { folder, is_temporary: true };
        // Record the temporary folder's path, so that the next start can remove the folder after a crash.
        let path_file = data_folder.join(PATH_FILE);
        with_path(&path_file, fs::write(&path_file, sockets.folder.as_os_str().as_encoded_bytes()))?;
        Ok(sockets)
    }

    pub fn folder(&self) -> &Path {
        &self.folder
    }
}

impl Drop for Sockets {
    fn drop(&mut self) {
        if self.is_temporary {
            // Ignore errors: at worst, an empty temporary folder is left behind.
            let _ = fs::remove_dir_all(&self.folder);
        }
    }
}

/// The name of the file that records the path of a temporary socket folder.
const PATH_FILE: &str = "sockets";

/// Removes the temporary socket folder that a crashed lab left behind. The socket folder's path is read from a file in
/// the directory `data_folder`.
pub fn remove_left_over(data_folder: &Path) {
    if let Some(folder) = temporary_folder(data_folder) {
        let _ = fs::remove_dir_all(folder);
    }
}

/// The temporary folder that has the sockets of `data_folder`, if there is one.
pub fn temporary_folder(data_folder: &Path) -> Option<PathBuf> {
    let folder = PathBuf::from(fs::read_to_string(data_folder.join(PATH_FILE)).ok()?);
    (has_generated_name(&folder, "aegis-", 8) && folder.is_absolute() && folder.exists()).then_some(folder)
}

fn fits_socket_path(folder: &Path) -> bool {
    folder.as_os_str().len() + 1 + MAX_SOCKET_NAME <= MAX_SOCKET_PATH
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_deep_folder_gets_a_separate_socket_folder() {
        let top = tempfile::tempdir().unwrap();
        let near = Sockets::for_folder(top.path(), None).unwrap();
        assert_eq!(near.folder(), top.path());
        let deep = top.path().join("d".repeat(100));
        fs::create_dir(&deep).unwrap();
        let apart = Sockets::for_folder(&deep, None).unwrap();
        let folder = apart.folder().to_owned();
        assert!(folder.is_dir() && folder.as_os_str().len() < 60);
        drop(apart);
        assert!(!folder.exists());
        assert!(top.path().exists());
    }

    #[test]
    fn a_path_that_is_too_long_is_an_error_with_advice() {
        let deep = Path::new("/").join("d".repeat(100));
        let error = Sockets::with_temp_root(&deep, &deep, None).unwrap_err().to_string();
        assert!(error.contains("bytes, but the maximum is 103") && error.contains("TMPDIR"), "{error}");
    }

    #[test]
    fn leftovers_of_a_crash_are_removed() {
        let top = tempfile::tempdir().unwrap();
        let deep = top.path().join("d".repeat(100));
        fs::create_dir(&deep).unwrap();
        let apart = Sockets::for_folder(&deep, None).unwrap();
        let folder = apart.folder().to_owned();
        std::mem::forget(apart);
        remove_left_over(&deep);
        assert!(!folder.exists());
    }

    #[test]
    fn a_folder_with_a_similar_name_is_no_leftover() {
        let top = tempfile::tempdir().unwrap();
        let folder = top.path().join("aegis-data");
        fs::create_dir(&folder).unwrap();
        fs::write(top.path().join(PATH_FILE), folder.to_str().unwrap()).unwrap();
        remove_left_over(top.path());
        assert!(folder.exists());
    }
}
