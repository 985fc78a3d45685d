//! Splits a line into tokens.

use super::SourcePosition;
use crate::homework::result::Mistake;

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct FormulaToken {
    pub position: SourcePosition,
    pub kind: TokenKind,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum TokenKind {
    Number(i64),
    /// A decimal fraction with its text, numerator and denominator: `1.01` is 101 / 100.
    Fraction(String, i64, i64),
    Name(String),
    /// An operator, a bracket or a comma.
    Symbol(&'static str),
}

impl TokenKind {
    pub fn text(&self) -> String {
        match self {
            TokenKind::Number(n) => n.to_string(),
            TokenKind::Fraction(text, ..) => text.clone(),
            TokenKind::Name(name) => name.clone(),
            TokenKind::Symbol(sign) => (*sign).to_owned(),
        }
    }

    /// Reads an integer or a decimal fraction. Digits may be separated by `_`.
    fn number(text: &str) -> Option<TokenKind> {
        let digits = text.replace('_', "");
        let Some((whole, decimals)) = digits.split_once('.') else { return digits.parse().ok().map(TokenKind::Number) };
        if decimals.is_empty() {
            return None;
        }
        let denominator = 10_i64.checked_pow(u32::try_from(decimals.len()).ok()?)?;
        Some(TokenKind::Fraction(text.to_owned(), format!("{whole}{decimals}").parse().ok()?, denominator))
    }
}

/// Longer symbols come first, so that `<=` is read as one symbol.
const SYMBOLS: [&str; 16] = ["<=", ">=", "==", "!=", "<", ">", "=", "+", "-", "*", "/", "(", ")", ",", "≤", "≥"];

/// The maximum number of tokens in a line. It also limits the depth of the syntax tree.
pub(super) const MAX_TOKENS: usize = 1000;

pub(super) fn tokens(line: &str, number: u32) -> Result<Vec<FormulaToken>, Mistake> {
    let mut tokens = Vec::new();
    let mut rest = line;
    let mut column = 1;
    while let Some(first) = rest.chars().next() {
        if first == '#' {
            break;
        }
        let position = SourcePosition { line: number, column };
        if tokens.len() == MAX_TOKENS {
            return Err(position
                .mistake(format!("the line is too long: it has more than {MAX_TOKENS} names, numbers and operators")));
        }
        let length = if first.is_whitespace() {
            first.len_utf8()
        } else if first.is_ascii_digit() {
            let length = prefix_length(rest, |c| c.is_ascii_alphanumeric() || c == '_' || c == '.');
            let kind = TokenKind::number(&rest[..length]);
            let invalid = || position.mistake(format!("`{}` is not a number of at most 18 digits", &rest[..length]));
            tokens.push(FormulaToken { position, kind: kind.ok_or_else(invalid)? });
            length
        } else if first.is_ascii_alphabetic() || first == '_' {
            let length = prefix_length(rest, |c| c.is_ascii_alphanumeric() || c == '_');
            tokens.push(FormulaToken { position, kind: TokenKind::Name(rest[..length].to_owned()) });
            length
        } else {
            let sign = SYMBOLS.iter().find(|sign| rest.starts_with(**sign));
            let sign = sign
                .ok_or_else(|| position.mistake(format!("the character `{first}` is not allowed in an expression")))?;
            let symbol = match *sign {
                "≤" => "<=",
                "≥" => ">=",
                sign => sign,
            };
            tokens.push(FormulaToken { position, kind: TokenKind::Symbol(symbol) });
            sign.len()
        };
        column += u32::try_from(rest[..length].chars().count()).unwrap_or(u32::MAX);
        rest = &rest[length..];
    }
    Ok(tokens)
}

/// The length in bytes of the longest prefix that satisfies `matches`. The predicate must accept only ASCII.
fn prefix_length(text: &str, matches: impl Fn(char) -> bool) -> usize {
    text.find(|c| !matches(c)).unwrap_or(text.len())
}
