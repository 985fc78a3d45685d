//! The cache of runs that learners share. All who ask for the same key wait for one run, and the latest results stay in
//! memory. Only a conclusive result is shared: a run that proves nothing is reported to those who waited for it, and is
//! played again for the next learner.
//!
//! Each tab of a learner waits for one set of runs. A newer request cancels the runs that nobody else waits for.
//! Runs play in the order in which they were asked for. If learners took turns run by run, all would wait until the end.

use std::collections::VecDeque;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::sync::{Semaphore, watch};
use tokio_util::sync::CancellationToken;

use super::Tutor;

/// No more runs may wait or play. That is four for each of 64 learners.
const MAX_UNFINISHED_RUNS: usize = 256;
/// A further tab takes the place of the one that has asked least recently.
const MAX_TABS_PER_LEARNER: usize = 4;
const MAX_CACHED_RUNS: usize = 256;

/// What a run has shown, or why it is inconclusive.
pub(super) type SharedOutcome<V> = Result<V, String>;

#[derive(Debug, thiserror::Error)]
#[error("Too many runs are waiting. Try again in a minute.")]
pub struct TooManyRuns;

#[derive(Clone, PartialEq, Eq)]
pub(super) struct Tab {
    pub learner: String,
    /// `None` until the page's program has been loaded.
    pub id: Option<u64>,
}

#[derive(Clone)]
pub(super) struct SharedRuns<K, V> {
    tutor: Tutor,
    permits: Arc<Semaphore>,
    runs: Arc<Mutex<Runs<K, V>>>,
    run_ended: watch::Sender<()>,
}

struct Runs<K, V> {
    unfinished: Vec<(K, CancellationToken)>,
    /// The oldest first, as in the two lists below.
    conclusive: VecDeque<(K, V)>,
    inconclusive: VecDeque<InconclusiveRun<K>>,
    /// What each tab waits for.
    awaited: Vec<(Tab, Vec<K>)>,
}

struct InconclusiveRun<K> {
    key: K,
    why: String,
    /// Who has waited for the run, and has not asked for it again.
    learners: Vec<String>,
}

impl<K: Clone + PartialEq + Send + Sync + 'static, V: Clone + Send + 'static> SharedRuns<K, V> {
    /// Plays up to `permits` runs at a time.
    pub fn new(tutor: Tutor, permits: usize) -> SharedRuns<K, V> {
        let runs = Arc::new(Mutex::new(Runs::new()));
        SharedRuns { tutor, permits: Arc::new(Semaphore::new(permits)), runs, run_ended: watch::Sender::new(()) }
    }

    /// Replaces what the tab waits for, and starts the runs that are new. `play` gets a key's index. Returns how many
    /// runs were started.
    pub fn request<F: Future<Output = SharedOutcome<V>> + Send + 'static>(
        &self,
        tab: &Tab,
        keys: &[K],
        play: impl Fn(usize, CancellationToken) -> F,
    ) -> Result<usize, TooManyRuns> {
        let started = self.runs.lock().set_awaited(tab, keys, &self.tutor.0.shutdown)?;

        for (index, cancel) in &started {
            let run = Box::pin(play(*index, cancel.clone()));
            let in_turn = self.clone().play_in_turn(keys[*index].clone(), run, cancel.clone());
            self.tutor.0.tasks.spawn(in_turn);
        }
        Ok(started.len())
    }

    /// `None` if the run has not ended.
    pub fn outcome(&self, learner: &str, key: &K) -> Option<SharedOutcome<V>> {
        Some(self.runs.lock().outcome(learner, key)?.cloned().map_err(str::to_owned))
    }

    pub fn has_ended(&self, learner: &str, key: &K) -> bool {
        self.runs.lock().outcome(learner, key).is_some()
    }

    /// Whether a request for the key would start a run.
    pub fn is_new(&self, learner: &str, key: &K) -> bool {
        self.runs.lock().is_new(learner, key)
    }

    /// Adds the result of a run that was stored, unless the key has been asked for meanwhile.
    pub fn add_stored(&self, learner: &str, key: K, result: V) {
        let mut runs = self.runs.lock();
        if runs.is_new(learner, &key) {
            runs.record_outcome(key, Ok(result));
        }
    }

    /// Makes the learner's next request repeat these runs, if they were inconclusive.
    pub fn forget_inconclusive(&self, learner: &str, keys: &[K]) {
        self.runs.lock().forget_inconclusive(learner, keys);
    }

    /// Makes the next request repeat these runs, for all learners.
    pub fn forget_conclusive(&self, keys: &[K]) {
        self.runs.lock().conclusive.retain(|(key, _)| !keys.contains(key));
    }

    /// Notifies when any run has ended.
    pub fn changes(&self) -> watch::Receiver<()> {
        self.run_ended.subscribe()
    }

    async fn play_in_turn(self, key: K, run: impl Future<Output = SharedOutcome<V>>, cancel: CancellationToken) {
        let Some(_permit) = cancel.run_until_cancelled(self.permits.acquire()).await else { return };
        let outcome = run.await;

        let mut runs = self.runs.lock();
        if !cancel.is_cancelled() {
            runs.record_outcome(key, outcome);
        }
        drop(runs);
        self.run_ended.send_replace(());
    }
}

