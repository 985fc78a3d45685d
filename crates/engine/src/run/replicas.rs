//! Starts the replica processes, sends them control messages, reads their events, and pauses or kills them for faults.
//! Control messages and events are JSON lines on the process's standard input and output. The output is always read to
//! its end, also after a kill. Only an incomplete last line is dropped. Faults never affect these pipes.

use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use domain::event::{Kind, Line, ProcessName, ProcessState, Source};
use domain::setup::Setup;
use domain::situation::Obstacle;
use futures_util::future::join_all;
use parking_lot::Mutex;
use tokio::io::{AsyncBufReadExt, AsyncWriteExt, BufReader};
use tokio::net::unix::pipe;
use tokio::sync::{mpsc, watch};
use tokio::time::timeout;

use super::error::ActionError;
use super::log::Recorder;
use super::state::RunState;
use super::state_watch::StateWatch;
use super::store_faults::Stores;
use super::traffic::Traffic;
use crate::arena::Arena;
use crate::clock;
use crate::link::Links;
use crate::protocol::adapter::{AdapterProgram, Adapters, Addresses};
use crate::protocol::control::{ControlMessage, EXIT_REFUSED};
use crate::stores::log_tail;
use crate::warden::{Exit, Process};

/// How long a replica may take to report that it is ready.
const READY_TIMEOUT: Duration = Duration::from_secs(30);
/// Replaces `READY_TIMEOUT` for user-supplied locks. Their adapter processes are slow to start when fifty replicas
/// share a small machine.
const READY_TIMEOUT_WITH_ADAPTERS: Duration = Duration::from_secs(120);
/// How long a replica may take to shut down before it is killed.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(2);
/// How long to wait for in-flight network messages after a replica has exited.
const DELIVERY_TIMEOUT: Duration = Duration::from_secs(2);
/// The timeout for draining a replica's standard output after it has exited.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

pub struct Replicas {
    arena: Arc<Arena>,
    links: Links,
    stores: Arc<Stores>,
    recorder: Recorder,
    state_watch: Arc<StateWatch>,
    traffic: Arc<Traffic>,
    /// The program that implements each user-supplied lock, keyed by lock name.
    programs: BTreeMap<String, AdapterProgram>,
    handles: Mutex<BTreeMap<String, ReplicaHandle>>,
    /// How many processes have been started under each replica name. The count survives a replica's removal, so attempt
    /// ids stay unique if the name is reused.
    incarnations: Mutex<BTreeMap<String, u32>>,
}

#[derive(Clone)]
struct ReplicaHandle {
    incarnation: u32,
    process: Process,
    control: mpsc::UnboundedSender<ControlMessage>,
    /// Set before a deliberate kill or shutdown, so that the exit is not reported as a crash.
    is_exit_expected: Arc<AtomicBool>,
    /// Becomes true when the process is gone and all its output is in the log.
    has_ended: watch::Receiver<bool>,
    flushes: watch::Sender<FlushState>,
}

/// A flush asks the replica to handle everything that has reached it, and then to report when its next timer is due.
#[derive(Default)]
struct FlushState {
    /// How many `ControlMessage::Flush` the replica has yet to answer.
    unanswered: u32,
    /// The time in its latest answer, or 0 if it has acted since, and may have set any timer.
    next_timer_ms: Option<u64>,
}

impl Replicas {
    pub fn new(
        arena: Arc<Arena>,
        links: Links,
        stores: Arc<Stores>,
        recorder: Recorder,
        state_watch: Arc<StateWatch>,
        traffic: Arc<Traffic>,
        programs: BTreeMap<String, AdapterProgram>,
    ) -> Replicas {
        let (handles, incarnations) = (Mutex::default(), Mutex::default());
        Replicas { arena, links, stores, recorder, state_watch, traffic, programs, handles, incarnations }
    }

