//! Names the characters that editors and web pages insert into code, and that SQL and Lua reject.

use scenario::read::is_hidden;

use super::Mistake;

impl Mistake {
    /// Adds a hint if the failing line contains a curly quote, an unusual space or an invisible character. Searches the
    /// whole submission if the line is unknown.
    pub fn explain_typography(mut self, answer: &str) -> Mistake {
        let mut lines = (1..).zip(answer.lines()).filter(|(number, _)| self.line.is_none_or(|line| line == *number));
        if let Some((number, hint)) = lines.find_map(|(number, line)| Some((number, first_hint(line)?))) {
            self.message = format!("{}. Line {number} has {hint}", self.message);
        }
        self
    }
}

/// Whether [`Mistake::explain_typography`] names this character.
pub(super) fn is_typographic(character: char) -> bool {
    hint_for_character(character, 0).is_some()
}

/// Passes over a comment, and over an apostrophe within a word, which are both harmless.
fn first_hint(line: &str) -> Option<String> {
    let code: Vec<char> = line.split("--").next()?.chars().collect();
    let is_letter = |index: usize| code.get(index).is_some_and(|character| character.is_alphabetic());
    for (index, character) in code.iter().enumerate() {
        let is_apostrophe = *character == '’' && index > 0 && is_letter(index - 1) && is_letter(index + 1);
        if !is_apostrophe && let Some(hint) = hint_for_character(*character, index + 1) {
            return Some(hint);
        }
    }
    None
}

fn hint_for_character(character: char, column: usize) -> Option<String> {
    match character {
        '‘' | '’' => Some(format!("the curly quote {character}; type ' instead")),
        '“' | '”' => Some(format!("the curly quote {character}; type \" instead")),
        '\u{a0}' | '\u{202f}' => Some(format!("a no-break space in column {column}; type a plain space instead")),
        _ if is_hidden(character) => Some(format!(
            "the invisible character U+{:04X} in column {column}; delete the line and type it again",
            u32::from(character)
        )),
        _ => None,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn explained(line: Option<u32>, text: &str) -> String {
        Mistake { message: "syntax error".to_owned(), line, ..Mistake::default() }.explain_typography(text).message
    }

    #[test]
    fn curly_quotes_and_unusual_spaces_in_the_line_of_an_error_are_named() {
        let curly = "-- it’s mine\nreturn redis.call(“GET”)";
        for line in [Some(2), None] {
            assert_eq!(explained(line, curly), "syntax error. Line 2 has the curly quote “; type \" instead");
        }
        assert_eq!(explained(Some(3), curly), "syntax error");
        assert!(explained(None, "select 'a’").contains("Line 1 has the curly quote ’; type ' instead"));
        assert!(explained(None, "select\u{a0}1").contains("Line 1 has a no-break space in column 7"));
        assert!(
            explained(None, "--\n\u{feff}select").contains("Line 2 has the invisible character U+FEFF in column 1")
        );
    }

    #[test]
    fn harmless_characters_are_not_blamed() {
        for line in ["selct 'Zürich'", "selct 'it’s free'", "selct 1 -- the “lock”\u{a0}"] {
            assert_eq!(explained(Some(1), line), "syntax error", "{line}");
        }
    }
}
