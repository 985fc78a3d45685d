//! The bars of jobs, their overlaps, and their parts without the lock. A job is without its lock only from the moment
//! at which the lab has seen that lock end, or pass to another replica.

use domain::ids::AttemptId;
use domain::judge::Job;

use super::{ItemHandle, TimelineReader};
use crate::WorkloadKind;
use crate::timeline::label::{Label, Remark};
use crate::timeline::{Lane, MarkKind};

#[derive(Default)]
pub(super) struct JobTracker {
    running: Vec<RunningJob>,
    /// The bar of the present overlap, and the most jobs that it has had.
    overlap: Option<(ItemHandle, usize)>,
    /// The replicas that have lost a lock since they last asked for it, each with that lock.
    lost_locks: Vec<(String, String)>,
}

struct RunningJob {
    replica: String,
    /// `None` for the caller of a user's lock.
    attempt: Option<AttemptId>,
    lock: String,
    bar: ItemHandle,
    /// The bar of the part in which the job runs without its lock.
    unlocked_bar: Option<ItemHandle>,
}

fn locks_collide(one: &str, other: &str) -> bool {
    Job::of_lock(one).collides(Job::of_lock(other))
}

impl JobTracker {
    pub fn runs_on(&self, replica: &str) -> bool {
        self.running.iter().any(|job| job.replica == replica)
    }

    pub fn is_without_lock(&self, id: &AttemptId) -> bool {
        self.running.iter().any(|job| job.attempt.as_ref() == Some(id) && job.unlocked_bar.is_some())
    }
}

impl TimelineReader<'_> {
    pub(super) fn begin_job(&mut self, replica: &str, attempt: Option<&AttemptId>, lock: &str, is_retry: bool) {
        let kind = if is_retry { MarkKind::Retry } else { MarkKind::Job };
        let bar = self.begin_in_replica_lane(
            replica,
            kind,
            Label::Job { workload: self.config.workload, is_retry, ms: None },
        );
        let (replica, lock) = (replica.to_owned(), lock.to_owned());
        let has_lost = self.jobs.lost_locks.contains(&(replica.clone(), lock.clone()));
        self.jobs.running.push(RunningJob { replica, attempt: attempt.cloned(), lock, bar, unlocked_bar: None });
        if has_lost {
            self.mark_unlocked(self.jobs.running.len() - 1);
        }
        self.update_overlap_bar();
    }

    /// Ends the job of an attempt, or else all jobs of the replica.
    pub(super) fn end_jobs(&mut self, replica: &str, attempt: Option<&AttemptId>) {
        let should_end =
            |job: &mut RunningJob| job.replica == replica && attempt.is_none_or(|id| job.attempt.as_ref() == Some(id));
        for job in self.jobs.running.extract_if(.., should_end).collect::<Vec<_>>() {
            job.unlocked_bar.iter().for_each(|bar| self.end(bar, Label::Unchanged));
            let (is_retry, ms) = (job.bar.kind == MarkKind::Retry, self.length_ms(&job.bar));
            self.end(&job.bar, Label::Job { workload: self.config.workload, is_retry, ms });
        }
        self.update_overlap_bar();
    }

    /// Begins, changes or ends the bar that shows several jobs running at once. A lock test has no such bar, because
    /// two callers may both believe that they hold the lock without any promise being broken.
    fn update_overlap_bar(&mut self) {
        let count = if self.config.workload == WorkloadKind::Calls { 0 } else { self.jobs.running.len() };
        match self.jobs.overlap.take() {
            None if count > 1 => {
                self.jobs.overlap = Some((self.begin_item(Lane::Top, MarkKind::Overlap, Label::Overlap(count)), count))
            }
            Some((bar, _)) if count < 2 => self.end(&bar, Label::Unchanged),
            Some((bar, max_count)) if count > max_count => {
                self.change_item(&bar, Label::Overlap(count));
                self.jobs.overlap = Some((bar, count));
            }
            unchanged => self.jobs.overlap = unchanged,
        }
    }

    /// The lab has seen a replica's lock end, and the replica has not released it.
    pub(super) fn note_lock_lost(&mut self, replica: &str, lock: &str) {
        self.jobs.lost_locks.push((replica.to_owned(), lock.to_owned()));
        for index in 0..self.jobs.running.len() {
            let job = &self.jobs.running[index];
            if job.replica == replica && locks_collide(&job.lock, lock) {
                self.mark_unlocked(index);
            }
        }
    }

    /// The lab has seen that a replica has the lock, and so that nobody else has.
    pub(super) fn note_lock_acquired(&mut self, replica: &str, lock: &str) {
        self.forget_lost_locks(replica);
        for index in 0..self.jobs.running.len() {
            let job = &mut self.jobs.running[index];
            if !locks_collide(&job.lock, lock) {
                continue;
            }
            if job.replica != replica {
                self.mark_unlocked(index);
            } else if let Some(bar) = job.unlocked_bar.take() {
                self.end(&bar, Label::Unchanged);
            }
        }
    }

    pub(super) fn forget_lost_locks(&mut self, replica: &str) {
        self.jobs.lost_locks.retain(|(name, _)| name != replica);
    }

    /// Under a pause the bar has no room for words, so it gets them when its replica goes on.
    fn mark_unlocked(&mut self, index: usize) {
        let job = &self.jobs.running[index];
        if job.unlocked_bar.is_none() {
            let is_paused = self.faults.is_paused(&job.replica);
            let label = if is_paused { Label::Unchanged } else { Label::Remark(Remark::WithoutLock) };
            let lane = job.bar.lane.clone();
            let since_ms = job.bar.since_ms.max(self.now_ms);
            let mut bar = self.begin_item(lane, MarkKind::Unlocked, label);
            bar.since_ms = since_ms;
            self.last_mark().time_ms = since_ms;
            self.jobs.running[index].unlocked_bar = Some(bar);
        }
    }

    pub(super) fn resume_jobs(&mut self, replica: &str) {
        for index in 0..self.jobs.running.len() {
            let job = &mut self.jobs.running[index];
            if job.replica == replica
                && let Some(bar) = job.unlocked_bar.take()
            {
                self.end(&bar, Label::Unchanged);
                self.mark_unlocked(index);
            }
        }
    }
}