    /// Starts a replica and waits until it is ready. Skips the wait if a store is down or unreachable, because the
    /// replica cannot become ready then.
    pub async fn start(&self, name: &str, setup: &Setup) -> Result<(), ActionError> {
        let incarnation = self.next_incarnation(name);
        let ports = self.links.add(name).map_err(ActionError::lab)?;
        let spawned = self.arena.spawn_replica(name, incarnation).await.map_err(ActionError::lab)?;
        self.note(name, &spawned.process, incarnation, ProcessState::Started);

        let (control, messages) = mpsc::unbounded_channel();
        let hello = ControlMessage::Hello {
            name: name.to_owned(),
            incarnation,
            setup: Box::new(setup.clone()),
            ports,
            postgres: self.arena.postgres_login(),
            redis: self.arena.redis_login(),
            adapters: Box::new(self.adapters(name)?),
        };
        control.send(hello).map_err(ActionError::lab)?;
        tokio::spawn(write_control_messages(spawned.stdin, messages));
        let (ended_sender, has_ended) = watch::channel(false);
        let is_exit_expected = Arc::new(AtomicBool::new(false));
        let flushes = watch::Sender::new(FlushState::default());
        let output_reader = OutputReader {
            flushes: flushes.clone(),
            name: name.to_owned(),
            incarnation,
            stderr_log: self.arena.folder().join(format!("{name}.{incarnation}.log")),
            process: spawned.process.clone(),
            is_exit_expected: is_exit_expected.clone(),
            recorder: self.recorder.clone(),
            traffic: self.traffic.clone(),
        };
        tokio::spawn(async move {
            output_reader.listen(spawned.stdout).await;
            ended_sender.send_replace(true);
        });
        self.handles.lock().insert(
            name.to_owned(),
            ReplicaHandle { incarnation, process: spawned.process, control, is_exit_expected, has_ended, flushes },
        );
        let can_be_ready = self.state_watch.read(|run| self.stores.can_be_ready(run, name));
        if can_be_ready { self.wait_ready(name).await } else { Ok(()) }
    }

    fn adapters(&self, name: &str) -> Result<Adapters, ActionError> {
        if self.programs.is_empty() {
            return Ok(Adapters::default());
        }
        let ports = self.links.add_adapter_ports(name).map_err(ActionError::lab)?;
        let addresses = Addresses { ports, database: self.arena.postgres_login().database };
        Ok(Adapters { programs: self.programs.clone(), addresses })
    }

    fn next_incarnation(&self, name: &str) -> u32 {
        let mut all = self.incarnations.lock();
        let incarnation = all.entry(name.to_owned()).or_default();
        *incarnation += 1;
        *incarnation
    }

    async fn wait_ready(&self, name: &str) -> Result<(), ActionError> {
        let check = |run: &RunState| {
            let replica = run.replicas.get(name)?;
            (replica.is_ready() || replica.process == Some(ProcessState::Gone)).then_some(replica.is_ready())
        };
        let limit = if self.programs.is_empty() { READY_TIMEOUT } else { READY_TIMEOUT_WITH_ADAPTERS };
        let ready = tokio::select! {
            ready = self.state_watch.until(limit, check) => ready,
            why = self.stores.wait_for_crash() => return Err(ActionError::Lab(why)),
        };
        match ready {
            Some(true) => Ok(()),
            Some(false) if self.has_refused(name) => Ok(()),
            Some(false) => Err(ActionError::Lab(format!("{name} ended before it was ready"))),
            None => Err(ActionError::Lab(format!("{name} was not ready within {limit:?}"))),
        }
    }

    /// Waits until all running replicas have applied the latest set-up. Ignores replicas that cannot reach their
    /// stores.
    pub async fn wait_all_ready(&self) -> Result<(), ActionError> {
        let unready = |run: &RunState| {
            let running = run.replicas.iter().filter(|(_, replica)| replica.runs() && !replica.is_ready());
            let names = running.filter(|(name, _)| self.stores.can_be_ready(run, name));
            names.map(|(name, _)| name.clone()).collect::<Vec<_>>()
        };
        if self.state_watch.until(READY_TIMEOUT, |run| unready(run).is_empty().then_some(())).await.is_some() {
            return Ok(());
        }
        let names = self.state_watch.read(unready).join(", ");
        Err(ActionError::Inconclusive(format!("{names} did not apply the new set-up within {READY_TIMEOUT:?}")))
    }

