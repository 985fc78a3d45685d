//! Locates the static assets: wasm, scripts, the stylesheet and images. Tries the folder in `AEGIS_SITE`, then the
//! assets embedded in the binary (see `build.rs`), then the build output in the checkout.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::SystemTime;

use include_dir::Dir;

use crate::cargo_leptos::CARGO_LEPTOS;

static EMBEDDED: OnceLock<&Dir<'_>> = OnceLock::new();

/// The output folder of the frontend build, relative to the checkout.
const BUILD_DIR: &str = "target/site";
/// The modification time of this file is the start of that build (see `scripts/lib/bundle.sh`).
const BUILD_STAMP_FILE: &str = "target/site.stamp";
/// The files and folders that the page is made from, one on each line.
const SOURCE_PATHS: &str = include_str!("../../frontend/sources.txt");

/// The files that every page needs.
const REQUIRED_FILES: [&str; 3] = ["pkg/aegis.js", "pkg/aegis.wasm", "pkg/aegis.css"];

/// Registers the assets that are embedded in the binary. A plain `cargo build` has none.
pub fn set_embedded(files: &'static Dir<'static>) {
    EMBEDDED.get_or_init(|| files);
}

#[derive(Clone, Debug)]
pub enum Site {
    Embedded(&'static Dir<'static>),
    Folder(PathBuf),
    /// The checkout that this program was built from.
    Checkout(PathBuf),
}

impl Site {
    /// Chooses where to load the assets from. `folder` is the value of `AEGIS_SITE`, which takes precedence unless
    /// cargo-leptos has started the program.
    pub fn find(folder: Option<&Path>) -> Site {
        if let Some(cargo_leptos) = &*CARGO_LEPTOS {
            return Site::Folder(cargo_leptos.site_root.clone());
        }
        match (folder, EMBEDDED.get()) {
            (Some(folder), _) => Site::Folder(folder.to_owned()),
            (None, Some(files)) if REQUIRED_FILES.iter().all(|file| files.contains(file)) => Site::Embedded(files),
            (None, _) => Site::Checkout(Path::new(env!("CARGO_MANIFEST_DIR")).with_file_name("")),
        }
    }

    /// Returns an error message with a suggested fix if a required asset is missing or out of date.
    pub fn problem(&self) -> Option<String> {
        match self {
            Site::Embedded(_) => None,
            Site::Folder(folder) => Some(format!(
                "the file {missing} is missing from {folder}, so the web pages will not work. Correct or unset AEGIS_SITE",
                missing = first_missing_file(folder)?,
                folder = folder.display()
            )),
            Site::Checkout(root) if is_build_current(root) => None,
            Site::Checkout(_) => Some(
                "the web page is missing or older than its sources. Build it with: scripts/build --page".to_owned(),
            ),
        }
    }

    /// Returns the folder to serve the assets from. Embedded assets are first extracted to `new_folder`.
    pub fn open(self, new_folder: PathBuf) -> io::Result<PathBuf> {
        match self {
            Site::Folder(folder) => Ok(folder),
            Site::Checkout(root) => Ok(root.join(BUILD_DIR)),
            Site::Embedded(files) => {
                std::fs::create_dir_all(&new_folder)?;
                files.extract(&new_folder)?;
                Ok(new_folder)
            }
        }
    }
}

fn first_missing_file(folder: &Path) -> Option<&'static str> {
    REQUIRED_FILES.into_iter().find(|file| !folder.join(file).is_file())
}

fn is_build_current(root: &Path) -> bool {
    let Some(built) = modified(&root.join(BUILD_STAMP_FILE)) else { return false };
    first_missing_file(&root.join(BUILD_DIR)).is_none()
        && !SOURCE_PATHS.lines().any(|source| has_changed(&root.join(source), built))
}

/// Leaves out hidden files in folders, such as the swap files of editors.
fn has_changed(path: &Path, since: SystemTime) -> bool {
    if modified(path) > Some(since) {
        return true;
    }
    let Ok(entries) = path.read_dir() else { return false };
    let mut visible = entries.flatten().filter(|entry| !entry.file_name().to_string_lossy().starts_with('.'));
    visible.any(|entry| has_changed(&entry.path(), since))
}

fn modified(path: &Path) -> Option<SystemTime> {
    path.metadata().ok()?.modified().ok()
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Site::Embedded(_) => f.write_str("part of the program"),
            Site::Folder(folder) => write!(f, "in {}", folder.display()),
            Site::Checkout(root) => write!(f, "in {}", root.join(BUILD_DIR).display()),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::fs::{self, File};
    use std::time::Duration;

    use super::*;

    #[test]
    fn missing_or_outdated_page_of_a_checkout_is_reported() {
        let root = tempfile::tempdir().unwrap();
        let write = |file: &str, hours_ahead: u64| {
            let path = root.path().join(file);
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            File::create(path).unwrap().set_modified(SystemTime::now() + Duration::from_hours(hours_ahead)).unwrap();
        };
        let site = Site::Checkout(root.path().to_owned());
        write(BUILD_STAMP_FILE, 1);
        assert!(site.problem().unwrap().ends_with("scripts/build --page"));
        for file in REQUIRED_FILES {
            write(&format!("{BUILD_DIR}/{file}"), 1);
        }
        write("app/src/ui/frame.rs", 0);
        write("app/src/ui/.frame.rs.swp", 2);
        write("server/src/lib.rs", 2);
        assert_eq!(site.problem(), None);
        write("app/src/ui/frame.rs", 2);
        assert!(site.problem().is_some());
    }

    #[test]
    fn every_source_of_the_page_exists() {
        let Site::Checkout(root) = Site::find(None) else { panic!("the library embeds no page") };
        for source in SOURCE_PATHS.lines() {
            assert!(root.join(source).exists(), "frontend/sources.txt names {source}");
        }
    }
}
