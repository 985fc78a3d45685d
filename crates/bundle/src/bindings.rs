//! Writes the wasm module and its JavaScript bindings, like `wasm-bindgen --target web`, with the file names that the
//! page uses.

use std::{fs, path::Path};

use anyhow::{Context, Result};
use wasm_bindgen_cli_support::Bindgen;

/// Writes `NAME.js` and `NAME.wasm`.
pub fn write(wasm: &Path, name: &str, pkg: &Path) -> Result<()> {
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
    fs::rename(pkg.join(format!("{name}_bg.wasm")), target).context("rename the wasm")
}
