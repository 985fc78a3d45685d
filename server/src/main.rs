//! The program `aegis`.

use std::process::ExitCode;

use include_dir::{Dir, include_dir};

/// The embedded browser assets (see `build.rs`). They are embedded in the binary crate, so that a change to the page
/// does not recompile the server library.
static PAGE: Dir<'_> = include_dir!("$EMBEDDED_PAGE");

fn main() -> ExitCode {
    server::site::set_embedded(&PAGE);
    server::cli::main()
}