    /// Whether the replica exited because it rejected its set-up. If so, the replica has already logged the reason.
    fn has_refused(&self, name: &str) -> bool {
        let exit = self.handles.lock().get(name).and_then(|handle| handle.process.exit());
        exit == Some(Exit::Status(i32::from(EXIT_REFUSED)))
    }

    /// Sends a control message. Messages are handled in order. A paused replica handles them when it continues.
    pub fn send_control(&self, name: &str, control: ControlMessage) -> Result<(), ActionError> {
        self.handle(name)?.control.send(control).map_err(|_| ActionError::not_running(name))
    }

    /// Waits until the log has what a replica makes of everything that has reached it. Does not wait for a replica that
    /// cannot answer.
    pub(super) async fn flush(&self, name: &str) {
        let Ok(handle) = self.handle(name) else { return };
        let cannot_answer = |run: &RunState| (run.is_blocked(name) || !run.replicas.get(name)?.runs()).then_some(());
        if self.state_watch.read(cannot_answer).is_some() {
            return;
        }
        handle.flushes.send_modify(|flushes| flushes.unanswered += 1);
        _ = handle.control.send(ControlMessage::Flush);
        let mut flushes = handle.flushes.subscribe();
        tokio::select! {
            _ = flushes.wait_for(|flushes| flushes.unanswered == 0) => {}
            _ = self.state_watch.until(READY_TIMEOUT, cannot_answer) => {}
        }
    }

    /// When the replica's next timer is due on its lease clock, as of the latest flush. `None` while it cannot act.
    pub(super) fn next_timer_ms(&self, name: &str) -> Option<u64> {
        let can_act =
            |run: &RunState| run.replicas.get(name).is_some_and(|replica| replica.runs()) && !run.is_blocked(name);
        if !self.state_watch.read(can_act) {
            return None;
        }
        self.handle(name).ok()?.flushes.borrow().next_timer_ms
    }

    /// Sends a control message to all running replicas.
    pub fn send_to_all(&self, control: &ControlMessage) {
        for handle in self.handles.lock().values() {
            // Ignore a failure: the replica is gone, and its next process starts with the current set-up.
            let _ = handle.control.send(control.clone());
        }
    }

    /// Pauses a replica and waits until all its threads are stopped. Returns two timestamps: when the pause was
    /// requested, and when it was confirmed.
    pub async fn pause(&self, name: &str) -> Result<(u64, u64), ActionError> {
        let handle = self.handle(name)?;
        let requested_us = clock::now_us();
        handle.process.stop().await.map_err(ActionError::lab)?;
        let confirmed_us = clock::now_us();
        self.record(
            name,
            &handle.process,
            handle.incarnation,
            ProcessState::Stopped,
            (requested_us, Some(confirmed_us)),
        );
        Ok((requested_us, confirmed_us))
    }

    pub async fn resume(&self, name: &str) -> Result<(), ActionError> {
        let handle = self.handle(name)?;
        // Log the resume before sending `SIGCONT`, so that the replica's next events have later timestamps.
        self.note(name, &handle.process, handle.incarnation, ProcessState::Continued);
        handle.process.cont().await.map_err(ActionError::lab)
    }

    /// Kills a replica and waits until all its output is in the log. Returns the time at which the kill was requested.
    pub async fn kill(&self, name: &str) -> Result<u64, ActionError> {
        let handle = self.handle(name)?;
        handle.is_exit_expected.store(true, Ordering::Release);
        let requested_us = clock::now_us();
        if !self.programs.is_empty() {
            // Stop the replica and its adapters before killing them. Otherwise an adapter would see its standard input
            // close, and could release its lock.
            _ = handle.process.stop().await;
        }
        handle.process.kill().await.map_err(ActionError::lab)?;
        self.wait_drained(name, handle).await?;
        Ok(requested_us)
    }

