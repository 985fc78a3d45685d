//! "Try your own lock times": the user's period, run times and lock times, played as four runs of a plain job.
//!
//! The database lease stands in for ShedLock on SQL. The job has no retry, no check of its lease and no key.
//!
//! | module | what it holds |
//! |---|---|
//! | [`duration`] | reads and writes a length of time |
//! | `form` | the fields, their limits, and what is wrong with their values |
//! | `scale` | fits short times to a run |
//! | `plan` | the script of each run |
//! | `findings` | what a run has shown, and which number caused it |
//! | `suggestion` | lock times that suit a job, with the reason |
//! | [`code`] | the times as ShedLock's annotation, and as commands for a Redis key |

pub mod code;
pub mod duration;
mod findings;
mod form;
mod plan;
mod scale;
mod suggestion;
#[cfg(test)]
mod tests;

pub use findings::Findings;
pub use form::{FieldProblem, TimesField, TimesForm};
pub use plan::RunPlan;
pub use suggestion::Suggestion;

use film::span;

pub const TITLE: &str = "Try your own lock times";

const SECOND: u64 = 1000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
pub const LONGEST_PERIOD_MS: u64 = 31 * DAY;
/// ShedLock's `KeepAliveLockProvider` refuses a shorter lease.
pub const SHORTEST_RENEWED_MS: u64 = 30 * SECOND;

/// Values that [`TimesForm::read`] has accepted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Times {
    pub period_ms: u64,
    pub usual_ms: u64,
    pub slowest_ms: u64,
    /// How much later than another a replica's timer can fire.
    pub late_ms: u64,
    pub at_least_ms: u64,
    pub at_most_ms: u64,
    pub is_renewed: bool,
}

impl Default for Times {
    fn default() -> Times {
        Times {
            period_ms: 15 * MINUTE,
            usual_ms: 3 * MINUTE,
            slowest_ms: 20 * MINUTE,
            late_ms: 30 * SECOND,
            at_least_ms: 5 * MINUTE,
            at_most_ms: 14 * MINUTE,
            is_renewed: false,
        }
    }
}

/// The four runs, in the order of the page.
#[derive(Clone, Copy, Debug, PartialEq, Eq, strum::IntoStaticStr)]
#[strum(serialize_all = "kebab-case")]
pub enum TimesCase {
    Ordinary,
    LateTimer,
    Slowest,
    Crash,
}

impl TimesCase {
    pub const ALL: [TimesCase; 4] = [TimesCase::Ordinary, TimesCase::LateTimer, TimesCase::Slowest, TimesCase::Crash];

    pub fn name(self) -> &'static str {
        self.into()
    }
}

impl Times {
    /// In the order of [`TimesField::ALL`].
    fn all_ms(&self) -> [u64; 6] {
        [self.period_ms, self.usual_ms, self.slowest_ms, self.late_ms, self.at_least_ms, self.at_most_ms]
    }

    fn with_minimum(&self, at_least_ms: u64) -> Times {
        Times { at_least_ms, ..*self }
    }

    /// The smallest difference that matters at this period.
    fn step_ms(&self) -> u64 {
        if self.period_ms < 10 * SECOND { SECOND / 10 } else { SECOND }
    }

    /// A day on which the clocks go forward is an hour shorter.
    fn shortest_period_ms(&self) -> u64 {
        if self.period_ms.is_multiple_of(DAY) { self.period_ms - HOUR } else { self.period_ms }
    }

    /// Whether the minimum keeps the late timer out, and lets the next tick in even if the late timer got the lock.
    fn minimum_passes(&self) -> bool {
        self.at_least_ms > self.late_ms && self.late_ms + self.at_least_ms < self.shortest_period_ms()
    }

    /// The minimum that holds after a run of this length. Each renewal takes half a lease off ShedLock's minimum, but
    /// with `usingDbTime()` the rest still counts from the first grant. So after one renewal, it is always over.
    fn minimum_after_ms(&self, work_ms: u64) -> u64 {
        if self.is_renewed && work_ms >= self.at_most_ms / 2 { 0 } else { self.at_least_ms }
    }

    /// Warns of a minimum that fits into the period of the runs, but not into the shortest day of the year.
    pub fn short_day_warning(&self) -> Option<String> {
        (self.shortest_period_ms()..self.period_ms).contains(&(self.late_ms + self.at_least_ms)).then(|| {
            format!(
                "When the clocks go forward for summer time, one day has only 23 h. A `lockAtLeastFor` of {} can then \
                 keep the next tick out, which these runs don’t show.",
                span(self.at_least_ms)
            )
        })
    }
}

/// A little less than the period: 14 minutes of 15, or 55 seconds of 60.
fn slightly_less_than(period_ms: u64) -> u64 {
    let gaps = [DAY / 2, HOUR, 30 * MINUTE, 10 * MINUTE, 5 * MINUTE, MINUTE, 30 * SECOND, 10 * SECOND, 5 * SECOND];
    let shortest_gap_ms = (3 * SECOND).min(period_ms * 3 / 10);
    period_ms - gaps.into_iter().find(|gap_ms| gap_ms * 12 <= period_ms).unwrap_or(shortest_gap_ms)
}

/// How late a timer of `fixedRate` or `fixedDelay` can be. It leaves room for a minimum of almost the period.
pub fn interval_late_ms(period_ms: u64) -> u64 {
    if period_ms < MINUTE { slightly_less_than(period_ms) } else { 2 * slightly_less_than(period_ms) - period_ms }
}

/// As in "1 tick" and "3 more ticks".
fn ticks(count: u64, which: &str) -> String {
    format!("{count} {which}{}", if count == 1 { "tick" } else { "ticks" })
}
