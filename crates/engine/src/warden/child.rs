//! The main loop of the warden (`aegis warden`). It only starts, signals and reaps processes. It runs on
//! one thread, so a pid cannot be reaped and reused just before it is signalled. When the server is gone, the
//! warden kills all its children and exits.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::os::fd::{AsFd, OwnedFd};
use std::os::unix::net::UnixStream;
use std::os::unix::process::CommandExt;
use std::path::PathBuf;
use std::process::{Command, ExitCode, Stdio};
use std::time::{Duration, Instant};

use nix::errno::Errno;
use nix::sys::signal::{Signal, kill};
use nix::sys::wait::{WaitPidFlag, WaitStatus, waitpid};
use nix::unistd::Pid;
use tokio::signal::unix::{SignalKind, signal};

use super::families::{self, ProcessFamily};
use super::platform::Platform;
use super::processes;
use super::protocol::{self, Exit, Id, User, WardenMessage, WardenOperation, WardenRequest};

/// How often to poll whether a process has stopped after `SIGSTOP`.
const CHECK_INTERVAL: Duration = Duration::from_millis(1);
const PAUSE_TIMEOUT: Duration = Duration::from_secs(5);

/// Runs the warden, `aegis warden`. Handles the server's requests from the socket on standard input until
/// the server disconnects.
pub fn main() -> ExitCode {
    match run() {
        Ok(()) => ExitCode::SUCCESS,
        Err(error) => {
            tracing::error!(%error, "the warden (process supervisor) lost its connection to the server");
            ExitCode::FAILURE
        }
    }
}

fn run() -> io::Result<()> {
    // Start a new Unix session, so that Ctrl-C in a shell reaches only the server. `setsid` fails only for the leader
    // of a process group, for example when `aegis warden` was started by hand.
    let _ = nix::unistd::setsid();
    processes::become_subreaper()?;

    let socket = UnixStream::from(io::stdin().as_fd().try_clone_to_owned()?);
    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    let mut processes = ProcessTable::default();

    let served = runtime.block_on(serve(socket, &mut processes));

    processes.kill_families(|_, _| true);
    kill_everything();
    served
}

async fn serve(socket: UnixStream, processes: &mut ProcessTable) -> io::Result<()> {
    let (sender, mut receiver) = protocol::open(socket)?;
    let mut child_exited = signal(SignalKind::child())?;
    let mut check_interval = tokio::time::interval(CHECK_INTERVAL);
    check_interval.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);

    sender.send(&WardenMessage::Ready, &[]).await?;
    loop {
        tokio::select! {
            message = receiver.receive::<WardenRequest>() => match message? {
                Some(request) => {
                    let is_spawn = matches!(request.operation, WardenOperation::Spawn { .. });
                    let descriptors = if is_spawn { Some(receiver.descriptors()?) } else { None };
                    processes.execute(request, descriptors);
                }
                None => return Ok(()),
            },
            _ = child_exited.recv() => {}
            _ = check_interval.tick(), if processes.has_pending_pause() => {}
        }

        processes.update();
        for message in std::mem::take(&mut processes.outbox) {
            sender.send(&message, &[]).await?;
        }
    }
}

/// Kills children until none are left. Orphans of killed children become the warden's children in turn, so no
/// process can escape.
fn kill_everything() {
    loop {
        for pid in processes::children_of(std::process::id()) {
            let _ = kill(Pid::from_raw(pid as i32), Signal::SIGKILL);
        }

        if let Err(Errno::ECHILD) = waitpid(None, None) {
            return;
        }
    }
}

/// A process that the warden started at the server's request.
struct ManagedProcess {
    pid: Pid,
    /// Set once the process has exited. The warden keeps tracking the process until its orphans are gone too.
    exit: Option<Exit>,
}

/// Why the warden cannot do what the server asks.
#[derive(Debug, thiserror::Error)]
enum RequestError {
    #[error("{program}: {error}")]
    Spawn { program: PathBuf, error: io::Error },
    #[error(transparent)]
    Signal(Errno),
    #[error("the process is gone")]
    Gone,
}

/// A pending request to pause a process.
struct PendingPause {
    request: Id,
    process: Id,
    since: Instant,
}

