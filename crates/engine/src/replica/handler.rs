//! Runs a schedule's handler. The work is simulated by a separate thread that only waits. Only a cooperative handler
//! stops early when asked to. A `blocking` handler waits on the replica's main thread instead.

use std::sync::mpsc::{RecvTimeoutError, Sender, channel};
use std::time::{Duration, Instant};

use domain::event::WorkEnd;
use domain::setup::Handler;
use parking_lot::{Condvar, Mutex};

/// A running handler. Dropping it asks the handler to stop.
pub(super) struct RunningHandler {
    signals: Sender<Signal>,
}

enum Signal {
    /// Stop early. Only cooperative handlers obey.
    Stop,
    /// Finish immediately and report the work as done.
    End,
}

/// The stack size in bytes. It is small because the thread only waits.
const STACK_BYTES: usize = 64 * 1024;

/// Starts a handler on a new thread. That thread calls `on_end` when the work ends.
pub(super) fn start(
    kind: Handler,
    work: Duration,
    on_end: impl FnOnce(WorkEnd) + Send + 'static,
) -> std::io::Result<RunningHandler> {
    let (signals, receiver) = channel();
    let deadline = Instant::now() + work;
    let time_left = move || deadline.saturating_duration_since(Instant::now());
    std::thread::Builder::new().name("handler".to_owned()).stack_size(STACK_BYTES).spawn(move || {
        let how = loop {
            match receiver.recv_timeout(time_left()) {
                Err(RecvTimeoutError::Timeout) | Ok(Signal::End) => break WorkEnd::Done,
                _ if kind == Handler::Cooperative => break WorkEnd::Stopped,
                Ok(Signal::Stop) => {}
                Err(RecvTimeoutError::Disconnected) => {
                    std::thread::sleep(time_left());
                    break WorkEnd::Done;
                }
            }
        };
        on_end(how);
    })?;
    Ok(RunningHandler { signals })
}

/// Whether the blocking handler has been told to finish. The thread that it blocks cannot receive a message.
static SHOULD_END_BLOCKING: Mutex<bool> = Mutex::new(false);
static END_BLOCKING_SIGNAL: Condvar = Condvar::new();

/// Call this before the log says that a blocking handler begins.
pub(super) fn prepare_blocking() {
    *SHOULD_END_BLOCKING.lock() = false;
}

/// Blocks this thread for the time of the work, or until [`end_blocking`].
pub(super) fn block(work: Duration) {
    END_BLOCKING_SIGNAL.wait_while_for(&mut SHOULD_END_BLOCKING.lock(), |should_end| !*should_end, work);
}

pub(super) fn end_blocking() {
    *SHOULD_END_BLOCKING.lock() = true;
    END_BLOCKING_SIGNAL.notify_all();
}

impl RunningHandler {
    /// Asks the handler to stop.
    pub(super) fn stop(&self) {
        // Ignore a failed send: it means that the handler has already ended.
        let _ = self.signals.send(Signal::Stop);
    }

    /// Makes the handler finish now, as if its work were done.
    pub(super) fn end(&self) {
        let _ = self.signals.send(Signal::End);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LONG: Duration = Duration::from_secs(60);

    fn ends(kind: Handler, work: Duration, asks_to_stop: bool) -> WorkEnd {
        ends_when(kind, work, |handler| {
            if asks_to_stop {
                handler.stop();
            }
        })
    }

    fn ends_when(kind: Handler, work: Duration, signal: impl Fn(&RunningHandler)) -> WorkEnd {
        let (report, ended) = channel();
        let handler = start(kind, work, move |how| report.send(how).unwrap()).unwrap();
        signal(&handler);
        ended.recv_timeout(Duration::from_secs(30)).expect("the handler ends")
    }

    #[test]
    fn a_cooperative_handler_stops_early_when_asked() {
        assert_eq!(ends(Handler::Cooperative, LONG, true), WorkEnd::Stopped);
        assert_eq!(ends(Handler::Cooperative, Duration::from_millis(5), false), WorkEnd::Done);
    }

    #[test]
    fn ended_work_counts_as_done_for_every_kind_of_handler() {
        assert_eq!(ends_when(Handler::Cooperative, LONG, RunningHandler::end), WorkEnd::Done);
        let stop_and_end = |handler: &RunningHandler| {
            handler.stop();
            handler.end();
        };
        assert_eq!(ends_when(Handler::Stubborn, LONG, stop_and_end), WorkEnd::Done);
    }

    #[test]
    fn a_stubborn_handler_completes_its_work_when_asked_to_stop() {
        let begun = Instant::now();
        assert_eq!(ends(Handler::Stubborn, Duration::from_millis(50), true), WorkEnd::Done);
        assert!(begun.elapsed() >= Duration::from_millis(50));
    }
}
