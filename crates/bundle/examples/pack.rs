//! Packs the compiled frontend into the folder that the server serves. Run it in the root of the repository.
//!
//! This is an example and not a binary, so that `cargo install` finds a single program in the repository.

use std::path::PathBuf;

use anyhow::{Result, bail};
use bundle::{Packed, Sources, pack};

#[allow(clippy::print_stdout)] // Prints the sizes of the files.
fn main() -> Result<()> {
    let args: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let (wasm, out, wasm_opt) = match &args[..] {
        [wasm, out] => (wasm, out, None),
        [wasm, out, flag, wasm_opt @ ..] if flag.as_os_str() == "--compress" => (wasm, out, wasm_opt.first()),
        _ => bail!("usage: pack FRONTEND_WASM OUTPUT_FOLDER [--compress [WASM_OPT_PROGRAM]]"),
    };
    let sources = Sources {
        wasm: wasm.clone(),
        name: "aegis".into(),
        style: "style/main.css".into(),
        assets: "style/static".into(),
        compress: args.len() > 2,
        wasm_opt: wasm_opt.cloned(),
    };
    let Packed { files, wasm_opt_failed } = pack(&sources, out)?;
    if let Some(error) = wasm_opt_failed {
        println!("   using the larger wasm, because wasm-opt failed: {error:#}");
    }
    for file in files {
        println!("   {:<16} {:>8} bytes, {:>7} as brotli", file.path.display(), file.bytes, file.brotli_bytes);
    }
    Ok(())
}
