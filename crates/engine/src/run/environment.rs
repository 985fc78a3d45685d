//! The environment of one run: its stores, the bank service, the replica processes, the links between them, the
//! observer that reads the stores, and the event log. [`Environment::open`] starts them, and [`Environment::end`] stops
//! them.
//!
//! Scenario files and live sessions use the same environment, and change it through the `actions` module. They differ
//! only in who chooses the next action: the file or the learner.
//!
//! *Repeated time* is time that passed between two of the learner's moves, and that a replay skips instead of waiting.
//! A *segment* is one part of the event log of a long live session.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Deref;
use std::sync::Arc;
use std::time::Duration;

use domain::action::{self, Action};
use domain::event::{Blame, EndReason, Fault, Kind, Problem, ProcessName, ProcessState, Schedule, Source};
use domain::ids::{AttemptId, Endpoint, LockName, Slot};
use domain::setup::Setup;
use domain::situation::Obstacle;
use domain::strategy;
use parking_lot::{Mutex, MutexGuard};
use scenario::cron::timetable::parse_time;
use tokio::sync::{mpsc, watch};
use tokio::task::JoinSet;

use super::aliases::Aliases;
use super::catalog;
use super::enforcer::DeadlineEnforcer;
use super::error::ActionError;
use super::faults::ActiveFaults;
use super::log::{Recorder, RunId, new_run_id};
use super::log_writers::LogWriters;
use super::observer::Observer;
use super::pooler::Pooler;
use super::replicas::Replicas;
use super::state_watch::StateWatch;
use super::store_faults::Stores;
use super::traffic::Traffic;
use crate::arena::Arena;
use crate::arena::budget::Reservation;
use crate::bank::Bank;
use crate::link::{LinkError, Links};
use crate::protocol::adapter::AdapterProgram;
use crate::protocol::control::ControlMessage;

/// How long a replica may take to set its clocks.
const CLOCK_TIMEOUT: Duration = Duration::from_secs(5);

/// Describes the run to start.
#[derive(Clone, Debug)]
pub struct RunSpec {
    pub id: RunId,
    pub name: String,
    /// A human-readable, one-line description of the run.
    pub title: String,
    /// Identifies the lesson step, exercise or comparison matrix cell that started the run.
    pub tag: Option<String>,
    /// The SHA-256 of the scenario's TOML, in hexadecimal.
    pub script: String,
    pub setup: Setup,
    /// The numbers of the Redis nodes that start as a primary with a Redis replica.
    pub replicated_nodes: BTreeSet<u8>,
    /// Whether the run is a live session.
    pub live: bool,
}

/// A handle to a run's stores, replicas, links and event log. Cheap to clone.
#[derive(Clone)]
pub struct Environment {
    parts: Arc<EnvironmentParts>,
    /// Set in a handle that repeats a move of an earlier run.
    pub(super) fast_replay: Option<FastReplay>,
}

/// Marks a move as part of a replay, which does not wait for jobs and timeouts.
#[derive(Clone, Copy)]
pub(super) struct FastReplay {
    /// The time of the slot that the move has fired, or else of the newest one before it.
    pub fire_ms: i64,
}

/// The parts of an environment. `Environment` dereferences to this type.
pub struct EnvironmentParts {
    /// Appends events to the log.
    pub recorder: Recorder,
    /// The current state of the run, computed from the log.
    pub state_watch: Arc<StateWatch>,
    /// The Postgres and the Redis nodes of this run.
    pub arena: Arc<Arena>,
    /// The links between replicas and stores, where connections can be cut and delayed.
    pub links: Links,
    /// The HTTP service to which jobs send their payments.
    pub bank: Bank,
    /// Reads locks and rows directly from the stores.
    pub observer: Arc<Observer>,
    /// Pauses, kills and starts the processes of the stores.
    pub stores: Arc<Stores>,
    /// Starts, pauses and kills the replica processes.
    pub replicas: Replicas,
    /// The connections to Postgres that this run may open.
    pub reservation: Reservation,
    pub(super) enforcer: tokio::sync::Mutex<DeadlineEnforcer>,
    traffic: Arc<Traffic>,
    pub(super) spec: RunSpec,
    state: Mutex<MutableState>,
    log_writers: LogWriters,
}

