//! Tracks the grading progress of one submission, for display on the exercise page.

use std::sync::Arc;

use domain::event::Event;
use domain::grading::{Grading, NightResult, RunningSchedule};
use engine::error::LabError;
use futures_util::future::BoxFuture;
use parking_lot::Mutex;

/// A shared handle to the grading progress. The grader writes the progress, and request handlers read it.
#[derive(Clone, Default)]
pub struct GradingProgress {
    grading: Arc<Mutex<Grading>>,
    learner: Option<String>,
    save_run: Option<SaveRun>,
}

/// Stores a run's log, and returns the run's id.
pub type SaveRun = Arc<dyn Fn(Vec<Arc<Event>>) -> BoxFuture<'static, Result<String, LabError>> + Send + Sync>;

impl GradingProgress {
    /// Each night and each failed story is stored as soon as it ends, so that the learner can watch a night while the
    /// grading goes on.
    pub fn of_learner(learner: &str, save_run: SaveRun) -> GradingProgress {
        GradingProgress { learner: Some(learner.to_owned()), save_run: Some(save_run), ..GradingProgress::default() }
    }

    /// `None` on the command line.
    pub(super) fn learner(&self) -> Option<&str> {
        self.learner.as_deref()
    }

    pub(super) async fn save_run(&self, log: Vec<Arc<Event>>) -> Result<Option<String>, LabError> {
        let Some(save) = &self.save_run else { return Ok(None) };
        save(log).await.map(Some)
    }

    pub fn get(&self) -> Grading {
        self.grading.lock().clone()
    }

    pub(super) fn start_over(&self) {
        *self.grading.lock() = Grading::default();
    }

    pub(super) fn set_total(&self, case_count: usize) {
        self.grading.lock().total = case_count;
    }

    pub(super) fn set_queue_position(&self, place: Option<usize>) {
        self.grading.lock().place = place;
    }

    pub(super) fn is_same(&self, other: &GradingProgress) -> bool {
        Arc::ptr_eq(&self.grading, &other.grading)
    }

    pub(super) fn add_night(&self, night: NightResult) {
        self.grading.lock().nights.push(night);
    }

    pub(super) fn start_reducing(&self) {
        self.grading.lock().is_reducing = true;
    }

    /// Lists a test case as running until the future `play` completes, and then counts it as done.
    pub(super) async fn track<T>(&self, name: &str, title: &str, play: impl Future<Output = T>) -> T {
        self.grading.lock().running.push(RunningSchedule { name: name.to_owned(), title: title.to_owned() });
        let result = play.await;
        let mut state = self.grading.lock();
        state.running.retain(|test_case| test_case.name != name);
        state.done += 1;
        result
    }
}
