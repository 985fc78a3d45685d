//! Replicas: the state of their processes, and what they believe about their latest attempts.
//!
//! Only the latest attempt of each cron schedule is kept, because this state is copied into every page and every
//! checkpoint. A kill counts as the end of the attempt's critical section.

use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};

use domain::action::NextMove;
use domain::event::{CommandName, Kind, Schedule};
use domain::ids::{AttemptId, Slot};
use domain::log_model::{Attempt, Moment};

/// The state of a process.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum ProcessStatus {
    /// Started, but not ready.
    #[default]
    Starting,
    Running,
    /// Paused: all its threads are stopped.
    Stopped,
    Dead,
}

#[derive(Clone, Debug, Default, PartialEq, BorshSerialize, BorshDeserialize)]
pub struct LabReplica {
    pub process: ProcessStatus,
    /// The cron schedules for which the replica has set timers. `None` if the log has not reported them.
    pub catalog: Option<Vec<Schedule>>,
    /// Whether the replica is being removed from the run.
    pub is_leaving: bool,
    /// The replica's latest attempt for each cron schedule, by the schedule's name.
    pub attempts: BTreeMap<String, Attempt>,
    /// The keys of `attempts`, by incarnation and number, because an application's job can have a thousand items.
    schedules: BTreeMap<(u32, u32), String>,
    /// The reverse of `schedules`.
    numbers: BTreeMap<String, (u32, u32)>,
    /// The slots that the replica plans to retry.
    retries: BTreeSet<Slot>,
}

impl LabReplica {
    /// The attempt that a click on Step moves.
    pub(super) fn current_attempt(&self) -> Option<&Attempt> {
        let open = self.attempts.values().filter(|attempt| attempt.finished.is_none() || attempt.gate.is_some());
        open.min_by_key(|attempt| (attempt.finished.is_some(), attempt.due_us))
    }

    /// What a click on Step does once the process runs. `None` if the replica has nothing left to do.
    pub fn next_move(&self) -> Option<NextMove> {
        let attempt = self.current_attempt()?;
        match NextMove::of(attempt, attempt.gate.as_ref(), !self.retries.is_empty())? {
            _ if self.process == ProcessStatus::Dead => None,
            NextMove::Send(CommandName::Release) if attempt.granted.is_none() => Some(NextMove::CleanUp),
            next => Some(next),
        }
    }

    pub fn can_step(&self) -> bool {
        self.process == ProcessStatus::Running && self.next_move().is_some()
    }

    pub(super) fn track_retries(&mut self, kind: &Kind) {
        match kind {
            Kind::RetryPlanned { slot, .. } => _ = self.retries.insert(slot.clone()),
            Kind::RetryDropped { slot, .. } | Kind::SlotDue { slot, .. } => _ = self.retries.remove(slot),
            _ => {}
        }
    }

    /// Ends all open critical sections. Called when the replica's process is killed.
    pub(super) fn end_attempts(&mut self, at: Moment) {
        for attempt in self.attempts.values_mut() {
            if attempt.is_inside() {
                attempt.left = Some(at);
            }
            attempt.gate = None;
        }
    }

    /// Looks up an attempt by id. Only the latest attempt of each cron schedule is kept, so older ones return `None`.
    pub(super) fn attempt_mut(&mut self, id: &AttemptId) -> Option<&mut Attempt> {
        self.attempts.get_mut(self.schedules.get(&(id.incarnation, id.n))?)
    }

    /// Replaces the previous attempt of the same schedule. A replica that is still busy with that skips the new tick, so
    /// the running attempt stays.
    pub(super) fn begin_attempt(&mut self, id: &AttemptId, schedule: &str) {
        let number = (id.incarnation, id.n);
        if let Some((previous_number, previous)) = self.numbers.get(schedule).zip(self.attempts.get(schedule)) {
            if previous.finished.is_none() && previous_number.0 == id.incarnation {
                return;
            }
            self.schedules.remove(previous_number);
        }

        self.attempts.insert(schedule.to_owned(), Attempt::default());
        self.schedules.insert(number, schedule.to_owned());
        self.numbers.insert(schedule.to_owned(), number);
    }
}