#[derive(Default)]
struct ProcessTable {
    managed: BTreeMap<Id, ManagedProcess>,
    /// Processes that lost their parent. The lab did not start them directly, so they are killed.
    orphans: BTreeSet<Pid>,
    pending_pauses: Vec<PendingPause>,
    /// Pending kill requests as (request id, process id). Each gets its reply when the process has exited.
    pending_kills: Vec<(Id, Id)>,
    outbox: Vec<WardenMessage>,
}

impl ProcessTable {
    fn has_pending_pause(&self) -> bool {
        !self.pending_pauses.is_empty()
    }

    fn execute(&mut self, WardenRequest { id: request, operation }: WardenRequest, descriptors: Option<[OwnedFd; 3]>) {
        let result = match operation {
            WardenOperation::Spawn { program, args, env, folder, user } => {
                let result = spawn(request, &program, &args, &env, &folder, user.as_ref(), descriptors);
                match result {
                    Ok(pid) => {
                        self.managed.insert(request, ManagedProcess { pid: Pid::from_raw(pid as i32), exit: None });
                        self.outbox.push(WardenMessage::Spawned { request, pid });
                        return;
                    }
                    Err(error) => Err(RequestError::Spawn { program, error }),
                }
            }
            WardenOperation::Stop { process } => match self.signal(process, Signal::SIGSTOP) {
                Ok(()) => {
                    self.pending_pauses.push(PendingPause { request, process, since: Instant::now() });
                    return;
                }
                Err(why) => Err(why),
            },
            WardenOperation::Continue { process } => {
                self.pending_pauses.retain(|pause| pause.process != process);

                // Resume the descendants first. While the parent is stopped it cannot reap them, so their pids stay
                // valid.
                if let Some(managed) = self.managed.get(&process) {
                    for pid in processes::descendants_of(managed.pid.as_raw() as u32) {
                        let _ = kill(Pid::from_raw(pid as i32), Signal::SIGCONT);
                    }
                }
                self.signal(process, Signal::SIGCONT)
            }
            WardenOperation::Kill { process } => {
                if self.managed.contains_key(&process) {
                    self.kill_families(|id, _| id == process);
                    // Ignore the error if the process has already exited. Delay the reply even then, because its
                    // descendants may still be running.
                    let _ = self.signal(process, Signal::SIGKILL);
                    self.pending_kills.push((request, process));
                    return;
                }
                Ok(())
            }
            WardenOperation::Signal { process, signal } => {
                Signal::try_from(signal).map_err(RequestError::Signal).and_then(|signal| self.signal(process, signal))
            }
        };

        self.outbox.push(match result {
            Ok(()) => WardenMessage::Done { request },
            Err(why) => WardenMessage::Failed { request, why: why.to_string() },
        });
    }

    /// Sends a signal to a process that was not reaped yet.
    fn signal(&self, process: Id, signal: Signal) -> Result<(), RequestError> {
        match self.managed.get(&process) {
            Some(ManagedProcess { pid, exit: None }) => kill(*pid, signal).map_err(RequestError::Signal),
            _ => Err(RequestError::Gone),
        }
    }

    /// Reaps children, kills orphans and polls pending pauses. Queues a reply for each completed request.
    fn update(&mut self) {
        if self.reap() {
            match Platform::current() {
                Platform::Linux => self.kill_orphans(),
                Platform::Portable => self.kill_families(|_, managed| managed.exit.is_some()),
            }
        }

        for pause in std::mem::take(&mut self.pending_pauses) {
            if let Some(pause) = self.poll_pause(pause) {
                self.pending_pauses.push(pause);
            }
        }

        // A process counts as exited only once its orphans are gone too.
        if !self.orphans.is_empty() {
            return;
        }

        let exited: Vec<Id> =
            self.managed.iter().filter(|(_, managed)| managed.exit.is_some()).map(|(id, _)| *id).collect();
        for process in exited {
            if let Some(ManagedProcess { exit: Some(exit), .. }) = self.managed.remove(&process) {
                self.outbox.push(WardenMessage::Exited { process, exit });
            }
            for (request, _) in self.pending_kills.extract_if(.., |(_, killed)| *killed == process) {
                self.outbox.push(WardenMessage::Done { request });
            }
        }
    }

