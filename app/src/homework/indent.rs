//! What Tab, Shift+Tab, Enter and Ctrl+/ do in the editor. Positions count UTF-16 units, as in the browser.

use std::ops::Range;

const INDENT: &str = "  ";
const NEWLINE: u16 = b'\n' as u16;

#[derive(Clone, Copy, PartialEq)]
pub(super) enum EditorKey {
    Tab,
    ShiftTab,
    Enter,
    CtrlSlash,
}

/// What begins a comment in the language with this file extension.
pub(super) fn comment_marker(extension: &str) -> &'static str {
    if matches!(extension, "lua" | "sql") { "--" } else { "#" }
}

pub(super) struct TextEdit {
    pub replaced: Range<usize>,
    pub inserted: String,
    /// The selection after the edit.
    pub selection: Range<usize>,
}

/// Computes the edit for a key press. `comment_start` begins a comment. Returns `None` if the key changes nothing.
pub(super) fn edit(text: &str, selection: Range<usize>, key: EditorKey, comment_start: &str) -> Option<TextEdit> {
    let units: Vec<u16> = text.encode_utf16().collect();
    let selected = units.get(selection.clone())?;
    let line_start = units[..selection.start].iter().rposition(|unit| *unit == NEWLINE).map_or(0, |at| at + 1);
    if key == EditorKey::Enter {
        let line = String::from_utf16_lossy(&units[line_start..selection.start]);
        let extra_indent = if opens_block(&line, comment_start) { INDENT } else { "" };
        let above = String::from_utf16_lossy(&units[..line_start]);
        if let Some(line) = line.strip_prefix(INDENT).filter(|_| closes_too_deep(&line, &above, comment_start)) {
            return Some(replace_and_move_caret(
                line_start..selection.end,
                format!("{line}\n{}{extra_indent}", indentation(line)),
            ));
        }
        return Some(replace_and_move_caret(selection, format!("\n{}{extra_indent}", indentation(&line))));
    }
    if key == EditorKey::Tab && selected.is_empty() {
        return Some(replace_and_move_caret(selection, INDENT.to_owned()));
    }
    // A selection that ends at the start of a line does not include that line.
    let last_selected = selection.end - usize::from(selected.last() == Some(&NEWLINE));
    let line_end =
        units[last_selected..].iter().position(|unit| *unit == NEWLINE).map_or(units.len(), |at| last_selected + at);
    let lines = String::from_utf16_lossy(&units[line_start..line_end]);
    let inserted = if key == EditorKey::CtrlSlash {
        toggle_comment(&lines, comment_start)
    } else {
        indent_or_outdent(&lines, key)
    };
    let new_end = line_start + inserted.encode_utf16().count();
    let caret = (selection.start + new_end).saturating_sub(line_end).max(line_start);
    let selection = if selected.is_empty() { caret..caret } else { line_start..new_end };
    (inserted != lines).then_some(TextEdit { replaced: line_start..line_end, inserted, selection })
}

fn indentation(line: &str) -> &str {
    &line[..line.len() - line.trim_start_matches([' ', '\t']).len()]
}

fn opens_block(line: &str, comment_start: &str) -> bool {
    let code = line.split(comment_start).next().unwrap_or_default().trim_end();
    let last_word = code.rsplit(|c: char| !c.is_alphanumeric() && c != '_').next().unwrap_or_default();
    // In SQL, `do` belongs to `on conflict`, and an indented next line suits that too.
    code.ends_with(['(', '{']) || ["then", "else", "do"].iter().any(|word| last_word.eq_ignore_ascii_case(word))
}

/// Whether the line ends a block, but is still indented like the block's content in the text `above` it.
fn closes_too_deep(line: &str, above: &str, comment_start: &str) -> bool {
    let Some(previous) = above.lines().rfind(|line| !line.trim().is_empty()) else { return false };
    let depth = indentation(previous).len() + if opens_block(previous, comment_start) { INDENT.len() } else { 0 };
    let first_word = line.split_whitespace().next().unwrap_or_default();
    // In SQL, the `else` of a `case` keeps the depth of its `when`, and has its value on the same line.
    let closes = first_word.starts_with(')') || matches!(first_word, "end" | "elseif") || line.trim() == "else";
    closes && indentation(line).len() >= depth
}

fn indent_or_outdent(lines: &str, key: EditorKey) -> String {
    let shifted = lines.split('\n').map(|line| match key {
        EditorKey::Tab if !line.is_empty() => format!("{INDENT}{line}"),
        _ => line.strip_prefix(INDENT).or_else(|| line.strip_prefix([' ', '\t'])).unwrap_or(line).to_owned(),
    });
    shifted.collect::<Vec<_>>().join("\n")
}

