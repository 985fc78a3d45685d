//! Limits how many sets of stores a server starts at once. A start takes a whole core, and more of them would upset the
//! timing of the runs that are playing.

use tokio::sync::{Notify, Semaphore, SemaphorePermit};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Urgency {
    /// A learner waits for this start.
    Click,
    Background,
}

pub struct Starts {
    free: Semaphore,
    freed: Notify,
}

/// The right to start stores, until it is dropped.
pub struct Turn<'a> {
    permit: Option<SemaphorePermit<'a>>,
    freed: &'a Notify,
}

impl Starts {
    pub fn new(at_once: Option<usize>) -> Starts {
        Starts { free: Semaphore::new(at_once.unwrap_or(Semaphore::MAX_PERMITS)), freed: Notify::new() }
    }

    /// Clicks are served in their order. Background work starts only while no click waits.
    pub async fn turn(&self, urgency: Urgency) -> Turn<'_> {
        // It exists already, so that a click which is cancelled just as it gets its permit wakes the others too.
        let mut turn = Turn { permit: None, freed: &self.freed };
        if urgency == Urgency::Click {
            turn.permit = self.free.acquire().await.ok();
            return turn;
        }
        loop {
            let freed = self.freed.notified();
            turn.permit = self.free.try_acquire().ok();
            if turn.permit.is_some() {
                return turn;
            }
            freed.await;
        }
    }
}

impl Drop for Turn<'_> {
    fn drop(&mut self) {
        self.permit = None;
        self.freed.notify_waiters();
    }
}

#[cfg(test)]
mod tests {
    use std::pin::pin;

    use futures_util::FutureExt;

    use super::*;

    #[test]
    fn click_goes_before_background_work_that_has_waited_longer() {
        let starts = Starts::new(Some(1));
        let first = starts.turn(Urgency::Background).now_or_never().unwrap();
        let mut background = pin!(starts.turn(Urgency::Background));
        let mut click = pin!(starts.turn(Urgency::Click));
        assert!(background.as_mut().now_or_never().is_none() && click.as_mut().now_or_never().is_none());
        drop(first);
        assert!(background.as_mut().now_or_never().is_none());
        drop(click.now_or_never().unwrap());
        assert!(background.now_or_never().is_some());
    }
}
