//! Finds a lock outside the lab, such as a lock file. That may work on one machine only, so a pass would say nothing
//! about two.

use std::collections::{BTreeMap, BTreeSet};

use domain::application::{AppProblem, Trial};

use crate::history::History;
use crate::requirement::{Conclusion, Standing};

pub const CONCLUSION: &str = "INCONCLUSIVE: The replicas share something outside the lab, which two machines may not \
     share. Keep the lock in a store that `store` names, and take its address from DATABASE_URL or REDIS_URL, or let the \
     lab start your own with [other_store]. Any other change can wait until then.";

/// What the latest run of each fault shows of such a lock.
#[derive(Default)]
pub struct OutsideLock {
    runs: BTreeMap<Trial, Signs>,
}

struct Signs {
    agree_without_store: bool,
    replicas_with_jobs: BTreeSet<String>,
}

impl OutsideLock {
    pub fn add_run(&mut self, history: &History) {
        if !history.profile.store.is_empty() {
            return;
        }

        let signs = Signs {
            agree_without_store: history.problem_text(AppProblem::SharesSomething).is_some(),
            replicas_with_jobs: history.jobs().iter().map(|job| job.replica.to_owned()).collect(),
        };
        self.runs.insert(history.trial, signs);
    }

    pub fn forget(&mut self, trial: Trial) {
        self.runs.remove(&trial);
    }

    /// If only one replica ever runs the job, it may be set up so, and share nothing.
    pub fn is_shown(&self) -> bool {
        let replicas: BTreeSet<&String> = self.runs.values().flat_map(|run| &run.replicas_with_jobs).collect();
        replicas.len() > 1 && self.runs.values().any(|run| run.agree_without_store)
    }

    /// With such a lock, a test can still fail, but not pass.
    pub fn apply_to(&self, conclusion: Conclusion) -> Conclusion {
        if self.is_shown() && conclusion.standing != Standing::Failed {
            return Conclusion { standing: Standing::Inconclusive, text: CONCLUSION.to_owned() };
        }
        conclusion
    }
}
