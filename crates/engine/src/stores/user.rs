//! The user that stores run as. Postgres refuses to run as root, so a lab that runs as root starts its stores as an
//! unprivileged user and keeps their folders where that user has access.

use std::fs;
use std::os::unix::fs::MetadataExt;
use std::path::Path;

use super::StoreStartError;
use crate::warden::User;

/// The user that stores run as. `None` if the lab does not run as root.
pub fn store_user() -> Result<Option<User>, StoreStartError> {
    if !nix::unistd::geteuid().is_root() {
        return Ok(None);
    }
    let found = ["postgres", "nobody"].iter().find_map(|name| nix::unistd::User::from_name(name).ok().flatten());
    found
        .map(|user| Some(User { name: user.name, uid: user.uid.as_raw(), gid: user.gid.as_raw() }))
        .ok_or(StoreStartError::NoUser)
}

/// The user that an existing cluster must run as: the owner of its folder, unless that is root. It differs from the
/// store user if the cluster was created as `nobody`, and a package has added the user `postgres` since.
pub fn owner_of(folder: &Path) -> Option<User> {
    let metadata = fs::metadata(folder).ok()?;
    let owner = nix::unistd::User::from_uid(metadata.uid().into()).ok()??;
    if owner.uid.is_root() {
        return None;
    }
    Some(User { name: owner.name, uid: owner.uid.as_raw(), gid: owner.gid.as_raw() })
}

/// Checks that the store user can access a folder.
pub fn check_reachable(folder: &Path, user: Option<&User>) -> Result<(), StoreStartError> {
    let Some(user) = user else { return Ok(()) };
    let mut path_from_root: Vec<&Path> = folder.ancestors().filter(|path| path.exists()).collect();
    path_from_root.reverse();
    for path in path_from_root {
        let Ok(metadata) = fs::metadata(path) else { continue };
        if !metadata.is_dir() {
            continue;
        }
        let execute_bit = if metadata.uid() == user.uid {
            0o100
        } else if metadata.gid() == user.gid {
            0o010
        } else {
            0o001
        };
        if metadata.mode() & execute_bit == 0 {
            return Err(StoreStartError::Unreachable {
                folder: folder.to_owned(),
                user: user.name.clone(),
                barrier: path.to_owned(),
            });
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::fs::PermissionsExt;

    #[test]
    fn the_error_names_the_inaccessible_folder() {
        let top = tempfile::tempdir().unwrap();
        fs::set_permissions(top.path(), fs::Permissions::from_mode(0o755)).unwrap();
        let below = top.path().join("closed/data");
        fs::create_dir_all(&below).unwrap();
        let user = User { name: "somebody".to_owned(), uid: 54_321, gid: 54_321 };
        check_reachable(&below, Some(&user)).unwrap();
        fs::set_permissions(top.path().join("closed"), fs::Permissions::from_mode(0o700)).unwrap();
        let error = check_reachable(&below, Some(&user)).unwrap_err().to_string();
        assert!(error.contains("closed denies access to other users") && error.contains("--data-dir"), "{error}");
        check_reachable(&below, None).unwrap();
    }
}
