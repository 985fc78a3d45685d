//! Plays the lesson's runs. A whole class may start a scene at once, so runs wait in one queue, and only a few play at
//! a time. A learner has one *batch* at a time: the runs that one click has started. A new batch ends the previous one.

use std::sync::Arc;

use app::stage::run_status::RunStatus;
use engine::run::log::RunId;
use engine::run::move_list::ListedMove;
use futures_util::future::join_all;
use parking_lot::Mutex;
use scenario::Scenario;
use tokio::sync::{OwnedMutexGuard, Semaphore, watch};
use tokio_util::sync::CancellationToken;

use crate::fair_queue::LearnerLocks;
use crate::live::{LiveSession, OpenError, SessionLabel, Sessions};

/// The most batches that may wait or play.
const MAX_BATCHES: usize = 500;
/// How often a run tries to get connections to a shared Postgres. Each try waits for them for a while.
const MAX_OPEN_TRIES: usize = 12;

pub(super) struct RunQueue {
    sessions: Arc<Sessions>,
    /// In order of arrival. A batch stays after its end only to report a run that could not be opened.
    batches: Mutex<Vec<RunBatch>>,
    script_permits: Semaphore,
    board_permits: Semaphore,
    /// A lock for each learner who is starting a batch, or whose board has a request under way.
    learner_locks: LearnerLocks,
}

struct RunBatch {
    learner: String,
    mode: RunMode,
    runs: Vec<(RunId, watch::Sender<QueuedRunState>)>,
    cancel: CancellationToken,
}

/// What happens to a run once its script has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum RunMode {
    /// The run ends with its script.
    Script,
    /// The learner moves the replicas on a puzzle's board. The run stays open after the last move, so that it can be
    /// undone.
    Board,
}

#[derive(Clone, PartialEq)]
enum QueuedRunState {
    Waiting,
    Starting,
    Playing,
    /// The script has ended.
    Played,
    Failed(String),
}

pub(super) struct RunRequest {
    pub label: SessionLabel,
    pub scenario: Scenario,
}

impl RunQueue {
    pub(super) fn new(sessions: Arc<Sessions>) -> RunQueue {
        let limits = sessions.limits();
        RunQueue {
            sessions,
            batches: Mutex::default(),
            learner_locks: LearnerLocks::default(),
            script_permits: Semaphore::new(limits.sessions),
            board_permits: Semaphore::new(limits.stepped_sessions),
        }
    }

    /// Puts a batch at the end of the queue. The returned future plays it, and must be polled to its end.
    pub(super) fn join(
        self: &Arc<Self>,
        learner: &str,
        mode: RunMode,
        requests: Vec<RunRequest>,
        cancel: CancellationToken,
    ) -> Result<impl Future<Output = ()> + use<>, OpenError> {
        let mut batches = self.batches.lock();
        batches.extract_if(.., |batch| batch.learner == learner).for_each(|batch| batch.cancel.cancel());
        if batches.len() >= MAX_BATCHES {
            batches.retain(|batch| !batch.cancel.is_cancelled());
        }
        if batches.len() >= MAX_BATCHES {
            return Err(OpenError::Full(format!(
                "{MAX_BATCHES} learners are waiting for a run. Try again in a minute"
            )));
        }
        let runs: Vec<_> = requests
            .iter()
            .map(|request| (request.label.id.clone(), watch::Sender::new(QueuedRunState::Waiting)))
            .collect();
        batches.push(RunBatch { learner: learner.to_owned(), mode, runs: runs.clone(), cancel: cancel.clone() });
        let (run_queue, learner) = (self.clone(), learner.to_owned());
        Ok(async move {
            let requests = requests.into_iter().zip(&runs);
            join_all(requests.map(|(request, (_, state))| run_queue.play(&learner, mode, request, state, &cancel)))
                .await;
            cancel.cancel();
            let has_failed = runs.iter().any(|(_, state)| matches!(*state.borrow(), QueuedRunState::Failed(_)));
            run_queue.batches.lock().retain(|batch| has_failed || batch.runs.iter().all(|(id, _)| *id != runs[0].0));
        })
    }

