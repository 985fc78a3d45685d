//! The copies of an application in one run. A replica is one process of each command in `run`, and a fault hits them
//! together. Like an orchestrator, this module starts a process again that has exited by itself.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use domain::application::{AppProblem, Note, Profile};
use domain::event::{Fault, Kind, ProcessName, ProcessState, Source};
use engine::clock::now_us;
use engine::protocol::adapter::AdapterProgram;
use engine::run::ActionError;
use engine::run::environment::Environment;
use engine::warden::{Exit, Process, Warden, processes};
use futures_util::future::{join_all, try_join_all};
use nix::sys::signal::Signal;
use parking_lot::Mutex;
use scheduler_rules::start::{self, StartTracker};
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::bank::AppBank;
use super::launch::{self, LaunchError, SharedExcerpt};
use super::other_store::OtherStore;
use super::port::ReservedPort;
use super::probe::{self, ProcessTree};
use super::queue::{AppRunQueue, CpuPermit};
use super::startup::Startup;
use super::{Application, millis};

/// How long a replica has after SIGTERM.
const SIGTERM_GRACE: Duration = Duration::from_secs(15);
/// How many lines of output the log keeps of one process, and of the whole run.
const MAX_LINES_PER_PROCESS: usize = 1000;
const MAX_LINES_PER_RUN: usize = 3000;
const MAX_DESCENDANTS: usize = 200;
const DESCENDANT_COUNT_INTERVAL: Duration = Duration::from_secs(5);

/// How long a process or a store is away before it starts again: 3 s, but well within a period.
pub(super) fn downtime(profile: &Profile) -> Duration {
    millis((profile.period_ms() * 3 / 10).min(3000))
}

pub(super) struct AppReplicas {
    env: Environment,
    warden: Warden,
    bank: Arc<AppBank>,
    application: Application,
    queue: Arc<AppRunQueue>,
    startup: Startup,
    other_store: Option<OtherStore>,
    replicas: Mutex<BTreeMap<String, AppReplica>>,
    logged_line_count: AtomicUsize,
}

#[derive(Default)]
struct AppReplica {
    incarnation: u32,
    /// The newest process of each command.
    processes: BTreeMap<usize, Process>,
    outputs: BTreeMap<usize, SharedExcerpt>,
    /// The value of `PORT`.
    port: Option<ReservedPort>,
    /// The tasks that start those processes again.
    supervisors: Vec<AbortOnDropHandle<()>>,
}

/// A process, and the task that reads its output and returns the last lines.
type LaunchedProcess = (Process, tokio::task::JoinHandle<String>);

impl AppReplicas {
    /// `permit` is for the first start.
    pub(super) fn new(
        env: Environment,
        warden: Warden,
        bank: Arc<AppBank>,
        application: Application,
        other_store: Option<OtherStore>,
        queue: Arc<AppRunQueue>,
        permit: CpuPermit,
    ) -> Arc<AppReplicas> {
        let starts = StartTracker::new(
            application.profile,
            application.start_s,
            queue.concurrency().map(|concurrency| concurrency.needs.start),
        );
        let startup = Startup::new(env.recorder.log(), starts, permit);
        Arc::new(AppReplicas {
            env,
            warden,
            bank,
            application,
            queue,
            startup,
            other_store,
            replicas: Mutex::default(),
            logged_line_count: AtomicUsize::new(0),
        })
    }

    pub(super) fn startup(&self) -> &Startup {
        &self.startup
    }

    pub(super) fn other_store(&self) -> Option<&OtherStore> {
        self.other_store.as_ref()
    }

    /// How long a replica took to start in the healthy run.
    pub(super) fn healthy_start_duration(&self) -> Duration {
        millis(self.startup.inspect(|starts| starts.measured()).map_or(0, |start| start.took_ms))
    }

    /// How long to wait for a replica that is started again.
    pub(super) fn restart_timeout(&self) -> Duration {
        millis(self.startup.inspect(|starts| starts.restart_limit_ms()))
    }

