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
    prepared: HashMap<String, String>,
    /// The statements of the current request.
    statements: Vec<String>,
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
            b'Q' => self.statements.push(one_line(&body.string()?)),
            b'P' => _ = self.prepared.insert(body.string()?, one_line(&body.string()?)),
            b'B' => {
                let (_portal, name) = (body.string()?, body.string()?);
                let formats = usize::try_from(body.int(2)?).unwrap_or_default();
                body.bytes(2 * formats)?;
                let sql = self.prepared.get(&name).cloned().unwrap_or_default();
                let params = values(&mut body)?;
                self.statements.push(if params.is_empty() { sql } else { format!("{sql} -- {params}") });
            }
            _ => {}
        }
        Ok(matches!(kind, b'Q' | b'S').then(|| {
            let statements = std::mem::take(&mut self.statements);
            let text = if statements.is_empty() { "(prepare)".to_owned() } else { statements.join("; ") };
            Request { text, may_write: statements.iter().flat_map(|sql| sql.split(';')).any(may_write) }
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

/// Guesses from its text whether a statement can take, extend or release a lock.
fn may_write(sql: &str) -> bool {
    let sql = sql.to_ascii_lowercase();
    match sql.split_whitespace().next() {
        None | Some("--" | "begin" | "start" | "set" | "show" | "create" | "listen" | "deallocate") => false,
        Some("select") => ["advisory", " for ", "lock(", "acquire", "release("].iter().any(|word| sql.contains(word)),
        Some(_) => true,
    }
}
