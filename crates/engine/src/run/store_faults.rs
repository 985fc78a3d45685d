//! Injects process faults into Postgres and Redis: pause, kill and restart. Each change is logged once it has taken
//! effect. An unexpected crash is logged too, and actions that need the crashed store fail. The lab does not manage the
//! processes of shared stores, so it refuses process faults for them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use domain::event::{Kind, ProcessName, ProcessState, Source};
use domain::ids::Endpoint;
use domain::situation::{Obstacle, Status};
use parking_lot::Mutex;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::error::ActionError;
use super::lab_failure;
use super::log::Recorder;
use super::state::RunState;
use super::state_watch::StateWatch;
use crate::arena::Arena;
use crate::arena::process::ManagedStore;
use crate::link::Links;
use crate::{clock, disk};

/// How long replicas may take to reconnect to a store.
const RECONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// With a longer delay on its link, a replica gives up each connection before it is open.
const MAX_CONNECT_DELAY_MS: u64 = 999;

pub struct Stores {
    arena: Arc<Arena>,
    links: Links,
    recorder: Recorder,
    state_watch: Arc<StateWatch>,
    /// For each watched process: whether its exit is expected, because of a fault or a restart.
    exit_expected: Mutex<BTreeMap<Endpoint, Arc<AtomicBool>>>,
    /// The error message of each store that has crashed and has not been restarted.
    crashed: Arc<watch::Sender<BTreeMap<Endpoint, String>>>,
    /// Cancelled when the run ends. A store that exits later is not reported as crashed.
    ending: CancellationToken,
}

impl Stores {
    /// Records the run's stores as started, and watches their processes.
    pub async fn begin(arena: Arc<Arena>, links: Links, recorder: Recorder, state_watch: Arc<StateWatch>) -> Stores {
        let stores = Stores {
            arena,
            links,
            recorder,
            state_watch,
            exit_expected: Mutex::default(),
            crashed: Arc::new(watch::Sender::new(BTreeMap::new())),
            ending: CancellationToken::new(),
        };
        let all: Vec<Endpoint> = stores.arena.stores().map(|(endpoint, _)| endpoint).collect();
        for endpoint in all {
            stores.record_start(endpoint).await;
        }
        stores
    }

    /// Records that a store has started, and watches its process for crashes.
    pub async fn record_start(&self, endpoint: Endpoint) {
        self.note(endpoint, ProcessState::Started, (clock::now_us(), None));
        self.watch_exit(endpoint).await;
    }

    /// Watches the current process of a store and records a crash.
    pub async fn watch_exit(&self, endpoint: Endpoint) {
        let Some(process) = (match self.arena.store(endpoint) {
            Some(store) => store.process().await,
            None => None,
        }) else {
            return;
        };
        let exit_expected = Arc::new(AtomicBool::new(false));
        let previous = self.exit_expected.lock().insert(endpoint, exit_expected.clone());
        // Do not report the exit of the store's previous process as a crash.
        previous.inspect(|previous| previous.store(true, Ordering::Release));
        let (recorder, crashed, ending) = (self.recorder.clone(), self.crashed.clone(), self.ending.clone());
        let folder = self.arena.folder().to_owned();
        tokio::spawn(async move {
            let Some(exit) = ending.run_until_cancelled(process.exited()).await else { return };
            if exit_expected.swap(true, Ordering::AcqRel) || ending.is_cancelled() {
                return;
            }
            let text = disk::with_low_space_hint(
                format!("{endpoint} crashed ({exit}), although no fault was injected"),
                &folder,
            );
            lab_failure::note(&recorder, text.clone());
            let process_name = ProcessName::Store(endpoint);
            let (pid, state) = (process.pid(), ProcessState::Gone);
            recorder.note(Kind::Process { process: process_name, pid, incarnation: 0, state });
            crashed.send_modify(|crashed| drop(crashed.insert(endpoint, text)));
        });
    }

    /// Performs a failover: swaps the roles of a Redis primary and its Redis replica, and logs both process states.
    pub async fn swap(&self, node: u8) {
        let (primary, standby) = (Endpoint::Redis(node), Endpoint::RedisReplica(node));
        let states = (self.state(primary), self.state(standby));
        self.arena.swap(node);
        for (endpoint, state) in [(primary, states.1), (standby, states.0)] {
            self.note(endpoint, state.unwrap_or(ProcessState::Started), (clock::now_us(), None));
            self.watch_exit(endpoint).await;
        }
    }

