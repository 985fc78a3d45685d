//! Runs copies of a user's application in place of the lab's replicas, for `aegis app`. Only the command line creates an
//! [`Application`], so no web page or uploaded file can choose a program to run. See `docs/own-scheduler.md`.
//!
//! | module | responsibility |
//! |---|---|
//! | `launch` | starts one process with the addresses of its links, and reads its output |
//! | `setup` | runs the command `setup`, and gives each run a copy of the stores that it filled |
//! | `desk`, `bank` | the calls of the job: what they mean, and how they arrive by HTTP |
//! | `replicas` | starts, restarts, pauses and kills the copies |
//! | `watch` | waits for the application, and keeps time |
//! | `script` | the steps of each fault |
//!
//! The crate `schedulers` judges the log.

mod bank;
mod desk;
mod launch;
mod replicas;
mod script;
mod setup;
mod watch;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::sync::Arc;

use locks::application::{self, Note, Profile, Trial};
use locks::catalog::Schedule;
use locks::event::{EndReason, Event, Kind};
use locks::setup::{Gated, Setup};
use schedulers::check;
use schedulers::history::History;
use schedulers::verdict::{Verdict, Word};
use tokio::sync::{OnceCell, Semaphore};
use tokio_util::sync::CancellationToken;

use self::script::Script;
use self::setup::Stores;
use crate::error::LabError;
use crate::lab::Lab;
use crate::protocol::adapter::Program;
use crate::run::ActError;
use crate::run::environment::{Environment, Plan};
use crate::run::log::new_run_id;

#[derive(Clone, Debug)]
pub struct Application {
    /// The name that users see. Of ASCII, it has only letters, digits and `-`.
    pub name: String,
    pub profile: Profile,
    pub setup: Option<Program>,
    /// A replica is one process of each.
    pub run: Vec<Program>,
    pub replicas: usize,
}

#[derive(Debug, thiserror::Error)]
pub enum PrepareError {
    #[error("The command `setup` {0}")]
    Setup(String),
    #[error("applications cannot run on shared stores; unset AEGIS_POSTGRES_URL and AEGIS_REDIS_URLS")]
    SharedStores,
    #[error(transparent)]
    Lab(#[from] LabError),
}

/// An application whose `setup` has run.
pub struct Prepared {
    lab: Arc<Lab>,
    application: Application,
    stores: Stores,
    /// The run without a fault, which checks the set-up for all others.
    healthy: OnceCell<Measured>,
}

/// One permit per core, for the processes that start. Starting is what costs CPU time, and under load ticks get skipped.
struct Starts(Semaphore);

impl Default for Starts {
    fn default() -> Starts {
        Starts(Semaphore::new(cores()))
    }
}

fn cores() -> usize {
    std::thread::available_parallelism().map_or(1, NonZeroUsize::get)
}

/// The result of one fault.
#[derive(Clone, Debug)]
pub struct Measured {
    pub verdict: Verdict,
    /// What is wrong with the application's set-up, if anything.
    pub flaw: Option<String>,
    /// Empty if no run has begun.
    pub events: Vec<Arc<Event>>,
}

impl Measured {
    fn without_run(verdict: Verdict) -> Measured {
        Measured { verdict, flaw: None, events: Vec::new() }
    }

    pub fn history(&self) -> Option<History> {
        History::of(self.events.iter().map(|event| &**event))
    }
}

impl Application {
    pub const MAX_REPLICAS: usize = 9;

    pub async fn prepare(self, lab: Arc<Lab>) -> Result<Prepared, PrepareError> {
        if !lab.has_private_stores() {
            return Err(PrepareError::SharedStores);
        }
        let stores = Stores::fill(&lab, self.setup.as_ref()).await?;
        Ok(Prepared { lab, application: self, stores, healthy: OnceCell::new() })
    }

    /// The verdict of a fault that this application cannot have.
    pub fn not_applicable(&self, trial: Trial) -> Option<Verdict> {
        Verdict::not_applicable(trial, &self.profile, self.replicas)
    }

    fn replica_names(&self) -> Vec<String> {
        ('A'..='Z').take(self.replicas).map(String::from).collect()
    }