/// The part of a run's environment that changes as scenario steps or the learner's clicks are executed.
#[derive(Default)]
pub struct MutableState {
    /// The id of the current log segment.
    pub id: RunId,
    pub setup: Setup,
    pub catalog: Vec<Schedule>,
    /// For each killed replica: when it was killed, in Unix milliseconds, and which cron schedules existed then. The
    /// time is simulated time if the scenario sets the clock.
    pub killed_replicas: BTreeMap<String, (i64, Vec<Schedule>)>,
    /// The latest fired slot of each schedule.
    pub latest_fired_slots: BTreeMap<String, Slot>,
    /// The fire time of the newest slot, in Unix milliseconds. Keeps the fire times of new slots unique.
    pub newest_fire_ms: i64,
    /// For each attempt, the number of the latest gate hit from which it was told to resume.
    pub passed_gate_stops: BTreeMap<AttemptId, u64>,
    /// Offsets of the replicas' wall clocks in milliseconds. Replicas without an entry use the machine's time.
    pub clock_shifts_ms: BTreeMap<String, i64>,
    /// The total time by which `elapse` actions have advanced the replicas' lease clocks.
    pub elapsed_ms: u64,
    /// The part of that time which stands for real time.
    pub repeated_ms: u64,
    /// How much longer a replay has taken than its `pass_time` steps asked for. The next one makes up for it.
    pub(super) overrun_ms: u64,
    /// For each store, the replayed time by which its expiries have yet to be moved, because the store was down.
    pub(super) pending_ageing_ms: BTreeMap<Endpoint, u64>,
    /// The SQL statements that move the timestamps in Postgres. Empty until a replay needs them.
    pub(super) shift_statements: Vec<String>,
    /// Maps the replica names that the scenario uses to the replicas that currently stand for them.
    pub aliases: Aliases,
    /// Which of etcd and ZooKeeper the run has needed so far.
    pub coordinators: BTreeSet<Endpoint>,
    /// The pooler in front of Postgres, once a strategy has needed it.
    pub(super) pooler: Option<Pooler>,
    faults: ActiveFaults,
}

impl Deref for Environment {
    type Target = EnvironmentParts;
    fn deref(&self) -> &EnvironmentParts {
        &self.parts
    }
}

impl Environment {
    /// Starts the bank, the observer and the links of a running arena, and logs `began`. Starts no replica.
    pub async fn in_arena(
        arena: Arc<Arena>,
        spec: RunSpec,
        reservation: Reservation,
        adapters: BTreeMap<String, AdapterProgram>,
    ) -> Result<Environment, ActionError> {
        let recorder = Recorder::default();
        let state_watch = Arc::new(StateWatch::new(recorder.clone()));
        let traffic = Arc::new(Traffic::new(recorder.clone()));
        let (id, setup) = (spec.id.clone(), spec.setup.clone());

        let (effect_sender, effects) = mpsc::unbounded_channel();
        let (observer, bank) = tokio::join!(
            Box::pin(Observer::start(&arena, recorder.clone(), state_watch.clone())),
            Bank::start(arena.postgres_options(), &setup.guard, effect_sender),
        );
        let (observer, bank) = (Arc::new(observer.map_err(ActionError::lab)?), bank.map_err(ActionError::lab)?);
        let catalog = catalog::with_interval(setup.catalog(), setup.every_s);
        recorder.note(began_event(&id, &spec, &setup, &catalog));
        if let Some(time) = &setup.start_time {
            recorder.note(Kind::TimeSet { time_ms: parse_time(time).map_err(ActionError::lab)? });
        }
        for text in arena.advice().iter().cloned() {
            recorder.note(Kind::Trouble { problem: Problem { whose: Blame::Yours, text } });
        }
        observer.write_catalog(&catalog).await?;

        let (message_sender, messages) = mpsc::unbounded_channel();
        let upstream = |endpoint| arena.upstream(endpoint).unwrap_or_else(|| bank.address().into());
        let links = Links::start(upstream, message_sender).map_err(ActionError::lab)?;
        let log_writers = LogWriters::spawn(messages, effects, &recorder, &traffic, &observer);
        let stores = Stores::begin(arena.clone(), links.clone(), recorder.clone(), state_watch.clone()).await;
        let stores = Arc::new(stores);
        let replicas = Replicas::new(
            arena.clone(),
            links.clone(),
            stores.clone(),
            recorder.clone(),
            state_watch.clone(),
            traffic.clone(),
            adapters,
        );
        let state = Mutex::new(MutableState { id, setup, catalog, ..MutableState::default() });
        let parts = Arc::new(EnvironmentParts {
            recorder,
            state_watch,
            arena,
            links,
            bank,
            observer,
            stores,
            replicas,
            reservation,
            enforcer: Default::default(),
            traffic,
            spec,
            state,
            log_writers,
        });
        let env = Environment { parts, fast_replay: None };
        super::lab_failure::watch(&env);
        Ok(env)
    }