    /// Waits until the machine can afford to start so many replicas. A fault gets its permit before it strikes, so that
    /// the wait does not prolong an outage. It must not hold another permit.
    pub(super) async fn reserve_cpu(&self, count: usize) -> CpuPermit {
        self.queue
            .reserve_cpu(self.queue.concurrency().map_or(0, |concurrency| concurrency.share_of_restart(count)))
            .await
    }

    /// Starts the application's own store and these replicas. Returns one that has not come up, and what to tell the user.
    pub(super) async fn start_first(
        self: &Arc<Self>,
        names: &[String],
    ) -> Result<Option<(String, String)>, ActionError> {
        if let Some(store) = &self.other_store {
            store.start().await?;
        }
        let stagger_ms = start::stagger_ms(&self.application.profile, names.len());
        for (nth, name) in names.iter().enumerate() {
            if nth > 0 && stagger_ms > 0 {
                // A light start need not keep the other runs waiting meanwhile.
                if self.queue.concurrency().is_some_and(|concurrency| !concurrency.runs_in_batches()) {
                    self.startup.release_cpu();
                }
                sleep(super::millis(stagger_ms)).await;
            }
            self.start(name).await?;
        }
        let cpu_ms = self.queue.concurrency().map_or(0, |concurrency| concurrency.needs.cpu_ms);
        let Some((name, why)) = self.startup.await_first(cpu_ms).await else { return Ok(None) };
        let outputs: Vec<String> =
            self.replicas.lock().entry(name.clone()).or_default().outputs.values().map(SharedExcerpt::text).collect();
        Ok(Some((name, format!("{why} {}", outputs.join("\n")))))
    }

    pub(super) async fn start(self: &Arc<Self>, name: &str) -> Result<(), ActionError> {
        self.begin_incarnation(name);
        for command in 0..self.application.run.len() {
            let Some(started) = self.launch(name, command).await? else { return Ok(()) };
            let supervisor = tokio::spawn(self.clone().supervise(name.to_owned(), command, started));
            self.replicas
                .lock()
                .entry(name.to_owned())
                .or_default()
                .supervisors
                .push(AbortOnDropHandle::new(supervisor));
        }
        Ok(())
    }

    fn begin_incarnation(&self, name: &str) {
        let mut replicas = self.replicas.lock();
        let replica = replicas.entry(name.to_owned()).or_default();
        replica.incarnation += 1;
        replica.processes.clear();
        // Closed connections of the former process may block its port for a while.
        replica.port = None;
        self.bank.state.lock().register_replica(name, replica.incarnation);
    }

    fn variables(&self, name: &str) -> Result<Vec<(String, String)>, ActionError> {
        self.env.links.add(name).map_err(ActionError::lab)?;
        let ports = self.env.links.add_adapter_ports(name).map_err(ActionError::lab)?;
        let mut replicas = self.replicas.lock();
        let replica = replicas.entry(name.to_owned()).or_default();
        let app_port = replica.port.take().map_or_else(ReservedPort::reserve, Ok).map_err(ActionError::lab)?;
        Ok(launch::variables(name, ports, &self.bank.url(name), replica.port.insert(app_port)))
    }

    /// Starts one process. Returns `None` if the program cannot be started, which the log then says.
    async fn launch(self: &Arc<Self>, name: &str, command: usize) -> Result<Option<LaunchedProcess>, ActionError> {
        let variables = self.variables(name)?;
        let asked_us = now_us();
        let (process, output) = match launch::launch(&self.warden, &self.application.run[command], &variables).await {
            Ok(launched) => launched,
            Err(LaunchError::Warden(error)) => return Err(ActionError::lab(error)),
            Err(error) => {
                self.bank.state.lock().log_app_problem(AppProblem::CannotStart, format!("The application {error}"));
                return Ok(None);
            }
        };
        let (incarnation, is_first) = {
            let mut replicas = self.replicas.lock();
            let replica = replicas.entry(name.to_owned()).or_default();
            let is_first = replica.processes.is_empty();
            replica.processes.insert(command, process.clone());
            replica.outputs.insert(command, output.excerpt.clone());
            (replica.incarnation, is_first)
        };
        if is_first {
            self.log_process_state(name, ProcessState::Started, asked_us);
        }
        let (replicas, name) = (self.clone(), name.to_owned());
        let mut lines = 0;
        let reader = output.read(move |text| {
            lines += 1;
            replicas.record_line(&name, incarnation, lines, text);
        });
        Ok(Some((process, tokio::spawn(reader))))
    }

