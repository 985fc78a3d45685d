//! Brings a statement into one spelling. Case, spacing, quotes, casts and qualifiers go, and values are set aside.
//!
//! ```text
//! UPDATE "locks" SET until=now() WHERE locks.name=$1::text -- job
//! update locks set until = NOW where name = ?0
//! ```

use super::{LockKind, LockRequest, Operation};
use crate::ids::Endpoint;

/// The ways to ask for the current time. Each is replaced by `NOW`.
const CURRENT_TIME_FORMS: [&str; 5] =
    ["now ( )", "clock_timestamp ( )", "current_timestamp", "timezone ( UTC , NOW )", "NOW at time zone UTC"];

pub(super) struct NormalizedSql {
    /// The statement's words, separated by single spaces. `?N` stands for `values[N]`.
    pub shape: String,
    values: Vec<String>,
}

impl NormalizedSql {
    /// Reads a request with one statement. The log has its parameters in a comment behind it, and may have cut both short.
    pub fn read(store: Endpoint, text: &str) -> Option<NormalizedSql> {
        let text = text.replace("; -- ", " -- ");
        let is_begin_or_commit = |part: &str| ["begin", "commit"].iter().any(|word| part.eq_ignore_ascii_case(word));
        let statements =
            text.split("; ").map(|part| part.trim_end_matches([';', ' '])).filter(|part| !is_begin_or_commit(part));
        let (Endpoint::Postgres, &[statement]) = (store, &statements.collect::<Vec<_>>()[..]) else { return None };
        let (mut rest, mut values) = match statement.split_once(" -- ") {
            Some((code, parameters)) => (code, parameters.split(", ").map(str::to_owned).collect()),
            None => (statement, Vec::new()),
        };
        // A parameter that contains a comma would shift all later ones.
        let parameter_count = values.len();
        if parameter_count > 0 && !rest.contains(&format!("${parameter_count}")) {
            return None;
        }
        let mut words: Vec<String> = Vec::new();
        while let Some(token) = next_token(&mut rest) {
            let word = match token.chars().next()? {
                '$' => {
                    let number = token[1..].parse::<usize>().ok()?;
                    if !(1..=parameter_count).contains(&number) {
                        return None;
                    }
                    format!("?{}", number - 1)
                }
                _ if token.eq_ignore_ascii_case("'utc'") => "UTC".to_owned(),
                '\'' | '0'..='9' => {
                    values.push(token.trim_matches('\'').to_owned());
                    format!("?{}", values.len() - 1)
                }
                '…' | '?' | ';' => return None,
                _ => token.trim_matches('"').to_lowercase(),
            };
            // Drop qualifiers and casts: `locks.name` and `name::text` both become `name`.
            match words.pop_if(|last| last == "." || last == "::").as_deref() {
                Some(".") => *words.last_mut()? = word,
                Some(_) => {}
                None => words.push(word),
            }
        }
        let shape = CURRENT_TIME_FORMS.iter().fold(words.join(" "), |shape, clock| shape.replace(clock, "NOW"));
        rest.is_empty().then_some(NormalizedSql { shape, values })
    }

    /// The value for which a word of the shape stands.
    pub fn value(&self, word: &str) -> Option<&str> {
        self.values.get(word.strip_prefix('?')?.parse::<usize>().ok()?).map(String::as_str)
    }

    /// Reads a query that does nothing but call a function for advisory locks.
    pub fn advisory_lock_request(&self) -> Option<LockRequest> {
        let (function, rest) = self.shape.strip_prefix("select ")?.split_once(" ( ")?;
        let (kind, operation) = match function {
            "pg_advisory_lock" | "pg_try_advisory_lock" => (LockKind::Advisory, Operation::Take),
            "pg_advisory_xact_lock" | "pg_try_advisory_xact_lock" => (LockKind::Transaction, Operation::Take),
            "pg_advisory_unlock" => (LockKind::Advisory, Operation::Release),
            _ => return None,
        };
        let (arguments, alias) = rest.rsplit_once(" )")?;
        let part = |word| self.value(word).or(["hashtext", "(", ")", ",", "-"].contains(&word).then_some(word));
        let name = arguments.split(' ').map(part).collect::<Option<String>>()?;
        let is_alias = alias.trim_start_matches(" as ").split_whitespace().count() <= 1;
        is_alias.then_some(LockRequest { kind, name, operation, has_lease: false, lease_ms: None })
    }
}

/// Takes a word, a quoted text or an operator from the start of `rest`. A quote that is never closed stays there.
fn next_token<'a>(rest: &mut &'a str) -> Option<&'a str> {
    *rest = rest.trim_start();
    let first = rest.chars().next()?;
    let is_word = |c: char| c.is_alphanumeric() || c == '_' || c == '$';
    let is_operator = |c: char| "<>=!:|".contains(c);
    let length = match first {
        '\'' | '"' => rest[1..].find(first)? + 2,
        _ if is_word(first) => rest.find(|c| !is_word(c)).unwrap_or(rest.len()),
        _ if is_operator(first) => rest.find(|c| !is_operator(c)).unwrap_or(rest.len()),
        _ => first.len_utf8(),
    };
    let token;
    (token, *rest) = rest.split_at(length);
    Some(token)
}
