//! Runs copies of a user's application in place of the lab's replicas, for `aegis app`. Only the command line creates an
//! [`Application`], so no web page or uploaded file can choose a program to run. See `docs/own-scheduler.md`.
//!
//! | module | responsibility |
//! |---|---|
//! | `launch`, `port`, `excerpt` | start one process with the addresses of its links and a free port, and read its output |
//! | `setup` | runs the command `setup`, and gives each run a copy of the stores that it filled |
//! | `enqueue` | adds the items of a poller |
//! | `command` | runs either of these two commands to its end |
//! | `bank_state`, `bank` | the calls of the job: what they mean, and how they arrive by HTTP |
//! | `keys` | the idempotency keys that the bank has seen |
//! | `replicas` | starts, restarts, pauses and kills the copies |
//! | `table` | the payments that a job inserts into Postgres |
//! | `other_store` | runs a store that the application brings along |
//! | `startup` | finds out when a replica is up |
//! | `resources`, `probe` | measure what the healthy run needs, and what it uses outside the lab |
//! | `queue` | lets runs and their starts take turns |
//! | `load` | logs when a replica is starved of CPU |
//! | `watch` | waits for the application, and keeps time |
//! | `waits` | says what each run is waiting for |
//! | `script` | the steps of each fault |
//!
//! The crate `scheduler-rules` judges the log.

mod bank;
mod bank_state;
mod command;
mod enqueue;
mod excerpt;
mod keys;
mod launch;
mod load;
mod other_store;
mod port;
mod probe;
mod queue;
mod replicas;
mod resources;
mod script;
mod setup;
mod startup;
mod table;
mod waits;
mod watch;

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::sync::{Arc, OnceLock};

use domain::application::{self, AppProblem, Note, Profile, Trial};
use domain::catalog::Schedule;
use domain::event::{EndReason, Event, Kind};
use domain::setup::{Gated, Setup};
use engine::error::LabError;
use engine::lab::Lab;
use engine::protocol::adapter::AdapterProgram;
use engine::run::ActionError;
use engine::run::environment::{Environment, RunSpec};
use engine::run::log::new_run_id;
use parking_lot::Mutex;
pub use scheduler_rules::concurrency::Forecast;
use scheduler_rules::concurrency::{Concurrency, RunEstimate, is_long};
use scheduler_rules::history::History;
use scheduler_rules::items::TickItems;
use scheduler_rules::manifest::StoreCommands;
use scheduler_rules::verdict::{AppVerdict, FindingKind};
use scheduler_rules::version::RULES;
use scheduler_rules::{check, owner};
use tokio::sync::OnceCell;
use tokio_util::sync::CancellationToken;

use self::bank::AppBank;
use self::command::SideCommand;
use self::enqueue::Enqueuer;
use self::queue::{AppQueueEntry, AppRunQueue, Cpu, CpuPermit, RunPriority};
use self::replicas::AppReplicas;
use self::resources::{ResourceMonitor, ResourceObservations};
use self::script::FaultScript;
use self::setup::PreparedStores;
use self::waits::{WaitingFor, Waits};

#[derive(Clone, Debug)]
pub struct Application {
    /// The name that users see. Of ASCII, it has only letters, digits and `-`.
    pub name: String,
    pub profile: Profile,
    pub setup: Option<AdapterProgram>,
    /// Adds one item for a poller.
    pub enqueue: Option<AdapterProgram>,
    /// A replica is one process of each.
    pub run: Vec<AdapterProgram>,
    pub other_store: Option<StoreCommands<AdapterProgram>>,
    /// How long a replica may take to start.
    pub start_s: Option<u16>,
    /// The items that are due at every tick.
    pub items: Vec<String>,
    pub replicas: usize,
    /// How many runs go on at once. Without it, the measured start decides.
    pub jobs: Option<NonZeroUsize>,
}

#[derive(Debug, thiserror::Error)]
pub enum PrepareError {
    #[error("The command {0}")]
    Setup(String),
    #[error("applications cannot run on shared stores; unset AEGIS_POSTGRES_URL and AEGIS_REDIS_URLS")]
    SharedStores,
    #[error(transparent)]
    Lab(#[from] LabError),
}

/// An application whose `setup` has run.
pub struct PreparedApplication {
    lab: Arc<Lab>,
    application: Application,
    stores: PreparedStores,
    queue: Arc<AppRunQueue>,
    waits: Waits,
    /// The run without a fault, which checks the set-up for all others.
    healthy_result: OnceCell<FaultResult>,
    /// Cancelled when the run without a fault has ended.
    healthy_run_ended: CancellationToken,
    /// What that run has measured at its end. The other runs begin with it, unless they have begun before.
    measured_concurrency: Mutex<Option<Concurrency>>,
    /// The items that its ticks have had.
    tick_items: OnceLock<TickItems>,
}

/// The result of one fault.
#[derive(Clone, Debug)]
pub struct FaultResult {
    pub verdict: AppVerdict,
    /// What is wrong with the application's set-up, if anything.
    pub flaw: Option<String>,
    /// Empty if no run has begun.
    pub events: Vec<Arc<Event>>,
    /// What the events say. Reading them again would take seconds after a large batch, and hold up the other runs.
    pub history: Option<Arc<History>>,
}

impl FaultResult {
    fn without_run(verdict: AppVerdict) -> FaultResult {
        FaultResult { verdict, flaw: None, events: Vec::new(), history: None }
    }

