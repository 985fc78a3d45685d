//! Explains TOML syntax errors to somebody who typed the file by hand. The TOML parser only says where an error is.
//! What went wrong is concluded from the tokens around that place, because the parser's messages describe its grammar.

use std::ops::Range;

use toml_parser::Source;
use toml_parser::lexer::TokenKind as Kind;

use super::problems::Problems;

/// How many characters of the file a message quotes.
const MAX_QUOTED_CHARS: usize = 60;

/// Adds a problem for each of the parser's `errors`, except for those that follow from an earlier one.
pub(super) fn explain(text: &str, mut errors: Vec<Range<usize>>, problems: &mut Problems) {
    if errors.is_empty() {
        return;
    }
    errors.sort_by_key(|span| span.start);
    let file = TokenizedFile::of(text);
    let mut next_line_start = 0;
    for span in errors {
        // Report only the first error of each line. Later ones are usually caused by it.
        if span.start < next_line_start {
            continue;
        }
        let at = text.floor_char_boundary(span.start);
        next_line_start = file.line_at(at).end + 1;
        let state = file.state_at(at);
        let mistake = file.diagnose(&state, at);
        let span =
            if let SyntaxMistake::UnclosedBracket(bracket) = mistake { bracket.start..bracket.start + 1 } else { span };
        let (what, allowed) = mistake.message_and_remedy();
        problems.add(&span, format!("not TOML: {what}"), allowed);
        // The parser takes the rest of the file for the content of a bracket that is never closed.
        if file.unclosed_bracket(&state).is_some() || !problems.has_room_at(&span) {
            break;
        }
    }
}

