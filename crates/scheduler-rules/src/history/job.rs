//! One execution of the job, as the bank has seen it.

use domain::application::TickNaming;
use domain::ids::{AttemptId, Slot};

#[derive(Clone, Debug)]
pub struct JobExecution<'a> {
    pub replica: &'a str,
    /// The planned time of the tick that it ran for.
    pub tick_ms: i64,
    /// The item that it named when it began.
    pub item: Option<&'a str>,
    pub began_ms: i64,
    /// `None` while the job runs.
    pub ended_ms: Option<i64>,
    pub paid_ms: &'a [i64],
    /// Whether the bank refused its effect as a repeat.
    pub is_refused: bool,
    /// Whether it has paid, and called `/end`.
    pub is_complete: bool,
    pub naming: TickNaming,
    pub has_idempotency_key: bool,
    pub(crate) idempotency_key_id: Option<usize>,
    /// The number of the event with which it began.
    pub(crate) seq: u64,
    pub(crate) attempt: &'a AttemptId,
    /// Equal for executions that do the same work.
    pub tick_and_item: &'a Slot,
}

impl JobExecution<'_> {
    pub(crate) fn shares_key_with(&self, other: &JobExecution) -> bool {
        self.has_idempotency_key && other.has_idempotency_key && self.idempotency_key_id == other.idempotency_key_id
    }

    /// How long before its planned time it began. It is negative for a job that began after it.
    pub(crate) fn early_ms(&self) -> i64 {
        match self.naming {
            TickNaming::Slot { given_ms } => given_ms - self.began_ms,
            TickNaming::Key | TickNaming::Arrival => self.tick_ms - self.began_ms,
        }
    }

    /// When it made its last payment. Without one, when it ended, or `i64::MAX` while it runs.
    pub(crate) fn worked_until_ms(&self) -> i64 {
        self.paid_ms.last().copied().or(self.ended_ms).unwrap_or(i64::MAX)
    }

    pub fn has_paid(&self) -> bool {
        !self.paid_ms.is_empty()
    }
}
