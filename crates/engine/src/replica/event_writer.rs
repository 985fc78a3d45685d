//! Writes events to standard output, one JSON object per line.
//!
//! An event that announces an action, such as sending a command, is written before the action, so it reaches the log
//! even if the replica is killed. Other events may be buffered for up to [`MAX_DELAY`]. Buffering lets simultaneous
//! commands or replies, such as those of five Redis nodes, share one `write`.

use std::cell::RefCell;
use std::fs::File;
use std::io::Write;
use std::os::fd::AsFd;
use std::time::Duration;

use domain::event::{Kind, Line};
use tokio::time::Instant;

use crate::clock::now_us;
use crate::output;

/// Pipe writes up to this size (`PIPE_BUF`) are atomic, so a killed replica never leaves half a line.
const MAX_ATOMIC_WRITE_BYTES: usize = 4096;

/// How long an event may stay buffered. Events that announce an action are written immediately.
const MAX_DELAY: Duration = Duration::from_millis(1);

pub(super) struct EventWriter {
    buffer: RefCell<Buffer>,
}

struct Buffer {
    out: Box<dyn Write>,
    /// Lines that are not written yet.
    lines: Vec<u8>,
    /// The deadline for flushing `lines`.
    flush_deadline: Option<Instant>,
}

impl EventWriter {
    /// Writes to standard output without the standard library's buffer.
    pub(super) fn stdout() -> std::io::Result<EventWriter> {
        let out = std::io::stdout().as_fd().try_clone_to_owned()?;
        Ok(EventWriter::to(File::from(out)))
    }

    pub(super) fn to(out: impl Write + 'static) -> EventWriter {
        EventWriter { buffer: RefCell::new(Buffer { out: Box::new(out), lines: Vec::new(), flush_deadline: None }) }
    }

    /// Flushes the buffered events followed by this event, and returns this event's timestamp.
    pub(super) fn emit(&self, kind: Kind) -> u64 {
        let at_us = self.emit_buffered(kind);
        self.flush();
        at_us
    }

    /// Stamps an event with the current time and buffers it until the next flush. Returns the timestamp.
    pub(super) fn emit_buffered(&self, kind: Kind) -> u64 {
        let at_us = now_us();
        exit_on_error(self.buffer.borrow_mut().emit_buffered(&Line { at_us, kind }));
        at_us
    }

    pub(super) fn emit_line(&self, text: &str) {
        self.flush();
        exit_on_error(self.buffer.borrow_mut().out.write_all(format!("{text}\n").as_bytes()));
    }

    pub(super) fn flush(&self) {
        exit_on_error(self.buffer.borrow_mut().flush());
    }

    /// The deadline for flushing buffered events. `None` if the buffer is empty.
    pub(super) fn flush_deadline(&self) -> Option<Instant> {
        self.buffer.borrow().flush_deadline
    }
}

impl Buffer {
    fn emit_buffered(&mut self, line: &Line) -> std::io::Result<()> {
        let previous_length = self.lines.len();
        if self.flush_deadline.is_none() {
            self.flush_deadline = Some(Instant::now() + MAX_DELAY);
        }
        serde_json::to_writer(&mut self.lines, line)?;
        self.lines.push(b'\n');
        if self.lines.len() <= MAX_ATOMIC_WRITE_BYTES {
            return Ok(());
        }
        self.out.write_all(&self.lines[..previous_length])?;
        self.lines.drain(..previous_length);
        Ok(())
    }

    fn flush(&mut self) -> std::io::Result<()> {
        self.flush_deadline = None;
        if self.lines.is_empty() {
            return Ok(());
        }
        self.out.write_all(&self.lines)?;
        self.lines.clear();
        Ok(())
    }
}

/// Exits the process if a write failed. A closed standard output means that the server is gone.
fn exit_on_error(result: std::io::Result<()>) {
    if let Err(error) = result {
        output::error(format_args!("replica: standard output is closed: {error}"));
        std::process::exit(1);
    }
}

#[cfg(test)]
mod tests {
    use std::rc::Rc;

    use super::*;

    /// A writer that records each `write` call separately.
    #[derive(Clone, Default)]
    struct Writes(Rc<RefCell<Vec<String>>>);

    impl Write for Writes {
        fn write(&mut self, bytes: &[u8]) -> std::io::Result<usize> {
            self.0.borrow_mut().push(String::from_utf8(bytes.to_vec()).unwrap());
            Ok(bytes.len())
        }
        fn flush(&mut self) -> std::io::Result<()> {
            Ok(())
        }
    }

    #[test]
    fn buffered_events_are_written_before_later_ones() {
        let writes = Writes::default();
        let writer = EventWriter::to(writes.clone());
        writer.emit_buffered(Kind::Ready);
        assert!(writes.0.borrow().is_empty());
        writer.emit(Kind::ClockSet { shift_ms: 0, elapsed_ms: 0 });
        writer.flush();
        let result = writes.0.borrow();
        assert_eq!(result.len(), 1, "{result:?}");
        let kinds: Vec<_> = result[0].lines().map(|line| line.contains("ready")).collect();
        assert_eq!(kinds, [true, false]);
    }

    #[test]
    fn buffered_events_have_a_deadline_until_they_are_written() {
        let writer = EventWriter::to(Writes::default());
        assert_eq!(writer.flush_deadline(), None);
        writer.emit_buffered(Kind::Ready);
        let first = writer.flush_deadline().unwrap();
        assert!(first <= Instant::now() + MAX_DELAY);
        writer.emit_buffered(Kind::Ready);
        assert_eq!(writer.flush_deadline(), Some(first), "a second event does not extend the deadline");
        writer.flush();
        assert_eq!(writer.flush_deadline(), None);
    }

    #[test]
    fn no_write_exceeds_what_a_pipe_takes_atomically() {
        let writes = Writes::default();
        let writer = EventWriter::to(writes.clone());
        for _ in 0..200 {
            writer.emit_buffered(Kind::Ready);
        }
        writer.flush();
        let result = writes.0.borrow();
        assert!(
            result.len() > 1
                && result.iter().all(|write| write.len() <= MAX_ATOMIC_WRITE_BYTES && write.ends_with('\n')),
            "{result:?}"
        );
        assert_eq!(result.concat().lines().count(), 200);
    }
}
