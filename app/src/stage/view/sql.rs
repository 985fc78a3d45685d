//! Syntax highlighting of commands: keywords, quoted text, numbers. A small scanner, not a parser.

/// The kind of a token.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum TokenKind {
    /// A keyword of SQL, or a Redis or HTTP verb.
    Keyword,
    /// Quoted text.
    Text,
    /// A numeric literal, or a parameter placeholder such as `$1`.
    Number,
    Plain,
}

impl TokenKind {
    /// The CSS class for this kind of token.
    pub fn class(self) -> &'static str {
        match self {
            TokenKind::Keyword => "kw",
            TokenKind::Text => "str",
            TokenKind::Number => "nu",
            TokenKind::Plain => "",
        }
    }
}

const KEYWORDS: &str = " with select insert into update delete from where set values returning on conflict do nothing \
    and or not is null as for share skip locked begin commit rollback limit order by case when then else end \
    interval now clock_timestamp excluded post get put px nx xx eval evalsha del pexpire pttl blmove rpush lpush ";

fn is_keyword(word: &str) -> bool {
    let lower = word.to_ascii_lowercase();
    KEYWORDS.contains(&format!(" {lower} "))
}

/// Split a command into tokens. White space is collapsed, so that the command fits on one line.
pub fn tokens(text: &str) -> Vec<(TokenKind, String)> {
    let mut out: Vec<(TokenKind, String)> = Vec::new();
    let mut push = |kind: TokenKind, text: String| match out.last_mut() {
        Some((last, so_far)) if *last == kind => so_far.push_str(&text),
        _ => out.push((kind, text)),
    };
    let mut rest = text.trim();
    while let Some(c) = rest.chars().next() {
        let taken = match c {
            '\'' | '"' => rest[1..].find(c).map_or(rest.len(), |end| end + 2),
            c if c.is_ascii_alphanumeric() || c == '_' || c == '$' => {
                rest.find(|c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == '$')).unwrap_or(rest.len())
            }
            c if c.is_whitespace() => rest.find(|c: char| !c.is_whitespace()).unwrap_or(rest.len()),
            c => c.len_utf8(),
        };
        let (word, after) = rest.split_at(taken);
        let kind = match c {
            '\'' | '"' => TokenKind::Text,
            c if c.is_ascii_digit() || c == '$' => TokenKind::Number,
            _ if is_keyword(word) => TokenKind::Keyword,
            _ => TokenKind::Plain,
        };
        push(kind, if c.is_whitespace() { " ".to_owned() } else { word.to_owned() });
        rest = after;
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn tokens_have_their_kind_and_keep_the_whole_text() {
        let text = "update locks\n   set epoch = epoch + 1 where name = $1 and token = 'it''s'";
        let tokens = tokens(text);
        assert_eq!(tokens[0], (TokenKind::Keyword, "update".to_owned()));
        assert!(tokens.contains(&(TokenKind::Number, "$1".to_owned())));
        assert!(tokens.iter().any(|(kind, text)| *kind == TokenKind::Text && text.contains("it")));
        let whole: String = tokens.into_iter().map(|(_, text)| text).collect();
        assert_eq!(whole, "update locks set epoch = epoch + 1 where name = $1 and token = 'it''s'");
    }

    #[test]
    fn unclosed_quote_ends_at_the_end_of_the_text() {
        assert_eq!(tokens("a 'b").last(), Some(&(TokenKind::Text, "'b".to_owned())));
    }
}
