//! Fixes common typing and pasting mistakes before TOML is parsed: curly quotes, Unicode spaces, `True` and `[Setup]`.
//! Only unambiguous mistakes are fixed. The byte length stays the same, so that error positions match the original
//! file.

/// Quotes that editors and web pages use instead of `"`.
const CURLY_DOUBLE_QUOTES: [char; 8] = ['“', '”', '„', '‟', '«', '»', '″', '＂'];
/// Quotes that editors and web pages use instead of `'`.
const CURLY_SINGLE_QUOTES: [char; 6] = ['‘', '’', '‚', '‛', '′', '＇'];

/// Corrects quotes, spaces and booleans, but never inside strings and comments.
pub(super) fn normalize(text: &str) -> String {
    let mut normalizer = Normalizer {
        output: String::with_capacity(text.len()),
        rest: text,
        is_in_header: false,
        bytes_after_line: text.len(),
    };
    // Whether the line has only had spaces and `[` so far.
    let mut is_line_start = true;
    while let Some(next) = normalizer.rest.chars().next() {
        match next {
            '#' => normalizer.copy(first_line(normalizer.rest).len()),
            // Remove the code fence around an example that was copied from a page or a chat.
            '`' if normalizer.rest.starts_with("```") => {
                first_line(normalizer.rest).chars().for_each(|c| normalizer.replace_with_spaces(c))
            }
            '"' | '\'' => normalizer.copy_straight_string(next),
            _ if CURLY_DOUBLE_QUOTES.contains(&next) => normalizer.copy_curly_string('"', &CURLY_DOUBLE_QUOTES),
            _ if CURLY_SINGLE_QUOTES.contains(&next) => normalizer.copy_curly_string('\'', &CURLY_SINGLE_QUOTES),
            _ if next.is_ascii_alphanumeric() || next == '_' || next == '-' => normalizer.copy_word(),
            _ if is_hidden(next) => normalizer.replace_with_spaces(next),
            '[' => {
                normalizer.is_in_header = is_line_start;
                normalizer.copy(1);
            }
            _ => normalizer.copy(next.len_utf8()),
        }
        is_line_start = next == '\n' || (is_line_start && (matches!(next, ' ' | '\t' | '[') || is_hidden(next)));
    }
    normalizer.output
}

/// Whether `c` is invisible, or is Unicode whitespace that TOML rejects.
pub fn is_hidden(c: char) -> bool {
    let without_width = matches!(c, '\u{feff}' | '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{ad}');
    without_width || (!c.is_ascii() && c.is_whitespace())
}

/// The text up to the end of the line.
fn first_line(text: &str) -> &str {
    text.split(['\n', '\r']).next().unwrap_or_default()
}

struct Normalizer<'t> {
    output: String,
    rest: &'t str,
    /// Whether the next word starts a table header. Such a word is lower-cased, so that `[[Step]]` and `[[step]]` form
    /// one list.
    is_in_header: bool,
    /// The length of the text behind the line that [`Self::rest_of_line`] saw last.
    bytes_after_line: usize,
}

