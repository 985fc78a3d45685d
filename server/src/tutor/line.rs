//! Plays the lesson's runs. A whole class may start a scene at once, so runs wait in one line, and only a few play at
//! a time. A learner has one *take* at a time: the runs that one click has started. A new take ends the previous one.

use std::sync::Arc;

use app::stage::screening::RunStatus;
use engine::run::decisions::Decision;
use engine::run::log::RunId;
use futures_util::future::join_all;
use parking_lot::Mutex;
use scenario::Scenario;
use tokio::sync::{OwnedMutexGuard, Semaphore, watch};
use tokio_util::sync::CancellationToken;

use crate::live::{LiveSession, OpenError, SessionLabel, Sessions};
use crate::turns::LearnerLocks;

/// The most takes that may wait or play.
const MAX_TAKES: usize = 500;
/// How often a run tries to get connections to a shared Postgres. Each try waits for them for a while.
const MAX_TRIES: usize = 12;

pub(super) struct Line {
    sessions: Arc<Sessions>,
    /// In order of arrival. A take stays after its end only to report a run that could not be opened.
    takes: Mutex<Vec<Take>>,
    scripted: Semaphore,
    stepped: Semaphore,
    /// A lock for each learner who is starting a take, or whose board has a request under way.
    requests: LearnerLocks,
}

struct Take {
    learner: String,
    driver: Driver,
    runs: Vec<(RunId, watch::Sender<Progress>)>,
    cancel: CancellationToken,
}

/// Who moves a run's replicas once its script has ended.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Driver {
    /// Nobody does, so the run ends with its script.
    Script,
    /// The learner, on a puzzle's board. The run stays open after the last move, so that it can be undone.
    Board,
}

#[derive(Clone, PartialEq)]
enum Progress {
    Waiting,
    Starting,
    Playing,
    /// The script has ended.
    Played,
    Failed(String),
}

pub(super) struct Order {
    pub label: SessionLabel,
    pub scenario: Scenario,
}

impl Line {
    pub(super) fn new(sessions: Arc<Sessions>) -> Line {
        let limits = sessions.limits();
        Line {
            sessions,
            takes: Mutex::default(),
            requests: LearnerLocks::default(),
            scripted: Semaphore::new(limits.sessions),
            stepped: Semaphore::new(limits.stepped),
        }
    }

    /// Puts a take at the end of the line. The returned future plays it, and must be polled to its end.
    pub(super) fn join(
        self: &Arc<Self>,
        learner: &str,
        driver: Driver,
        orders: Vec<Order>,
        cancel: CancellationToken,
    ) -> Result<impl Future<Output = ()> + use<>, OpenError> {
        let mut takes = self.takes.lock();
        takes.extract_if(.., |take| take.learner == learner).for_each(|take| take.cancel.cancel());
        if takes.len() >= MAX_TAKES {
            takes.retain(|take| !take.cancel.is_cancelled());
        }
        if takes.len() >= MAX_TAKES {
            return Err(OpenError::Full(format!("{MAX_TAKES} learners are waiting for a run. Try again in a minute")));
        }
        let runs: Vec<_> =
            orders.iter().map(|order| (order.label.id.clone(), watch::Sender::new(Progress::Waiting))).collect();
        takes.push(Take { learner: learner.to_owned(), driver, runs: runs.clone(), cancel: cancel.clone() });
        let (line, learner) = (self.clone(), learner.to_owned());
        Ok(async move {
            let orders = orders.into_iter().zip(&runs);
            join_all(orders.map(|(order, (_, progress))| line.play(&learner, driver, order, progress, &cancel))).await;
            cancel.cancel();
            let has_failed = runs.iter().any(|(_, progress)| matches!(*progress.borrow(), Progress::Failed(_)));
            line.takes.lock().retain(|take| has_failed || take.runs.iter().all(|(id, _)| *id != runs[0].0));
        })
    }

