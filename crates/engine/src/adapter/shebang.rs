//! Finds mistakes in the `#!` line of an adapter script. The errors that Linux reports for them hide the cause.

use std::fs::File;
use std::io::Read;
use std::path::Path;

use crate::protocol::adapter::AdapterProgram;

/// How many bytes of a `#!` line Linux reads.
const MAX_BYTES: u64 = 256;
/// The byte order marks of UTF-8 and UTF-16.
const BYTE_ORDER_MARKS: [&[u8]; 3] = [b"\xef\xbb\xbf", b"\xff\xfe", b"\xfe\xff"];

/// Returns the mistake and its remedy, if the program is a script with a broken `#!` line.
pub fn mistake(program: &AdapterProgram) -> Option<String> {
    let path = program.folder.join(&program.command);
    // A command without a slash is looked up on the PATH.
    if !program.command.contains('/') || !path.is_file() {
        return None;
    }
    let mut first_bytes = Vec::new();
    File::open(path).ok()?.take(MAX_BYTES).read_to_end(&mut first_bytes).ok()?;
    if BYTE_ORDER_MARKS.iter().any(|mark| first_bytes.starts_with(mark)) {
        return Some("starts with a byte order mark. Save it as UTF-8 without one".to_owned());
    }
    let first_bytes = String::from_utf8_lossy(&first_bytes);
    let line = first_bytes.split('\n').next()?.strip_prefix("#!")?;
    if line.ends_with('\r') {
        return Some("has Windows line ends (CRLF). Save it with Unix line ends (LF)".to_owned());
    }
    let interpreter = Path::new(line.split_whitespace().next()?);
    let is_missing = interpreter.is_absolute() && !interpreter.exists();
    is_missing.then(|| format!("needs {}, which does not exist. Correct its `#!` line", interpreter.display()))
}