    fn record_line(&self, name: &str, incarnation: u32, nth: usize, text: String) {
        if nth <= MAX_LINES_PER_PROCESS && self.logged_line_count.fetch_add(1, Ordering::Relaxed) < MAX_LINES_PER_RUN {
            let source = Source::Replica { name: name.to_owned(), incarnation };
            self.env.recorder.record(now_us(), None, source, Kind::Application { note: Note::Output { text } });
        } else {
            let text = format!(
                "The application floods its output. The log keeps {MAX_LINES_PER_PROCESS} lines of a process, and \
                 {MAX_LINES_PER_RUN} of a run."
            );
            self.bank.state.lock().log_app_problem(AppProblem::FloodsOutput, text);
        }
    }

    /// Starts one command of a replica again whenever its process exits.
    async fn supervise(self: Arc<Self>, name: String, command: usize, mut started: LaunchedProcess) {
        let is_whole_replica = self.application.run.len() == 1;
        loop {
            let (process, reader) = started;
            let exit = self.wait_for_exit(&name, &process).await;
            if is_whole_replica {
                self.end_incarnation(&name);
            }
            let last_lines = launch::with_shell_hint(&self.application.run[command], reader.await.unwrap_or_default());
            let AdapterProgram { command: program, .. } = &self.application.run[command];
            let text = format!("The process `{program}` of {name} ended by itself, with {exit}. {last_lines}");
            self.env
                .recorder
                .note(Kind::Application { note: Note::AppProblem { app_problem: AppProblem::Exited, text } });
            sleep(downtime(&self.application.profile)).await;
            if is_whole_replica {
                self.begin_incarnation(&name);
            }
            started = match self.launch(&name, command).await {
                Ok(Some(started)) => started,
                Ok(None) => return,
                Err(error) => {
                    self.env.recorder.note(Kind::Trouble { problem: error.problem() });
                    return;
                }
            };
        }
    }

    /// Waits until a process has exited. Kills it if it keeps forking.
    async fn wait_for_exit(&self, name: &str, process: &Process) -> Exit {
        loop {
            if let Ok(exit) = timeout(DESCENDANT_COUNT_INTERVAL, process.exited()).await {
                return exit;
            }
            let pid = process.pid();
            let count = tokio::task::spawn_blocking(move || {
                processes::recent_descendants(pid, DESCENDANT_COUNT_INTERVAL / 2).len()
            });
            if count.await.unwrap_or(0) > MAX_DESCENDANTS {
                let text = format!("{name} forked more than {MAX_DESCENDANTS} processes, so the lab killed it.");
                self.bank.state.lock().log_app_problem(AppProblem::Forks, text);
                _ = process.kill().await;
            }
        }
    }

    fn end_incarnation(&self, name: &str) {
        self.bank.state.lock().remove_replica(name);
        self.log_process_state(name, ProcessState::Gone, now_us());
    }

    /// Stops restarting a replica's processes, and returns them.
    fn stop_supervising(&self, name: &str) -> Vec<Process> {
        if let Some(replica) = self.replicas.lock().get_mut(name) {
            replica.supervisors.clear();
        }
        self.processes(name)
    }

    fn processes(&self, name: &str) -> Vec<Process> {
        let replicas = self.replicas.lock();
        let processes = replicas.get(name).into_iter().flat_map(|replica| replica.processes.values());
        processes.filter(|process| process.exit().is_none()).cloned().collect()
    }

    pub(super) fn pids(&self, name: &str) -> Vec<u32> {
        self.processes(name).iter().map(Process::pid).collect()
    }

    pub(super) async fn kill(&self, name: &str) -> Result<(), ActionError> {
        let processes = self.stop_supervising(name);
        self.bank.state.lock().remove_replica(name);
        // Stop them all first, so that none can react to the death of another.
        join_all(processes.iter().map(Process::stop)).await;
        for process in &processes {
            process.kill().await.map_err(ActionError::lab)?;
        }
        self.end_incarnation(name);
        Ok(())
    }

