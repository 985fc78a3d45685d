//! The event log of one run, in memory. It is append-only: events are numbered without gaps in order of arrival and
//! never change, and `ended` is always the last one. Readers ask for the events after a number, so that a slow reader
//! never misses one. Everything that happens in a run is written here through a [`Recorder`].

use std::sync::Arc;

use domain::event::{EndReason, Event, Kind, Source};
use parking_lot::Mutex;
use rand::RngExt;
use tokio::sync::watch;

use crate::clock;
use crate::sleep::SleepWatch;

/// The id of a run: 128 random bits, in hexadecimal.
pub type RunId = String;

/// A new random id. It must be impossible to guess, because everybody who knows it may read the run.
pub fn new_run_id() -> RunId {
    format!("{:032x}", rand::rng().random::<u128>())
}

/// Appends an `ended` event to a copy of an unfinished log, so that the copy can be stored or imported.
pub fn end_copy(events: &mut Vec<Arc<Event>>, why: EndReason) {
    let Some(last) = events.last().filter(|last| !matches!(last.kind, Kind::Ended { .. })) else { return };
    let at_us = events.iter().map(|event| event.until_us.unwrap_or(event.at_us)).fold(0, u64::max);
    let kind = Kind::Ended { why };
    events.push(Arc::new(Event { seq: last.seq + 1, at_us, until_us: None, source: Source::Runner, kind }));
}

/// The events of one run.
#[derive(Debug, Default)]
pub struct Log {
    events: Mutex<Vec<Arc<Event>>>,
    /// The number of the newest event. Readers wait for it to change.
    newest_seq: watch::Sender<u64>,
}

impl Log {
    /// The log of a stored or imported run. Events must be numbered from 1, in order.
    pub fn from_events(events: Vec<Arc<Event>>) -> Log {
        let newest_seq = events.len() as u64;
        Log { events: Mutex::new(events), newest_seq: watch::Sender::new(newest_seq) }
    }

    /// All events with a number above `seq`.
    pub fn after(&self, seq: u64) -> Vec<Arc<Event>> {
        self.page(seq, usize::MAX)
    }

    /// Returns up to `limit` events that follow sequence number `seq`.
    pub fn page(&self, seq: u64, limit: usize) -> Vec<Arc<Event>> {
        let events = self.events.lock();
        let from = usize::try_from(seq).unwrap_or(usize::MAX).min(events.len());
        events[from..].iter().take(limit).cloned().collect()
    }

    /// The number of the newest event, 0 if there is none.
    pub fn newest(&self) -> u64 {
        *self.newest_seq.borrow()
    }

    /// Returns a receiver that is notified of new events. Subscribe *before* calling [`Log::after`], or you may miss an
    /// event that arrives between the two calls.
    pub fn changed(&self) -> watch::Receiver<u64> {
        self.newest_seq.subscribe()
    }

    pub fn is_ended(&self) -> bool {
        self.events.lock().last().is_some_and(|event| matches!(event.kind, Kind::Ended { .. }))
    }

    fn push(&self, at_us: u64, until_us: Option<u64>, source: Source, kind: Kind) -> Option<u64> {
        let mut events = self.events.lock();
        if events.last().is_some_and(|event| matches!(event.kind, Kind::Ended { .. })) {
            tracing::debug!(%source, ?kind, "ignored an event that came after the end of the run");
            return None;
        }
        let seq = events.len() as u64 + 1;
        events.push(Arc::new(Event { seq, at_us, until_us, source, kind }));
        // Notify readers while holding the mutex, so that they see the sequence numbers in order.
        self.newest_seq.send_replace(seq);
        Some(seq)
    }
}

/// Writes to the log of an open run. Clones write to the same log. When the log of a live session becomes too long,
/// the session continues in a new one (a segment), and all clones switch to it.
#[derive(Clone, Debug)]
pub struct Recorder {
    log: Arc<Mutex<Arc<Log>>>,
    sleeps: Arc<Mutex<SleepWatch>>,
}

impl Default for Recorder {
    fn default() -> Self {
        Recorder {
            log: Arc::new(Mutex::new(Arc::new(Log::default()))),
            sleeps: Arc::new(Mutex::new(SleepWatch::start())),
        }
    }
}

