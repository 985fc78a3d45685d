//! Prints the command line's output: results to standard output, errors to standard error. All other modules call these
//! functions or use `tracing`.
#![allow(clippy::print_stdout, clippy::print_stderr)]

use std::fmt::Display;
use std::io::Write;

/// Prints a line to standard output. Ignores write errors, such as a broken pipe.
pub fn line(text: impl Display) {
    let mut out = std::io::stdout().lock();
    let _ = writeln!(out, "{text}");
    let _ = out.flush();
}

/// Prints a message to standard error, prefixed with `aegis:`.
pub fn error(text: impl Display) {
    let _ = writeln!(std::io::stderr().lock(), "aegis: {text}");
}