#[derive(Clone, Copy)]
enum SyntaxMistake<'t> {
    ControlCharacter(char),
    CarriageReturn,
    UnclosedQuote(&'static str),
    InvalidEscape,
    UnclosedBracket(TomlToken<'t>),
    ForeignComment,
    Json,
    Colon,
    DuplicateKey(&'t str),
    Header,
    MissingKeyValue,
    MissingValue,
    SecondEquals,
    MissingComma,
    TrailingSeparator(char),
    TextAfterValue,
    Number(&'t str),
    Unquoted(&'t str),
}

impl SyntaxMistake<'_> {
    /// What is wrong, and what to write instead.
    fn message_and_remedy(self) -> (String, String) {
        let plain = |what: &str, allowed: &str| (what.to_owned(), allowed.to_owned());
        let excerpt = |text: &str| text.chars().filter(|c| !c.is_control()).take(MAX_QUOTED_CHARS).collect::<String>();
        let in_quotes = |text: &str| match text.chars().count() > MAX_QUOTED_CHARS {
            true => "text in quotes".to_owned(),
            false => format!("text in quotes: `{}`", crate::toml_text::quoted(text.trim_matches(['"', '\'']))),
        };
        match self {
            SyntaxMistake::ControlCharacter(c) => (
                format!("there is an invisible control character here (U+{:04X})", u32::from(c)),
                "the same line without it".to_owned(),
            ),
            SyntaxMistake::CarriageReturn => {
                plain("this line ends with a carriage return alone", "a file that is saved with LF or CRLF line ends")
            }
            SyntaxMistake::UnclosedQuote(quote) => {
                ("this text has no closing quote".to_owned(), format!("`{quote}` at its end"))
            }
            SyntaxMistake::InvalidEscape => plain(
                "in double quotes, a backslash starts an escape such as `\\n`, and this one is not valid",
                "`\\\\` for each backslash, or single quotes, as in `'C:\\jobs'`",
            ),
            SyntaxMistake::UnclosedBracket(bracket) => {
                let closing = if bracket.kind == Kind::LeftCurlyBracket { '}' } else { ']' };
                (format!("this `{}` is never closed", bracket.text), format!("a `{closing}` for it"))
            }
            SyntaxMistake::ForeignComment => plain("this is a comment of another language", "`#` before a comment"),
            SyntaxMistake::Json => {
                plain("a line cannot begin with `{`, as it does in JSON", "one `key = value` per line")
            }
            SyntaxMistake::Colon => plain("a key cannot be followed by `:`", "`=` between a key and its value"),
            SyntaxMistake::DuplicateKey(key) => (
                format!("`{}` is already defined", excerpt(key)),
                "each key once in its table, and each `[table]` once in the file".to_owned(),
            ),
            SyntaxMistake::Header => {
                plain("this is not a valid table header", "`[name]` or `[[name]]`, alone on its line")
            }
            SyntaxMistake::MissingKeyValue => plain(
                "a key and its value are expected here",
                "`key = value`, with a key of letters, digits, `-` and `_`",
            ),
            SyntaxMistake::MissingValue => {
                plain("a value is missing here", "a value after each `=`, and between two commas")
            }
            SyntaxMistake::SecondEquals => plain("there is a second `=` here", "one `=` between a key and its value"),
            SyntaxMistake::MissingComma => {
                plain("a comma is missing between two entries", "`[1, 2]`, `{ a = 1, b = 2 }`")
            }
            SyntaxMistake::TrailingSeparator(c) => {
                (format!("a line cannot end with `{c}`"), "the same line without it".to_owned())
            }
            SyntaxMistake::TextAfterValue => plain(
                "the line goes on after its value",
                "one `key = value` per line, `#` before a comment, single quotes around text that contains `\"`",
            ),
            SyntaxMistake::Number(text) => (
                format!("`{}` is not a valid number or date", excerpt(text)),
                format!("a number without unit, separators or leading zeros, such as `3000`; or {}", in_quotes(text)),
            ),
            SyntaxMistake::Unquoted(text) => (format!("`{}` needs quotes", excerpt(text)), in_quotes(text)),
        }
    }
}

#[derive(Clone, Copy)]
struct TomlToken<'t> {
    kind: Kind,
    start: usize,
    text: &'t str,
}

impl TomlToken<'_> {
    fn end(&self) -> usize {
        self.start + self.text.len()
    }

    /// The quotes that a string must end with. `None` for other tokens.
    fn quote(&self) -> Option<&'static str> {
        match self.kind {
            Kind::BasicString => Some("\""),
            Kind::LiteralString => Some("'"),
            Kind::MlBasicString => Some("\"\"\""),
            Kind::MlLiteralString => Some("'''"),
            _ => None,
        }
    }

    fn is_opening_bracket(&self) -> bool {
        matches!(self.kind, Kind::LeftSquareBracket | Kind::LeftCurlyBracket)
    }

    fn is_closing_bracket(&self) -> bool {
        matches!(self.kind, Kind::RightSquareBracket | Kind::RightCurlyBracket)
    }

    fn ends_line(&self) -> bool {
        matches!(self.kind, Kind::Newline | Kind::Comment | Kind::Eof)
    }
}

/// The part of a statement that is being read.
#[derive(Clone, Copy, PartialEq, Eq)]
enum StatementPart {
    Header,
    Key,
    Value,
}

/// The state of the syntax at one position. The numbers are indexes of tokens.
struct ParserState {
    /// The token at the position.
    token: usize,
    part: StatementPart,
    /// The first token of the part.
    part_start: usize,
    /// The open brackets, the innermost last.
    open_brackets: Vec<usize>,
}

struct TokenizedFile<'t> {
    text: &'t str,
    /// All tokens but spaces. The last one is `Eof`.
    tokens: Vec<TomlToken<'t>>,
}

