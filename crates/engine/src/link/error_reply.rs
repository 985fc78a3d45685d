//! Makes Redis or Postgres answer one request with an error. The link swaps the command for one that the store must
//! reject, so the store itself aborts the transaction and keeps a pipeline's replies in order. Its complaint quotes a
//! marker, by which the link finds it among the replies and rewords it. This module does no I/O.

use domain::action::StoreError;
use domain::ids::Endpoint;

use crate::wire::postgres::{self, encode};
use crate::wire::redis::{self, RespItem};
use crate::wire::{Cursor, ParseError, text};

/// A failed `EXEC` or `COMMIT` also ends its transaction, so the link rolls back. The client must not see the replies
/// from this marker up to the next one.
const ROLLBACK_MARKER: &str = "aegis_error_reply_rollback";
const CANCEL_MARKER: &str = "aegis_error_reply_cancel";
const CANCELLED_ERROR_FIELDS: &[u8] = b"SERROR\0VERROR\0C57014\0Mcanceling statement due to user request\0\0";

/// A command that a real store may answer with an error.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum FallibleCommand {
    RedisRead,
    RedisWrite,
    RedisExec {
        writes: bool,
    },
    /// A message of Postgres' simple protocol.
    Query(SqlKind),
    /// A message of the extended protocol. `Parse` and `Bind` succeed, so a prepared statement exists afterwards.
    Execute(SqlKind),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum SqlKind {
    /// Reads or writes rows. `prelude` has the statements in front of it, such as `BEGIN;`, which do run.
    Rows {
        prelude: String,
    },
    /// Names no table, so it cannot conflict with another transaction. It is cancelled instead.
    Tableless {
        prelude: String,
    },
    Commit,
}

impl FallibleCommand {
    pub(super) fn can_fail_with(&self, error: StoreError) -> bool {
        match self {
            FallibleCommand::RedisRead | FallibleCommand::RedisExec { writes: false } => error == StoreError::Busy,
            FallibleCommand::RedisWrite | FallibleCommand::RedisExec { writes: true } => {
                matches!(error, StoreError::Busy | StoreError::ReadOnly)
            }
            FallibleCommand::Query(_) | FallibleCommand::Execute(_) => error == StoreError::Serialization,
        }
    }

    /// What the store gets instead. The marker stands where a command, a column or a portal belongs.
    pub(super) fn substitute(&self, error: StoreError) -> Vec<u8> {
        let marker = marker(error);
        let query = |sql: &str| encode(b'Q', format!("{sql}\0").as_bytes());
        let execute = |portal: &str| encode(b'E', format!("{portal}\0\0\0\0\0").as_bytes());
        let sync = || encode(b'S', &[]);
        let rollback = || [execute(ROLLBACK_MARKER), sync(), query("rollback"), execute(&marker)].concat();
        match self {
            FallibleCommand::RedisRead | FallibleCommand::RedisWrite => format!("{marker}\r\n").into_bytes(),
            FallibleCommand::RedisExec { .. } => format!("{ROLLBACK_MARKER}\r\nDISCARD\r\n{marker}\r\n").into_bytes(),
            FallibleCommand::Query(SqlKind::Rows { prelude }) => query(&format!("{prelude}\nselect {marker}")),
            FallibleCommand::Query(SqlKind::Tableless { prelude }) => {
                query(&format!("{prelude}\nselect {CANCEL_MARKER}"))
            }
            FallibleCommand::Execute(SqlKind::Tableless { .. }) => execute(CANCEL_MARKER),
            FallibleCommand::Query(SqlKind::Commit) => [rollback(), sync()].concat(),
            FallibleCommand::Execute(SqlKind::Rows { .. }) => execute(&marker),
            FallibleCommand::Execute(SqlKind::Commit) => rollback(),
        }
    }
}

fn marker(error: StoreError) -> String {
    format!("aegis_error_reply_{}", error.name())
}

/// Rewords a store's complaints about markers. It must start between two messages.
pub(super) struct ReplyEditor {
    store: Endpoint,
    incomplete: Vec<u8>,
    is_rolling_back: bool,
}

enum ReplyKind {
    Error(String),
    /// A notification or a changed setting, which the client needs even from the middle of a rollback.
    Unasked,
    Other,
}

impl ReplyEditor {
    pub(super) fn new(store: Endpoint) -> ReplyEditor {
        ReplyEditor { store, incomplete: Vec::new(), is_rolling_back: false }
    }

