//! Counts the jobs that began before their tick. They are paid once all the same, so they get only a note.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::history::{History, JobExecution};
use crate::strikes::EARLY_MS;
use crate::wording::{count_with_noun, short_duration};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlyJobs {
    jobs: usize,
    longest_ms: i64,
}

impl EarlyJobs {
    pub(super) fn of(history: &History) -> Option<EarlyJobs> {
        let early_by_ms: Vec<i64> =
            history.jobs().iter().map(JobExecution::early_ms).filter(|ms| *ms > EARLY_MS).collect();
        Some(EarlyJobs { jobs: early_by_ms.len(), longest_ms: early_by_ms.into_iter().max()? })
    }

    pub(crate) fn merge(self, other: EarlyJobs) -> EarlyJobs {
        EarlyJobs { jobs: self.jobs + other.jobs, longest_ms: self.longest_ms.max(other.longest_ms) }
    }
}

impl fmt::Display for EarlyJobs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let longest_lead = short_duration(self.longest_ms);
        write!(
            f,
            "{} began early, up to {longest_lead} before the tick. That matters if your job reads the clock to decide what is due.",
            count_with_noun(self.jobs, "job")
        )
    }
}