impl<K: Clone + PartialEq, V> Runs<K, V> {
    fn new() -> Runs<K, V> {
        Runs { unfinished: Vec::new(), conclusive: VecDeque::new(), inconclusive: VecDeque::new(), awaited: Vec::new() }
    }

    fn outcome(&self, learner: &str, key: &K) -> Option<Result<&V, &str>> {
        if let Some((_, result)) = self.conclusive.iter().find(|(other, _)| other == key) {
            return Some(Ok(result));
        }

        let was_awaited =
            |run: &&InconclusiveRun<K>| run.key == *key && run.learners.iter().any(|name| name == learner);
        Some(Err(&self.inconclusive.iter().rfind(was_awaited)?.why))
    }

    fn is_new(&self, learner: &str, key: &K) -> bool {
        self.outcome(learner, key).is_none() && !self.unfinished.iter().any(|(other, _)| other == key)
    }

    fn forget_inconclusive(&mut self, learner: &str, keys: &[K]) {
        for run in self.inconclusive.iter_mut().filter(|run| keys.contains(&run.key)) {
            run.learners.retain(|name| name != learner);
        }
    }

    /// Replaces what the tab waits for. Returns the runs that have to be started, each with the index of its key.
    fn set_awaited(
        &mut self,
        tab: &Tab,
        keys: &[K],
        shutdown: &CancellationToken,
    ) -> Result<Vec<(usize, CancellationToken)>, TooManyRuns> {
        // A tab that has been loaded takes over from its first request, which had no id.
        let is_replaced = |other: &Tab, others_keys: &[K]| {
            other == tab || (other.learner == tab.learner && other.id.is_none() && others_keys == keys)
        };
        self.awaited.retain(|(other, others_keys)| !is_replaced(other, others_keys));

        let own: Vec<usize> = (0..self.awaited.len()).filter(|at| self.awaited[*at].0.learner == tab.learner).collect();
        if own.len() >= MAX_TABS_PER_LEARNER {
            self.awaited.remove(own[0]);
        }
        self.awaited.push((tab.clone(), keys.to_vec()));

        let awaited = &self.awaited;
        let is_unwanted = |(key, _): &mut (K, CancellationToken)| !awaited.iter().any(|(_, keys)| keys.contains(key));
        self.unfinished.extract_if(.., is_unwanted).for_each(|(_, cancel)| cancel.cancel());

        let new_indices = (0..keys.len()).filter(|index| self.is_new(&tab.learner, &keys[*index]));
        let started: Vec<_> = new_indices.map(|index| (index, shutdown.child_token())).collect();
        let is_full = self.unfinished.len() + started.len() > MAX_UNFINISHED_RUNS;
        if is_full || keys.iter().all(|key| self.outcome(&tab.learner, key).is_some()) {
            self.awaited.pop();
        }
        if is_full {
            return Err(TooManyRuns);
        }

        self.unfinished.extend(started.iter().map(|(index, cancel)| (keys[*index].clone(), cancel.clone())));
        Ok(started)
    }

