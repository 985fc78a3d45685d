//! The program `aegis`.

use std::process::ExitCode;

use include_dir::{Dir, include_dir};

/// The web page (see `build.rs`). It is not part of the library, so that both can be built at the same time.
static PAGE: Dir<'_> = include_dir!("$EMBEDDED_PAGE");

fn main() -> ExitCode {
    server::site::set_embedded(&PAGE);
    server::cli::main()
}
