//! Lets submissions take turns, and tells each its place while it waits.

use course::homework::Language;
use engine::error::LabError;
use parking_lot::Mutex;
use tokio::sync::{Semaphore, SemaphorePermit};

use super::GradingProgress;

/// How many submissions of one queue are graded at the same time.
const MAX_CONCURRENT_GRADINGS: usize = 2;
/// The maximum number of submissions that are waiting. A learner has one at a time.
const MAX_QUEUED: usize = 500;

/// One queue for scripts and statements, which take a few seconds at most, and one for all other submissions. So the
/// former do not wait behind the runs of real replicas.
#[derive(Default)]
pub(super) struct GradingQueues {
    sandbox_queue: GradingQueue,
    default_queue: GradingQueue,
}

impl GradingQueues {
    pub fn for_language(&self, language: Language) -> &GradingQueue {
        if language.needs_sandbox() { &self.sandbox_queue } else { &self.default_queue }
    }
}

pub(super) struct GradingQueue {
    permits: Semaphore,
    waiting_submissions: Mutex<Vec<GradingProgress>>,
}

impl Default for GradingQueue {
    fn default() -> GradingQueue {
        GradingQueue { permits: Semaphore::new(MAX_CONCURRENT_GRADINGS), waiting_submissions: Mutex::default() }
    }
}

impl GradingQueue {
    pub async fn wait_for_turn(&self, progress: &GradingProgress) -> Result<SemaphorePermit<'_>, LabError> {
        let _entry = self.join(progress)?;
        self.permits.acquire().await.map_err(|_| LabError::Lab("the lab is shutting down".to_owned()))
    }

    fn join<'a>(&'a self, progress: &'a GradingProgress) -> Result<QueueEntry<'a>, LabError> {
        let mut waiting = self.waiting_submissions.lock();
        if waiting.len() == MAX_QUEUED {
            return Err(LabError::Lab(format!("{MAX_QUEUED} submissions are already waiting. Try again shortly")));
        }
        waiting.push(progress.clone());
        progress.set_queue_position(Some(waiting.len()));
        Ok(QueueEntry { queue: self, progress })
    }
}

/// A submission's place in a queue. Dropping the entry removes the submission from the queue.
struct QueueEntry<'a> {
    queue: &'a GradingQueue,
    progress: &'a GradingProgress,
}

impl Drop for QueueEntry<'_> {
    fn drop(&mut self) {
        let mut waiting = self.queue.waiting_submissions.lock();
        waiting.retain(|other| !other.is_same(self.progress));
        self.progress.set_queue_position(None);
        for (place, other) in (1..).zip(&*waiting) {
            other.set_queue_position(Some(place));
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
        let mut long: Vec<_> =
            class.iter().map(|one| queues.for_language(Language::Choice).wait_for_turn(one).boxed()).collect();
        let _permits: Vec<_> = long.iter_mut().map(FutureExt::now_or_never).collect();
        let begins_at_once = |language| {
            queues.for_language(language).wait_for_turn(&GradingProgress::default()).now_or_never().is_some()
        };
        assert_eq!([Language::Lua, Language::Sql, Language::Lock].map(begins_at_once), [true, true, false]);
    }

    #[test]
    fn waiting_submissions_move_up_when_one_leaves_the_queue() {
        let queue = GradingQueue::default();
        let all: [GradingProgress; 4] = Default::default();
        let places = || all.each_ref().map(|progress| progress.get().place);
        let mut turns: Vec<_> = all.iter().map(|progress| queue.wait_for_turn(progress).boxed()).collect();
        let _permits: Vec<_> = turns.iter_mut().map(FutureExt::now_or_never).collect();
        assert_eq!(places(), [None, None, Some(1), Some(2)]);
        drop(turns.remove(2));
        assert_eq!(places(), [None, None, None, Some(1)]);
    }
}
