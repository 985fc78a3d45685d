//! Packs the compiled frontend into the folder that the server serves: wasm, JavaScript bindings, one stylesheet and
//! static files. The example `pack` is the command that the scripts and the server's build script call.
//!
//! `bindings` makes the wasm and its JavaScript, `stylesheet` joins the CSS, and `precompress` adds compressed copies.
//! The new folder replaces the old one as a whole, so that a running server never mixes files of two builds.

mod bindings;
mod precompress;
#[cfg(test)]
mod style_rules;
mod stylesheet;

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};

pub use precompress::{Compressed, Effort};

/// The base name of the generated `.js`, `.wasm` and `.css` files.
const NAME: &str = "aegis";

/// The input files and options of [`pack`].
#[derive(Clone, Debug)]
pub struct Sources {
    /// The frontend, compiled for wasm32-unknown-unknown.
    pub wasm: PathBuf,
    /// The stylesheet that imports all others.
    pub style: PathBuf,
    /// The folder whose files are served from `/`.
    pub assets: PathBuf,
    pub compression: Effort,
}

/// Packs the frontend into the folder `out`. Returns the compressed files, with paths relative to `out`.
pub fn pack(sources: &Sources, out: &Path) -> Result<Vec<Compressed>> {
    let fresh = with_style_and_assets(sources, out)?;
    bindings::write(&sources.wasm, NAME, &fresh.join("pkg"))?;
    let mut files = precompress::folder(&fresh, sources.compression)?;
    for file in &mut files {
        file.path = file.path.strip_prefix(&fresh).unwrap_or(&file.path).to_owned();
    }
    replace(out, &fresh)?;
    Ok(files)
}

/// Creates the folder that will replace `out`, with the stylesheet and the static files.
fn with_style_and_assets(sources: &Sources, out: &Path) -> Result<PathBuf> {
    let fresh = out.with_extension("new");
    if fresh.exists() {
        fs::remove_dir_all(&fresh).with_context(|| format!("remove {}", fresh.display()))?;
    }
    let pkg = fresh.join("pkg");
    fs::create_dir_all(&pkg).with_context(|| format!("create {}", pkg.display()))?;
    let css = stylesheet::join(&sources.style)?;
    fs::write(pkg.join(format!("{NAME}.css")), css).context("write the stylesheet")?;
    copy_files(&sources.assets, &fresh)?;
    Ok(fresh)
}

/// Copies a folder with all its subfolders.
fn copy_files(from: &Path, to: &Path) -> Result<()> {
    fs::create_dir_all(to).with_context(|| format!("create {}", to.display()))?;
    for entry in fs::read_dir(from).with_context(|| format!("read {}", from.display()))? {
        let entry = entry?;
        let target = to.join(entry.file_name());
        if entry.file_type()?.is_dir() {
            copy_files(&entry.path(), &target)?;
        } else {
            fs::copy(entry.path(), &target).with_context(|| format!("copy {}", entry.path().display()))?;
        }
    }
    Ok(())
}

/// Replaces the folder `out` with the folder `fresh`.
fn replace(out: &Path, fresh: &Path) -> Result<()> {
    let old = out.with_extension("old");
    if old.exists() {
        fs::remove_dir_all(&old).with_context(|| format!("remove {}", old.display()))?;
    }
    if out.exists() {
        fs::rename(out, &old).with_context(|| format!("move {} away", out.display()))?;
    }
    fs::rename(fresh, out).with_context(|| format!("move the new files to {}", out.display()))?;
    if old.exists() {
        fs::remove_dir_all(&old).with_context(|| format!("remove {}", old.display()))?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn old_folder_stays_until_the_new_one_is_complete() {
        let top = tempfile::tempdir().unwrap();
        let sources = Sources {
            wasm: top.path().join("missing.wasm"),
            style: top.path().join("main.css"),
            assets: top.path().join("public"),
            compression: Effort::Quick,
        };
        let out = top.path().join("site");
        fs::create_dir_all(&sources.assets).unwrap();
        fs::write(sources.assets.join("theme.js"), "script").unwrap();
        fs::write(&sources.style, "new").unwrap();
        fs::create_dir_all(out.join("pkg")).unwrap();
        fs::write(out.join("pkg/aegis.css"), "old").unwrap();
        fs::write(out.join("pkg/aegis.css.gz"), "old").unwrap();
        let read = |file: &str| fs::read_to_string(out.join(file)).unwrap();

        pack(&sources, &out).unwrap_err();
        assert_eq!(read("pkg/aegis.css"), "old");

        let fresh = with_style_and_assets(&sources, &out).unwrap();
        replace(&out, &fresh).unwrap();
        assert_eq!(["pkg/aegis.css", "theme.js"].map(read), ["new\n", "script"]);
        assert!(!out.join("pkg/aegis.css.gz").exists());
    }
}