    /// Whether the run did not come to its end, for a reason that need not come again.
    fn is_worth_retrying(&self, trial: Trial) -> bool {
        let log_has = |kind: Kind| self.events.iter().any(|event| event.kind == kind);
        if !self.verdict.has(FindingKind::Inconclusive) || log_has(Kind::Ended { why: EndReason::Done }) {
            return false;
        }
        // The healthy run has shown that the application can start, so a failed start of another run is no lasting flaw.
        self.flaw.is_none() || (trial != Trial::Healthy && !log_has(Kind::Application { note: Note::Watching }))
    }
}

impl Application {
    pub const MAX_REPLICAS: usize = 9;

    pub async fn prepare(self, lab: Arc<Lab>) -> Result<PreparedApplication, PrepareError> {
        if !lab.has_private_stores() {
            return Err(PrepareError::SharedStores);
        }
        let stores = Box::pin(PreparedStores::fill(&lab, &self)).await?;
        let queue = Arc::new(AppRunQueue::new(lab.extension::<Cpu>(), self.replicas * self.run.len()));
        Ok(PreparedApplication {
            lab,
            application: self,
            stores,
            queue,
            waits: Waits::default(),
            healthy_result: OnceCell::new(),
            healthy_run_ended: CancellationToken::new(),
            measured_concurrency: Mutex::default(),
            tick_items: OnceLock::new(),
        })
    }

    /// The verdict of a fault that this application cannot have.
    pub fn not_applicable(&self, trial: Trial) -> Option<AppVerdict> {
        AppVerdict::not_applicable(trial, &self.profile, self.replicas)
    }

    fn replica_names(&self) -> Vec<String> {
        ('A'..='Z').take(self.replicas).map(String::from).collect()
    }

    fn estimate(&self, trial: Trial, items: usize, start_ms: i64) -> RunEstimate {
        let (length, restarts) =
            script::expected_duration_and_starts(trial, &self.profile, self.replicas, items, millis(start_ms));
        RunEstimate { ms: self.profile.period_ms() + length.as_millis() as i64, restarts, is_long: is_long(trial) }
    }

    /// The run's log has a schedule for each item that is due, so that it can be judged by itself.
    fn plan(&self, trial: Trial, learnt: &TickItems) -> RunSpec {
        let every = format!("@every {}s", self.profile.period_s);
        let due = if self.items.is_empty() { &learnt.due } else { &self.items };
        let items = [None].into_iter().chain(due.iter().map(|item| Some(item.as_str())));
        let setup = Setup {
            strategy: format!("{}/{}", application::STRATEGY, self.name).into(),
            replicas: self.replica_names(),
            work_ms: self.profile.work_ms().unsigned_abs(),
            gated: Gated::No,
            schedules: items.map(|item| Schedule::new(&domain::item::schedule(item), &every)).collect(),
            application: Some(self.profile),
            ..Setup::default()
        };
        RunSpec {
            id: new_run_id(),
            name: trial.name().to_owned(),
            title: trial.title().to_owned(),
            tag: None,
            script: String::new(),
            setup,
            replicated_nodes: BTreeSet::new(),
            live: false,
        }
    }
}

impl PreparedApplication {
    /// Runs one fault, once the run without a fault has started and the machine has room. The result counts only if that
    /// run shows no flaw in the set-up.
    pub async fn measure(&self, trial: Trial, cancel: &CancellationToken) -> FaultResult {
        if let Some(verdict) = self.application.not_applicable(trial) {
            return FaultResult::without_run(verdict);
        }
        let healthy = self.measure_healthy(cancel);
        if trial == Trial::Healthy {
            return healthy.await.clone();
        }
        let stop = cancel.child_token();
        let has_failed = |healthy: &FaultResult| healthy.flaw.is_some() || self.queue.concurrency().is_none();
        let stop_if_healthy_fails = async {
            let healthy = healthy.await;
            if !has_failed(healthy) {
                return None;
            }
            stop.cancel();
            Some(healthy)
        };
        let (failed_healthy, measured) = tokio::join!(stop_if_healthy_fails, self.measure_with_retry(trial, &stop));
        match failed_healthy {
            Some(healthy) if healthy.verdict.is_measured() => FaultResult::without_run(AppVerdict::inconclusive(
                "This was not tried, because the job did not even run without a fault.",
            )),
            Some(healthy) => healthy.clone(),
            None => measured,
        }
    }

