//! Counts the jobs that began before their tick. They are paid once all the same, so they get only a note.

use std::fmt;

use serde::{Deserialize, Serialize};

use crate::history::{History, JobExecution};
use crate::strikes::EARLY_MS;
use crate::wording::{counted, short_time};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct EarlyJobs {
    jobs: usize,
    longest_ms: i64,
}

impl EarlyJobs {
    pub(super) fn of(history: &History) -> Option<EarlyJobs> {
        let leads_ms: Vec<i64> =
            history.jobs().iter().map(JobExecution::early_ms).filter(|ms| *ms > EARLY_MS).collect();
        Some(EarlyJobs { jobs: leads_ms.len(), longest_ms: leads_ms.into_iter().max()? })
    }

    pub(crate) fn plus(self, other: EarlyJobs) -> EarlyJobs {
        EarlyJobs { jobs: self.jobs + other.jobs, longest_ms: self.longest_ms.max(other.longest_ms) }
    }
}

impl fmt::Display for EarlyJobs {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let lead = short_time(self.longest_ms);
        write!(
            f,
            "{} began early, up to {lead} before the tick. That matters if your job reads the clock to decide what is due.",
            counted(self.jobs, "job")
        )
    }
}
