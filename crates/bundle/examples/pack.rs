//! Packs the compiled frontend into the folder that the server serves. Run it in the root of the repository.
//!
//! This is an example and not a binary, so that `cargo install` finds a single program in the repository.

use std::path::PathBuf;

use anyhow::{Result, bail};
use bundle::{Effort, Sources, pack};

#[allow(clippy::print_stdout)] // Prints the sizes of the files.
fn main() -> Result<()> {
    let args: Vec<PathBuf> = std::env::args_os().skip(1).map(PathBuf::from).collect();
    let (wasm, out, compression) = match &args[..] {
        [wasm, out] => (wasm, out, Effort::Quick),
        [wasm, out, flag] if flag.as_os_str() == "--compress" => (wasm, out, Effort::Best),
        _ => bail!("usage: pack FRONTEND_WASM FOLDER [--compress]"),
    };
    let sources = Sources { wasm: wasm.clone(), style: "style/main.css".into(), assets: "public".into(), compression };
    for file in pack(&sources, out)? {
        println!("   {:<16} {:>8} bytes, {:>7} compressed", file.path.display(), file.bytes, file.sent_bytes);
    }
    Ok(())
}
