//! "Try your own lock times": the user's period, run times and lock times, played as four runs of a plain job.
//!
//! The database lease stands in for ShedLock on SQL. The job has no retry, no check of its lease and no key.
//!
//! | module | what it holds |
//! |---|---|
//! | [`duration`] | reads and writes a length of time |
//! | `form` | the fields, their limits, and what is wrong with their values |
//! | `plan` | the script of each run |
//! | `findings` | what a run has shown, and which number caused it |
//! | `suggestion` | lock times that suit a job, with the reason |
//! | [`code`] | the times as ShedLock's annotation, and as commands for a Redis key |

pub mod code;
pub mod duration;
mod findings;
mod form;
mod plan;
mod suggestion;
#[cfg(test)]
mod tests;

pub use findings::Findings;
pub use form::{FieldProblem, TimesField, TimesForm};
pub use plan::RunPlan;
pub use suggestion::Suggestion;

use self::duration::words;

pub const TITLE: &str = "Try your own lock times";

const SECOND: u64 = 1000;
const MINUTE: u64 = 60 * SECOND;
const HOUR: u64 = 60 * MINUTE;
const DAY: u64 = 24 * HOUR;
pub const LONGEST_PERIOD_MS: u64 = 7 * DAY;
/// ShedLock's `KeepAliveLockProvider` refuses a shorter lease.
const SHORTEST_RENEWED_MS: u64 = 30 * SECOND;

/// Values that [`TimesForm::read`] has accepted. All are whole seconds.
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

    pub fn title(self, times: &Times) -> String {
        match self {
            TimesCase::Ordinary => "An ordinary run, whose first tick is a moment late".to_owned(),
            TimesCase::LateTimer => format!("B’s timer is {} late, and A’s run ends at once", words(times.late_ms)),
            TimesCase::Slowest => "Your slowest run".to_owned(),
            TimesCase::Crash => "A crashes before it pays".to_owned(),
        }
    }
}

impl Times {
    /// Says where ShedLock would free the lock before `lockAtLeastFor` is over, which our lease never does. Each renewal
    /// takes half a lease off ShedLock's minimum, but with `usingDbTime()` the rest still counts from the first grant.
    pub fn early_release(&self) -> Option<String> {
        let half_ms = self.at_most_ms / 2;
        (self.is_renewed && self.at_least_ms > half_ms && self.slowest_ms > half_ms).then(|| {
            format!(
                "Here ShedLock differs from these runs. A run that takes between {} and {} is renewed, and ends before \
                 `lockAtLeastFor` is over. ShedLock with database time then frees the lock early, as soon as that run \
                 ends, and a late timer can pay again. To avoid that, make `lockAtMostFor` at least twice the minimum.",
                words(half_ms),
                words(self.at_least_ms)
            )
        })
    }
}

/// A little less than the period: 14 minutes of 15, or 55 seconds of 60.
fn slightly_less_than(period_ms: u64) -> u64 {
    let gaps = [DAY / 2, HOUR, 30 * MINUTE, 10 * MINUTE, 5 * MINUTE, MINUTE, 30 * SECOND, 10 * SECOND, 5 * SECOND];
    period_ms.saturating_sub(gaps.into_iter().find(|gap_ms| gap_ms * 12 <= period_ms).unwrap_or(3 * SECOND))
}

/// How late a timer of `fixedRate` or `fixedDelay` can be. It leaves room for a minimum of almost the period.
pub fn interval_late_ms(period_ms: u64) -> u64 {
    if period_ms < MINUTE { slightly_less_than(period_ms) } else { 2 * slightly_less_than(period_ms) - period_ms }
}

/// As in "1 tick" and "3 more ticks".
fn ticks(count: u64, which: &str) -> String {
    format!("{count} {which}{}", if count == 1 { "tick" } else { "ticks" })
}
