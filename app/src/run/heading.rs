//! What kind of run a page shows, and the facts that stand above its stage. The server reads both from the log.

use borsh::{BorshDeserialize, BorshSerialize};
use locks::outcome::TickResult;
use locks::promise::Promise;

use super::data::AppResult;
use super::state::RunState;
use super::test_case::StepLine;

#[cfg(feature = "ssr")]
mod read;

#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Heading {
    /// The address and the title of the page that the run belongs to.
    pub back: (String, String),
    /// The set-up, as names and values.
    pub facts: Vec<(String, String)>,
    pub subject: Subject,
    /// What helps against the run's finding.
    pub advice: Option<String>,
}

#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub enum Subject {
    /// The lab's own replicas run jobs.
    Jobs,
    Application {
        result: AppResult,
        /// The ticks that count. Those during the application's start do not.
        ticks: Vec<TickResult>,
        /// The planned time of the tick in which the fault began.
        struck_ms: Option<i64>,
    },
    /// A scenario calls a user's lock, and no job runs. Lists the breaches of its promises, the earliest first.
    Calls(Vec<Breach>),
    /// A homework test case without replicas.
    Steps(Vec<StepLine>),
}

#[derive(Clone, Debug, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct Breach {
    pub promise: Promise,
    pub seq: u64,
    pub sentence: String,
}

impl Subject {
    /// The ticks that the page shows, in the order of their planned times.
    pub fn ticks<'a>(&'a self, run: &'a RunState) -> &'a [TickResult] {
        match self {
            Subject::Application { ticks, .. } => ticks,
            _ => &run.verdict.ticks,
        }
    }

    pub fn first_breach(&self) -> Option<&Breach> {
        let Subject::Calls(breaches) = self else { return None };
        breaches.first()
    }
}
