//! Tracks the grading progress of one submission, for display on the exercise page.

use std::sync::Arc;

use domain::grading::{Grading, NightResult, RunningSchedule};
use parking_lot::Mutex;

/// A shared handle to the grading progress. The grader writes the progress, and request handlers read it.
#[derive(Clone, Default)]
pub struct Progress(Arc<Mutex<Grading>>);

impl Progress {
    pub fn get(&self) -> Grading {
        self.0.lock().clone()
    }

    pub(super) fn set_total(&self, schedules: usize) {
        self.0.lock().total = schedules;
    }

    pub(super) fn set_place(&self, place: Option<usize>) {
        self.0.lock().place = place;
    }

    pub(super) fn is(&self, other: &Progress) -> bool {
        Arc::ptr_eq(&self.0, &other.0)
    }

    pub(super) fn add_night(&self, night: NightResult) {
        self.0.lock().nights.push(night);
    }

    pub(super) fn start_reducing(&self) {
        self.0.lock().is_reducing = true;
    }

    /// Lists a test schedule as running until the future `play` completes, and then counts it as done.
    pub(super) async fn track<T>(&self, name: &str, title: &str, play: impl Future<Output = T>) -> T {
        self.0.lock().running.push(RunningSchedule { name: name.to_owned(), title: title.to_owned() });
        let result = play.await;
        let mut state = self.0.lock();
        state.running.retain(|schedule| schedule.name != name);
        state.done += 1;
        result
    }
}
