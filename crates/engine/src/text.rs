//! Turns the bytes of a user's file into text, and makes a user's text safe to print.

use std::borrow::Cow;

use encoding_rs::UTF_8;
use serde::de::{DeserializeOwned, IgnoredAny};

#[derive(Debug, thiserror::Error)]
#[error("line {line} is not valid UTF-8; choose a text file, and save it as UTF-8")]
pub struct EncodingError {
    line: usize,
}

/// Decodes UTF-8, or the UTF-16 that a byte order mark announces. The mark is no part of the text.
pub fn decode(bytes: &[u8]) -> Result<Cow<'_, str>, EncodingError> {
    let (text, _, has_invalid_bytes) = UTF_8.decode(bytes);
    if !has_invalid_bytes {
        return Ok(text);
    }

    let valid_start = text.split(char::REPLACEMENT_CHARACTER).next().unwrap_or_default();
    Err(EncodingError { line: valid_start.matches('\n').count() + 1 })
}

/// Like [`decode`], but replaces invalid bytes. That suits a crontab, whose comments may be Latin-1.
pub fn decode_lossy(bytes: &[u8]) -> Cow<'_, str> {
    UTF_8.decode(bytes).0
}

/// Whether a terminal would interpret the character, or XML forbids it.
pub fn is_unprintable(c: char) -> bool {
    c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}')
}

/// Writes unprintable characters as `\u001b`, except line ends and tabs. JSON has the same escapes, so a JSON text keeps
/// its meaning.
pub fn printable(text: &str) -> String {
    let mut shown = String::with_capacity(text.len());
    for c in text.replace("\r\n", "\n").chars() {
        if is_unprintable(c) && !matches!(c, '\n' | '\t') {
            shown += &format!("\\u{:04x}", u32::from(c));
        } else {
            shown.push(c);
        }
    }
    shown
}

/// Truncates untrusted text to `max_chars`, and replaces each unprintable character with a space.
pub fn shortened(text: &str, max_chars: usize) -> String {
    let mut chars = text.chars().map(|c| if is_unprintable(c) { ' ' } else { c });
    let start: String = chars.by_ref().take(max_chars).collect();
    if chars.next().is_some() { start + "…" } else { start }
}

/// Why an exported JSON file cannot be imported again. The text continues a sentence after "because".
#[derive(Debug, thiserror::Error)]
pub enum JsonError {
    #[error("it cannot be read as text: {0}")]
    Encoding(EncodingError),
    #[error("it is empty or cut off")]
    CutOff,
    #[error("it is not valid JSON in line {0}")]
    Syntax(usize),
    #[error("it is not a JSON object, which begins with `{{`")]
    NoObject,
    #[error("it has far more values than a file of its size that Aegis writes")]
    TooDense,
    #[error("it has other fields ({0})")]
    Fields(#[from] serde_json::Error),
}

/// Parses a file with one JSON object, in any encoding that [`decode`] accepts. The fields are blamed only if the file
/// is such an object.
pub fn from_json<T: DeserializeOwned>(bytes: &[u8]) -> Result<T, JsonError> {
    let text = decode(bytes).map_err(JsonError::Encoding)?;
    if text.trim_start().starts_with(|c| c != '{') {
        return Err(JsonError::NoObject);
    }
    if is_too_dense(&text) {
        return Err(JsonError::TooDense);
    }

    serde_json::from_str(&text).map_err(|error| match serde_json::from_str::<IgnoredAny>(&text) {
        Ok(_) => JsonError::Fields(error),
        Err(error) if error.is_eof() => JsonError::CutOff,
        Err(error) => JsonError::Syntax(error.line()),
    })
}

/// A parsed value takes dozens of bytes and an object hundreds, however short their text is. Our densest files have 18
/// bytes for each value, and 94 for each object.
fn is_too_dense(json: &str) -> bool {
    const MIN_BYTES_PER_VALUE: usize = 10;
    const MIN_BYTES_PER_OBJECT: usize = 50;
    /// A smaller file may be as dense as it likes.
    const FREE_BYTES: usize = 2 << 20;

    let allowed_bytes = json.len() + FREE_BYTES;
    let count = |character| json.matches(character).count();
    (count(',') + count('[')) * MIN_BYTES_PER_VALUE > allowed_bytes || count('{') * MIN_BYTES_PER_OBJECT > allowed_bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn utf8_and_utf16_are_decoded() {
        let text = "name = \"x\"\r\ntitle = \"Zwei für Ö 🔒\"";
        let encode = |order: fn(u16) -> [u8; 2]| text.encode_utf16().flat_map(order).collect::<Vec<u8>>();
        let (little, big) = (encode(u16::to_le_bytes), encode(u16::to_be_bytes));
        let marked = [
            [&b"\xef\xbb\xbf"[..], text.as_bytes()].concat(),
            [&b"\xff\xfe"[..], &little].concat(),
            [&b"\xfe\xff"[..], &big].concat(),
        ];
        for bytes in marked.iter().chain([&text.as_bytes().to_vec()]) {
            assert_eq!(decode(bytes).unwrap(), text);
        }
        assert_eq!(decode(b"").unwrap(), "");
    }

    #[test]
    fn only_a_json_object_is_blamed_for_its_fields() {
        let read = |bytes: &[u8]| from_json::<std::collections::BTreeMap<String, u8>>(bytes);
        let problem = |text: &str| read(text.as_bytes()).unwrap_err().to_string();
        for text in ["2026", "2026 notes", "true", "\"name\"\n", "\"name\",\"cron\"\n", "[1]", "[setup]", "<html>"] {
            assert_eq!(problem(text), "it is not a JSON object, which begins with `{`", "{text}");
        }
        assert_eq!(problem("{\"a\": \"b\",\nnotes"), "it is not valid JSON in line 2");
        assert_eq!([problem(" \n"), problem("{\"a\": \"b\", ")], ["it is empty or cut off"; 2]);
        assert!(problem("{\"a\": \"b\"}").starts_with("it has other fields"));
        assert!(read(b"\x89PNG\r\n\x1a\n\0").unwrap_err().to_string().contains("choose a text file"));
        assert!(read(b"\xef\xbb\xbf{}").is_ok() && read(b"\xff\xfe{\0}\0").is_ok());
    }

    #[test]
    fn other_encodings_are_refused_with_the_line() {
        let line = |bytes| decode(bytes).unwrap_err().line;
        assert_eq!([line(b"a\nb\nf\xfcr"), line(b"\x89PNG\r\n\x1a\n\0"), line(b"\xff\xfea\0\n\0b")], [3, 1, 2]);
        assert_eq!(decode_lossy(b"# f\xfcr\n@daily x"), "# f\u{fffd}r\n@daily x");
    }

    #[test]
    fn printable_text_keeps_its_layout_and_json_its_meaning() {
        assert_eq!(printable("é\t夜\r\n\u{1b}[m\r\u{ffff}"), "é\t夜\n\\u001b[m\\u000d\\uffff");
        let all: String = ('\0'..='\u{10000}').collect();
        let json = printable(&serde_json::to_string(&all).unwrap());
        assert!(!json.contains(is_unprintable) && serde_json::from_str::<String>(&json).unwrap() == all);
    }
}
