//! What is stored about a run's result, so that the list of runs need not read any log.

use std::sync::Arc;

use domain::event::Event;
use domain::judge::Verdict;
use domain::outcome::Summary;
use engine::run::export::judged;
use scheduler_rules::history::History;
use serde::{Deserialize, Serialize};

#[derive(Serialize, Deserialize)]
pub(crate) struct StoredVerdict {
    #[serde(flatten)]
    pub verdict: Verdict,
    /// The outcome that the run's own page shows. For an application, only some of the ticks decide it.
    #[serde(default)]
    pub outcome: Option<Summary>,
}

impl StoredVerdict {
    pub fn of(events: &[Arc<Event>]) -> StoredVerdict {
        let verdict = judged(events);
        let outcome = match History::of(events.iter().map(|event| &**event)) {
            Some(history) => scheduler_rules::verdict::AppVerdict::of(&history).outcome,
            None => verdict.summary(),
        };
        StoredVerdict { verdict, outcome }
    }
}
