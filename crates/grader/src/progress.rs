//! Tracks the grading progress of one submission, for display on the exercise page.

use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

use domain::grading::{Grading, RunningSchedule};

/// A shared handle to the grading progress. The grader writes the progress, and request handlers read it.
#[derive(Clone, Default)]
pub struct Progress(Arc<Mutex<Grading>>);

impl Progress {
    pub fn get(&self) -> Grading {
        self.state().clone()
    }

    pub(super) fn set_total(&self, schedules: usize) {
        self.state().total = schedules;
    }

    pub(super) fn start_reducing(&self) {
        self.state().is_reducing = true;
    }

    /// Lists a test schedule as running until the future `play` completes, and then counts it as done.
    pub(super) async fn track<T>(&self, name: &str, title: &str, play: impl Future<Output = T>) -> T {
        self.state().running.push(RunningSchedule { name: name.to_owned(), title: title.to_owned() });
        let result = play.await;
        let mut state = self.state();
        state.running.retain(|schedule| schedule.name != name);
        state.done += 1;
        result
    }

    fn state(&self) -> MutexGuard<'_, Grading> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
