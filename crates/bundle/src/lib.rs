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
    /// The folder with `main.css`, which imports the other stylesheets, and with `static`, which is served from `/`.
    pub style: PathBuf,
    pub compression: Effort,
}

/// Packs the frontend into the folder `out`. Returns the compressed files, with paths relative to `out`.
pub fn pack(sources: &Sources, out: &Path) -> Result<Vec<Compressed>> {
    let fresh = with_style(&sources.style, out)?;
    bindings::write(&sources.wasm, NAME, &fresh.join("pkg"))?;
    let mut files = precompress::folder(&fresh, sources.compression)?;
    for file in &mut files {
        file.path = file.path.strip_prefix(&fresh).unwrap_or(&file.path).to_owned();
    }
    replace(out, &fresh)?;
    Ok(files)
}

/// Replaces the stylesheet and the static files in `out`, and keeps the wasm and its bindings. Nothing is compressed.
pub fn restyle(style: &Path, out: &Path) -> Result<()> {
    let fresh = with_style(style, out)?;
    for extension in ["js", "wasm"] {
        let file = format!("pkg/{NAME}.{extension}");
        fs::copy(out.join(&file), fresh.join(&file)).with_context(|| format!("copy {file}"))?;
    }
    replace(out, &fresh)
}

/// Creates the folder that will replace `out`, with the stylesheet and the static files.
fn with_style(style: &Path, out: &Path) -> Result<PathBuf> {
    let fresh = out.with_extension("new");
    if fresh.exists() {
        fs::remove_dir_all(&fresh).with_context(|| format!("remove {}", fresh.display()))?;
    }
    let pkg = fresh.join("pkg");
    fs::create_dir_all(&pkg).with_context(|| format!("create {}", pkg.display()))?;
    let css = stylesheet::join(&style.join("main.css"))?;
    fs::write(pkg.join(format!("{NAME}.css")), css).context("write the stylesheet")?;
    copy_files(&style.join("static"), &fresh)?;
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
    fn new_style_keeps_the_wasm_and_leaves_no_old_copy() {
        let top = tempfile::tempdir().unwrap();
        let style = top.path().join("style");
        let out = top.path().join("site");
        fs::create_dir_all(style.join("static")).unwrap();
        fs::create_dir_all(out.join("pkg")).unwrap();
        for file in ["aegis.css", "aegis.css.gz", "aegis.js", "aegis.wasm"] {
            fs::write(out.join("pkg").join(file), "old").unwrap();
        }
        let read = |file: &str| fs::read_to_string(out.join("pkg").join(file)).unwrap();

        fs::write(style.join("main.css"), "@import wrong").unwrap();
        restyle(&style, &out).unwrap_err();
        assert_eq!(read("aegis.css"), "old");

        fs::write(style.join("main.css"), "new").unwrap();
        restyle(&style, &out).unwrap();
        assert_eq!(["aegis.css", "aegis.js", "aegis.wasm"].map(read), ["new\n", "old", "old"]);
        assert!(!out.join("pkg/aegis.css.gz").exists());
    }
}
