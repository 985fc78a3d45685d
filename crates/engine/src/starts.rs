//! Limits how many sets of stores a server starts at once. A start takes a whole core, and more of them would upset the
//! timing of the runs that are playing.

use std::time::Duration;

use tokio::sync::{Notify, Semaphore, SemaphorePermit, watch};
use tokio::time::timeout;

/// How long a grading run delays its start for short work (see [`StartLimiter::short_work`]). The limit keeps a stream
/// of short work from starving it.
const MAX_YIELD_TO_SHORT_WORK: Duration = Duration::from_secs(1);

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StartPriority {
    /// A learner waits for this start.
    Interactive,
    /// A run that grades homework. It is served like a click, but such starts together leave one core free, and they
    /// give way to [`StartLimiter::short_work`].
    Grading,
    /// A run that nobody is watching, such as a cell of the comparison matrix.
    Background,
}

/// Hands out permits to start a run's stores, by priority.
pub struct StartLimiter {
    permits: Semaphore,
    grading_permits: Semaphore,
    /// Has one receiver for each piece of short work.
    short_work: watch::Sender<()>,
    permit_released: Notify,
}

/// The right to start stores, until it is dropped.
pub struct StartPermit<'a> {
    permit: Option<SemaphorePermit<'a>>,
    _grading_permit: Option<SemaphorePermit<'a>>,
    permit_released: &'a Notify,
}

impl StartLimiter {
    /// A server's `max_concurrent` is one more than its number of cores.
    pub fn new(max_concurrent: Option<usize>) -> StartLimiter {
        let max_concurrent = max_concurrent.unwrap_or(Semaphore::MAX_PERMITS);
        let max_for_grading = max_concurrent.saturating_sub(2).max(1);
        StartLimiter {
            permits: Semaphore::new(max_concurrent),
            grading_permits: Semaphore::new(max_for_grading),
            short_work: watch::Sender::new(()),
            permit_released: Notify::new(),
        }
    }

    /// Announces work that takes a fraction of a second on free cores, and several times as long beside a start. It
    /// lasts until the result is dropped.
    #[must_use]
    pub fn short_work(&self) -> impl Send + use<> {
        self.short_work.subscribe()
    }

    /// Clicks are served in their order. Background work starts only while no click waits.
    pub async fn acquire(&self, priority: StartPriority) -> StartPermit<'_> {
        let mut grading_permit = None;
        if priority == StartPriority::Grading {
            grading_permit = self.grading_permits.acquire().await.ok();
            _ = timeout(MAX_YIELD_TO_SHORT_WORK, self.short_work.closed()).await;
        }
        // It exists already, so that a click which is cancelled just as it gets its permit wakes the others too.
        let mut start =
            StartPermit { permit: None, _grading_permit: grading_permit, permit_released: &self.permit_released };
        if priority != StartPriority::Background {
            start.permit = self.permits.acquire().await.ok();
            return start;
        }
        loop {
            let permit_released = self.permit_released.notified();
            start.permit = self.permits.try_acquire().ok();
            if start.permit.is_some() {
                return start;
            }
            permit_released.await;
        }
    }
}

impl Drop for StartPermit<'_> {
    fn drop(&mut self) {
        self.permit = None;
        self.permit_released.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt;

    use super::*;

    #[tokio::test]
    async fn a_grading_gives_way_to_short_work_but_not_for_ever() {
        let starts = StartLimiter::new(None);
        let work = starts.short_work();
        let mut grading_permit = pin!(starts.acquire(StartPriority::Grading));
        assert!(grading_permit.as_mut().now_or_never().is_none());
        drop(work);
        assert!(grading_permit.now_or_never().is_some());

        let _endless = starts.short_work();
        assert!(timeout(MAX_YIELD_TO_SHORT_WORK * 30, starts.acquire(StartPriority::Grading)).await.is_ok());
    }

    #[tokio::test]
    async fn gradings_leave_room_for_others() {
        let starts = StartLimiter::new(Some(3));
        let first = starts.acquire(StartPriority::Grading).now_or_never().unwrap();
        let mut second = pin!(starts.acquire(StartPriority::Grading));
        assert!(second.as_mut().now_or_never().is_none());
        assert!(starts.acquire(StartPriority::Interactive).now_or_never().is_some());
        drop(first);
        assert!(second.now_or_never().is_some());
    }

    #[test]
    fn click_goes_before_background_work_that_has_waited_longer() {
        let starts = StartLimiter::new(Some(1));
        let first = starts.acquire(StartPriority::Background).now_or_never().unwrap();
        let mut background = pin!(starts.acquire(StartPriority::Background));
        let mut click = pin!(starts.acquire(StartPriority::Interactive));
        assert!(background.as_mut().now_or_never().is_none() && click.as_mut().now_or_never().is_none());
        drop(first);
        assert!(background.as_mut().now_or_never().is_none());
        drop(click.now_or_never().unwrap());
        assert!(background.now_or_never().is_some());
    }
}
