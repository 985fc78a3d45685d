//! What kind of run a page shows, and the facts that stand above its stage. The server reads both from the log.
//!
//! A *night* is one test run of the homework `your-lock`. A *strike* is one injection of a fault into a user's
//! application. A *breach* is a broken promise of a user's lock.

use borsh::{BorshDeserialize, BorshSerialize};
use domain::grading::Night;
use domain::outcome::TickResult;
use domain::promise::Promise;

use super::data::AppResult;
use super::state::RunProjection;
use super::test_case::StepLine;

#[cfg(feature = "ssr")]
mod read;
#[cfg(feature = "ssr")]
mod strikes;

#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct RunHeading {
    /// The address and the title of the page that the run belongs to.
    pub back_link: (String, String),
    /// The set-up, as names and values.
    pub facts: Vec<(String, String)>,
    pub subject: Subject,
    /// What helps against the run's finding.
    pub advice: Option<String>,
}

#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub enum Subject {
    /// The lab's own replicas run jobs.
    #[default]
    Jobs,
    /// They do so in a night of `your-lock`.
    Night(NightFinding),
    Application {
        result: Box<AppResult>,
        /// The ticks that count. Those during the application's start do not.
        ticks: Vec<TickResult>,
        /// The planned time of each tick that the fault struck, and what it did there.
        strikes: Vec<(i64, String)>,
        /// The planned time of the tick that decided the run's outcome.
        worst_tick_ms: Option<i64>,
        /// Tells what decided it.
        headline: Option<String>,
    },
    /// A scenario calls a user's lock, and no job runs. Lists the breaches of its promises, the earliest first.
    Calls(Vec<BreachSummary>),
    /// A homework test case without replicas.
    Steps(Vec<StepLine>),
}

#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct BreachSummary {
    pub promise: Promise,
    pub seq: u64,
    pub sentence: String,
}

/// The result of one night. In its texts, backticks mark code.
#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct NightFinding {
    pub night: Night,
    pub is_passed: bool,
    pub summary: String,
    /// Why the night failed. Empty if the night has passed, or if only a setting is to blame, which the learner is to
    /// find.
    pub explanation: String,
    /// The event at which the night went wrong.
    pub failure_seq: Option<u64>,
}

impl Subject {
    /// The ticks that the page shows, in the order of their planned times.
    pub fn ticks<'a>(&'a self, run: &'a RunProjection) -> &'a [TickResult] {
        match self {
            Subject::Application { ticks, .. } => ticks,
            _ => &run.verdict().ticks,
        }
    }

    /// The ticks among which a stored run opens at the worst.
    pub fn opening_ticks(&self, run: &RunProjection) -> Vec<TickResult> {
        let mut ticks = self.ticks(run).to_vec();
        if let Subject::Application { worst_tick_ms: Some(worst_tick_ms), .. } = self {
            let nearest = ticks.iter().map(|tick| tick.slot.fire_ms).min_by_key(|ms| ms.abs_diff(*worst_tick_ms));
            ticks.retain(|tick| Some(tick.slot.fire_ms) == nearest);
        }
        ticks
    }

    /// What an application's fault did at this tick, as in "A crashes".
    pub fn strike_at(&self, fire_ms: i64) -> Option<String> {
        let Subject::Application { strikes, .. } = self else { return None };
        strikes.iter().find(|(ms, _)| *ms == fire_ms).map(|(_, label)| label.clone())
    }

    pub fn first_breach(&self) -> Option<&BreachSummary> {
        let Subject::Calls(breaches) = self else { return None };
        breaches.first()
    }
}
