//! The lesson's finale: the learner changes the job of step 1 with five switches, until six bad nights are each paid
//! exactly once.
//!
//! | module | what it holds |
//! |---|---|
//! | `switches` | the switches, and which of them can be on together |
//! | `goal` | the three goals, and the switches that each unlocks |
//! | `question` | what the learner is asked before the retry and the key |
//! | [`listing`] | the job's Java for each setting |
//! | [`review`] | the score, and what the page says about the measured nights |
//! | [`new_job`] | the job that follows, for which that solution is wrong |

mod goal;
pub mod listing;
pub mod new_job;
mod question;
pub mod review;
mod switches;
#[cfg(test)]
mod tests;

use domain::catalog::Schedule;
use domain::guard::Guard;
use domain::incident::Incident;
use domain::setup::{Handler, Setup};
use domain::strategy::{none, pg_lease};
pub use goal::Goal;
pub use question::{FinaleAnswer, FinaleQuestion};
use scenario::Scenario;
pub use switches::{InvalidSwitches, Switch, Switches};

use super::record::SCHEDULE;
use super::scripts::{CRON, TICK};

pub const TITLE: &str = "Fix the job";
/// A test of `app::lesson::finale` computes this from the page's text.
pub const MINUTES: u8 = 6;

pub const NIGHTS: [Incident; 6] = [
    Incident::WakeTogether,
    Incident::LateTimer,
    Incident::LongJob,
    Incident::CrashBeforePaying,
    Incident::CrashAfterPaying,
    Incident::LongPause,
];

/// The listing's `lockAtMostFor` and `lockAtLeastFor`.
pub(super) const AT_MOST_MS: u64 = 600_000;
pub(super) const AT_LEAST_MS: u64 = 60_000;
pub(super) const RETRY_DELAY_MS: u64 = 60_000;

/// The name under which a night of the fixed job is stored among the learner's proofs.
pub fn mark(night: Incident) -> String {
    format!("fix/paid/{}", night.name())
}

/// One line that says what happens in a night. A job without a lock has no lease to speak of.
pub fn detail(switches: Switches, night: Incident) -> &'static str {
    match night {
        Incident::LongJob if !switches.has(Switch::Lock) => "It takes far longer than usual",
        Incident::LongPause if !switches.has(Switch::Lock) => "A freezes for minutes",
        _ => night.detail(),
    }
}

/// One night of the job. Like a job under ShedLock, it never checks its lease.
pub fn script(switches: Switches, night: Incident) -> Option<Scenario> {
    let lock = if switches.has(Switch::Lock) { pg_lease::INFO } else { none::INFO };
    let setup = Setup {
        strategy: lock.name.into(),
        lease_ms: AT_MOST_MS,
        lock_at_least_ms: if switches.has(Switch::AtLeast) { AT_LEAST_MS } else { 0 },
        retry: switches.has(Switch::Retry),
        renew: switches.has(Switch::Renew),
        guard: switches.has(Switch::Key).then_some(Guard::UniqueSlot).into_iter().collect(),
        handler: Handler::Stubborn,
        start_time: Some(TICK.to_owned()),
        schedules: vec![Schedule::new(SCHEDULE, CRON)],
        ..Setup::by_hand()
    };
    scenario::incident::script(night, &setup)
}
