//! Decodes Postgres' wire protocol. A request ends with a query or `Sync`, and its reply with `ReadyForQuery`.

use std::collections::HashMap;

use super::{Cursor, Protocol, Request, Unreadable, one_line};
use crate::wire::postgres;

/// The most statements that the decoder remembers. This bounds memory if a client never closes its statements or never
/// sends `Sync`.
const MAX_STATEMENTS: usize = 1000;

#[derive(Default)]
pub(super) struct Postgres {
    has_started: bool,
    /// Whether the client has asked for encryption, which Postgres answers with a single byte.
    asked_for_encryption: bool,
    prepared: HashMap<String, Request>,
    /// The statements of the current request.
    statements: Vec<Request>,
    /// The first row, the error or the command tag of the current reply.
    result: Option<String>,
}

impl Protocol for Postgres {
    fn request(&mut self, input: &mut Cursor) -> Result<Option<Request>, Unreadable> {
        if !self.has_started {
            self.has_started = postgres::startup(input)?.is_some();
            self.asked_for_encryption = !self.has_started;
            return Ok(self.has_started.then(|| Request { text: "(connect)".to_owned(), may_write: false }));
        }
        let (kind, mut body) = postgres::message(input, usize::MAX)?;
        match kind {
            _ if self.prepared.len() + self.statements.len() > MAX_STATEMENTS => return Err(Unreadable::Invalid),
            b'Q' => self.statements.push(statement(&body.string()?)),
            b'P' => _ = self.prepared.insert(body.string()?, statement(&body.string()?)),
            b'B' => {
                let (_portal, name) = (body.string()?, body.string()?);
                let formats = usize::try_from(body.int(2)?).unwrap_or_default();
                body.bytes(2 * formats)?;
                let mut bound = self.prepared.get(&name).cloned().unwrap_or_default();
                let params = values(&mut body)?;
                if !params.is_empty() {
                    bound.text = format!("{} -- {params}", bound.text);
                }
                self.statements.push(bound);
            }
            _ => {}
        }
        Ok(matches!(kind, b'Q' | b'S').then(|| {
            let statements = std::mem::take(&mut self.statements);
            let texts: Vec<&str> = statements.iter().map(|statement| statement.text.as_str()).collect();
            let text = if texts.is_empty() { "(prepare)".to_owned() } else { texts.join("; ") };
            Request { text, may_write: statements.iter().any(|statement| statement.may_write) }
        }))
    }

    fn reply(&mut self, input: &mut Cursor) -> Result<Option<String>, Unreadable> {
        if self.asked_for_encryption {
            input.bytes(1)?;
            self.asked_for_encryption = false;
            return Ok(None);
        }
        let (kind, mut body) = postgres::message(input, usize::MAX)?;
        match kind {
            b'D' if self.result.is_none() => self.result = Some(values(&mut body)?).filter(|row| !row.is_empty()),
            b'C' if self.result.is_none() => self.result = Some(body.string()?),
            b'E' => self.result = Some(format!("error: {}", postgres::server_error(body).message.trim_end())),
            b'Z' => return Ok(Some(self.result.take().unwrap_or_else(|| "ready".to_owned()))),
            _ => {}
        }
        Ok(None)
    }
}

/// Reads parameters or columns. Their types are unknown, so short binary values are shown as integers.
fn values(body: &mut Cursor) -> Result<String, Unreadable> {
    let mut values = Vec::new();
    for value in postgres::values(body)? {
        let bytes = value.unwrap_or(b"null");
        values.push(match str::from_utf8(bytes) {
            Ok(text) if !text.contains(char::is_control) => one_line(text),
            _ if bytes.len() <= 8 => Cursor(bytes).int(bytes.len())?.to_string(),
            _ => format!("({} bytes)", bytes.len()),
        });
    }
    Ok(values.join(", "))
}

/// Classifies SQL by its whole text, and only then shortens it for the log.
fn statement(sql: &str) -> Request {
    let code = without_comments(sql).to_ascii_lowercase();
    Request { text: one_line(sql), may_write: code.split(';').any(may_write) }
}

/// Replaces each comment and each string with a space.
fn without_comments(mut sql: &str) -> String {
    const PAIRS: [(&str, &str); 3] = [("--", "\n"), ("/*", "*/"), ("'", "'")];
    let mut code = String::new();
    while let Some(first) = sql.chars().next() {
        match PAIRS.iter().find_map(|(open, close)| Some((sql.strip_prefix(open)?, close))) {
            Some((inside, close)) => {
                code.push(' ');
                sql = inside.split_once(close).map_or("", |(_, after)| after);
            }
            None => {
                code.push(first);
                sql = &sql[first.len_utf8()..];
            }
        }
    }
    code
}

/// Guesses whether a statement in lower case can take, extend or release a lock.
fn may_write(sql: &str) -> bool {
    const WRITING: [&str; 5] = ["for", "insert", "update", "delete", "merge"];
    let mut words = sql.split(|c: char| !c.is_alphanumeric() && c != '_').filter(|word| !word.is_empty());
    match words.next() {
        None | Some("begin" | "start" | "set" | "show" | "create" | "listen" | "deallocate") => false,
        Some("select" | "with") => {
            words.any(|word| WRITING.contains(&word))
                || ["advisory", "lock(", "acquire", "release("].iter().any(|part| sql.contains(part))
        }
        Some(_) => true,
    }
}

#[cfg(test)]
mod tests {
    use super::statement;

    #[test]
    fn comments_and_length_do_not_change_what_may_write() {
        let long = format!("select {} from locks\nFOR UPDATE", "a, ".repeat(400));
        for sql in [&long, "-- take it\nupdate locks set a = 1", "/* x */ with a as (update l set b = 1) select 1"] {
            assert!(statement(sql).may_write, "{sql}");
        }
        for sql in ["/* look */ select 1", "with a as (select 1) select * from a", "select 'for update' -- for update"]
        {
            assert!(!statement(sql).may_write, "{sql}");
        }
    }
}