    /// Takes the store's next bytes, and returns those for the client.
    pub(super) fn edit(&mut self, bytes: &[u8]) -> Vec<u8> {
        let mut unread = std::mem::take(&mut self.incomplete);
        unread.extend(bytes);
        let mut edited = Vec::new();
        let mut start = 0;
        while start < unread.len() {
            let mut input = Cursor(&unread[start..]);
            let (message, end) = match self.read(&mut input) {
                Ok(message) => (message, unread.len() - input.0.len()),
                Err(ParseError::Invalid) => (ReplyKind::Other, unread.len()),
                Err(ParseError::Incomplete) => break,
            };
            let contains_marker = |marker: &str| matches!(&message, ReplyKind::Error(text) if text.contains(marker));
            self.is_rolling_back |= contains_marker(ROLLBACK_MARKER);
            if let Some(error) = StoreError::ALL.into_iter().find(|error| contains_marker(&marker(*error))) {
                edited.extend(self.error_message(error));
                self.is_rolling_back = false;
            } else if contains_marker(CANCEL_MARKER) {
                edited.extend(encode(b'E', CANCELLED_ERROR_FIELDS));
            } else if !self.is_rolling_back || matches!(message, ReplyKind::Unasked) {
                edited.extend(&unread[start..end]);
            }
            start = end;
        }
        unread.drain(..start);
        self.incomplete = unread;
        edited
    }

    fn read(&self, input: &mut Cursor) -> Result<ReplyKind, ParseError> {
        Ok(match self.store {
            Endpoint::Postgres => match postgres::message(input, usize::MAX)? {
                (b'E', body) => ReplyKind::Error(postgres::server_error(body).message),
                (b'A' | b'S', _) => ReplyKind::Unasked,
                _ => ReplyKind::Other,
            },
            _ => match redis::item(input)? {
                RespItem::Error(line) => ReplyKind::Error(text(line)),
                _ => ReplyKind::Other,
            },
        })
    }

    /// The error as the store itself sends it.
    fn error_message(&self, error: StoreError) -> Vec<u8> {
        let (redis_prefix, postgres_cause) = match self.is_rolling_back {
            true => ("EXECABORT Transaction discarded because of: ", "read/write dependencies among transactions"),
            false => ("", "concurrent update"),
        };
        let redis_error = |text: &str| format!("-{redis_prefix}{text}\r\n").into_bytes();
        match error {
            StoreError::Busy => {
                redis_error("BUSY Redis is busy running a script. You can only call SCRIPT KILL or SHUTDOWN NOSAVE.")
            }
            StoreError::ReadOnly => redis_error("READONLY You can't write against a read only replica."),
            StoreError::Serialization => {
                let fields = format!("SERROR\0VERROR\0C40001\0Mcould not serialize access due to {postgres_cause}\0\0");
                encode(b'E', fields.as_bytes())
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn assert_edits(store: Endpoint, replies: &[u8], wanted: &[u8]) {
        for size in 1..=replies.len() {
            let mut editor = ReplyEditor::new(store);
            let edited: Vec<u8> = replies.chunks(size).flat_map(|chunk| editor.edit(chunk)).collect();
            assert_eq!(text(&edited), text(wanted), "in chunks of {size}");
        }
    }

    #[test]
    fn values_and_other_errors_stay_as_they_are() {
        let complaint = format!("-ERR unknown command '{}'\r\n", marker(StoreError::ReadOnly));
        let others = format!("*1\r\n${}\r\n{complaint}\r\n-NOSCRIPT\r\n", complaint.len());
        let replies = format!("{others}{complaint}:1\r\n");
        let wanted = format!("{others}-READONLY You can't write against a read only replica.\r\n:1\r\n");
        assert_edits(Endpoint::Redis(1), replies.as_bytes(), wanted.as_bytes());
    }

    #[test]
    fn a_notification_survives_the_hidden_rollback() {
        let complaint = |marker: &str| encode(b'E', format!("Mportal \"{marker}\" does not exist\0\0").as_bytes());
        let notification = encode(b'A', b"0001freed\0\0");
        let hidden = [complaint(ROLLBACK_MARKER), encode(b'Z', b"E"), encode(b'C', b"ROLLBACK\0")].concat();
        assert_edits(Endpoint::Postgres, &[hidden, notification.clone(), encode(b'Z', b"I")].concat(), &notification);
    }
}