    fn record_outcome(&mut self, key: K, outcome: SharedOutcome<V>) {
        self.unfinished.retain(|(other, _)| *other != key);
        self.inconclusive.retain(|run| run.key != key || outcome.is_err());

        match outcome {
            Ok(result) => self.conclusive.push_back((key, result)),
            Err(why) => {
                let waiting = self.awaited.iter().filter(|(_, keys)| keys.contains(&key));
                let learners = waiting.map(|(tab, _)| tab.learner.clone()).collect();
                self.inconclusive.push_back(InconclusiveRun { key, why, learners });
            }
        }
        if self.conclusive.len() > MAX_CACHED_RUNS {
            self.conclusive.pop_front();
        }
        if self.inconclusive.len() > MAX_CACHED_RUNS {
            self.inconclusive.pop_front();
        }

        let unfinished = &self.unfinished;
        self.awaited.retain(|(_, keys)| unfinished.iter().any(|(key, _)| keys.contains(key)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    type TestRuns = Runs<(u64, u8), ()>;

    /// The four runs of a setting.
    fn keys(setting: u64) -> [(u64, u8); 4] {
        [0, 1, 2, 3].map(|case| (setting, case))
    }

    /// Returns the tokens of the runs that it starts. A learner's further tabs are named like `ann 2`.
    fn request_runs(runs: &mut TestRuns, learner: &str, setting: u64) -> Result<Vec<CancellationToken>, TooManyRuns> {
        let (learner, id) = learner.split_once(' ').unwrap_or((learner, "1"));
        let tab = Tab { learner: learner.to_owned(), id: id.parse().ok() };
        let started = runs.set_awaited(&tab, &keys(setting), &CancellationToken::new())?;
        Ok(started.into_iter().map(|(_, cancel)| cancel).collect())
    }

    #[test]
    fn only_those_who_waited_for_an_inconclusive_run_get_it() {
        let mut runs = TestRuns::new();
        let [first, others @ ..] = keys(1);
        request_runs(&mut runs, "ann", 1).unwrap();
        runs.record_outcome(first, Err("slept".to_owned()));
        others.into_iter().for_each(|key| runs.record_outcome(key, Ok(())));

        assert!(request_runs(&mut runs, "ann", 1).unwrap().is_empty());
        assert_eq!([runs.outcome("ann", &first), runs.outcome("bob", &first)], [Some(Err("slept")), None]);
        assert_eq!(request_runs(&mut runs, "bob", 1).unwrap().len(), 1);

        runs.record_outcome(first, Err("slept".to_owned()));
        runs.forget_inconclusive("ann", &keys(1));
        assert_eq!(request_runs(&mut runs, "ann", 1).unwrap().len(), 1);

        runs.record_outcome(first, Ok(()));
        assert_eq!(runs.outcome("bob", &first), Some(Ok(&())));
    }

    #[test]
    fn a_newer_request_cancels_the_runs_that_nobody_else_waits_for() {
        let mut runs = TestRuns::new();
        let first = request_runs(&mut runs, "ann", 1).unwrap();
        assert!(request_runs(&mut runs, "bob", 1).unwrap().is_empty(), "they share the runs");
        let second = request_runs(&mut runs, "ann", 2).unwrap();
        assert!(!first.iter().any(CancellationToken::is_cancelled));
        request_runs(&mut runs, "bob", 2).unwrap();
        assert!(first.iter().all(CancellationToken::is_cancelled));
        assert!(!second.iter().any(CancellationToken::is_cancelled));
        assert_eq!(runs.unfinished.len(), 4);
    }

    #[test]
    fn a_few_tabs_of_one_learner_do_not_cancel_each_other() {
        let mut runs = TestRuns::new();
        let first = request_runs(&mut runs, "ann 1", 1).unwrap();
        for tab in 2..=MAX_TABS_PER_LEARNER as u64 {
            request_runs(&mut runs, &format!("ann {tab}"), tab).unwrap();
        }
        assert!(!first.iter().any(CancellationToken::is_cancelled));

        request_runs(&mut runs, "ann 9", 9).unwrap();
        assert!(first.iter().all(CancellationToken::is_cancelled));
    }

    #[test]
    fn too_many_learners_are_refused_until_runs_end_and_no_state_is_left() {
        let mut runs = TestRuns::new();
        let crowd = (MAX_UNFINISHED_RUNS / keys(0).len()) as u64;
        for learner in 1..=crowd {
            request_runs(&mut runs, &learner.to_string(), learner).unwrap();
        }
        assert!(request_runs(&mut runs, "another", crowd + 1).is_err());
        assert!(request_runs(&mut runs, "sharer", 1).is_ok());
        for setting in 1..=crowd + 1 {
            keys(setting).into_iter().for_each(|key| runs.record_outcome(key, Ok(())));
        }
        assert_eq!((runs.unfinished.len(), runs.awaited.len(), runs.conclusive.len()), (0, 0, MAX_CACHED_RUNS));
        assert_eq!(request_runs(&mut runs, "another", 1).unwrap().len(), 4, "the oldest runs have been forgotten");
    }
}