impl Recorder {
    /// Returns the current log segment.
    pub fn log(&self) -> Arc<Log> {
        self.log.lock().clone()
    }

    /// Appends an event and returns its number, or `None` if the run has ended.
    pub fn record(&self, at_us: u64, until_us: Option<u64>, source: Source, kind: Kind) -> Option<u64> {
        self.note_sleep();

        // Hold this lock while writing, so that no event is written to a segment that has just ended.
        self.log.lock().push(at_us, until_us, source, kind)
    }

    /// Appends `slept` if the machine has slept. Each event does this first, so a sleep precedes all that it has caused.
    pub fn note_sleep(&self) {
        let log = self.log.lock();
        let Some(sleep) = self.sleeps.lock().take() else { return };

        if log.newest() > 0 {
            log.push(sleep.at_us, None, Source::Runner, Kind::Slept { ms: sleep.ms(), skipped_ms: sleep.skipped_ms });
        }
    }

    /// Appends an event with `Source::Runner` and the current time.
    pub fn note(&self, kind: Kind) -> Option<u64> {
        self.record(clock::now_us(), None, Source::Runner, kind)
    }

    /// Returns the log. Nothing that is recorded from now on reaches it.
    pub fn detach(&self) -> Arc<Log> {
        std::mem::take(&mut *self.log.lock())
    }

    /// Appends this log to `earlier_log`, with `undone` in the place of `began`, and goes on writing there.
    pub fn take_over(&self, earlier_log: Arc<Log>) {
        let mut log = self.log.lock();
        for event in log.after(0) {
            let kind = match event.kind.clone() {
                Kind::Began { wall_ms, setup, catalog, .. } => Kind::Undone { wall_ms, setup, catalog },
                kind => kind,
            };
            earlier_log.push(event.at_us, event.until_us, event.source.clone(), kind);
        }
        *log = earlier_log;
    }

    /// Ends the current log segment with the event `last`, and starts a new segment with the events in `first`.
    pub fn new_segment(&self, last: Kind, first: Vec<Kind>) {
        let mut log = self.log.lock();
        let now = clock::now_us();
        log.push(now, None, Source::Runner, last);
        let next = Arc::new(Log::default());
        for kind in first {
            next.push(now, None, Source::Runner, kind);
        }
        *log = next;
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    fn ready(recorder: &Recorder) -> Option<u64> {
        recorder.note(Kind::Ready)
    }

    #[test]
    fn concurrent_writers_leave_no_gaps_in_the_numbers() {
        let recorder = Recorder::default();
        std::thread::scope(|scope| {
            for _ in 0..4 {
                scope.spawn(|| (0..250).for_each(|_| assert!(ready(&recorder).is_some())));
            }
        });
        let seqs: Vec<u64> = recorder.log().after(0).iter().map(|event| event.seq).collect();
        assert_eq!(seqs, (1..=1000).collect::<Vec<_>>());
    }

    #[tokio::test]
    async fn a_slow_reader_gets_every_event() {
        let recorder = Recorder::default();
        let log = recorder.log();
        let mut changed = log.changed();
        (0..100).for_each(|_| assert!(ready(&recorder).is_some()));
        changed.changed().await.unwrap();
        assert_eq!(log.after(0).len(), 100);
        assert_eq!(log.page(10, 5).iter().map(|event| event.seq).collect::<Vec<_>>(), [11, 12, 13, 14, 15]);
        assert!(log.after(1000).is_empty());
    }

    #[test]
    fn ended_is_the_last_event() {
        let recorder = Recorder::default();
        ready(&recorder);
        recorder.note(Kind::Ended { why: EndReason::Done });
        assert_eq!(ready(&recorder), None);
        assert!(recorder.log().is_ended());
        assert_eq!(recorder.log().newest(), 2);
    }

    #[test]
    fn a_new_segment_replaces_the_old_one() {
        let recorder = Recorder::default();
        ready(&recorder);
        let old = recorder.log();
        recorder.new_segment(Kind::Ended { why: EndReason::Segment }, vec![Kind::Ready]);
        assert!(old.is_ended());
        assert_eq!(ready(&recorder), Some(2), "numbers start again");
    }
}
