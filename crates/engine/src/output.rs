//! Prints the command line's output: results to standard output, errors to standard error. All other modules call these
//! functions or use `tracing`. Any text may quote a user's input, so all of it is made [`printable`] here.
#![allow(clippy::print_stdout, clippy::print_stderr)]

use std::fmt::Display;
use std::io::Write;

use crate::text::printable;

/// Prints a line to standard output. Ignores write errors, such as a broken pipe.
pub fn line(text: impl Display) {
    let mut out = std::io::stdout().lock();
    let _ = writeln!(out, "{}", printable(&text.to_string()));
    let _ = out.flush();
}

/// Prints a message to standard error, prefixed with `aegis:`.
pub fn error(text: impl Display) {
    let _ = writeln!(std::io::stderr().lock(), "aegis: {}", printable(&text.to_string()));
}

/// Formats rows as a Markdown table, aligned so that it can also be read in a terminal. The first row is the header.
pub fn table(rows: &[Vec<String>]) -> String {
    let width = |column: usize| rows.iter().map(|row| row[column].chars().count()).max().unwrap_or(0);
    let widths: Vec<usize> = (0..rows.first().map_or(0, Vec::len)).map(width).collect();
    let mut table = String::new();
    for (number, row) in rows.iter().enumerate() {
        table.extend(row.iter().zip(&widths).map(|(text, width)| format!("| {text:width$} ")));
        table += "|\n";
        if number == 0 {
            table.extend(widths.iter().map(|width| format!("|{}", "-".repeat(width + 2))));
            table += "|\n";
        }
    }
    table
}