    /// Starts all replicas of a set-up and returns when they are ready.
    pub async fn start_replicas(&self, setup: &Setup) -> Result<(), ActionError> {
        let mut starting = JoinSet::new();
        for name in setup.replicas.clone() {
            let (env, setup) = (self.clone(), setup.clone());
            starting.spawn(async move { env.replicas.start(&name, &setup).await });
        }
        while let Some(started) = starting.join_next().await {
            started.map_err(ActionError::lab)??;
        }
        Ok(())
    }

    /// Returns a function that finds the run until it has ended. It does not keep the run alive.
    pub(super) fn downgrade(&self) -> impl Fn() -> Option<Environment> + use<> {
        let parts = Arc::downgrade(&self.parts);
        move || {
            Some(Environment {
                parts: parts.upgrade().filter(|parts| !parts.recorder.log().is_ended())?,
                fast_replay: None,
            })
        }
    }

    /// Ends a fault as soon as `is_over` turns true. The waiting does not keep the run alive.
    pub(super) fn end_fault_when(&self, fault: Fault, mut is_over: watch::Receiver<bool>) {
        let parts = Arc::downgrade(&self.parts);
        tokio::spawn(async move {
            if is_over.wait_for(|is_over| *is_over).await.is_ok()
                && let Some(parts) = parts.upgrade()
            {
                parts.end_faults(|active| *active == fault);
            }
        });
    }

    /// Returns a function that logs a fault without duration. It does not keep the run alive.
    pub(super) fn instant_fault_logger(&self, fault: Fault) -> impl FnOnce() + use<> {
        let parts = Arc::downgrade(&self.parts);
        move || {
            if let Some(parts) = parts.upgrade() {
                parts.begin_fault(fault.clone(), crate::clock::now_us(), None);
                parts.end_faults(|active| *active == fault);
            }
        }
    }

    /// Stops all processes, logs their pending events and then `ended`, and removes the run's stores.
    pub async fn end(&self, why: EndReason) {
        // Such a run ends as it stands. A lock that ends with its session would otherwise look released.
        if self.is_in_lockstep() {
            self.observer.freeze_locks();
            super::lockstep::cut_off_waiters(self);
        }
        self.stores.end();
        self.replicas.end().await;
        self.state().pooler = None;
        self.bank.close().await;
        super::lab_failure::check(self);
        let is_spoilt = why == EndReason::Done && !self.is_live() && self.state_watch.read(|run| run.has_slept);
        let why = if is_spoilt { EndReason::Inconclusive } else { why };
        let closed_us = crate::clock::now_us();
        if self.stores.check_runs(Endpoint::Postgres).is_ok()
            && let Err(error) = self.observer.flush_notifications().await
        {
            tracing::warn!(%error, "the event log may be missing the run's last changes to Postgres rows");
            if self.arena.store(Endpoint::Postgres).is_none() {
                let problem = Problem { whose: Blame::Lab, text: "the shared Postgres no longer answers".to_owned() };
                self.recorder.record(closed_us, None, Source::Runner, Kind::Trouble { problem });
            }
        }
        self.log_writers.finish().await;
        self.traffic.flush();
        self.observer.close().await;
        self.recorder.note(Kind::Ended { why });
        self.arena.close().await;
        self.reservation.release();
    }
}