    /// Shuts a replica down gracefully, so that it can release its locks. Then removes the replica and its links.
    pub async fn remove(&self, name: &str) -> Result<(), ActionError> {
        let handle = self.handle(name)?;
        handle.is_exit_expected.store(true, Ordering::Release);
        let mut has_ended = handle.has_ended.clone();
        let was_notified = handle.control.send(ControlMessage::Shutdown).is_ok();
        let is_paused = self.state_watch.read(|run| run.replicas.get(name).is_some_and(|replica| replica.is_paused()));
        let ended_in_time = was_notified
            && !is_paused
            && timeout(SHUTDOWN_TIMEOUT, has_ended.wait_for(|has_ended| *has_ended)).await.is_ok();
        if !ended_in_time && handle.process.exit().is_none() {
            handle.process.kill().await.map_err(ActionError::lab)?;
        }
        self.wait_drained(name, handle).await?;
        self.wait_delivered(&[name.to_owned()]).await;
        self.links.remove(name);
        self.handles.lock().remove(name);
        Ok(())
    }

    /// Tells a replica to finish its attempts and exit. Returns whether it has exited within `grace`.
    pub async fn drain(&self, name: &str, grace: Duration) -> Result<bool, ActionError> {
        let mut handle = self.handle(name)?;
        handle.is_exit_expected.store(true, Ordering::Release);
        self.send_control(name, ControlMessage::Drain)?;
        let ended_in_time = timeout(grace, handle.has_ended.wait_for(|has_ended| *has_ended)).await.is_ok();
        Ok(ended_in_time || handle.process.exit().is_some())
    }

    /// Waits until the in-flight messages of exited replicas are delivered, except those that a network fault blocks.
    async fn wait_delivered(&self, names: &[String]) {
        let all = names.iter().map(|name| self.links.wait_until_delivered(name));
        if timeout(DELIVERY_TIMEOUT, join_all(all)).await.is_err() {
            tracing::info!("timed out waiting for the last messages of replicas that have exited");
        }
    }

    /// Kills a replica, if it still runs, and removes the replica and its links.
    pub async fn discard(&self, name: &str) -> Result<(), ActionError> {
        if self.handle(name)?.process.exit().is_none() {
            self.kill(name).await?;
        }
        self.links.remove(name);
        self.handles.lock().remove(name);
        Ok(())
    }

    /// Kills all replicas, and waits until their output is in the log and their last messages have arrived.
    pub async fn end(&self) {
        let all: Vec<_> = self.handles.lock().iter().map(|(name, handle)| (name.clone(), handle.clone())).collect();
        for (name, handle) in all {
            handle.is_exit_expected.store(true, Ordering::Release);
            if handle.process.exit().is_none()
                && let Err(error) = handle.process.kill().await
            {
                tracing::warn!(%name, %error, "a replica could not be killed");
            }
            if let Err(error) = self.wait_drained(&name, handle).await {
                tracing::warn!(%name, %error, "could not read the remaining output of a replica");
            }
        }
        self.wait_delivered(&self.names()).await;
    }

    /// The names of all replicas that were not removed. Their processes may be gone.
    pub fn names(&self) -> Vec<String> {
        self.handles.lock().keys().cloned().collect()
    }

    /// Returns the name, pid and incarnation (start count) of each replica whose process has not exited.
    pub fn alive(&self) -> Vec<(String, u32, u32)> {
        let all = self.handles.lock();
        let alive = all.iter().filter(|(_, handle)| handle.process.exit().is_none());
        alive.map(|(name, handle)| (name.clone(), handle.process.pid(), handle.incarnation)).collect()
    }

    async fn wait_drained(&self, name: &str, mut handle: ReplicaHandle) -> Result<(), ActionError> {
        match timeout(DRAIN_TIMEOUT, handle.has_ended.wait_for(|has_ended| *has_ended)).await {
            Ok(Ok(_)) => Ok(()),
            _ => {
                Err(ActionError::Lab(format!("could not read the remaining output of {name} within {DRAIN_TIMEOUT:?}")))
            }
        }
    }

    fn note(&self, name: &str, process: &Process, incarnation: u32, state: ProcessState) {
        self.record(name, process, incarnation, state, (clock::now_us(), None));
    }

    fn record(&self, name: &str, process: &Process, incarnation: u32, state: ProcessState, at: (u64, Option<u64>)) {
        let process_name = ProcessName::Replica(name.to_owned());
        let kind = Kind::Process { process: process_name, pid: process.pid(), incarnation, state };
        self.recorder.record(at.0, at.1, Source::Runner, kind);
    }