    fn plan(&self, trial: Trial) -> Plan {
        let period_s = self.profile.period_s;
        let setup = Setup {
            strategy: format!("{}/{}", application::STRATEGY, self.name).into(),
            replicas: self.replica_names(),
            work_ms: self.profile.work_ms().unsigned_abs(),
            gated: Gated::No,
            schedules: vec![Schedule::new(application::SCHEDULE, &format!("@every {period_s}s"))],
            application: Some(self.profile),
            ..Setup::default()
        };
        Plan {
            id: new_run_id(),
            name: trial.name().to_owned(),
            title: trial.title().to_owned(),
            tag: None,
            script: String::new(),
            setup,
            pairs: BTreeSet::new(),
            live: false,
        }
    }
}

impl Prepared {
    /// Runs one fault. The result counts only if the run without a fault, which goes on beside it, shows no flaw in the
    /// set-up.
    pub async fn measure(&self, trial: Trial, cancel: &CancellationToken) -> Measured {
        if let Some(verdict) = self.application.not_applicable(trial) {
            return Measured::without_run(verdict);
        }
        let healthy = self.healthy.get_or_init(|| self.measure_with_retry(Trial::Healthy, cancel));
        if trial == Trial::Healthy {
            return healthy.await.clone();
        }
        let stop = cancel.child_token();
        let check = async { Some(healthy.await).filter(|healthy| healthy.flaw.is_some()).inspect(|_| stop.cancel()) };
        let (flawed, measured) = tokio::join!(check, self.measure_with_retry(trial, &stop));
        flawed.cloned().unwrap_or(measured)
    }

    /// Repeats the run once if the machine or the timing spoiled it.
    async fn measure_with_retry(&self, trial: Trial, cancel: &CancellationToken) -> Measured {
        let first = self.measure_once(trial, cancel).await;
        let is_spoiled = first.verdict.has(Word::Inconclusive) && first.flaw.is_none() && !cancel.is_cancelled();
        if is_spoiled { self.measure_once(trial, cancel).await } else { first }
    }

    async fn measure_once(&self, trial: Trial, cancel: &CancellationToken) -> Measured {
        let events = match self.play(trial, cancel).await {
            Ok(events) => events,
            Err(error) => return Measured::without_run(Verdict::inconclusive(error.to_string())),
        };
        match History::of(events.iter().map(|event| &**event)) {
            Some(history) => Measured { verdict: Verdict::of(&history), flaw: check::flaw(&history), events },
            None => Measured::without_run(Verdict::inconclusive("The run was broken off.")),
        }
    }

    /// Plays a run to its end and returns its log, which is empty if the run was cancelled before it began.
    async fn play(&self, trial: Trial, cancel: &CancellationToken) -> Result<Vec<Arc<Event>>, ActError> {
        let starts = self.lab.extension::<Starts>();
        let processes = (self.application.replicas * self.application.run.len()).min(cores()) as u32;
        let Some(Ok(starting)) = cancel.run_until_cancelled(starts.0.acquire_many(processes)).await else {
            return Ok(Vec::new());
        };
        let arena = Arc::new(self.stores.arena(&self.lab).await.map_err(ActError::arena)?);
        let plan = self.application.plan(trial);
        let env = Environment::around(arena, plan, self.lab.new_reservation(), BTreeMap::new()).await?;
        env.recorder.note(Kind::Application { note: Note::Trial { trial } });
        let why = match self.open(&env, trial).await {
            Ok(script) => {
                let played = cancel.run_until_cancelled(script.play(starting)).await;
                script.end().await;
                played.map_or(EndReason::Interrupted, |played| played.unwrap_or_else(|error| note(&env, &error)))
            }
            Err(error) => note(&env, &error),
        };
        env.end(why).await;
        Ok(env.recorder.log().after(0))
    }

    async fn open(&self, env: &Environment, trial: Trial) -> Result<Script, ActError> {
        self.stores.start_redis(env).await?;
        Script::open(env, self.lab.warden(), &self.application, trial).await
    }
}

/// Logs why a run cannot go on.
fn note(env: &Environment, error: &ActError) -> EndReason {
    env.recorder.note(Kind::Trouble { problem: error.problem() });
    if matches!(error, ActError::Inconclusive(_)) { EndReason::Inconclusive } else { EndReason::LabFailed }
}

fn now_ms() -> i64 {
    chrono::Utc::now().timestamp_millis()
}

fn millis(ms: i64) -> std::time::Duration {
    std::time::Duration::from_millis(u64::try_from(ms).unwrap_or(0))
}