impl EnvironmentParts {
    /// Locks the mutable state. Do not hold the guard across an await.
    pub fn state(&self) -> MutexGuard<'_, MutableState> {
        self.state.lock()
    }

    /// Whether the run is a live session rather than a scenario file.
    pub fn is_live(&self) -> bool {
        self.spec.live
    }

    /// Returns the name of the lock for `slot`, which depends on the lock strategy. Uses the strategy of `replica` if
    /// one is given, and the run's strategy otherwise.
    pub fn lock_of(&self, slot: &Slot, replica: Option<&str>) -> Result<LockName, ActionError> {
        let state = self.state();
        let name = match replica {
            Some(replica) => state.setup.of_replica(replica).strategy,
            None => state.setup.strategy.clone(),
        };
        let (info, _) = strategy::find(&name).map_err(|error| ActionError::BadValue(error.to_string()))?;
        Ok(info.scope.lock_of(slot))
    }

    /// Returns the lock of the most recently fired slot. Fails if no slot has fired, or if the lock's key is unknown.
    pub fn observed_lock(&self) -> Result<LockName, ActionError> {
        match self.state_watch.read(|run| (run.lock_at, run.latest_lock.clone())) {
            (strategy::LockAt::Hidden, _) => Err(ActionError::NotApplicable(
                "this step needs the lock's Redis key, but the lock adapter's `hello` reply named no usable key",
            )),
            (_, lock) => lock.ok_or(ActionError::NothingFired),
        }
    }

    /// Records that a fault has begun, unless the same fault is already active.
    pub fn begin_fault(&self, what: Fault, at_us: u64, until_us: Option<u64>) {
        let begun = self.state().faults.begin(&what);
        if let Some(fault) = begun {
            self.recorder.record(at_us, until_us, Source::Runner, Kind::FaultBegan { fault, what });
        }
    }

    /// Whether an active fault targets this replica specifically.
    pub fn has_fault_on(&self, name: &str) -> bool {
        self.state().faults.active().iter().any(|(_, fault)| fault.replica() == Some(name))
    }

    /// Whether nothing keeps the replica's requests to these endpoints from being answered.
    pub(super) fn reaches(&self, name: &str, endpoints: &[Endpoint]) -> bool {
        endpoints.iter().all(|to| self.links.passes(name, *to) && self.state_watch.read(|run| run.store_runs(*to)))
    }

    /// Ends all active faults that match, and records their ends.
    pub fn end_faults(&self, matches: impl Fn(&Fault) -> bool) {
        let ended = self.state().faults.end(matches);
        for (fault, what) in ended {
            self.recorder.note(Kind::FaultEnded { fault, what });
        }
    }

    /// Fails if the action is impossible at present.
    pub fn check(&self, action: &Action) -> Result<(), Obstacle> {
        let setup = self.state().setup.clone();
        let obstacles = self.state_watch.read(|run| run.situation.obstacles(action, &setup));
        obstacles.into_iter().find(|obstacle| !obstacle.is_harmless()).map_or(Ok(()), Err)
    }

    /// The clock of real time, which a replay moves on with `pass_time`.
    pub(super) fn real_ms(&self) -> u64 {
        crate::clock::now_us() / 1000 + self.state().repeated_ms
    }

    /// How long it is until a replica's next timer, as of its latest flush.
    pub(super) fn ms_to_timer(&self, name: &str) -> Option<u64> {
        let lease_clock_ms = crate::clock::now_us() / 1000 + self.state().elapsed_ms;
        Some(self.replicas.next_timer_ms(name)?.saturating_sub(lease_clock_ms))
    }

    pub(super) fn can_skip_time(&self) -> bool {
        self.check(&Action::Elapse { ms: 1 }).is_ok()
    }

    pub(super) fn is_in_lockstep(&self) -> bool {
        self.state().setup.is_in_lockstep()
    }

    pub(super) fn has_had_faults(&self) -> bool {
        self.state().faults.has_had_any()
    }

    /// Whether the replica's process is alive and not paused.
    pub fn runs(&self, name: &str) -> bool {
        matches!(self.process(name), Some(ProcessState::Started | ProcessState::Continued))
    }

    pub fn is_gone(&self, name: &str) -> bool {
        self.process(name) == Some(ProcessState::Gone)
    }

    pub fn is_paused(&self, name: &str) -> bool {
        self.process(name) == Some(ProcessState::Stopped)
    }

    fn process(&self, name: &str) -> Option<ProcessState> {
        self.state_watch.read(|run| run.replicas.get(name)?.process)
    }

    /// Calls `act` with the replica name and the endpoint of each link that `links` selects.
    pub fn each_link(
        &self,
        links: &action::LinkSet,
        mut act: impl FnMut(&str, Endpoint) -> Result<(), LinkError>,
    ) -> Result<(), ActionError> {
        links.each().iter().try_for_each(|(name, endpoint)| act(name, *endpoint).map_err(ActionError::lab))
    }

    /// Sends a replica its clock offsets, if any, and waits until it has applied them. Does not wait for a replica that
    /// is paused, starting or blocked. It handles control messages in order, and reads the skipped time by itself.
    pub async fn sync_clocks(&self, name: &str) -> Result<(), ActionError> {
        let (shift, elapsed_ms) = {
            let state = self.state();
            (state.clock_shifts_ms.get(name).copied(), state.elapsed_ms)
        };
        if let Some(shift_ms) = shift {
            self.replicas.send_control(name, ControlMessage::Clock { shift_ms })?;
        }
        if elapsed_ms > 0 {
            self.replicas.send_control(name, ControlMessage::Elapsed)?;
        }
        let applied = self.state_watch.until(CLOCK_TIMEOUT, |run| {
            let Some(replica) =
                run.replicas.get(name).filter(|replica| replica.runs() && replica.is_ready() && !run.is_blocked(name))
            else {
                return Some(());
            };
            let has_wall_clock = shift.is_none_or(|shift_ms| shift_ms == replica.wall_clock_shift_ms);
            (has_wall_clock && replica.lease_clock_shift_ms == elapsed_ms).then_some(())
        });
        applied.await.ok_or_else(|| {
            ActionError::Inconclusive(format!(
                "replica {name} did not confirm the change of its clocks within {CLOCK_TIMEOUT:?}"
            ))
        })
    }

    /// Ends the current log segment and starts a new one, which begins with the current set-up, processes and faults.
    pub fn new_segment(&self) {
        let id = new_run_id();
        let mut state = self.state();
        let mut first_events = vec![began_event(&id, &self.spec, &state.setup, &state.catalog)];
        first_events.extend(self.replicas.alive().into_iter().map(|(name, pid, incarnation)| Kind::Process {
            state: if self.is_paused(&name) { ProcessState::Stopped } else { ProcessState::Started },
            process: ProcessName::Replica(name),
            pid,
            incarnation,
        }));
        first_events.extend(self.stores.process_events());
        let faults = state.faults.active().iter();
        first_events.extend(faults.map(|(fault, what)| Kind::FaultBegan { fault: *fault, what: what.clone() }));
        state.id = id;
        self.recorder.new_segment(Kind::Ended { why: EndReason::Segment }, first_events);
        for (name, _, incarnation) in self.replicas.alive() {
            if let Some(catalog) = self
                .state_watch
                .read(|run| Some(run.replicas.get(&name)?.catalog.clone()))
                .filter(|catalog| !catalog.is_empty())
            {
                self.recorder.record(
                    crate::clock::now_us(),
                    None,
                    Source::Replica { name, incarnation },
                    Kind::CatalogBound { catalog },
                );
            }
        }
    }
}

fn began_event(id: &str, spec: &RunSpec, setup: &Setup, catalog: &[Schedule]) -> Kind {
    Kind::Began {
        run: id.to_owned(),
        name: spec.name.clone(),
        title: spec.title.clone(),
        tag: spec.tag.clone(),
        script: spec.script.clone(),
        wall_ms: chrono::Utc::now().timestamp_millis(),
        setup: Box::new(setup.clone()),
        catalog: catalog.to_vec(),
        is_live: Some(spec.live),
    }
}
