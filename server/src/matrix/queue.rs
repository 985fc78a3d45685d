//! The job queue of the matrix page. It runs matrix cells and strategy comparisons with limited concurrency, and saves
//! results and logs in the control plane. Results survive a server restart, but queued jobs do not. Learners take
//! turns, so that a guess does not wait for somebody else's whole matrix.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::Arc;

use app::matrix::PendingRun;
use domain::matrix::Coverage;
use engine::error::LabError;
use engine::lab::Lab;
use engine::own;
use parking_lot::Mutex;
use testers::matrix::hits::Hits;
use testers::matrix::trial::{CellError, MatrixTrial, TrialResult};
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;
use tokio_util::task::TaskTracker;

use super::job::{JobScript, MatrixJob};
use crate::control::Control;
use crate::control::archive::{RunArchive, RunArchiveError};
use crate::control::matrix::{CellKey, MeasuredRow};
use crate::fair_queue::{FairQueue, Permits, Ticket};

/// Concurrent matrix jobs per CPU core. A job mostly sleeps, so one core can handle several. The number is lower than
/// in `aegis matrix`, to leave CPU time for serving pages.
const JOBS_PER_CORE: usize = 2;
/// The maximum number of unfinished jobs of one learner: enough for the whole matrix and one strategy comparison.
const MAX_JOBS_PER_LEARNER: usize = 500;
/// The maximum number of tries per strategy in a strategy comparison. A run is retried if its fault came too late to
/// hit the lock holder.
const MAX_RACE_ATTEMPTS: usize = 3;

/// Identifies one learner's job in the matrix queue.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct JobKey {
    learner: String,
    cell: CellKey,
}

/// Why the queue refused to add jobs.
#[derive(Debug, thiserror::Error)]
pub enum StartError {
    #[error("You already have {MAX_JOBS_PER_LEARNER} unfinished matrix cells. Wait until some finish, or cancel them.")]
    TooMany,
    #[error("the lab is shutting down")]
    Closed,
}

struct PendingJob {
    pending_run: PendingRun,
    ticket: Arc<Ticket>,
    cancel: CancellationToken,
}

pub struct MatrixQueue {
    lab: Arc<Lab>,
    archive: RunArchive,
    fair_queue: FairQueue,
    pending: Mutex<BTreeMap<JobKey, PendingJob>>,
    /// Incremented with each change of the pending jobs or the results.
    change_counter: watch::Sender<u64>,
    closing: CancellationToken,
    tasks: TaskTracker,
}

impl MatrixQueue {
    pub fn new(lab: Arc<Lab>, archive: RunArchive) -> MatrixQueue {
        let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
        MatrixQueue {
            lab,
            archive,
            fair_queue: FairQueue::new(cores * JOBS_PER_CORE),
            pending: Mutex::default(),
            change_counter: watch::Sender::new(0),
            closing: CancellationToken::new(),
            tasks: TaskTracker::new(),
        }
    }

    /// Add jobs for a learner, except those that are already waiting or running. Returns how many were added.
    pub fn start(self: &Arc<Self>, learner: &str, jobs: Vec<MatrixJob>) -> Result<usize, StartError> {
        if self.closing.is_cancelled() {
            return Err(StartError::Closed);
        }
        let mut pending = self.pending.lock();
        let keyed = jobs.into_iter().map(|job| (JobKey { learner: learner.to_owned(), cell: job.key() }, job));
        let mut new_jobs: Vec<(JobKey, MatrixJob)> = keyed.filter(|(key, _)| !pending.contains_key(key)).collect();
        if pending.keys().filter(|key| key.learner == learner).count() + new_jobs.len() > MAX_JOBS_PER_LEARNER {
            return Err(StartError::TooMany);
        }
        // Jobs that must run alone come last.
        new_jobs.sort_by_key(|(_, job)| job.script.is_heavy());
        let count = new_jobs.len();
        for (key, job) in new_jobs {
            let cancel = self.closing.child_token();
            let permits = if job.script.is_heavy() { Permits::All } else { Permits::One };
            let ticket = Arc::new(self.fair_queue.join(learner, permits));
            let entry = PendingJob { pending_run: PendingRun::Waits, ticket: ticket.clone(), cancel: cancel.clone() };
            pending.insert(key.clone(), entry);
            self.tasks.spawn(self.clone().run_job(key, job, ticket, cancel));
        }
        drop(pending);
        self.notify_change();
        Ok(count)
    }

    /// Cancels all of a learner's jobs without waiting for them to stop. Returns how many were cancelled.
    pub fn cancel(&self, learner: &str) -> usize {
        let pending = self.pending.lock();
        let learner_jobs = pending.iter().filter(|(key, _)| key.learner == learner);
        learner_jobs.inspect(|(_, pending)| pending.cancel.cancel()).count()
    }

    /// The waiting and running jobs of a learner.
    pub fn pending_runs(&self, learner: &str) -> BTreeMap<CellKey, PendingRun> {
        let pending = self.pending.lock();
        let learner_jobs = pending.iter().filter(|(key, _)| key.learner == learner);
        learner_jobs.map(|(key, pending)| (key.cell.clone(), pending.pending_run)).collect()
    }