    /// Sends SIGTERM, waits until the replica has ended, and kills it after the grace time.
    pub(super) async fn terminate(&self, name: &str) -> Result<(), ActionError> {
        let processes = self.stop_supervising(name);
        try_join_all(processes.iter().map(|process| self.terminate_one(name, process))).await?;
        self.end_incarnation(name);
        Ok(())
    }

    /// As in a container, only the started process gets the signal, and its descendants die with it.
    async fn terminate_one(&self, name: &str, process: &Process) -> Result<(), ActionError> {
        let sigterm_handlers = probe::inspect(vec![process.pid()], ProcessTree::awaiting_sigterm).await;
        let exit = process.end(Signal::SIGTERM, SIGTERM_GRACE).await.map_err(ActionError::lab)?;
        if exit == Exit::Signal(Signal::SIGKILL as i32) {
            let text = format!("{name} was still running {} s after SIGTERM, and was killed.", SIGTERM_GRACE.as_secs());
            self.bank.state.lock().log_app_problem(AppProblem::IgnoredSigterm, text);
        } else if let Some((_, child)) = sigterm_handlers.iter().find(|(pid, _)| self.warden.was_orphaned(*pid))
            && let Some(AdapterProgram { command: launcher, .. }) = self.program_of(name, process)
        {
            let text = format!(
                "SIGTERM went to `{launcher}` and did not reach `{child}`, or `{launcher}` did not wait for it. So \
                 `{child}` was killed, as it would be in a container. Start `{child}` directly, or with `exec` in a \
                 script, both in `run` and in production."
            );
            self.bank.state.lock().log_app_problem(AppProblem::SigtermNotPassedOn, text);
        }
        Ok(())
    }

    fn program_of(&self, name: &str, process: &Process) -> Option<&AdapterProgram> {
        let replicas = self.replicas.lock();
        let (command, _) =
            replicas.get(name)?.processes.iter().find(|(_, candidate)| candidate.pid() == process.pid())?;
        self.application.run.get(*command)
    }

    pub(super) async fn pause(&self, name: &str) -> Result<(), ActionError> {
        let asked_us = now_us();
        for process in self.processes(name) {
            process
                .stop()
                .await
                .map_err(|error| ActionError::Inconclusive(format!("{name} could not be paused: {error}.")))?;
        }
        self.log_process_state(name, ProcessState::Stopped, asked_us);
        self.env.begin_fault(Fault::Pause { process: ProcessName::Replica(name.to_owned()) }, asked_us, Some(now_us()));
        Ok(())
    }

    pub(super) async fn resume(&self, name: &str) {
        self.env.end_faults(|open| open.replica() == Some(name));
        self.log_process_state(name, ProcessState::Continued, now_us());
        // A process may exit as soon as another one continues.
        join_all(self.processes(name).iter().map(Process::cont)).await;
    }

    /// Kills all processes without an event, as the run is over.
    pub(super) async fn end(&self) {
        let names = self.application.replica_names();
        names.iter().for_each(|name| self.bank.state.lock().remove_replica(name));
        let processes: Vec<Process> = names.iter().flat_map(|name| self.stop_supervising(name)).collect();
        for process in processes {
            if let Err(error) = process.kill().await {
                tracing::warn!(pid = process.pid(), %error, "a process of the application could not be killed");
            }
        }
        if let Some(store) = &self.other_store {
            store.end().await;
            // If this fails, the folder goes with the lab's.
            _ = tokio::fs::remove_dir_all(store.folder()).await;
        }
    }

    fn log_process_state(&self, name: &str, state: ProcessState, at_us: u64) {
        let replicas = self.replicas.lock();
        let Some(replica) = replicas.get(name) else { return };
        let pid = replica.processes.values().next().map_or(0, Process::pid);
        let process = ProcessName::Replica(name.to_owned());
        let kind = Kind::Process { process, pid, incarnation: replica.incarnation, state };
        self.env.recorder.record(at_us, None, Source::Runner, kind);
    }
}