    /// Reaps all exited children and records their exit status. Returns whether there were any.
    fn reap(&mut self) -> bool {
        let mut has_reaped = false;
        loop {
            let (pid, exit) = match waitpid(None, Some(WaitPidFlag::WNOHANG)) {
                Ok(WaitStatus::Exited(pid, status)) => (pid, Exit::Status(status)),
                Ok(WaitStatus::Signaled(pid, signal, _)) => (pid, Exit::Signal(signal as i32)),
                Ok(WaitStatus::StillAlive) | Err(_) => return has_reaped,
                Ok(_) => continue,
            };

            has_reaped = true;
            self.orphans.remove(&pid);
            if let Some(managed) =
                self.managed.values_mut().find(|managed| managed.pid == pid && managed.exit.is_none())
            {
                managed.exit = Some(exit);
            }
        }
    }

    /// Kills the orphans that the warden has adopted. Call this after reaping. No orphan is missed, because the
    /// kernel reparents them before their parent can be reaped.
    fn kill_orphans(&mut self) {
        for pid in processes::children_of(std::process::id()).into_iter().map(|pid| Pid::from_raw(pid as i32)) {
            let is_managed = self.managed.values().any(|managed| managed.pid == pid && managed.exit.is_none());
            if !is_managed && self.orphans.insert(pid) {
                self.outbox.push(WardenMessage::Orphaned { pid: pid.as_raw() as u32 });
                let _ = kill(pid, Signal::SIGKILL);
            }
        }
    }

    /// Kills the chosen processes with all that they have started, unless a subreaper will see to that.
    fn kill_families(&mut self, is_chosen: impl Fn(Id, &ManagedProcess) -> bool) {
        if Platform::current() == Platform::Linux {
            return;
        }

        let chosen = self.managed.iter().filter(|(id, managed)| is_chosen(**id, managed));
        let warden = std::process::id();
        let chosen: Vec<_> =
            chosen.map(|(id, managed)| ProcessFamily { warden, id: *id, root: managed.pid.as_raw() as u32 }).collect();

        for pid in families::kill_all(&chosen) {
            if chosen.iter().all(|family| family.root != pid) {
                self.outbox.push(WardenMessage::Orphaned { pid });
            }
        }
    }

    /// Polls a request to pause a process. Returns the request if it is still pending.
    fn poll_pause(&mut self, pause: PendingPause) -> Option<PendingPause> {
        let request = pause.request;
        let Some(ManagedProcess { pid, exit: None }) = self.managed.get(&pause.process) else {
            self.outbox.push(WardenMessage::Failed {
                request,
                why: "the process exited while it was being paused".to_owned(),
            });
            return None;
        };

        let root = pid.as_raw() as u32;
        // Stop the parent process first, so that it cannot start or reap children while they are being stopped.
        if processes::running_among(vec![root]).is_empty() {
            let running = processes::running_among(processes::descendants_of(root));
            if running.is_empty() {
                self.outbox.push(WardenMessage::Done { request });
                return None;
            }
            for pid in running {
                let _ = kill(Pid::from_raw(pid as i32), Signal::SIGSTOP);
            }
        }

        if pause.since.elapsed() > PAUSE_TIMEOUT {
            self.outbox.push(WardenMessage::Failed {
                request,
                why: format!("the process could not be paused within {PAUSE_TIMEOUT:?}"),
            });
            return None;
        }
        Some(pause)
    }
}

fn spawn(
    id: Id,
    program: &PathBuf,
    args: &[String],
    env: &[(String, String)],
    folder: &PathBuf,
    user: Option<&User>,
    descriptors: Option<[OwnedFd; 3]>,
) -> io::Result<u32> {
    let missing = || {
        io::Error::new(io::ErrorKind::InvalidInput, "the request to start a process came without its file descriptors")
    };
    let [stdin, stdout, stderr] = descriptors.ok_or_else(missing)?;

    let mut command = Command::new(program);
    command.args(args).env_clear().envs(env.iter().map(|(key, value)| (key, value))).current_dir(folder);
    command.stdin(Stdio::from(stdin)).stdout(Stdio::from(stdout)).stderr(Stdio::from(stderr));
    if let Some(user) = user {
        command.uid(user.uid).gid(user.gid);
    }
    if Platform::current() == Platform::Portable {
        families::make_root(&mut command, id);
    }

    Ok(command.spawn()?.id())
}
