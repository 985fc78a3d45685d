//! Reads and changes a file of recorded results. Several commands may do so at once, and may be killed at any moment.

use std::fs::{self, File};
use std::io;
use std::path::Path;

use scheduler_rules::gallery::{Gallery, GalleryResults};

use crate::cli::{command, run};

const MAX_FILE_BYTES: usize = 4 << 20;

/// Reads the file, and checks up front that it can be replaced, so that no finished test is lost.
pub(super) fn open(file: &Path) -> Result<Gallery, String> {
    let gallery = read(file)?;
    run::can_record_in(folder_of(file))
        .map_err(|error| format!("--update {}: {error}; choose a file in a writable folder", file.display()))?;
    Ok(gallery)
}

/// A file that does not exist yet has no results.
pub(super) fn read(file: &Path) -> Result<Gallery, String> {
    if !file.exists() && folder_of(file).is_dir() {
        return Ok(Gallery::new());
    }
    let text = command::read_text(file, MAX_FILE_BYTES)?;
    engine::text::from_json(text.as_bytes())
        .map_err(|error| format!("{} has no results of the gallery, because {error}", file.display()))
}

/// Changes the results of one application.
pub(super) fn update(
    file: &Path,
    name: &str,
    change: impl FnOnce(&mut GalleryResults) -> io::Result<()>,
) -> Result<(), String> {
    let failed = |error: io::Error| format!("cannot record the result in {}: {error}", file.display());
    // The file itself is replaced, so the lock is on its folder.
    let lock = File::open(folder_of(file)).map_err(failed)?;
    lock.lock().map_err(failed)?;
    let mut gallery = read(file)?;
    change(gallery.entry(name.to_owned()).or_default()).map_err(failed)?;
    let json = serde_json::to_string_pretty(&gallery).map_err(|error| failed(error.into()))?;
    replace(file, (json + "\n").as_bytes()).map_err(failed)
}

/// Writes a file so that nobody sees half of it.
pub(super) fn replace(file: &Path, content: &[u8]) -> io::Result<()> {
    let draft = file.with_added_extension("new");
    fs::create_dir_all(folder_of(file))?;
    fs::write(&draft, content)?;
    fs::rename(draft, file)
}

fn folder_of(file: &Path) -> &Path {
    file.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn concurrent_writers_lose_no_result() {
        let folder = tempfile::tempdir().unwrap();
        let file = &folder.path().join("results.json");
        std::thread::scope(|scope| {
            for writer in 0..4 {
                scope.spawn(move || (0..25).for_each(|n| update(file, &format!("{writer}-{n}"), |_| Ok(())).unwrap()));
            }
        });
        assert_eq!(read(file).unwrap().len(), 100);
    }
}