    /// Stops reporting store exits as crashes. Call this when the run ends.
    pub fn end(&self) {
        self.ending.cancel();
    }

    /// Waits until a store crashes, and returns a description of the crash.
    pub async fn wait_for_crash(&self) -> String {
        let mut crashed = self.crashed.subscribe();
        // This cannot fail: `self` keeps the sender alive.
        let _ = crashed.wait_for(|crashed| !crashed.is_empty()).await;
        let messages: Vec<String> = crashed.borrow().values().cloned().collect();
        messages.join("; ")
    }

    /// Fails if a store has crashed and was not started again.
    pub fn check_none_crashed(&self) -> Result<(), ActionError> {
        match self.crashed.borrow().first_key_value() {
            Some((endpoint, text)) => Err(ActionError::StoreCrashed { store: *endpoint, text: text.clone() }),
            None => Ok(()),
        }
    }

    /// Builds one event per store with its current process state. When the run's event log rolls over, the new log
    /// starts with these events.
    pub fn process_events(&self) -> Vec<Kind> {
        let states = self.state_watch.read(|run| run.stores.clone());
        states.into_iter().filter_map(|(endpoint, state)| self.process_event(endpoint, state)).collect()
    }

    /// The store, if the lab owns its process. Fails for shared stores.
    pub fn private(&self, endpoint: Endpoint) -> Result<&ManagedStore, ActionError> {
        self.arena.store(endpoint).ok_or(ActionError::NotApplicable(
            "this step needs a store that the lab started itself, but the lab uses external, shared stores",
        ))
    }

    /// Fails if the store's process is paused or gone.
    pub fn check_runs(&self, endpoint: Endpoint) -> Result<(), ActionError> {
        match self.state(endpoint) {
            Some(ProcessState::Gone) => Err(Obstacle::Store(endpoint, Status::Killed).into()),
            Some(ProcessState::Stopped) => Err(Obstacle::Store(endpoint, Status::Paused).into()),
            _ => Ok(()),
        }
    }

    /// The state of the store's process. `None` for shared stores.
    pub fn state(&self, endpoint: Endpoint) -> Option<ProcessState> {
        self.state_watch.read(|run| run.store(endpoint))
    }

    /// Pauses a store and waits until all its threads are stopped. Returns two timestamps: when the pause was
    /// requested, and when it was confirmed.
    pub async fn pause(&self, endpoint: Endpoint) -> Result<(u64, u64), ActionError> {
        let store = self.private(endpoint)?;
        let requested_us = clock::now_us();
        store.stop().await.map_err(ActionError::lab)?;
        let confirmed_us = clock::now_us();
        self.note(endpoint, ProcessState::Stopped, (requested_us, Some(confirmed_us)));
        Ok((requested_us, confirmed_us))
    }

    pub async fn resume(&self, endpoint: Endpoint) -> Result<(), ActionError> {
        let store = self.private(endpoint)?;
        // Log the resume before sending `SIGCONT`, so that the store's next events have later timestamps.
        self.note(endpoint, ProcessState::Continued, (clock::now_us(), None));
        store.cont().await.map_err(ActionError::lab)
    }

    /// Kills a store and waits until all its processes have exited. Returns two timestamps: when the kill was
    /// requested, and when it was confirmed.
    pub async fn kill(&self, endpoint: Endpoint) -> Result<(u64, u64), ActionError> {
        let store = self.private(endpoint)?;
        self.expect_exit(endpoint);
        let requested_us = clock::now_us();
        store.kill().await.map_err(ActionError::lab)?;
        let gone_us = clock::now_us();
        self.note(endpoint, ProcessState::Gone, (requested_us, Some(gone_us)));
        Ok((requested_us, gone_us))
    }

    /// Like [`Stores::kill`], but the Redis node first saves its data, which it loads at its next start.
    pub async fn save_and_stop(&self, node: u8) -> Result<(u64, u64), ActionError> {
        let mut connection = self.arena.connect_redis(node).await.map_err(ActionError::lab)?;
        self.expect_exit(Endpoint::Redis(node));
        // If the command succeeds, Redis closes the connection without a reply.
        match redis::cmd("SHUTDOWN").arg("SAVE").query_async::<()>(&mut connection).await {
            Err(error) if error.is_timeout() || error.code().is_some() => Err(ActionError::lab(error)),
            _ => self.kill(Endpoint::Redis(node)).await,
        }
    }