    /// The status of a run that has no log yet. `None` if it has one, or if the queue does not know it.
    pub(super) fn status(&self, run: &str) -> Option<RunStatus> {
        let batches = self.batches.lock();
        let state_in = |batch: &RunBatch| {
            let (_, state) = batch.runs.iter().find(|(id, _)| id == run)?;
            Some(state.borrow().clone())
        };
        let (index, state) = batches.iter().enumerate().find_map(|(index, batch)| Some((index, state_in(batch)?)))?;
        let is_ahead = |batch: &&RunBatch| {
            let shares_permits = (batch.mode == RunMode::Script) == (batches[index].mode == RunMode::Script);
            shares_permits && batch.runs.iter().any(|(_, run)| *run.borrow() == QueuedRunState::Waiting)
        };
        // The runs of one batch start a few at a time, and do not count as a queue.
        let is_alone = batches.iter().filter(|batch| !batch.cancel.is_cancelled()).count() == 1;
        match state {
            QueuedRunState::Waiting if is_alone => Some(RunStatus::Starting),
            QueuedRunState::Waiting => Some(RunStatus::InLine(1 + batches[..index].iter().filter(is_ahead).count())),
            QueuedRunState::Starting => Some(RunStatus::Starting),
            QueuedRunState::Failed(why) => Some(RunStatus::Failed(why)),
            QueuedRunState::Playing | QueuedRunState::Played => None,
        }
    }

    pub(super) fn is_playing(&self, run: &str) -> bool {
        self.batches
            .lock()
            .iter()
            .flat_map(|batch| &batch.runs)
            .any(|(id, state)| id == run && *state.borrow() == QueuedRunState::Playing)
    }

    /// Makes the requests of one learner take turns, even if they come from several tabs.
    pub(super) fn lock_learner(&self, learner: &str) -> impl Future<Output = OwnedMutexGuard<()>> + use<> {
        self.learner_locks.lock(learner)
    }

    /// Returns when the run's script has ended, or when it cannot be played.
    pub(super) async fn played(&self, run: &str) {
        let found = self
            .batches
            .lock()
            .iter()
            .flat_map(|batch| &batch.runs)
            .find(|(id, _)| id == run)
            .map(|(_, state)| state.subscribe());
        if let Some(mut state) = found {
            _ = state.wait_for(|state| matches!(state, QueuedRunState::Played | QueuedRunState::Failed(_))).await;
        }
    }

    async fn play(
        &self,
        learner: &str,
        mode: RunMode,
        request: RunRequest,
        state: &watch::Sender<QueuedRunState>,
        cancel: &CancellationToken,
    ) {
        let permits = if mode == RunMode::Script { &self.script_permits } else { &self.board_permits };
        let Some(_permit) = cancel.run_until_cancelled(permits.acquire()).await else { return };
        state.send_replace(QueuedRunState::Starting);
        let live = match self.open(learner, &request, cancel).await {
            Ok(live) => live,
            Err(error) => {
                return drop(state.send_replace(QueuedRunState::Failed(format!("The run could not start: {error}."))));
            }
        };
        state.send_replace(QueuedRunState::Playing);
        let play_script = async {
            let keep_open = live.watch();
            let actions = request.scenario.steps.into_iter().map(|step| step.action);
            if mode == RunMode::Board {
                live.play(actions.map(ListedMove::listed).collect()).await;
                live.wait_until_quiet().await;
            } else {
                live.play(actions.map(ListedMove::now).collect()).await;
                live.settle().await;
                live.fail_if_slept();
            }
            drop(keep_open);
            if mode == RunMode::Script {
                live.close().await;
            }
            state.send_replace(QueuedRunState::Played);
        };
        let close_when_cancelled = async {
            cancel.run_until_cancelled(live.wait_until_ending()).await;
            live.close().await;
        };
        tokio::join!(play_script, close_when_cancelled);
    }

    async fn open(
        &self,
        learner: &str,
        request: &RunRequest,
        cancel: &CancellationToken,
    ) -> Result<Arc<LiveSession>, OpenError> {
        let open = || self.sessions.open_labelled(learner, request.label.clone(), request.scenario.setup.clone());
        for _ in 1..MAX_OPEN_TRIES {
            match open().await {
                Err(OpenError::Full(_)) if !cancel.is_cancelled() => {}
                result => return result,
            }
        }
        open().await
    }
}
