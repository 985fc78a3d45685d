//! Suggests corrections for common TOML mistakes, such as syntax from other formats.

use std::ops::Range;

/// Suggests a fix for the TOML syntax error at byte `at`, if the mistake is a known one.
pub(super) fn correction(text: &str, at: usize) -> Option<String> {
    let (before, after) = text.split_at(text.floor_char_boundary(at));
    if after.starts_with(':') {
        return Some("`=` between a key and its value".to_owned());
    }
    let is_bare = |c: char| c.is_ascii_alphanumeric() || "_-/.".contains(c);
    let word = after.split(|c| !is_bare(c)).next().unwrap_or_default();
    let line = before.rsplit('\n').next().unwrap_or_default();
    let is_value = line.contains('=') && line.trim_end().ends_with(['=', '[', ',']);
    (is_value && word.starts_with(|c: char| c.is_ascii_alphabetic())).then(|| format!("text in quotes: `\"{word}\"`"))
}

/// Finds `[step]` and `[expect.event]` headers, which need double brackets. If such a header is repeated, the TOML
/// parser only reports an unhelpful "duplicate key".
pub(super) fn single_brackets(text: &str) -> impl Iterator<Item = (Range<usize>, String)> {
    let mut at = 0;
    text.split_inclusive('\n').filter_map(move |line| {
        let start = at + (line.len() - line.trim_start().len());
        at += line.len();
        let header = line.split('#').next().unwrap_or_default().trim();
        let name = header.strip_prefix('[')?.strip_suffix(']')?.trim();
        let is_list = ["step", "expect.event"].iter().any(|list| list.eq_ignore_ascii_case(name));
        is_list.then(|| (start..start + header.len(), name.to_ascii_lowercase()))
    })
}
