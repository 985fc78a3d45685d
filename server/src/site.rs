//! Locates the static assets: wasm, scripts, the stylesheet and images. Tries the folder in `AEGIS_SITE`, then the
//! assets embedded in the binary (see `build.rs`), then the build output in the checkout.

use std::fmt;
use std::io;
use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use include_dir::Dir;

static EMBEDDED: OnceLock<&Dir<'_>> = OnceLock::new();

/// The output folder of the frontend build, relative to the checkout.
const BUILT: &str = "target/site";

/// The files that every page needs.
const REQUIRED: [&str; 3] = ["pkg/aegis.js", "pkg/aegis.wasm", "pkg/aegis.css"];

/// Registers the assets that are embedded in the binary. A debug build has none.
pub fn set_embedded(files: &'static Dir<'static>) {
    EMBEDDED.get_or_init(|| files);
}

#[derive(Clone, Debug)]
pub enum Site {
    Embedded(&'static Dir<'static>),
    Folder(PathBuf),
}

impl Site {
    /// Chooses where to load the assets from. `folder` is the value of `AEGIS_SITE`, which takes precedence.
    pub fn find(folder: Option<&Path>) -> Site {
        match (folder, EMBEDDED.get()) {
            (Some(folder), _) => Site::Folder(folder.to_owned()),
            (None, Some(files)) if REQUIRED.iter().all(|file| files.contains(file)) => Site::Embedded(files),
            (None, _) => Site::Folder(BUILT.into()),
        }
    }

    /// Returns an error message with a suggested fix if a required asset is missing.
    pub fn problem(&self) -> Option<String> {
        let Site::Folder(folder) = self else { return None };
        let missing = REQUIRED.iter().find(|file| !folder.join(file).is_file())?;
        Some(format!(
            "the file {missing} is missing from {folder}, so the web pages will not work. If AEGIS_SITE is set, \
             correct or unset it. Otherwise, build the pages with scripts/run",
            folder = folder.display()
        ))
    }

    /// Returns the folder to serve the assets from. Embedded assets are first extracted to `new_folder`.
    pub fn open(self, new_folder: PathBuf) -> io::Result<PathBuf> {
        match self {
            Site::Folder(folder) => Ok(folder),
            Site::Embedded(files) => {
                std::fs::create_dir_all(&new_folder)?;
                files.extract(&new_folder)?;
                Ok(new_folder)
            }
        }
    }
}

impl fmt::Display for Site {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Site::Embedded(_) => f.write_str("part of the program"),
            Site::Folder(folder) => write!(f, "in {}", folder.display()),
        }
    }
}
