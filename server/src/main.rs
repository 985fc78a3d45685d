//! The program `aegis`.

use std::process::ExitCode;

use include_dir::{Dir, include_dir};

/// The embedded browser assets (see `build.rs`). They are embedded in the binary crate, so that the server library and
/// the assets can be built in parallel.
static PAGE: Dir<'_> = include_dir!("$EMBEDDED_PAGE");

fn main() -> ExitCode {
    server::site::set_embedded(&PAGE);
    server::cli::main()
}