    fn handle(&self, name: &str) -> Result<ReplicaHandle, ActionError> {
        let all = self.handles.lock();
        let known_names = || all.keys().cloned().collect();
        all.get(name).cloned().ok_or_else(|| Obstacle::NoReplica { name: name.to_owned(), known: known_names() }.into())
    }
}

/// Writes control messages to a replica's standard input until the replica exits or is removed.
async fn write_control_messages(mut input: pipe::Sender, mut messages: mpsc::UnboundedReceiver<ControlMessage>) {
    while let Some(control) = messages.recv().await {
        let mut line = match serde_json::to_vec(&control) {
            Ok(line) => line,
            Err(error) => {
                tracing::error!(%error, ?control, "a control message cannot be serialised");
                continue;
            }
        };
        line.push(b'\n');
        if input.write_all(&line).await.is_err() {
            return;
        }
    }
}

/// Reads the output of one replica process.
struct OutputReader {
    flushes: watch::Sender<FlushState>,
    name: String,
    incarnation: u32,
    /// What the process writes to its standard error. The file is removed with the run.
    stderr_log: PathBuf,
    process: Process,
    is_exit_expected: Arc<AtomicBool>,
    recorder: Recorder,
    traffic: Arc<Traffic>,
}

impl OutputReader {
    /// Logs each event that the replica writes, and finally the replica's exit.
    async fn listen(&self, output: pipe::Receiver) {
        let gone = async {
            let exit = self.process.exited().await;
            (exit, clock::now_us())
        };
        let ((exit, gone_us), ()) = tokio::join!(gone, self.read(output));
        // Exit status `EXIT_REFUSED` is not a crash: the replica rejected its set-up and has already logged why.
        if !self.is_exit_expected.load(Ordering::Acquire) && exit != Exit::Status(i32::from(EXIT_REFUSED)) {
            let text = format!("replica {} crashed ({exit}), although no fault was injected", self.name);
            self.record_problem(match log_tail(&self.stderr_log).as_str() {
                "" => text,
                tail => format!("{text}. The end of its log:\n{tail}"),
            });
        }
        self.traffic.remove_process(&self.name, self.incarnation);
        let process = ProcessName::Replica(self.name.clone());
        let (pid, incarnation) = (self.process.pid(), self.incarnation);
        let kind = Kind::Process { process, pid, incarnation, state: ProcessState::Gone };
        self.recorder.record(gone_us, None, Source::Runner, kind);
    }

    async fn read(&self, output: pipe::Receiver) {
        let mut output = BufReader::new(output);
        let mut text = Vec::new();
        loop {
            text.clear();
            match output.read_until(b'\n', &mut text).await {
                // A line with only digits, or an empty line, is the answer to a flush.
                Ok(_) if text.strip_suffix(b"\n").is_some_and(|line| line.iter().all(u8::is_ascii_digit)) => {
                    let next_timer_ms = String::from_utf8_lossy(&text).trim().parse().ok();
                    self.flushes.send_modify(|flushes| {
                        *flushes = FlushState { unanswered: flushes.unanswered.saturating_sub(1), next_timer_ms }
                    });
                    continue;
                }
                Ok(_) if text.last() == Some(&b'\n') => {}
                // The output has ended. If the process was killed, its last line may be incomplete.
                Ok(_) => return,
                Err(error) => {
                    return self.record_problem(format!("cannot read the output of replica {}: {error}", self.name));
                }
            }
            match serde_json::from_slice::<Line>(&text) {
                Ok(line) => {
                    if !matches!(line.kind, Kind::ClockSet { .. }) {
                        self.flushes.send_modify(|flushes| flushes.next_timer_ms = Some(0));
                    }
                    self.traffic.record_line(&self.name, self.incarnation, line);
                }
                Err(error) => {
                    let text = String::from_utf8_lossy(&text);
                    self.record_problem(format!(
                        "replica {} wrote a line that is not an event ({error}): {}",
                        self.name,
                        text.trim_end()
                    ));
                }
            }
        }
    }

    fn record_problem(&self, text: String) {
        super::lab_failure::note(&self.recorder, text);
    }
}
