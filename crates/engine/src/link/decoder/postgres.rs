//! Decodes Postgres' wire protocol. A request ends with a query or `Sync`, and its reply with `ReadyForQuery`.

mod sql;
mod values;

use std::cell::RefCell;
use std::collections::{HashMap, VecDeque};
use std::rc::Rc;

use super::{BytesToSkip, Cursor, MAX_DECODED_BYTES, MAX_LOGGED_REQUEST_CHARS, ParseError, ParsedRequest, Protocol};
use crate::link::error_reply::{FallibleCommand, SqlKind};
use crate::wire::{postgres, text};

/// The most statements that the decoder remembers. This bounds memory if a client never closes its statements.
const MAX_STATEMENTS: usize = 2000;
/// Bounds memory if a client keeps sending while the server answers nothing.
const MAX_UNANSWERED: usize = 1 << 20;
/// What a cancel request has in the place of the protocol's version.
const CANCEL_REQUEST_CODE: [u8; 4] = 80_877_102_u32.to_be_bytes();

#[derive(Default)]
pub(super) struct PostgresDecoder {
    has_started: bool,
    /// Whether the client has asked for encryption, which Postgres answers with a single byte.
    asked_for_encryption: bool,
    has_hung_up: bool,
    prepared: HashMap<String, Rc<PreparedStatement>>,
    /// The latest portal, with its name.
    portal: (String, Rc<Portal>),
    /// The statements of the current request, joined.
    current_request: Option<ParsedRequest>,
    unanswered: VecDeque<UnansweredMessage>,
    /// The first row, the error or the command tag of the current reply.
    reply_text: Option<String>,
    /// The tag of a statement that only prepares others. It is shown if the reply has no other result.
    prelude_tag: Option<String>,
    /// Whether an error has aborted the open transaction, so that statements fail anyway.
    is_aborted: bool,
    fallible: Option<(FallibleCommand, usize)>,
    request_bytes_to_skip: BytesToSkip,
    reply_bytes_to_skip: BytesToSkip,
}

/// A prepared statement. The server may tell its types later.
#[derive(Default)]
struct PreparedStatement {
    request: ParsedRequest,
    fallible: Option<SqlKind>,
    parameter_types: RefCell<Vec<i64>>,
    column_types: RefCell<Vec<i64>>,
}

/// A statement that has got its parameters.
#[derive(Default)]
struct Portal {
    statement: Rc<PreparedStatement>,
    column_formats: Vec<i64>,
}

/// A message of the client that the server has yet to answer.
enum UnansweredMessage {
    Describe(Rc<PreparedStatement>),
    Execute(Rc<Portal>),
    Sync,
    /// A simple query, or the start of the session.
    Query,
}

impl Protocol for PostgresDecoder {
    fn request(&mut self, input: &mut Cursor) -> Result<Option<ParsedRequest>, ParseError> {
        if !self.has_started {
            return self.read_first_packet(input);
        }
        let available = input.0.len();
        let Some((kind, mut body)) = read_message_head(input, &mut self.request_bytes_to_skip)? else {
            return Ok(None);
        };
        if self.unanswered.len() > MAX_UNANSWERED {
            return Err(ParseError::Invalid);
        }
        self.fallible = self.as_fallible(kind, &body).filter(|_| !self.is_aborted).zip(Some(available - input.0.len()));
        // No more of this message will be read, so a missing part must not be waited for.
        self.track_client_message(kind, &mut body).map_err(|_| ParseError::Invalid)?;
        let prepare_only = || ParsedRequest { text: "(prepare)".to_owned(), may_write: false };
        Ok(matches!(kind, b'Q' | b'S').then(|| self.current_request.take().unwrap_or_else(prepare_only)))
    }

