//! The address under which recorded runs open. `aegis serve` writes its address into the data folder, so that the
//! links which other commands print lead to it, whatever its port.

use std::fs::{File, TryLockError};
use std::io::{self, Write};
use std::num::NonZeroU16;
use std::path::Path;

/// The file in the data folder. It counts only while a server keeps it locked.
const ADDRESS_FILE: &str = "address";

/// Announces a server's `url` for as long as the returned file is open.
pub fn announce(data_dir: &Path, url: &str) -> io::Result<File> {
    let mut file = File::options().write(true).create(true).truncate(false).open(data_dir.join(ADDRESS_FILE))?;
    file.try_lock()?;
    file.set_len(0)?;
    file.write_all(url.as_bytes())?;
    Ok(file)
}

fn announced_url(data_dir: &Path) -> Option<String> {
    let file = File::open(data_dir.join(ADDRESS_FILE)).ok()?;
    let is_served = matches!(file.try_lock_shared(), Err(TryLockError::WouldBlock));
    io::read_to_string(file).ok().filter(|url| is_served && !url.is_empty())
}

/// The address of the lab. If no server runs, it is the one that a plain `aegis serve` would have.
pub fn lab_url(data_dir: &Path) -> String {
    announced_url(data_dir).unwrap_or_else(|| {
        let port = std::env::var("AEGIS_PORT").ok().and_then(|port| port.parse().ok());
        format!("http://localhost:{}", port.map_or(3000, NonZeroU16::get))
    })
}

/// The URL prefix of the recorded runs.
pub fn recorded_url(data_dir: &Path) -> String {
    format!("{}/matrix/recorded/", lab_url(data_dir))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_address_counts_only_while_its_server_runs() {
        let folder = tempfile::tempdir().unwrap();
        assert_eq!(announced_url(folder.path()), None);
        for url in ["http://localhost:40001", "http://localhost:81"] {
            let server = announce(folder.path(), url).unwrap();
            assert!(announce(folder.path(), "http://localhost:2").is_err());
            assert_eq!(recorded_url(folder.path()), format!("{url}/matrix/recorded/"));
            server.unlock().unwrap();
            assert_eq!(announced_url(folder.path()), None);
        }
    }
}