/// Turns the lines into comments, or back into code if all of them are comments. Blank lines among others stay.
fn toggle_comment(lines: &str, comment_start: &str) -> String {
    let non_blank_lines = || lines.split('\n').filter(|line| !line.trim().is_empty());
    let Some(depth) = non_blank_lines().map(|line| indentation(line).len()).min() else {
        return format!("{lines}{comment_start} ");
    };
    let are_all_comments = non_blank_lines().all(|line| line[indentation(line).len()..].starts_with(comment_start));
    let toggled = lines.split('\n').map(|line| {
        if line.trim().is_empty() {
            return line.to_owned();
        }
        if !are_all_comments {
            return format!("{}{comment_start} {}", &line[..depth], &line[depth..]);
        }
        let code = &line[indentation(line).len() + comment_start.len()..];
        format!("{}{}", indentation(line), code.strip_prefix(' ').unwrap_or(code))
    });
    toggled.collect::<Vec<_>>().join("\n")
}

fn replace_and_move_caret(replaced: Range<usize>, inserted: String) -> TextEdit {
    let caret = replaced.start + inserted.encode_utf16().count();
    TextEdit { replaced, inserted, selection: caret..caret }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Simulates a key press in the text `marked`, in which brackets mark the selection.
    fn press(marked: &str, key: EditorKey) -> Option<String> {
        let position = |mark| marked.encode_utf16().position(|unit| unit == u16::from(mark)).unwrap();
        let text = marked.replace(['[', ']'], "");
        let edit = edit(&text, position(b'[')..position(b']') - 1, key, "--")?;
        let mut units: Vec<u16> = text.encode_utf16().collect();
        units.splice(edit.replaced, edit.inserted.encode_utf16());
        units.insert(edit.selection.end, b']'.into());
        units.insert(edit.selection.start, b'['.into());
        String::from_utf16(&units).ok()
    }

    #[test]
    fn keys_change_only_the_indentation() {
        for (before, key, after) in [
            ("a[]b", EditorKey::Tab, Some("a  []b")),
            ("🔒\na[🔒\n\nb\n]c", EditorKey::Tab, Some("🔒\n[  a🔒\n\n  b]\nc")),
            ("   [a\n b\nc]", EditorKey::ShiftTab, Some("[ a\nb\nc]")),
            ("a\n []  b", EditorKey::ShiftTab, Some("a\n[] b")),
            ("[]\n  a", EditorKey::ShiftTab, None),
            ("a\n  b[c]d", EditorKey::Enter, Some("a\n  b\n  []d")),
        ] {
            assert_eq!(press(before, key).as_deref(), after, "{before:?}");
        }
    }

    #[test]
    fn enter_indents_after_a_line_that_opens_a_block() {
        for line in ["if a then", "if f(a)THEN ", "with b as (", "else -- no", "for n = 1, 2 do"] {
            assert_eq!(press(&format!(" {line}[]"), EditorKey::Enter), Some(format!(" {line}\n   []")));
        }
        for line in ["if a then return 0 end", "-- and then", "a = strengthen", "to_do", "f()", "x = 'then'"] {
            assert_eq!(press(&format!(" {line}[]"), EditorKey::Enter), Some(format!(" {line}\n []")));
        }
    }

    #[test]
    fn enter_moves_the_end_of_a_block_back_only_once() {
        for (before, after) in [
            ("if a then\n  b\n  end -- 🔒[]", "if a then\n  b\nend -- 🔒\n[]"),
            ("if a then\n  b\n  else[]", "if a then\n  b\nelse\n  []"),
            ("  f(\n    )[]", "  f(\n  )\n  []"),
            ("  if a then\n    b\n  end[]", "  if a then\n    b\n  end\n  []"),
            ("  a\n  ending = 1[]", "  a\n  ending = 1\n  []"),
        ] {
            assert_eq!(press(before, EditorKey::Enter).as_deref(), Some(after), "{before:?}");
        }
    }

    #[test]
    fn ctrl_slash_toggles_a_comment() {
        for (before, after) in [
            ("a\n  b[]🔒\nc", "a\n  -- b[]🔒\nc"),
            ("[  a\n\n -- b\n]c", "[ --  a\n\n -- -- b]\nc"),
            ("[--a\n  -- b]", "[a\n  b]"),
            ("a\n []", "a\n -- []"),
        ] {
            assert_eq!(press(before, EditorKey::CtrlSlash).as_deref(), Some(after), "{before:?}");
        }
    }

    #[cfg(feature = "ssr")]
    #[test]
    fn commenting_twice_restores_any_code() {
        for seed in 0..500 {
            let mut random = course::homework::test_case::Random::from_seed(seed);
            let parts = [" ", "\t", "\n", "--", "-", "ü", "🔒", "\u{a0}", "a"];
            let rest: String = (0..seed % 12).map(|_| random.choose(&parts)).collect();
            let code = format!(" a{rest}");
            assert_eq!(toggle_comment(&toggle_comment(&code, "--"), "--"), code);
        }
    }
}