    /// Starts a killed store and waits until it accepts connections.
    pub async fn start(&self, endpoint: Endpoint) -> Result<(), ActionError> {
        let store = self.private(endpoint)?;
        store.start().await.map_err(ActionError::lab)?;
        self.crashed.send_modify(|crashed| drop(crashed.remove(&endpoint)));
        self.record_start(endpoint).await;
        Ok(())
    }

    /// Restarts a store and waits until it accepts connections. Returns the time at which the restart was requested.
    pub async fn restart(&self, endpoint: Endpoint) -> Result<u64, ActionError> {
        let store = self.private(endpoint)?;
        self.expect_exit(endpoint);
        let requested_us = clock::now_us();
        store.restart().await.map_err(ActionError::lab)?;
        self.record_start(endpoint).await;
        Ok(requested_us)
    }

    /// Waits until every running replica that can reach the store has reconnected to it after the time `since_us`.
    pub async fn wait_for_sessions(&self, endpoint: Endpoint, since_us: u64) -> Result<(), ActionError> {
        // Do not wait for ZooKeeper sessions: a replica reconnects to ZooKeeper only when it has a command to send.
        // A user's application does not report its sessions.
        if endpoint == Endpoint::ZooKeeper || self.state_watch.read(RunState::has_application) {
            return Ok(());
        }
        let all_reconnected =
            |run: &RunState| self.replicas_not_reconnected(run, endpoint, since_us).is_empty().then_some(());
        if self.state_watch.until(RECONNECT_TIMEOUT, all_reconnected).await.is_some() {
            return Ok(());
        }
        let names = self.state_watch.read(|run| self.replicas_not_reconnected(run, endpoint, since_us)).join(", ");
        Err(ActionError::Inconclusive(format!("{names} did not reconnect to {endpoint} within {RECONNECT_TIMEOUT:?}")))
    }

    fn replicas_not_reconnected(&self, run: &RunState, endpoint: Endpoint, since_us: u64) -> Vec<String> {
        let running = run.replicas.iter().filter(|(_, replica)| replica.runs());
        let not_reconnected = running.filter(|(name, replica)| {
            self.should_wait_for(run, name, endpoint)
                && (!replica.has_sessions(endpoint, since_us) || !replica.is_ready() && self.can_be_ready(run, name))
        });
        not_reconnected.map(|(name, _)| name.clone()).collect()
    }

    /// Can the replica reach all stores? Only then can it report that it is ready.
    pub fn can_be_ready(&self, run: &RunState, name: &str) -> bool {
        Endpoint::of_replicas().all(|endpoint| run.store_runs(endpoint) && self.should_wait_for(run, name, endpoint))
    }

    /// Whether a step waits for the replica to connect. A connection takes many round trips, and nobody who plays by
    /// hand should wait for those on a slow link.
    fn should_wait_for(&self, run: &RunState, name: &str, endpoint: Endpoint) -> bool {
        let max_delay_ms = if run.is_interactive() { 0 } else { MAX_CONNECT_DELAY_MS };
        self.links.passes(name, endpoint) && run.situation.link(name, endpoint).delay_ms <= max_delay_ms
    }

    /// Marks the store's next exit as deliberate, so that it is not reported as a crash.
    fn expect_exit(&self, endpoint: Endpoint) {
        self.exit_expected.lock().get(&endpoint).inspect(|expected| expected.store(true, Ordering::Release));
    }

    fn note(&self, endpoint: Endpoint, state: ProcessState, at: (u64, Option<u64>)) {
        if let Some(kind) = self.process_event(endpoint, state) {
            self.recorder.record(at.0, at.1, Source::Runner, kind);
        }
    }

    fn process_event(&self, endpoint: Endpoint, state: ProcessState) -> Option<Kind> {
        let store = self.arena.store(endpoint)?;
        let (pid, incarnation) = (store.pid(), store.incarnation());
        Some(Kind::Process { process: ProcessName::Store(endpoint), pid, incarnation, state })
    }
}
