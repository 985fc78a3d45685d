//! Lets submissions take turns, and tells each its place while it waits.

use course::homework::Language;
use engine::error::LabError;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::GradingProgress;

/// The maximum number of submissions of one queue that are graded at the same time.
const MAX_GRADING: usize = 2;
/// The maximum number of submissions that are waiting. A learner has one at a time.
const MAX_QUEUED: usize = 500;

/// A script or a statement takes a few seconds at most, so it does not wait behind the runs of real replicas.
#[derive(Default)]
pub(super) struct GradingQueues {
    sandboxes: GradingQueue,
    others: GradingQueue,
}

impl GradingQueues {
    pub fn of(&self, language: Language) -> &GradingQueue {
        if language.needs_sandbox() { &self.sandboxes } else { &self.others }
    }
}

pub(super) struct GradingQueue {
    grading: Semaphore,
    waiting: Mutex<Vec<GradingProgress>>,
}

impl Default for GradingQueue {
    fn default() -> GradingQueue {
        GradingQueue { grading: Semaphore::new(MAX_GRADING), waiting: Mutex::default() }
    }
}

impl GradingQueue {
    pub async fn turn(&self, progress: &GradingProgress) -> Result<SemaphorePermit<'_>, LabError> {
        let _place = self.join(progress)?;
        self.grading.acquire().await.map_err(|_| LabError::Lab("the lab is shutting down".to_owned()))
    }

    fn join<'a>(&'a self, progress: &'a GradingProgress) -> Result<QueueEntry<'a>, LabError> {
        let mut waiting = self.waiting.lock();
        if waiting.len() == MAX_QUEUED {
            return Err(LabError::Lab(format!("{MAX_QUEUED} submissions are already waiting. Try again shortly")));
        }
        waiting.push(progress.clone());
        progress.set_place(Some(waiting.len()));
        Ok(QueueEntry(self, progress))
    }
}

/// Leaves the queue when it is dropped.
struct QueueEntry<'a>(&'a GradingQueue, &'a GradingProgress);

impl Drop for QueueEntry<'_> {
    fn drop(&mut self) {
        let mut waiting = self.0.waiting.lock();
        waiting.retain(|other| !other.is_same(self.1));
        self.1.set_place(None);
        for (place, other) in (1..).zip(&*waiting) {
            other.set_place(Some(place));
        }
    }
}

#[cfg(test)]
mod tests {
    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn lua_and_sql_do_not_wait_behind_long_gradings() {
        let queues = GradingQueues::default();
        let class: [GradingProgress; 5] = Default::default();
        let mut long: Vec<_> = class.iter().map(|one| queues.of(Language::Choice).turn(one).boxed()).collect();
        let _permits: Vec<_> = long.iter_mut().map(FutureExt::now_or_never).collect();
        let begins_at_once = |language| queues.of(language).turn(&GradingProgress::default()).now_or_never().is_some();
        assert_eq!([Language::Lua, Language::Sql, Language::Lock].map(begins_at_once), [true, true, false]);
    }

    #[test]
    fn waiting_submissions_move_up_when_one_leaves_the_queue() {
        let queue = GradingQueue::default();
        let all: [GradingProgress; 4] = Default::default();
        let places = || all.each_ref().map(|progress| progress.get().place);
        let mut turns: Vec<_> = all.iter().map(|progress| queue.turn(progress).boxed()).collect();
        let _permits: Vec<_> = turns.iter_mut().map(FutureExt::now_or_never).collect();
        assert_eq!(places(), [None, None, Some(1), Some(2)]);
        drop(turns.remove(2));
        assert_eq!(places(), [None, None, None, Some(1)]);
    }
}
