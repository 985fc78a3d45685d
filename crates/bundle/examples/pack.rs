//! Packs the compiled frontend into the folder that the server serves. Run it in the root of the repository.
//!
//! This is an example and not a binary, so that `cargo install` finds a single program in the repository.

use std::path::PathBuf;

use anyhow::{Result, bail};
use bundle::{Effort, Packed, Sources, pack, restyle};

#[allow(clippy::print_stdout)] // Prints the sizes of the files.
fn main() -> Result<()> {
    let args: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let style = PathBuf::from("style");
    let (wasm, out, compression, wasm_opt) = match &args[..] {
        [flag, out] if flag.as_os_str() == "--style" => return restyle(&style, out),
        [wasm, out] => (wasm, out, Effort::Quick, None),
        [wasm, out, flag, rest @ ..] if flag.as_os_str() == "--compress" => (wasm, out, Effort::Best, rest.first()),
        _ => bail!("usage: pack FRONTEND_WASM FOLDER [--compress [WASM_OPT_PROGRAM]], or pack --style FOLDER"),
    };
    let sources = Sources { wasm: wasm.clone(), style, compression, wasm_opt: wasm_opt.cloned() };
    let Packed { files, wasm_opt_failed } = pack(&sources, out)?;
    if let Some(error) = wasm_opt_failed {
        println!("   using the larger wasm, because wasm-opt failed: {error:#}");
    }
    for file in files {
        println!("   {:<16} {:>8} bytes, {:>7} compressed", file.path.display(), file.bytes, file.sent_bytes);
    }
    Ok(())
}