    /// Says how these faults will be run, as soon as the start is measured. Returns `None` if it cannot be measured. Poll
    /// this beside [`PreparedApplication::measure`], which runs the application.
    pub async fn forecast(&self, trials: &[Trial], cancel: &CancellationToken) -> Option<Forecast> {
        let applies = |trial: &Trial| self.application.not_applicable(*trial).is_none();
        let mut trials: BTreeSet<Trial> = trials.iter().copied().filter(applies).collect();
        if trials.is_empty() {
            return None;
        }
        cancel.run_until_cancelled(self.healthy_run_ended.run_until_cancelled(self.queue.opened())).await?;
        let concurrency = self.queue.concurrency()?;
        trials.insert(Trial::Healthy);
        let (items, start_ms) = (self.learnt_items().count, concurrency.needs.start.took_ms);
        Some(
            concurrency
                .forecast(trials.into_iter().map(|trial| self.application.estimate(trial, items, start_ms)).collect()),
        )
    }

    /// Says what the runs that are under way are waiting for.
    pub fn awaited(&self) -> String {
        self.waits.in_words()
    }

    async fn measure_healthy(&self, cancel: &CancellationToken) -> &FaultResult {
        let healthy = self.healthy_result.get_or_init(|| self.measure_with_retry(Trial::Healthy, cancel)).await;

        self.tick_items.get_or_init(|| healthy.history.as_deref().map(TickItems::of).unwrap_or_default());
        if let Some(concurrency) = self.measured_concurrency.lock().take() {
            self.queue.open(concurrency);
        }
        self.healthy_run_ended.cancel();
        healthy
    }

    /// Empty until the run without a fault has ended.
    fn learnt_items(&self) -> TickItems {
        self.tick_items.get().cloned().unwrap_or_default()
    }

    /// Repeats the run once if it was broken off, and once alone if load may have decided its result.
    async fn measure_with_retry(&self, trial: Trial, cancel: &CancellationToken) -> FaultResult {
        let priority = match trial {
            Trial::Healthy => RunPriority::Healthy,
            _ if is_long(trial) => RunPriority::Long,
            _ => RunPriority::Fault(Reverse(
                self.application.estimate(trial, 0, self.application.profile.period_ms()).ms,
            )),
        };
        let mut measured = self.measure_once(trial, priority, cancel).await;
        if measured.is_worth_retrying(trial) && !cancel.is_cancelled() {
            measured = self.measure_once(trial, priority, cancel).await;
        }
        if measured.verdict.has(FindingKind::Inconclusive) && measured.verdict.is_under_load && !cancel.is_cancelled() {
            // Until the concurrency is known, only the healthy run is let in.
            let priority = if self.queue.concurrency().is_some() { RunPriority::Alone } else { priority };
            measured = self.measure_once(trial, priority, cancel).await;
        }
        measured
    }

    async fn measure_once(&self, trial: Trial, priority: RunPriority, cancel: &CancellationToken) -> FaultResult {
        self.waits.set(trial, WaitingFor::OtherRuns);
        let played = Box::pin(self.play(trial, priority, cancel)).await;
        self.waits.end(trial);
        let events = match played {
            Ok(events) => events,
            Err(error) => {
                let error = error.or_full_disk(self.lab.data_dir().root());
                return FaultResult::without_run(AppVerdict::inconclusive(error.to_string()));
            }
        };

        // A long log takes a while to judge, and the other runs must keep time meanwhile.
        let judged = tokio::task::spawn_blocking(move || {
            let history = History::of(events.iter().map(|event| &**event))?;
            let (verdict, flaw) = (AppVerdict::of(&history), check::flaw(&history));
            Some(FaultResult { verdict, flaw, events, history: Some(Arc::new(history)) })
        });
        let judged = judged.await.ok().flatten();
        judged.unwrap_or_else(|| FaultResult::without_run(AppVerdict::inconclusive("The run was broken off.")))
    }

