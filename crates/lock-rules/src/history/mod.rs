//! Generates histories from a seed, to find the bugs that no script aims at.
//!
//! A *history* is a few seconds in which three processes use some locks, with up to two faults. A *session* is one run
//! that plays many histories on the same processes and stores, so that state left by an earlier one shows.
//!
//! | module | content |
//! |---|---|
//! | `settings` | what all histories of a session have in common |
//! | `walk` | one history: a random walk over the calls that programs make |
//! | `faults` | the faults of a walk, and what happens while they last |
//! | [`shrink`] | leaves out the steps that a breach does not need |
//! | `tidy` | makes a valid scenario of the steps that are left |

mod faults;
mod settings;
pub mod shrink;
#[cfg(test)]
mod tests;
mod tidy;
mod walk;

use std::collections::BTreeSet;

use domain::action::Action;
use domain::setup::StrategyName;
use rand::SeedableRng;
use rand::rngs::StdRng;
use scenario::Scenario;

use self::settings::SessionSettings;
use self::walk::RandomWalk;
use crate::plan::LockBaseline;
use crate::script::{self, REPLICAS};
use crate::transcript::Transcript;

/// A session must fit into a scenario file, which has at most 1000 steps. The rest is room for restarts.
const MAX_STEPS: usize = 990;

/// Makes the histories of one session. They depend only on the lock's baseline, the seed and the session's number.
pub struct HistorySession {
    random: StdRng,
    settings: SessionSettings,
    /// The steps so far, by history.
    histories: Vec<Vec<Action>>,
}

impl HistorySession {
    pub fn new(baseline: &LockBaseline, seed: u64, number: u64) -> HistorySession {
        let mut rng_seed = [0; 32];
        rng_seed[..8].copy_from_slice(&seed.to_le_bytes());
        rng_seed[8..16].copy_from_slice(&number.to_le_bytes());
        let mut random = StdRng::from_seed(rng_seed);
        HistorySession { settings: SessionSettings::draw(baseline, number, &mut random), random, histories: Vec::new() }
    }

    /// The steps of the next history, or `None` if the session is full.
    pub fn next_history(&mut self) -> Option<Vec<Action>> {
        let steps = RandomWalk::new(&self.settings, &mut self.random, self.histories.len()).history();
        if self.histories.iter().map(Vec::len).sum::<usize>() + steps.len() > MAX_STEPS {
            return None;
        }
        self.histories.push(steps.clone());
        Some(steps)
    }

    /// The steps that replace a process. They become the end of the latest history.
    pub fn restart(&mut self, replica: &str) -> [Action; 2] {
        let steps = [Action::Kill(vec![replica.to_owned()]), Action::Start(vec![replica.to_owned()])];
        if let Some(history) = self.histories.last_mut() {
            history.extend(steps.clone());
        }
        steps
    }

    pub fn histories(&self) -> &[Vec<Action>] {
        &self.histories
    }
}

/// The processes that need a restart before the next history. Every history ends with each process using a free lock,
/// and these could not. `None` if none could: then something is left in the store, and the session is over.
pub fn processes_to_restart(transcript: &Transcript) -> Option<Vec<&'static str>> {
    let last_call_failed = |replica: &&str| {
        let mut calls_newest_first = transcript.calls.iter().rev().filter(|call| call.replica == *replica);
        calls_newest_first.next().is_some_and(|call| call.is_acquire() || call.is_error() || call.answer.is_none())
    };
    let failing: Vec<&str> = REPLICAS.into_iter().filter(last_call_failed).collect();
    (failing.len() < REPLICAS.len()).then_some(failing)
}

/// How many lock names a run has used.
pub fn name_count(transcript: &Transcript) -> usize {
    transcript.calls.iter().map(|call| &call.lock).collect::<BTreeSet<_>>().len()
}

pub fn scenario(strategy: StrategyName, steps: Vec<Action>) -> Scenario {
    script::scenario(strategy, "Generated histories".to_owned(), steps)
}
