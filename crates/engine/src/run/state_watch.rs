//! Waits for conditions on the state of a run. All waiters share one [`RunState`], which catches up with the event log
//! on each read. Each new event wakes the waiters, and every wait has a timeout.

use std::sync::Arc;
use std::time::Duration;

use parking_lot::Mutex;
use tokio::time::{Instant, timeout_at};

use super::log::{Log, Recorder};
use super::state::RunState;

/// The shared state of a run.
#[derive(Debug)]
pub struct StateWatch {
    recorder: Recorder,
    current: Mutex<CachedState>,
}

/// A cached run state and its position in the event log.
#[derive(Debug)]
struct CachedState {
    log: Arc<Log>,
    /// The sequence number of the last applied event.
    seq: u64,
    state: RunState,
}

impl CachedState {
    /// Applies all new events. If the run has rolled over to a new log, drains the old log first.
    fn catch_up(&mut self, log: &Arc<Log>) {
        self.apply_new();
        if !Arc::ptr_eq(&self.log, log) {
            self.log = log.clone();
            self.seq = 0;
            self.apply_new();
        }
    }

    fn apply_new(&mut self) {
        for event in self.log.after(self.seq) {
            self.state.push(&event);
            self.seq = event.seq;
        }
    }
}

impl StateWatch {
    pub fn new(recorder: Recorder) -> StateWatch {
        let current = CachedState { log: recorder.log(), seq: 0, state: RunState::default() };
        StateWatch { recorder, current: Mutex::new(current) }
    }

    /// Applies all new events, then calls `read` with the run's state.
    pub fn read<T>(&self, read: impl FnOnce(&RunState) -> T) -> T {
        let mut current = self.current.lock();
        current.catch_up(&self.recorder.log());
        read(&current.state)
    }

    /// Takes the log away from the run, for a successor to continue. The state stays that of this run's own stores.
    pub fn detach_log(&self) -> Arc<Log> {
        let log = self.recorder.detach();
        self.current.lock().catch_up(&self.recorder.log());
        log
    }

    /// Calls `find` now and after each new event, until it returns a value. Returns `None` on timeout.
    pub async fn until<T>(&self, limit: Duration, mut find: impl FnMut(&RunState) -> Option<T>) -> Option<T> {
        let deadline = Instant::now() + limit;
        loop {
            // Subscribe before reading, so that no event is missed in between.
            let mut changed = self.recorder.log().changed();
            if let Some(found) = self.read(&mut find) {
                return Some(found);
            }
            timeout_at(deadline, changed.changed()).await.ok()?.ok()?;
        }
    }
}

#[cfg(test)]
mod tests {
    use domain::event::{Kind, ProcessName, ProcessState};
    use domain::ids::Endpoint;

    use super::*;

    fn postgres(state: ProcessState) -> Kind {
        Kind::Process { process: ProcessName::Store(Endpoint::Postgres), pid: 1, incarnation: 1, state }
    }

    /// After an undo, the old run would otherwise wait for an answer of its dead Postgres when it ends.
    #[test]
    fn a_replaced_run_does_not_take_the_stores_of_its_successor_for_its_own() {
        let (old, successor) = (Recorder::default(), Recorder::default());
        let watch = StateWatch::new(old.clone());
        old.note(postgres(ProcessState::Gone));
        successor.note(postgres(ProcessState::Started));

        successor.take_over(watch.detach_log());

        assert_eq!(watch.read(|run| run.store(Endpoint::Postgres)), Some(ProcessState::Gone));
    }
}
