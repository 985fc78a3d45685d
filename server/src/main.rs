//! The program `aegis`.

use std::process::ExitCode;

use include_dir::{Dir, include_dir};

/// The embedded browser assets (see `build.rs`). They are embedded in the binary crate, so that a change to the page
/// does not recompile the server library.
static PAGE: Dir<'_> = include_dir!("$EMBEDDED_PAGE");

fn main() -> ExitCode {
    server::site::set_embedded(&PAGE);
    server::cli::main(version().leak())
}

/// Only `scripts/package` names a commit. Asking git here would rebuild the program after each one.
fn version() -> String {
    let commit = option_env!("AEGIS_COMMIT").filter(|commit| !commit.is_empty());
    let commit = commit.map(|commit| format!(", commit {commit}")).unwrap_or_default();
    let kind = env!("BUILD_KIND");
    format!("{} ({kind} build{commit})", env!("CARGO_PKG_VERSION"))
}
