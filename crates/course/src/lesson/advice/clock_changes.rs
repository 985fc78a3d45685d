//! Finds the ticks of the coming year that a change of the clock affects, and says what the code does with them.

use chrono::DateTime;
use scenario::cron::timetable::Timetable;

use super::schedule::{CronSchedule, TickSource};

const MINUTE_MS: i64 = 60_000;
const DAY_MS: i64 = 86_400_000;

impl CronSchedule {
    /// One sentence for each change that skips or repeats the local time of a tick.
    pub fn clock_changes(&self, tick_source: TickSource, now_ms: i64) -> Vec<String> {
        // A job that runs in every hour just keeps its pace.
        let [_, _, hour, ..] = &self.fields;
        if hour == "*" {
            return Vec::new();
        }

        let change_on = |day: i64| {
            let start_ms = (now_ms / MINUTE_MS) * MINUTE_MS + day * DAY_MS;
            let has_changed = |ms: &i64| self.zone.offset_s(*ms) != self.zone.offset_s(start_ms);
            let minutes = (start_ms..=start_ms + DAY_MS).step_by(MINUTE_MS as usize);
            has_changed(&(start_ms + DAY_MS)).then(|| minutes.into_iter().find(has_changed)).flatten()
        };
        (0..365).filter_map(change_on).filter_map(|change_ms| self.describe(change_ms, tick_source)).collect()
    }

    fn describe(&self, change_ms: i64, tick_source: TickSource) -> Option<String> {
        // What the local clocks show just before and after the change, counted as if it were UTC.
        let [before_ms, after_ms] =
            [change_ms - 1, change_ms].map(|ms| change_ms + i64::from(self.zone.offset_s(ms)) * 1000);
        let local_ticks = Timetable::in_dialect(&self.fields.join(" "), "UTC", self.dialect).ok()?;
        let tick_ms = local_ticks.after(before_ms.min(after_ms) - 1).filter(|ms| *ms < before_ms.max(after_ms))?;

        let tick = DateTime::from_timestamp_millis(tick_ms)?;
        let (date, time) = (tick.format("%-d %B %Y"), tick.format("%H:%M"));
        let gap_end = DateTime::from_timestamp_millis(after_ms)?.format("%H:%M");
        let what_happens = match (after_ms > before_ms, tick_source) {
            (true, TickSource::Helper) => format!("has no {time}. The code runs that tick once, at {gap_end}."),
            (true, TickSource::Spring) => format!("has no {time}. Spring skips that tick."),
            (false, TickSource::Helper) => format!("has {time} twice. The code runs only at the first."),
            (false, TickSource::Spring) => format!("has {time} twice. Spring runs the job both times."),
        };
        Some(format!("On {date}, {} {what_happens}", self.zone))
    }
}

#[cfg(test)]
mod tests {
    use scenario::cron::timetable::parse_time;

    use super::*;

    fn changes(cron: &str, zone: &str, tick_source: TickSource) -> Vec<String> {
        CronSchedule::read(cron, zone).unwrap().clock_changes(tick_source, parse_time("2027-01-06").unwrap())
    }

    #[test]
    fn the_dates_are_named_with_what_the_code_does() {
        assert_eq!(
            changes("30 2 * * *", "Europe/Berlin", TickSource::Helper),
            [
                "On 28 March 2027, Europe/Berlin has no 02:30. The code runs that tick once, at 03:00.",
                "On 31 October 2027, Europe/Berlin has 02:30 twice. The code runs only at the first."
            ]
        );
        assert_eq!(
            changes("30 1 * * *", "America/New_York", TickSource::Spring),
            ["On 7 November 2027, America/New_York has 01:30 twice. Spring runs the job both times."]
        );
    }

    #[test]
    fn nothing_is_said_if_no_tick_is_affected() {
        for cron in ["30 4 * * *", "0 3 * * *", "30 2 * * MON-FRI", "30 2 1 * *", "*/5 * * * *"] {
            assert_eq!(changes(cron, "Europe/Berlin", TickSource::Helper), Vec::<String>::new(), "{cron}");
        }
        assert!(changes("30 2 * * *", "Asia/Tokyo", TickSource::Helper).is_empty());
    }
}