    fn reply(&mut self, input: &mut Cursor) -> Result<Option<String>, ParseError> {
        if self.asked_for_encryption {
            input.bytes(1)?;
            self.asked_for_encryption = false;
            return Ok(None);
        }
        let Some((kind, mut body)) = read_message_head(input, &mut self.reply_bytes_to_skip)? else { return Ok(None) };
        match (kind, self.unanswered.front()) {
            (b't', Some(UnansweredMessage::Describe(statement))) => {
                _ = statement.parameter_types.replace(read_int_list(&mut body, 4))
            }
            (b'T' | b'n', Some(UnansweredMessage::Describe(statement))) => {
                statement.column_types.replace(column_types(&mut body));
                self.unanswered.pop_front();
            }
            (b'D', unanswered) if self.reply_text.is_none() => {
                let portal = if let Some(UnansweredMessage::Execute(portal)) = unanswered {
                    portal.clone()
                } else {
                    Rc::default()
                };
                let row = values::read(&mut body, &portal.column_formats, &portal.statement.column_types.borrow());
                self.reply_text = Some(row).filter(|row| !row.is_empty());
            }
            (b'C' | b'I' | b's', unanswered) => {
                if matches!(unanswered, Some(UnansweredMessage::Execute(_))) {
                    self.unanswered.pop_front();
                }
                let tag = body.string().ok();
                match tag.as_deref() {
                    Some("BEGIN" | "START TRANSACTION" | "SET" | "SAVEPOINT") => self.prelude_tag = tag,
                    _ => self.reply_text = self.reply_text.take().or(tag),
                }
            }
            // Postgres ignores a `Sync` during COPY. The client sends another one behind the data.
            (b'G', Some(UnansweredMessage::Execute(_)))
                if matches!(self.unanswered.get(1), Some(UnansweredMessage::Sync)) =>
            {
                self.unanswered.remove(1);
                self.reply_text = None;
                return Ok(Some("ready for the rows".to_owned()));
            }
            (b'E', _) => {
                self.has_hung_up = is_fatal(body.0);
                let severity = if self.has_hung_up { "FATAL: " } else { "" };
                self.reply_text = Some(format!("error: {severity}{}", postgres::server_error(body).message.trim_end()));
                return Ok(self.reply_text.take_if(|_| self.has_hung_up));
            }
            (b'Z', _) => {
                self.is_aborted = body.0 == b"E";
                // After an error, the server has skipped the rest of the request.
                while let Some(UnansweredMessage::Describe(_) | UnansweredMessage::Execute(_)) =
                    self.unanswered.pop_front()
                {}
                return Ok(Some(
                    self.reply_text.take().or(self.prelude_tag.take()).unwrap_or_else(|| "ready".to_owned()),
                ));
            }
            _ => {}
        }
        Ok(None)
    }

    fn has_hung_up(&self) -> bool {
        self.has_hung_up
    }

    fn take_fallible(&mut self) -> Option<(FallibleCommand, usize)> {
        self.fallible.take()
    }

    fn is_skipping_reply(&self) -> bool {
        self.reply_bytes_to_skip.0 > 0
    }
}

impl PostgresDecoder {
    fn as_fallible(&self, kind: u8, body: &Cursor) -> Option<FallibleCommand> {
        let string = || Cursor(body.0).string().ok();
        match kind {
            b'Q' => sql::fallible(&string()?).map(FallibleCommand::Query),
            b'E' => self.portal(&string()?).statement.fallible.clone().map(FallibleCommand::Execute),
            _ => None,
        }
    }

    fn read_first_packet(&mut self, input: &mut Cursor) -> Result<Option<ParsedRequest>, ParseError> {
        let is_cancel = input.0.get(4..8) == Some(&CANCEL_REQUEST_CODE[..]);
        self.has_started = postgres::startup(input)?.is_some() || is_cancel;
        self.asked_for_encryption = !self.has_started;
        self.unanswered.extend(self.has_started.then_some(UnansweredMessage::Query));
        let text = if is_cancel { "(cancel the running statement)" } else { "(connect)" };
        Ok(self.has_started.then(|| ParsedRequest { text: text.to_owned(), may_write: false }))
    }

    fn track_client_message(&mut self, kind: u8, body: &mut Cursor) -> Result<(), ParseError> {
        match kind {
            b'Q' => {
                self.add_to_request(read_sql(body));
                self.unanswered.push_back(UnansweredMessage::Query);
            }
            b'P' => self.parse(body)?,
            b'B' => self.bind(body)?,
            b'D' => {
                let statement = match body.bytes(1)? {
                    b"S" => self.statement(&body.string()?),
                    _ => self.portal(&body.string()?).statement.clone(),
                };
                self.unanswered.push_back(UnansweredMessage::Describe(statement));
            }
            b'E' => self.unanswered.push_back(UnansweredMessage::Execute(self.portal(&body.string()?))),
            b'C' if body.bytes(1)? == b"S" => _ = self.prepared.remove(&body.string()?),
            b'c' | b'f'
                if matches!(self.unanswered.back(), Some(UnansweredMessage::Execute(_) | UnansweredMessage::Sync)) =>
            {
                self.add_to_request(ParsedRequest { text: "(the rows of COPY)".to_owned(), may_write: true });
            }
            b'S' => self.unanswered.push_back(UnansweredMessage::Sync),
            _ => {}
        }
        Ok(())
    }