impl<'t> TokenizedFile<'t> {
    fn of(text: &'t str) -> TokenizedFile<'t> {
        let tokens = Source::new(text).lex().filter(|token| token.kind() != Kind::Whitespace).map(|token| {
            let span = token.span();
            TomlToken { kind: token.kind(), start: span.start(), text: &text[span.start()..span.end()] }
        });
        TokenizedFile { text, tokens: tokens.collect() }
    }

    fn line_at(&self, at: usize) -> Range<usize> {
        let start = self.text[..at].rfind('\n').map_or(0, |end| end + 1);
        start..self.text[at..].find('\n').map_or(self.text.len(), |length| at + length)
    }

    fn state_at(&self, at: usize) -> ParserState {
        let token = self.tokens.partition_point(|token| token.end() <= at).min(self.tokens.len() - 1);
        let mut state = ParserState { token, part: StatementPart::Key, part_start: 0, open_brackets: Vec::new() };
        for (index, token) in self.tokens[..token].iter().enumerate() {
            let innermost = state.open_brackets.last().map(|bracket| self.tokens[*bracket].kind);
            let begins = |part| (part, index + 1);
            (state.part, state.part_start) = match (token.kind, state.part, innermost) {
                (Kind::Newline, _, None) | (Kind::Comma, _, Some(Kind::LeftCurlyBracket)) => begins(StatementPart::Key),
                (Kind::Newline | Kind::Comment, part, Some(_)) if state.part_start == index => begins(part),
                (Kind::LeftSquareBracket, StatementPart::Key, None) if state.part_start == index => {
                    (StatementPart::Header, index)
                }
                (Kind::LeftCurlyBracket, StatementPart::Value, _) => begins(StatementPart::Key),
                (Kind::Equals, StatementPart::Key, _)
                | (Kind::LeftSquareBracket, StatementPart::Value, _)
                | (Kind::Comma, StatementPart::Value, Some(_)) => begins(StatementPart::Value),
                (_, part, _) => (part, state.part_start),
            };
            if token.is_opening_bracket() {
                state.open_brackets.push(index);
            } else if token.is_closing_bracket()
                && let Some(bracket) = state.open_brackets.pop()
                && state.part != StatementPart::Header
            {
                (state.part, state.part_start) = (StatementPart::Value, bracket);
            }
        }
        state
    }

    /// The innermost bracket around `state` that the rest of the file does not close.
    fn unclosed_bracket(&self, state: &ParserState) -> Option<TomlToken<'t>> {
        let mut open: Vec<TomlToken> = state.open_brackets.iter().map(|bracket| self.tokens[*bracket]).collect();
        let mut depth = 0_usize;
        for token in &self.tokens[state.token..] {
            let innermost = open.last()?;
            if token.is_opening_bracket() {
                depth += 1;
            } else if token.is_closing_bracket() && depth > 0 {
                depth -= 1;
            } else if token.is_closing_bracket() {
                if (innermost.kind == Kind::LeftCurlyBracket) != (token.kind == Kind::RightCurlyBracket) {
                    break;
                }
                open.pop();
            }
        }
        open.pop()
    }

