//! Errors in scenarios. Each has a position, a message and the allowed values. For a misspelt name, the parser suggests
//! a correction but never applies it.

use std::fmt;
use std::ops::Range;

use serde::Serialize;

#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct FileProblem {
    /// The position in the text, in bytes.
    pub span: Range<usize>,
    /// The 1-based line number, or 0 if the input has no positions, such as an action in JSON.
    pub line: usize,
    /// The 1-based column in characters, or 0 if the input has no positions.
    pub column: usize,
    pub what: String,
    /// Describes the valid input, as a hint for the user. May be empty.
    pub allowed: String,
}

impl FileProblem {
    /// Formats the problem like a compiler error: `file:line:column: what`. A second line describes the valid input.
    pub fn render(&self, file: &str) -> String {
        let mut text = match self.line {
            0 => self.what.clone(),
            line => format!("{file}:{line}:{}: {}", self.column, self.what),
        };
        if !self.allowed.is_empty() {
            text.push_str("\n    allowed: ");
            text.push_str(&self.allowed);
        }
        text
    }

    pub fn render_all(problems: &[FileProblem], file: &str) -> String {
        problems.iter().map(|problem| problem.render(file)).collect::<Vec<_>>().join("\n")
    }
}

impl fmt::Display for FileProblem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.line > 0 {
            write!(f, "line {}, column {}: ", self.line, self.column)?;
        }
        f.write_str(&self.what)?;
        match self.allowed.as_str() {
            "" => Ok(()),
            allowed => write!(f, " (allowed: {allowed})"),
        }
    }
}

impl std::error::Error for FileProblem {}