    /// The position of a learner's job among all that wait, from 1.
    pub fn position(&self, learner: &str, cell: CellKey) -> Option<usize> {
        self.pending.lock().get(&JobKey { learner: learner.to_owned(), cell })?.ticket.position()
    }

    /// Notifies whenever a job is added, starts or ends.
    pub fn changes(&self) -> watch::Receiver<u64> {
        self.change_counter.subscribe()
    }

    /// Cancel all jobs, and wait until none of their processes is left.
    pub async fn close(&self) {
        self.closing.cancel();
        self.tasks.close();
        self.tasks.wait().await;
    }

    fn notify_change(&self) {
        self.change_counter.send_modify(|n| *n += 1);
    }

    async fn run_job(self: Arc<Self>, key: JobKey, job: MatrixJob, ticket: Arc<Ticket>, cancel: CancellationToken) {
        if cancel.run_until_cancelled(ticket.turn()).await.is_some() && !cancel.is_cancelled() {
            if let Some(pending) = self.pending.lock().get_mut(&key) {
                pending.pending_run = PendingRun::Runs;
            }
            self.notify_change();
            if let Err(error) = Box::pin(self.measure(&key, &job, &cancel)).await {
                tracing::error!(%error, cell = ?key.cell, "cannot store a matrix result");
            }
        }
        drop(ticket);
        self.pending.lock().remove(&key);
        self.notify_change();
    }

    async fn measure(&self, key: &JobKey, job: &MatrixJob, cancel: &CancellationToken) -> Result<(), RunArchiveError> {
        let trial = match own::find(&self.lab, &job.strategy) {
            None => job.trial(None),
            Some(lock) => match own::refreshed(&self.lab, &lock).await {
                Ok(lock) => job.trial(Some(lock)),
                Err(error) => Err(CellError::Script {
                    script: key.cell.script.clone(),
                    strategy: job.strategy.clone(),
                    why: error.to_string(),
                }),
            },
        };
        let row = MeasuredRow {
            coverage: stored_name(Coverage::Inconclusive),
            why: None,
            figures: None,
            run: None,
            script_hash: trial.as_ref().ok().and_then(|trial| Some(trial.as_ref()?.hash())),
        };
        let result = match trial {
            Ok(Some(trial)) => match &job.script {
                JobScript::Fault(_) => trial.run(&self.lab, cancel).await,
                JobScript::Run { .. } => run_race_lane(&self.lab, &trial, cancel).await,
            },
            // The fault does not apply to the strategy, so there is nothing to run. `MatrixBoard` never queues such a
            // job.
            Ok(None) => return Ok(()),
            Err(error) => Err(error),
        };
        let row = match result {
            Ok(result) => self.store_runs(&key.learner, row, result).await?,
            Err(CellError::Interrupted) => return Ok(()),
            Err(error) => MeasuredRow { why: Some(error.to_string()), ..row },
        };
        Ok(Control::of(&self.lab).await?.save_measured(&key.learner, &key.cell, &row).await?)
    }

    /// Saves the event logs from `result`, and returns `row` with the measurements filled in.
    async fn store_runs(
        &self,
        learner: &str,
        row: MeasuredRow,
        result: TrialResult,
    ) -> Result<MeasuredRow, RunArchiveError> {
        let TrialResult { coverage, why, mut figures, events, longer_run, .. } = result;
        if let Some((_, events)) = longer_run {
            figures.limit_run = Some(self.archive.save(Some(learner), &events).await?);
        }
        let run = if events.is_empty() { None } else { Some(self.archive.save(Some(learner), &events).await?) };
        let figures = serde_json::to_value(figures).map_err(|error| RunArchiveError::Unstorable(error.to_string()))?;
        Ok(MeasuredRow { coverage: stored_name(coverage), why, figures: Some(figures), run, ..row })
    }
}

/// Replays an earlier run's script with one strategy. Retries if the lock holder released the lock just before a fault
/// could hit it, because such a run is not comparable with the others.
async fn run_race_lane(lab: &Lab, trial: &MatrixTrial, cancel: &CancellationToken) -> Result<TrialResult, CellError> {
    let mut attempts = 1;
    loop {
        let result = trial.run(lab, cancel).await?;
        let hits = Hits::of(&result.events);
        return Ok(match (hits.no_target.clone(), hits.too_late.clone()) {
            (Some(why), _) => TrialResult { coverage: Coverage::NotApplicable, why: Some(why), ..result },
            (None, Some(_)) if attempts < MAX_RACE_ATTEMPTS => {
                attempts += 1;
                continue;
            }
            (None, Some(why)) => TrialResult { coverage: Coverage::Inconclusive, why: Some(why), ..result },
            (None, None) => TrialResult { why: result.why.clone().or_else(|| hits.summary()), ..result },
        });
    }
}

/// Formats `coverage` for the database, in the same kebab-case as in JSON.
pub(crate) fn stored_name(coverage: Coverage) -> String {
    coverage.name().replace(' ', "-")
}

/// Parses a `Coverage` from its name in the database.
pub fn parse_coverage(name: &str) -> Result<Coverage, LabError> {
    let all = [Coverage::Covered, Coverage::NotCovered, Coverage::NotApplicable, Coverage::Inconclusive];
    let found = all.into_iter().find(|coverage| stored_name(*coverage) == name);
    found.ok_or_else(|| LabError::Lab(format!("a stored matrix cell has the unknown result {name:?}")))
}