    fn diagnose(&self, state: &ParserState, at: usize) -> SyntaxMistake<'t> {
        if let Some(mistake) = self.mistake_in_characters(at).or_else(|| self.mistake_in_string(state, at)) {
            return mistake;
        }
        let line = self.text[self.line_at(at)].trim_start();
        if ["//", "/*", ";", "--"].iter().any(|start| line.starts_with(start)) {
            return SyntaxMistake::ForeignComment;
        }
        if let Some(bracket) = self.unclosed_bracket(state) {
            return SyntaxMistake::UnclosedBracket(bracket);
        }
        match state.part {
            StatementPart::Value => self.mistake_in_value(state),
            _ if self.is_valid_key(state) => SyntaxMistake::DuplicateKey(self.tokens[state.token].text),
            StatementPart::Header => SyntaxMistake::Header,
            StatementPart::Key if state.open_brackets.is_empty() && line.starts_with('{') => SyntaxMistake::Json,
            StatementPart::Key if self.rest_of_part(state).iter().take(2).any(|token| token.text.contains(':')) => {
                SyntaxMistake::Colon
            }
            StatementPart::Key => SyntaxMistake::MissingKeyValue,
        }
    }

    fn mistake_in_characters(&self, at: usize) -> Option<SyntaxMistake<'t>> {
        let (before, after) = self.text.split_at(at);
        if before.ends_with('\r') && !after.starts_with('\n') {
            return Some(SyntaxMistake::CarriageReturn);
        }
        let is_forbidden = |c: &char| c.is_ascii_control() && !matches!(c, '\t' | '\r' | '\n');
        self.text[self.line_at(at)].chars().find(is_forbidden).map(SyntaxMistake::ControlCharacter)
    }

    fn mistake_in_string(&self, state: &ParserState, at: usize) -> Option<SyntaxMistake<'t>> {
        // A string without a closing quote ends with its line, and the error may be just behind it.
        let near = &self.tokens[state.token.saturating_sub(1)..=state.token];
        near.iter().filter(|token| (token.start + 1..=token.end()).contains(&at)).find_map(|token| {
            let quote = token.quote()?;
            match token.text[quote.len()..].strip_suffix(quote) {
                None => Some(SyntaxMistake::UnclosedQuote(quote)),
                Some(inside) => {
                    (quote.starts_with('"') && inside.contains('\\')).then_some(SyntaxMistake::InvalidEscape)
                }
            }
        })
    }

    /// Whether the error is at a well-formed key. The parser can then only object that the key is taken.
    fn is_valid_key(&self, state: &ParserState) -> bool {
        let token = self.tokens[state.token];
        let is_bare = token.kind == Kind::Atom && crate::toml_text::key(token.text) == token.text;
        let follows_dot_or_bracket = self.tokens[state.part_start.min(state.token)..state.token]
            .last()
            .is_none_or(|before| matches!(before.kind, Kind::Dot | Kind::LeftSquareBracket));
        let end = if state.part == StatementPart::Header { Kind::RightSquareBracket } else { Kind::Equals };
        let is_ended = self.tokens.get(state.token + 1).is_some_and(|next| next.kind == Kind::Dot || next.kind == end);
        (is_bare || token.quote().is_some()) && follows_dot_or_bracket && is_ended
    }

    /// The tokens from the start of the part to the end of its line. Within brackets, they end with their entry.
    fn rest_of_part(&self, state: &ParserState) -> &[TomlToken<'t>] {
        let ends_entry = |token: &TomlToken| {
            !state.open_brackets.is_empty() && (token.kind == Kind::Comma || token.is_closing_bracket())
        };
        let rest = &self.tokens[state.part_start..];
        &rest[..rest.iter().position(|token| token.ends_line() || ends_entry(token)).unwrap_or(rest.len())]
    }

    fn mistake_in_value(&self, state: &ParserState) -> SyntaxMistake<'t> {
        let tokens = self.rest_of_part(state);
        let (Some(first), Some(last)) = (tokens.first(), tokens.last()) else { return SyntaxMistake::MissingValue };
        let value = &self.text[first.start..last.end()];
        let is_nested = !state.open_brackets.is_empty();
        let is_complete = first.quote().is_some() || first.is_opening_bracket();
        match value.chars().last() {
            _ if first.kind == Kind::Equals => SyntaxMistake::SecondEquals,
            _ if tokens[1..].iter().any(|token| token.text.starts_with("//")) => SyntaxMistake::ForeignComment,
            Some(end @ (',' | ';')) if !is_nested => SyntaxMistake::TrailingSeparator(end),
            _ if is_nested && (is_complete || value.contains('=') || state.token > state.part_start + tokens.len()) => {
                SyntaxMistake::MissingComma
            }
            _ if is_complete => SyntaxMistake::TextAfterValue,
            _ if value.trim_start_matches(['+', '-']).starts_with(|c: char| c.is_ascii_digit()) => {
                SyntaxMistake::Number(value)
            }
            _ => SyntaxMistake::Unquoted(value),
        }
    }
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

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::FileProblem;
    use crate::read::node::Node;

    fn problems_of(text: &str) -> Vec<FileProblem> {
        let mut problems = Problems::default();
        Node::of_toml(text, &mut problems);
        problems.in_text(text)
    }

    #[test]
    fn each_mistake_gets_one_explanation() {
        let mut wrong = Vec::new();
        for (texts, line, words) in [
            (&["a = \"x", "a = { b = \"x }\n[c]\nd = 1", "a = 'x\" # c\nb = 1"][..], 1, "no closing quote"),
            (&["a = '''x\nb = 1"], 2, "`'''` at its end"),
            (&[r#"a = "C:\Users\x""#, r#"a = "C:\dir""#, r#"a = "C:\""#], 1, "single quotes"),
            (&["a = 1\na = 2", "[a]\n[a]", "a = 1\n[a]", "a = 1\na.b = 2", "a = {}\n[a.c]"], 2, "`a` is already"),
            (&["b = { a = 1, a = 2 }"], 1, "`a` is already"),
            (&["a = [1\nb = 2", "a = [1", "a = { b = [1 }", "[a", "[[a]\nb = 1"], 1, "`[` is never closed"),
            (&["a = { b = 1\n[[step]]\nc = { d = 1 }"], 1, "`{` is never closed"),
            (&["[a]]", "[]", "[a] b = 1", "[a b]"], 1, "table header"),
            (&["a =", "a = # b", "a = [1,,2]", "a = { b = }"], 1, "a value is missing"),
            (&["a", "a b = 1", "= 1", "ü = 1", "- a", "a = { b }"], 1, "`key = value`, with a key"),
            (&["a: 1", "a : 1", "\"a\": 1", "a = { b: 1 }"], 1, "followed by `:`"),
            (&["{\"a\": 1}"], 1, "JSON"),
            (&["a == 1"], 1, "second `=`"),
            (&["a = [\"A\" \"B\"]", "a = { b = 1 c = 2 }", "a = { b = \"x\" c = 2 }"], 1, "comma is missing"),
            (&["a = [\n  1\n  2\n]"], 3, "comma is missing"),
            (&["a = 1;", "a = true;", "a = \"x\","], 1, "cannot end with"),
            (&["// a", "; a", "a = 1 // b", "a = \"x\" // b"], 1, "`#` before a comment"),
            (&["a = \"x\" y", "a = \"say \"hi\" now\"", "a = { b = 1 }}"], 1, "goes on after its value"),
            (&["a = 5s", "a = 3 000", "a = 3,000", "a = 007", "a = 1.", "a = 2026-13-01"], 1, "not a valid number"),
            (&["a = Two words # c", "a = Two words\"", "a = { b = Two words }"], 1, "`\"Two words\"`"),
            (&["a = */5 * * * *", "a = [*/5 * * * *]"], 1, "`\"*/5 * * * *\"`"),
            (&["a = 1\rb = 2"], 1, "carriage return"),
            (&["a = \"\u{1}\"", "a = 1 # \u{1}"], 1, "U+0001"),
        ] {
            for text in texts.iter().flat_map(|text| [(*text).to_owned(), text.replace('\n', "\r\n")]) {
                let found = problems_of(&text);
                if !matches!(&found[..], [one] if one.line == line && one.to_string().contains(words)) {
                    wrong.push(format!("{text:?}: {}", FileProblem::render_all(&found, "")));
                }
            }
        }
        assert!(wrong.is_empty(), "{}", wrong.join("\n"));
    }

    #[test]
    fn independent_mistakes_are_all_reported() {
        let lines: Vec<usize> = problems_of("a = 5s\nb = 1\nc = \"x\nd = two\n").iter().map(|one| one.line).collect();
        assert_eq!(lines, [1, 3, 4]);
    }

    proptest! {
        #![proptest_config(ProptestConfig { rng_seed: proptest::test_runner::RngSeed::Fixed(7), cases: 3000, ..ProptestConfig::default() })]

        #[test]
        fn every_syntax_error_is_reported_with_a_remedy(text in r#"[a1ü =.,:;#"'“\\\[\]{}\n\r]{0,14}"#) {
            let problems = problems_of(&text);
            let is_valid = toml::de::DeTable::parse(&crate::read::typos::normalize(&text)).is_ok();
            prop_assert_eq!(problems.is_empty(), is_valid);
            prop_assert!(problems.iter().all(|problem| !problem.allowed.is_empty()));
        }
    }
}