    /// The status of a run that has no log yet. `None` if it has one, or if the line does not know it.
    pub(super) fn status(&self, run: &str) -> Option<RunStatus> {
        let takes = self.takes.lock();
        let progress = |take: &Take| Some(take.runs.iter().find(|(id, _)| id == run)?.1.borrow().clone());
        let (index, progress) = takes.iter().enumerate().find_map(|(index, take)| Some((index, progress(take)?)))?;
        let is_ahead = |take: &&Take| {
            let shares_places = (take.driver == Driver::Script) == (takes[index].driver == Driver::Script);
            shares_places && take.runs.iter().any(|(_, run)| *run.borrow() == Progress::Waiting)
        };
        // The runs of one take start a few at a time, and do not count as a line.
        let is_alone = takes.iter().filter(|take| !take.cancel.is_cancelled()).count() == 1;
        match progress {
            Progress::Waiting if is_alone => Some(RunStatus::Starting),
            Progress::Waiting => Some(RunStatus::InLine(1 + takes[..index].iter().filter(is_ahead).count())),
            Progress::Starting => Some(RunStatus::Starting),
            Progress::Failed(why) => Some(RunStatus::Failed(why)),
            Progress::Playing | Progress::Played => None,
        }
    }

    pub(super) fn is_playing(&self, run: &str) -> bool {
        self.takes
            .lock()
            .iter()
            .flat_map(|take| &take.runs)
            .any(|(id, progress)| id == run && *progress.borrow() == Progress::Playing)
    }

    /// Makes the requests of one learner take turns, even if they come from several tabs.
    pub(super) fn one_request(&self, learner: &str) -> impl Future<Output = OwnedMutexGuard<()>> + use<> {
        self.requests.lock(learner)
    }

    /// Returns when the run's script has ended, or when it cannot be played.
    pub(super) async fn played(&self, run: &str) {
        let found =
            self.takes.lock().iter().flat_map(|take| &take.runs).find(|(id, _)| id == run).map(|run| run.1.subscribe());
        if let Some(mut progress) = found {
            _ = progress.wait_for(|progress| matches!(progress, Progress::Played | Progress::Failed(_))).await;
        }
    }

    async fn play(
        &self,
        learner: &str,
        driver: Driver,
        order: Order,
        progress: &watch::Sender<Progress>,
        cancel: &CancellationToken,
    ) {
        let places = if driver == Driver::Script { &self.scripted } else { &self.stepped };
        let Some(_place) = cancel.run_until_cancelled(places.acquire()).await else { return };
        progress.send_replace(Progress::Starting);
        let live = match self.open(learner, &order, cancel).await {
            Ok(live) => live,
            Err(error) => {
                return drop(progress.send_replace(Progress::Failed(format!("The run could not start: {error}."))));
            }
        };
        progress.send_replace(Progress::Playing);
        let script = async {
            let keep_open = live.watch();
            let actions = order.scenario.steps.into_iter().map(|step| step.action);
            if driver == Driver::Board {
                live.play(actions.map(Decision::listed).collect()).await;
                live.come_to_rest().await;
            } else {
                live.play(actions.map(Decision::now).collect()).await;
                live.settle().await;
            }
            drop(keep_open);
            if driver == Driver::Script {
                live.close().await;
            }
            progress.send_replace(Progress::Played);
        };
        let end = async {
            cancel.run_until_cancelled(live.over()).await;
            live.close().await;
        };
        tokio::join!(script, end);
    }

    async fn open(
        &self,
        learner: &str,
        order: &Order,
        cancel: &CancellationToken,
    ) -> Result<Arc<LiveSession>, OpenError> {
        let open = || self.sessions.open_labelled(learner, order.label.clone(), order.scenario.setup.clone());
        for _ in 1..MAX_TRIES {
            match open().await {
                Err(OpenError::Full(_)) if !cancel.is_cancelled() => {}
                opened => return opened,
            }
        }
        open().await
    }
}