impl<'t> Normalizer<'t> {
    /// The text up to the end of the line. The end is searched only once, because a line may hold many strings.
    fn rest_of_line(&mut self) -> &'t str {
        if self.rest.len() <= self.bytes_after_line {
            self.bytes_after_line = self.rest.len() - first_line(self.rest).len();
        }
        &self.rest[..self.rest.len() - self.bytes_after_line]
    }

    fn copy(&mut self, bytes: usize) {
        let (done, rest) = self.rest.split_at(bytes);
        self.output.push_str(done);
        self.rest = rest;
    }

    /// Replaces a character by as many spaces as it has bytes.
    fn replace_with_spaces(&mut self, c: char) {
        self.output.extend(std::iter::repeat_n(' ', c.len_utf8()));
        self.rest = &self.rest[c.len_utf8()..];
    }

    /// Copies an unquoted key, number or boolean. Booleans and table headers are converted to lower case.
    fn copy_word(&mut self) {
        let is_word_char = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
        let length = self.rest.find(|c| !is_word_char(c)).unwrap_or(self.rest.len());
        let word = &self.rest[..length];
        let is_boolean = ["true", "false"].iter().any(|value| value.eq_ignore_ascii_case(word));
        if std::mem::take(&mut self.is_in_header) || is_boolean {
            self.output.push_str(&word.to_ascii_lowercase());
            self.rest = &self.rest[length..];
        } else {
            self.copy(length);
        }
    }

    /// Copies a string that opens with a straight quote. If the closing quote is curly, replaces it with a straight
    /// one.
    fn copy_straight_string(&mut self, quote: char) {
        let triple_quote: String = std::iter::repeat_n(quote, 3).collect();
        if self.rest.starts_with(&triple_quote) {
            let end =
                find_closing_quote(&self.rest[3..], &triple_quote, quote == '"').map_or(self.rest.len(), |at| at + 6);
            return self.copy(end);
        }
        let inside = &self.rest_of_line()[1..];
        if let Some(at) = find_closing_quote(inside, quote.encode_utf8(&mut [0; 4]), quote == '"') {
            return self.copy(at + 2);
        }
        let curly: &[char] = if quote == '"' { &CURLY_DOUBLE_QUOTES } else { &CURLY_SINGLE_QUOTES };
        let length = inside.len();
        match inside.rfind(curly) {
            Some(at) => {
                self.copy(1 + at);
                self.straighten_closing_quote(quote);
            }
            None => self.copy(1 + length),
        }
    }

    /// Copies a string that opens with a curly quote, and straightens its quotes. The closing quote may be curly or
    /// straight.
    fn copy_curly_string(&mut self, quote: char, curly_quotes: &[char]) {
        let opening = self.rest.chars().next().map_or(0, char::len_utf8);
        let inside = &self.rest_of_line()[opening..];
        let Some(at) = inside.find(curly_quotes).or_else(|| inside.find(quote)) else {
            return self.copy(opening);
        };
        // A straight quote has fewer bytes than a curly one. Pad with spaces outside the string to preserve byte
        // offsets.
        self.output.extend(std::iter::repeat_n(' ', opening - 1));
        self.output.push(quote);
        self.rest = &self.rest[opening..];
        self.copy(at);
        self.straighten_closing_quote(quote);
    }

    fn straighten_closing_quote(&mut self, quote: char) {
        let width = self.rest.chars().next().map_or(1, char::len_utf8);
        self.output.push(quote);
        self.output.extend(std::iter::repeat_n(' ', width - 1));
        self.rest = &self.rest[width..];
    }
}

/// The position of the closing quote. With `has_escapes`, a quote after a backslash belongs to the string.
fn find_closing_quote(text: &str, quote: &str, has_escapes: bool) -> Option<usize> {
    let mut at = 0;
    while at < text.len() {
        let rest = &text[at..];
        if rest.starts_with(quote) {
            return Some(at);
        }
        let mut chars = rest.chars();
        let mut step = chars.next().map_or(1, char::len_utf8);
        if has_escapes && rest.starts_with('\\') {
            step += chars.next().map_or(0, char::len_utf8);
        }
        at += step;
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Runs `normalize`, asserts that the length is unchanged, and collapses repeated spaces.
    fn normalized(text: &str) -> String {
        let normalized = normalize(text);
        assert_eq!(normalized.len(), text.len(), "{text}");
        normalized.split(' ').filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
    }

    #[test]
    fn curly_quotes_are_corrected() {
        for (typed, meant) in [
            ("strategy = “pg-lease”", r#"strategy = "pg-lease""#),
            ("strategy = „pg-lease“ # so", r#"strategy = "pg-lease" # so"#),
            ("strategy = ‘pg-lease’", "strategy = 'pg-lease'"),
            ("replicas = [“A”, “B”]", r#"replicas = [ "A" , "B" ]"#),
            ("strategy = “pg-lease\"", r#"strategy = "pg-lease""#),
            ("strategy = \"pg-lease”", r#"strategy = "pg-lease""#),
            ("title = “It’s A’s turn”", r#"title = "It’s A’s turn""#),
        ] {
            assert_eq!(normalized(typed), meant);
        }
    }

    #[test]
    fn hidden_characters_and_capitals_are_corrected() {
        assert_eq!(normalized("\u{feff}lease_ms\u{a0}=\u{a0}3000\u{200b}"), "lease_ms = 3000");
        assert_eq!(normalized("```toml\nlease_ms = 3000\n```"), "\nlease_ms = 3000\n");
        assert_eq!(normalized("renew = True\ngated = FALSE"), "renew = true\ngated = false");
        assert_eq!(normalized("[Setup.replica.B]\n[[STEP]]\nX = [ [A] ]"), "[setup.replica.B]\n[[step]]\nX = [ [A] ]");
    }

    #[test]
    fn strings_and_comments_are_not_changed() {
        for text in [
            "title = \"He says “no”\u{a0}\\\" True\" # “why” True",
            "title = 'a \\' # it’s",
            "answer = '''\nselect “x”, 'y'\u{a0}True\n'''\nlease_ms = 1",
            "answer = \"\"\"\n\\\"\"\" “x” True\"\"\"",
            "title = \"never closed",
            "True-ish = 1",
        ] {
            assert_eq!(normalize(text), text);
        }
    }
}
