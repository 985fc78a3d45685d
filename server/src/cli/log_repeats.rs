//! Limits how often the log repeats a warning or an error. A cause that lasts, such as a lack of file descriptors, is
//! met again by every retry of every connection, and would bury all other output.

use std::collections::HashMap;
use std::fmt;
use std::time::{Duration, Instant};

use parking_lot::Mutex;
use tracing::callsite::Identifier;
use tracing::{Event, Level, Subscriber};
use tracing_subscriber::fmt::format::Writer;
use tracing_subscriber::fmt::{FmtContext, FormatEvent, FormatFields};
use tracing_subscriber::registry::LookupSpan;

/// The first 10 messages of a series are all printed. After them, only the 100th, the 1000th and so on.
const PRINTED_IN_FULL: u64 = 10;
/// A series ends after this long without a message, so that a new incident is logged in full.
const SERIES_TIMEOUT: Duration = Duration::from_secs(10 * 60);

/// A log format that leaves out repeats. Messages from the same line of code count as repeats, whatever their fields.
pub(super) struct WithoutRepeats<F> {
    format: F,
    series: Mutex<HashMap<Identifier, Series>>,
}

#[derive(Default)]
struct Series {
    count: u64,
    last_message_at: Option<Instant>,
}

impl Series {
    /// Counts a message, and returns its number in the series.
    fn add(&mut self, now: Instant) -> u64 {
        let continues_series = self.last_message_at.replace(now).is_some_and(|last| now - last < SERIES_TIMEOUT);
        self.count = if continues_series { self.count + 1 } else { 1 };
        self.count
    }
}

impl<F> WithoutRepeats<F> {
    pub(super) fn new(format: F) -> Self {
        WithoutRepeats { format, series: Mutex::default() }
    }

    fn count_message(&self, event: &Event<'_>) -> u64 {
        self.series.lock().entry(event.metadata().callsite()).or_default().add(Instant::now())
    }
}

impl<S, N, F> FormatEvent<S, N> for WithoutRepeats<F>
where
    S: Subscriber + for<'a> LookupSpan<'a>,
    N: for<'a> FormatFields<'a> + 'static,
    F: FormatEvent<S, N>,
{
    fn format_event(&self, context: &FmtContext<'_, S, N>, mut writer: Writer<'_>, event: &Event<'_>) -> fmt::Result {
        if !matches!(*event.metadata().level(), Level::WARN | Level::ERROR) {
            return self.format.format_event(context, writer, event);
        }
        match self.count_message(event) {
            ..PRINTED_IN_FULL => self.format.format_event(context, writer, event),
            number if number == PRINTED_IN_FULL.pow(number.ilog(PRINTED_IN_FULL)) => {
                self.format.format_event(context, writer.by_ref(), event)?;
                writeln!(
                    writer,
                    "    This happened {number} times. The next report comes at {}.",
                    number * PRINTED_IN_FULL
                )
            }
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flood_is_cut_short_and_hides_nothing_else() {
        let file = tempfile::NamedTempFile::new().unwrap();
        let log = tracing_subscriber::fmt().with_ansi(false).with_writer(file.reopen().unwrap());
        tracing::subscriber::with_default(log.map_event_format(WithoutRepeats::new).finish(), || {
            (0..140_000).for_each(|link| tracing::warn!(link, "cannot accept"));
            (0..20).for_each(|_| tracing::error!("cannot restart"));
            (0..20).for_each(|_| tracing::info!("a request"));
            tracing::warn!("something else");
        });
        let text = std::fs::read_to_string(file.path()).unwrap();
        let counts =
            ["cannot accept", "cannot restart", "a request", "something else"].map(|one| text.matches(one).count());
        assert_eq!(counts, [14, 10, 20, 1], "{text}");
        assert!(text.contains("link=99999\n    This happened 100000 times."), "{text}");
    }

    #[test]
    fn only_a_quiet_time_ends_a_series() {
        let start = Instant::now();
        let mut series = Series::default();
        let numbers = [0, 1, 2, 3, 5, 6].map(|halves| series.add(start + SERIES_TIMEOUT / 2 * halves));
        assert_eq!(numbers, [1, 2, 3, 4, 1, 2]);
    }
}