    fn parse(&mut self, body: &mut Cursor) -> Result<(), ParseError> {
        let name = body.string()?;
        let fallible = Cursor(body.0).string().ok().and_then(|whole| sql::fallible(&whole));
        let request = read_sql(body);
        if self.prepared.len() >= MAX_STATEMENTS {
            self.prepared.clear();
        }
        let statement = PreparedStatement {
            request,
            fallible,
            parameter_types: read_int_list(body, 4).into(),
            ..PreparedStatement::default()
        };
        self.prepared.insert(name, Rc::new(statement));
        Ok(())
    }

    fn bind(&mut self, body: &mut Cursor) -> Result<(), ParseError> {
        let name = body.string()?;
        let statement = self.statement(&body.string()?);
        let formats = read_int_list(body, 2);
        let parameters = values::read(body, &formats, &statement.parameter_types.borrow());
        let mut bound = statement.request.clone();
        if !parameters.is_empty() {
            bound.text = format!("{} -- {parameters}", bound.text);
        }
        self.add_to_request(bound);
        self.portal = (name, Rc::new(Portal { statement, column_formats: read_int_list(body, 2) }));
        Ok(())
    }

    fn statement(&self, name: &str) -> Rc<PreparedStatement> {
        self.prepared.get(name).cloned().unwrap_or_else(|| {
            let request = ParsedRequest { text: format!("(the prepared statement {name})"), may_write: true };
            Rc::new(PreparedStatement { request, ..PreparedStatement::default() })
        })
    }

    fn portal(&self, name: &str) -> Rc<Portal> {
        if self.portal.0 == name { self.portal.1.clone() } else { Rc::default() }
    }

    /// Adds a statement to the current request. Of a large batch, only the text that the log shows is kept.
    fn add_to_request(&mut self, statement: ParsedRequest) {
        let Some(current) = &mut self.current_request else { return self.current_request = Some(statement) };
        current.may_write |= statement.may_write;
        if current.text.chars().count() <= MAX_LOGGED_REQUEST_CHARS {
            current.text.extend(["; ", statement.text.as_str()]);
        }
    }
}

/// Reads the tag of a message and the head of its body. Returns `None` while it skips the rest of the previous one.
fn read_message_head<'a>(
    input: &mut Cursor<'a>,
    to_skip: &mut BytesToSkip,
) -> Result<Option<(u8, Cursor<'a>)>, ParseError> {
    if to_skip.skip(input) {
        return Ok(None);
    }
    let kind = input.bytes(1)?[0];
    let length = usize::try_from(input.int(4)? - 4).ok().filter(|_| kind.is_ascii_alphanumeric());
    let length = length.ok_or(ParseError::Invalid)?;
    let body = input.bytes(length.min(MAX_DECODED_BYTES))?;
    *to_skip = BytesToSkip(length - body.len());
    Ok(Some((kind, Cursor(body))))
}

/// SQL that goes on beyond the head of its message may do anything.
fn read_sql(body: &mut Cursor) -> ParsedRequest {
    match body.string() {
        Ok(whole) => sql::statement(&whole),
        Err(_) => ParsedRequest { may_write: true, ..sql::statement(&text(std::mem::take(&mut body.0))) },
    }
}

/// Reads a count, and up to that many integers of `size` bytes.
fn read_int_list(body: &mut Cursor, size: usize) -> Vec<i64> {
    (0..read_count(body)).map_while(|_| body.int(size).ok()).collect()
}

fn read_count(body: &mut Cursor) -> u16 {
    body.int(2).map_or(0, |signed| signed as u16)
}

/// Reads a `RowDescription`. Each column has a name and 18 bytes, in which the type follows the table and the position.
fn column_types(body: &mut Cursor) -> Vec<i64> {
    let columns = 0..read_count(body);
    let mut next = || {
        body.string()?;
        Cursor(&body.bytes(18)?[6..]).int(4)
    };
    columns.map_while(|_| next().ok()).collect()
}

/// Whether an error ends the session. The field `V` has the severity in every language.
fn is_fatal(fields: &[u8]) -> bool {
    fields.split(|byte| *byte == 0).any(|field| matches!(field, b"VFATAL" | b"VPANIC"))
}
