//! Packs the compiled frontend into the folder that the server serves: wasm, JavaScript bindings, one stylesheet and
//! static files. The example `pack` is the command that the scripts and the server's build script call.
//!
//! `bindings` makes the wasm and its JavaScript, `stylesheet` joins the CSS, and `precompress` adds compressed copies.
//! The new folder replaces the old one as a whole, so that a running server never mixes files of two builds.

mod bindings;
mod precompress;
mod stylesheet;

use std::{
    fs,
    path::{Path, PathBuf},
};

use anyhow::{Context, Result};

pub use precompress::Compressed;

/// The input files and options of [`pack`].
#[derive(Clone, Debug)]
pub struct Sources {
    /// The frontend, compiled for wasm32-unknown-unknown.
    pub wasm: PathBuf,
    /// The base name of the generated `.js`, `.wasm` and `.css` files.
    pub name: String,
    /// The main stylesheet, which imports the others.
    pub style: PathBuf,
    /// A folder of static files that are served from `/`. The folder need not exist.
    pub assets: PathBuf,
    /// Whether the wasm gets compressed copies (`.br`, `.gz`) too. They only help over a network.
    pub compress: bool,
    /// Binaryen's wasm-opt, which makes the wasm smaller.
    pub wasm_opt: Option<PathBuf>,
}

/// The result of [`pack`]: the compressed files, and any error from wasm-opt.
#[derive(Debug)]
pub struct Packed {
    pub files: Vec<Compressed>,
    /// The error from wasm-opt, if it failed. This is not fatal: wasm-opt may not support a newer compiler's output,
    /// and the unoptimized wasm works too.
    pub wasm_opt_failed: Option<anyhow::Error>,
}

/// Packs the frontend into the folder `out`. The returned paths are relative to `out`.
pub fn pack(sources: &Sources, out: &Path) -> Result<Packed> {
    let fresh = out.with_extension("new");
    if fresh.exists() {
        fs::remove_dir_all(&fresh).with_context(|| format!("remove {}", fresh.display()))?;
    }
    let pkg = fresh.join("pkg");
    fs::create_dir_all(&pkg).with_context(|| format!("create {}", pkg.display()))?;

    let wasm = bindings::write(&sources.wasm, &sources.name, &pkg)?;
    let wasm_opt_failed = sources.wasm_opt.as_ref().and_then(|wasm_opt| bindings::shrink(wasm_opt, &wasm).err());
    let css = stylesheet::join(&sources.style)?;
    fs::write(pkg.join(format!("{}.css", sources.name)), css).context("write the stylesheet")?;
    if sources.assets.is_dir() {
        copy_files(&sources.assets, &fresh)?;
    }
    let extensions = if sources.compress { precompress::ALL } else { precompress::QUICK };
    let mut files = precompress::folder(&fresh, extensions)?;
    for file in &mut files {
        file.path = file.path.strip_prefix(&fresh).unwrap_or(&file.path).to_owned();
    }
    replace(out, &fresh)?;
    Ok(Packed { files, wasm_opt_failed })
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
