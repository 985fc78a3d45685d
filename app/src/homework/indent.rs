//! What Tab, Shift+Tab and Enter do in the editor. Positions count UTF-16 units, as in the browser.

use std::ops::Range;

const INDENT: &str = "  ";
const NEWLINE: u16 = b'\n' as u16;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum Key {
    Tab,
    ShiftTab,
    Enter,
}

pub(super) struct Edit {
    pub replaced: Range<usize>,
    pub inserted: String,
    /// The selection after the edit.
    pub selection: Range<usize>,
}

/// Computes the edit for a key press. Returns `None` if the key changes nothing.
pub(super) fn edit(text: &str, selection: Range<usize>, key: Key) -> Option<Edit> {
    let units: Vec<u16> = text.encode_utf16().collect();
    let selected = units.get(selection.clone())?;
    let start = units[..selection.start].iter().rposition(|unit| *unit == NEWLINE).map_or(0, |at| at + 1);
    if key == Key::Enter {
        let line = String::from_utf16_lossy(&units[start..selection.start]);
        let indentation: String = line.chars().take_while(|c| matches!(c, ' ' | '\t')).collect();
        return Some(insert(selection, format!("\n{indentation}")));
    }
    if key == Key::Tab && selected.is_empty() {
        return Some(insert(selection, INDENT.to_owned()));
    }
    // A selection that ends at the start of a line does not include that line.
    let last = selection.end - usize::from(selected.last() == Some(&NEWLINE));
    let end = units[last..].iter().position(|unit| *unit == NEWLINE).map_or(units.len(), |at| last + at);
    let lines = String::from_utf16_lossy(&units[start..end]);
    let shifted = lines.split('\n').map(|line| match key {
        Key::Tab if !line.is_empty() => format!("{INDENT}{line}"),
        _ => line.strip_prefix(INDENT).or_else(|| line.strip_prefix([' ', '\t'])).unwrap_or(line).to_owned(),
    });
    let inserted = shifted.collect::<Vec<_>>().join("\n");
    let new_end = start + inserted.encode_utf16().count();
    let caret = (selection.start + new_end).saturating_sub(end).max(start);
    let selection = if selected.is_empty() { caret..caret } else { start..new_end };
    (inserted != lines).then_some(Edit { replaced: start..end, inserted, selection })
}

fn insert(replaced: Range<usize>, whitespace: String) -> Edit {
    let caret = replaced.start + whitespace.len();
    Edit { replaced, inserted: whitespace, selection: caret..caret }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates a key press in the text `marked`, in which brackets mark the selection.
    fn press(marked: &str, key: Key) -> Option<String> {
        let position = |mark| marked.encode_utf16().position(|unit| unit == u16::from(mark)).unwrap();
        let text = marked.replace(['[', ']'], "");
        let edit = edit(&text, position(b'[')..position(b']') - 1, key)?;
        let mut units: Vec<u16> = text.encode_utf16().collect();
        units.splice(edit.replaced, edit.inserted.encode_utf16());
        units.insert(edit.selection.end, b']'.into());
        units.insert(edit.selection.start, b'['.into());
        String::from_utf16(&units).ok()
    }

    #[test]
    fn keys_change_only_the_indentation() {
        for (before, key, after) in [
            ("a[]b", Key::Tab, Some("a  []b")),
            ("🔒\na[🔒\n\nb\n]c", Key::Tab, Some("🔒\n[  a🔒\n\n  b]\nc")),
            ("   [a\n b\nc]", Key::ShiftTab, Some("[ a\nb\nc]")),
            ("a\n []  b", Key::ShiftTab, Some("a\n[] b")),
            ("[]\n  a", Key::ShiftTab, None),
            ("a\n  b[c]d", Key::Enter, Some("a\n  b\n  []d")),
        ] {
            assert_eq!(press(before, key).as_deref(), after, "{before:?}");
        }
    }
}
