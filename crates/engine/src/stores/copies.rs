//! Copies the files of a store. A Postgres cluster has about 900, and a run changes few of them. To create and delete
//! them all would take a fifth of a short run's CPU time. So the folder of a finished run is made equal to the template
//! again, and serves another run. No process is reused.

use std::collections::HashMap;
use std::fs::{self, DirEntry, File};
use std::io;
use std::os::unix::fs::{chown, symlink};
use std::path::{Path, PathBuf};
use std::time::{Duration, SystemTime};

use parking_lot::Mutex;

use crate::warden::User;

/// A copy is dated this much before its original. A write then changes its date even if the original is new, and the
/// file system counts only seconds.
const BACKDATING: Duration = Duration::from_secs(10);
/// Each takes about 25 MB.
const MAX_USED_CLUSTERS: usize = 8;

/// The clusters of finished runs. They lie in the lab's folder, and are deleted with it.
#[derive(Debug, Default)]
pub struct UsedClusters(Mutex<Vec<PathBuf>>);

impl UsedClusters {
    /// Moves `cluster` to `keep_as`, if there is room. All of its processes must have ended.
    pub(crate) fn keep(&self, cluster: &Path, keep_as: PathBuf) {
        let mut clusters = self.0.lock();
        if clusters.len() < MAX_USED_CLUSTERS && fs::rename(cluster, &keep_as).is_ok() {
            clusters.push(keep_as);
        }
    }

    /// Moves a cluster to `to`, if there is one. It still has the data of its run.
    pub(crate) fn move_one(&self, to: &Path) {
        if let Some(cluster) = self.0.lock().pop() {
            // If this fails, all files are copied.
            _ = fs::rename(cluster, to);
        }
    }
}

/// Makes `to` a copy of the folder `from`. If `to` is an earlier copy, only the files that nobody has written to stay.
pub fn copy_tree(from: &Path, to: &Path, user: Option<&User>) -> io::Result<()> {
    if !to.is_dir() {
        fs::create_dir(to)?;
        fs::set_permissions(to, fs::metadata(from)?.permissions())?;
        give_to(user, to)?;
    }
    let mut old_entries = HashMap::new();
    for entry in fs::read_dir(to)? {
        let entry = entry?;
        old_entries.insert(entry.file_name(), entry);
    }

    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let name = entry.file_name();
        let kind = entry.file_type()?;
        match old_entries.remove(&name) {
            Some(old) if kind.is_file() && is_untouched(&old, &entry)? => continue,
            Some(old) if kind.is_dir() && old.file_type()?.is_dir() => {}
            Some(old) => remove(&old)?,
            None => {}
        }

        let target = to.join(name);
        if kind.is_dir() {
            copy_tree(&entry.path(), &target, user)?;
        } else if kind.is_symlink() {
            symlink(fs::read_link(entry.path())?, &target)?;
        } else if kind.is_file() {
            fs::copy(entry.path(), &target)?;
            File::open(&target)?.set_modified(date_of_copy(&entry)?)?;
            give_to(user, &target)?;
        }
    }

    old_entries.values().try_for_each(remove)
}

fn date_of_copy(original: &DirEntry) -> io::Result<SystemTime> {
    Ok(original.metadata()?.modified()? - BACKDATING)
}

fn is_untouched(copy: &DirEntry, original: &DirEntry) -> io::Result<bool> {
    Ok(copy.metadata()?.modified()? == date_of_copy(original)?)
}

fn remove(entry: &DirEntry) -> io::Result<()> {
    if entry.file_type()?.is_dir() { fs::remove_dir_all(entry.path()) } else { fs::remove_file(entry.path()) }
}

fn give_to(user: Option<&User>, path: &Path) -> io::Result<()> {
    user.map_or(Ok(()), |user| chown(path, Some(user.uid), Some(user.gid)))
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;

    /// Each path below `folder` with its text. A folder has none.
    fn contents(folder: &Path) -> BTreeMap<PathBuf, Option<String>> {
        let mut found = BTreeMap::new();
        for entry in fs::read_dir(folder).unwrap().map(Result::unwrap) {
            let name = PathBuf::from(entry.file_name());
            if entry.path().is_dir() {
                found.extend(contents(&entry.path()).into_iter().map(|(path, text)| (name.join(path), text)));
            }
            found.insert(name, fs::read_to_string(entry.path()).ok());
        }
        found
    }

    #[test]
    fn a_used_copy_loses_every_change_and_keeps_its_other_files() {
        let folder = tempfile::tempdir().unwrap();
        let (from, to) = (folder.path().join("from"), folder.path().join("to"));
        fs::create_dir_all(from.join("base/empty")).unwrap();
        for name in ["base/kept", "base/written", "base/deleted", "renamed", "replaced"] {
            fs::write(from.join(name), name).unwrap();
        }
        copy_tree(&from, &to, None).unwrap();
        assert_eq!(contents(&to), contents(&from));

        // The link keeps the file alive, so a new one could not pass for it.
        fs::hard_link(to.join("base/kept"), folder.path().join("link")).unwrap();
        fs::write(to.join("base/written"), "BASE/WRITTEN").unwrap();
        fs::remove_file(to.join("base/deleted")).unwrap();
        fs::remove_dir(to.join("base/empty")).unwrap();
        fs::rename(to.join("renamed"), to.join("base/new")).unwrap();
        fs::remove_file(to.join("replaced")).unwrap();
        fs::create_dir_all(to.join("replaced/folder")).unwrap();
        fs::create_dir_all(to.join("new/folder")).unwrap();

        copy_tree(&from, &to, None).unwrap();
        assert_eq!(contents(&to), contents(&from));
        assert_eq!(std::os::unix::fs::MetadataExt::nlink(&fs::metadata(to.join("base/kept")).unwrap()), 2);
    }
}
