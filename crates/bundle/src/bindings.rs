//! Writes the wasm module and its JavaScript bindings, like `wasm-bindgen --target web`, with the file names that the
//! page uses. Can also make the module smaller with wasm-opt.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use anyhow::{Context, Result, ensure};
use wasm_bindgen_cli_support::Bindgen;

/// The wasm features that the Rust compiler uses by default. wasm-opt rejects a module that uses a feature missing from
/// this list. List only features that browsers support, because wasm-opt may use any of them in its output.
const FEATURES: [&str; 6] = [
    "--enable-bulk-memory",
    "--enable-multivalue",
    "--enable-mutable-globals",
    "--enable-nontrapping-float-to-int",
    "--enable-reference-types",
    "--enable-sign-ext",
];

/// Options of wasm-opt.
///
/// `--low-memory-unused` is safe, because the first kilobyte of memory holds no static data, only the end of the stack.
///
/// Inlining is limited, because browsers compile a whole function at its first call. Without the limit, every page load
/// would compile the start-up code of all pages.
const WASM_OPT_OPTIONS: [&str; 3] = ["-Os", "--low-memory-unused", "--inline-max-combined-binary-size=2048"];

/// Writes `NAME.js` and `NAME.wasm`, and returns the path of the wasm file.
pub fn write(wasm: &Path, name: &str, pkg: &Path) -> Result<PathBuf> {
    let mut bindgen = Bindgen::new();
    bindgen
        .input_path(wasm)
        .out_name(name)
        .web(true)?
        .typescript(false)
        .omit_default_module_path(true)
        .remove_name_section(true)
        .remove_producers_section(true);
    bindgen.generate(pkg).with_context(|| format!("make the bindings of {}", wasm.display()))?;
    // wasm-bindgen always writes `NAME_bg.wasm`, but the page loads `NAME.wasm`.
    let target = pkg.join(format!("{name}.wasm"));
    fs::rename(pkg.join(format!("{name}_bg.wasm")), &target).context("rename the wasm")?;
    Ok(target)
}

/// Runs wasm-opt on the module, and replaces the file with the smaller result.
pub fn shrink(wasm_opt: &Path, wasm: &Path) -> Result<()> {
    let shrunk = wasm.with_extension("shrunk");
    let status = Command::new(wasm_opt)
        .args(WASM_OPT_OPTIONS)
        .args(FEATURES)
        .arg(wasm)
        .arg("-o")
        .arg(&shrunk)
        .status()
        .with_context(|| format!("start {}", wasm_opt.display()))?;
    ensure!(status.success(), "{} ended with {status}", wasm_opt.display());
    fs::rename(&shrunk, wasm).context("move the optimised wasm file into place")
}