    /// Plays a run to its end and returns its log, which is empty if the run was cancelled before it began.
    async fn play(
        &self,
        trial: Trial,
        priority: RunPriority,
        cancel: &CancellationToken,
    ) -> Result<Vec<Arc<Event>>, ActionError> {
        let Some((entry, permit)) = cancel.run_until_cancelled(self.queue.enter(priority)).await else {
            return Ok(Vec::new());
        };
        self.waits.set(trial, WaitingFor::Stores);
        let arena = Arc::new(Box::pin(self.stores.arena(&self.lab)).await.map_err(ActionError::arena)?);
        let plan = self.application.plan(trial, &self.learnt_items());
        let env = Box::pin(Environment::in_arena(arena, plan, self.lab.new_reservation(), BTreeMap::new())).await?;
        env.recorder.note(Kind::Application { note: Note::Trial { trial } });
        env.recorder.note(Kind::Application { note: Note::Rules { version: RULES } });
        let played = Box::pin(self.play_in(&env, trial, &entry, permit, cancel)).await;
        Box::pin(env.end(played.unwrap_or_else(|error| log_failure(&env, error)))).await;
        Ok(env.recorder.log().after(0))
    }

    async fn play_in(
        &self,
        env: &Environment,
        trial: Trial,
        entry: &AppQueueEntry<'_>,
        permit: CpuPermit,
        cancel: &CancellationToken,
    ) -> Result<EndReason, ActionError> {
        let PreparedApplication { lab, application, queue, .. } = self;
        self.stores.start_redis(env).await?;
        let other_store = match &application.other_store {
            Some(commands) => Some(self.stores.copy_other(lab, env, &commands.run).await?),
            None => None,
        };
        let (bank, _server) =
            AppBank::start(env.recorder.clone(), application.profile, trial).await.map_err(ActionError::lab)?;
        let warden = lab.warden().clone();
        let replicas = AppReplicas::new(
            env.clone(),
            warden,
            bank.clone(),
            application.clone(),
            other_store,
            queue.clone(),
            permit,
        );
        let script =
            FaultScript::new(env, application, trial, self.learnt_items().count, bank.clone(), replicas.clone())?;
        self.waits.set(trial, WaitingFor::Application(script.watch.clone()));
        let mut monitor = ResourceMonitor {
            env,
            application,
            bank: &bank,
            replicas: &replicas,
            queue,
            watch: &script.watch,
            observations: ResourceObservations::default(),
        };
        let names = application.replica_names();
        let script_ended = CancellationToken::new();
        let play = async {
            let _end_guard = script_ended.drop_guard_ref();
            tokio::select! {
                played = Box::pin(script.play(entry)) => played,
                () = cancel.cancelled() => Ok(EndReason::Interrupted),
                never = replicas.startup().follow(&replicas, &bank) => match never {},
                never = load::log_cpu_waits(&replicas, &names, &env.recorder) => match never {},
                never = monitor.follow(), if trial == Trial::Healthy => match never {},
            }
        };
        let enqueue = async {
            let Some(program) = &application.enqueue else { return };
            let command = SideCommand { lab, arena: &env.arena, other_store: replicas.other_store(), name: "enqueue" };
            let (profile, recorder, watch) = (application.profile, &env.recorder, &*script.watch);
            Enqueuer { command, program, profile, trial, bank: &bank, recorder, watch }.run(&script_ended).await;
        };
        let (played, ()) = tokio::join!(Box::pin(play), Box::pin(enqueue));

        if trial == Trial::Healthy {
            let concurrency = monitor.finish().await;
            *self.measured_concurrency.lock() = concurrency;
        }
        if let Some((problem, text)) = owner_problem(env, monitor.observations.pids.clone()).await {
            bank.state.lock().log_app_problem(problem, text);
        }

        replicas.end().await;
        played
    }
}

/// This reads each request of the run, which takes seconds after a large batch. The other runs must keep time meanwhile.
async fn owner_problem(env: &Environment, pids: owner::ProcessIds) -> Option<(AppProblem, String)> {
    let events = env.recorder.log().after(0);
    let find = move || {
        let host_name = nix::unistd::gethostname().unwrap_or_default().to_string_lossy().into_owned();
        let history = History::of(events.iter().map(|event| &**event))?;
        owner::problem(&history, &pids, host_name.split('.').next().unwrap_or_default())
    };
    tokio::task::spawn_blocking(find).await.ok().flatten()
}

/// Logs why a run cannot go on.
fn log_failure(env: &Environment, error: ActionError) -> EndReason {
    let error = error.or_full_disk(env.arena.folder());
    env.recorder.note(Kind::Trouble { problem: error.problem() });
    if matches!(error, ActionError::Inconclusive(_)) { EndReason::Inconclusive } else { EndReason::LabFailed }
}

fn now_ms() -> i64 {
    chrono::Utc::now().timestamp_millis()
}

fn millis(ms: i64) -> std::time::Duration {
    std::time::Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}
