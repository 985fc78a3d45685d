//! Finds the programs that the scripts have fetched into the cache folder. `scripts/lib/fetch.sh` describes that folder.

use std::path::{Path, PathBuf};
use std::{env, fs, io};

/// The folders of `PATH`, and after them those of the fetched programs.
pub fn search_path() -> Vec<PathBuf> {
    let mut path: Vec<PathBuf> = env::var_os("PATH").iter().flat_map(env::split_paths).collect();
    let Some(Ok(packages)) = cache_folder().map(fs::read_dir) else { return path };
    let mut fetched: Vec<PathBuf> = packages.flatten().map(|package| package.path().join("bin")).collect();
    fetched.retain(|folder| folder.is_dir() && !path.contains(folder));
    fetched.sort();
    path.extend(fetched);
    path
}

fn cache_folder() -> Option<PathBuf> {
    if let Some(chosen) = path_from_env("AEGIS_PROGRAMS") {
        return Some(chosen);
    }
    if nix::unistd::geteuid().is_root() {
        // The stores then run as another user, who cannot enter root's home.
        return Some(PathBuf::from("/var/cache/aegis/programs"));
    }
    match path_from_env("XDG_CACHE_HOME") {
        Some(cache) => Some(cache.join("aegis/programs")),
        None => Some(path_from_env("HOME")?.join(".cache/aegis/programs")),
    }
}

/// `None` if the variable is unset or empty.
fn path_from_env(variable: &str) -> Option<PathBuf> {
    std::path::absolute(env::var_os(variable)?).ok()
}

/// The file that the kernel shows for a process of this program. A fetched program is a script that starts that file.
pub(crate) fn executable(program: &Path) -> io::Result<PathBuf> {
    let program = fs::canonicalize(program)?;
    Ok(fs::canonicalize(program.with_extension("real")).unwrap_or(program))
}
