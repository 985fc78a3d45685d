//! The server's client for the warden. [`Warden`] starts processes, and [`Process`] is a handle to one of
//! them. Signals always go through the warden, because only it knows which pids have been reaped. If the warden
//! dies, the client kills the orphaned processes and reports them as exited.

use std::collections::{HashMap, VecDeque};
use std::fs::File;
use std::io::{self, Write};
use std::os::fd::{AsFd, OwnedFd};
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;

use parking_lot::Mutex;
use tokio::net::unix::pipe;
use tokio::sync::{oneshot, watch};
use tokio::time::timeout;
use tokio_util::sync::CancellationToken;

use super::families::{self, ProcessFamily};
use super::limits::ResourceLimits;
use super::platform::Platform;
use super::processes;
use super::protocol::{self, Exit, Id, Receiver, Sender, User, WardenMessage, WardenOperation, WardenRequest};

/// How long to wait for the warden's reply. Must exceed the five seconds that pausing a process may take.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(10);
/// How long a new warden may take to report that it is ready.
const START_TIMEOUT: Duration = Duration::from_secs(10);
/// The timeout for the warden's shutdown. A warden that takes longer is killed.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(5);
/// How many killed orphans are remembered.
const MAX_ORPHANS: usize = 512;

#[derive(Debug, thiserror::Error)]
pub enum WardenError {
    #[error("the process supervisor ({program}) could not be started: {why}")]
    Start { program: PathBuf, why: String },
    #[error("the warden (process supervisor) died, so all stores and replicas were stopped. Restart the lab")]
    Gone,
    #[error("the warden (the lab's process supervisor) did not answer within {0:?}")]
    Silent(Duration),
    /// The warden could not execute the request.
    #[error("{0}")]
    Refused(String),
    #[error(transparent)]
    Io(#[from] io::Error),
}

/// A process to start.
#[derive(Debug)]
pub struct Spawn {
    /// The absolute path of the executable.
    pub program: PathBuf,
    pub args: Vec<String>,
    /// The complete environment: nothing is inherited.
    pub env: Vec<(String, String)>,
    /// The working directory. It must be inside the lab's folder, because the clean-up after a crash finds leftover
    /// processes by their working directory.
    pub folder: PathBuf,
    /// The user to run as. `None` keeps the server's user.
    pub user: Option<User>,
    pub limits: ResourceLimits,
    pub io: Io,
    /// The file that receives the process's standard error.
    pub errors: File,
}

/// Standard input and output of a process.
#[derive(Debug)]
pub enum Io {
    /// Standard input and output are pipes to the caller. They are registered with the tokio runtime that calls
    /// `spawn`.
    Pipes,
    /// The process gets no standard input. Its standard output goes to the same file as its standard error.
    Nothing,
}

#[derive(Debug)]
pub struct Spawned {
    pub process: Process,
    /// Standard input and output, for [`Io::Pipes`].
    pub pipes: Option<(pipe::Sender, pipe::Receiver)>,
}

/// Connection to the warden. Dropping the last clone ends the warden and everything that it has
/// started.
#[derive(Clone, Debug)]
pub struct Warden {
    inner: Arc<Inner>,
}

struct Inner {
    pid: u32,
    channel: Sender,
    last_id: AtomicU64,
    pending: Mutex<PendingReplies>,
    kill_requested: CancellationToken,
    gone: CancellationToken,
    record: Mutex<File>,
}

impl std::fmt::Debug for Inner {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Warden").field("pid", &self.pid).finish_non_exhaustive()
    }
}

impl Drop for Inner {
    fn drop(&mut self) {
        self.channel.shutdown();
    }
}

/// The channels of callers that await a reply from the warden or the exit of a process.
#[derive(Default)]
struct PendingReplies {
    answers: HashMap<Id, oneshot::Sender<Result<u32, WardenError>>>,
    exits: HashMap<Id, watch::Sender<Option<Exit>>>,
    /// The pids of killed orphans, the newest first.
    orphans: VecDeque<u32>,
}

impl Inner {
    /// Writes the pid to disk, so that after a crash the next lab can kill the process. Does nothing if the process has
    /// already exited.
    fn record_pid(&self, pid: u32, program: &Path) -> io::Result<()> {
        let Some(started) = processes::started(pid) else { return Ok(()) };
        let line = format!("{pid} {started} {}\n", program.display());
        self.record.lock().write_all(line.as_bytes())
    }
}

impl Warden {
    /// Starts the warden. `program` is the `aegis` binary. The file `record` gets one line for each process
    /// that the warden starts: its pid, start time and program. After a crash, the next lab uses this file to clean
    /// up.
    pub async fn start(program: &Path, record: &Path) -> Result<Warden, WardenError> {
        let start_error = |why: String| WardenError::Start { program: program.to_owned(), why };
        let record = Mutex::new(File::options().create(true).append(true).open(record)?);
        if Platform::current() == Platform::Portable && processes::stat(std::process::id()).is_none() {
            return Err(start_error("it needs the program ps, which does not work. Put it on the PATH".to_owned()));
        }
        processes::become_subreaper()?;
        let (server_end, warden_end) = protocol::pair()?;
        let mut child = tokio::process::Command::new(program)
            .arg("warden")
            .stdin(Stdio::from(OwnedFd::from(warden_end)))
            .stdout(Stdio::null())
            .spawn()
            .map_err(|error| start_error(error.to_string()))?;
        let pid = child.id().ok_or_else(|| start_error("it ended immediately".to_owned()))?;
        processes::set_warden_alive(pid, true);
        let (channel, mut receiver) = protocol::open(server_end)?;
        let ready = timeout(START_TIMEOUT, receiver.receive::<WardenMessage>()).await;
        if !matches!(ready, Ok(Ok(Some(WardenMessage::Ready)))) {
            processes::set_warden_alive(pid, false);
            channel.shutdown();
            let _ = child.start_kill();
            return Err(start_error("it did not report that it is ready".to_owned()));
        }
        let inner = Arc::new(Inner {
            pid,
            channel,
            last_id: AtomicU64::new(0),
            pending: Mutex::new(PendingReplies::default()),
            kill_requested: CancellationToken::new(),
            gone: CancellationToken::new(),
            record,
        });
        let (kill_requested, gone) = (inner.kill_requested.clone(), inner.gone.clone());
        tokio::spawn(handle_messages(receiver, child, pid, Arc::downgrade(&inner), kill_requested, gone));
        Ok(Warden { inner })
    }

    pub fn pid(&self) -> u32 {
        self.inner.pid
    }

    /// Completes when the warden is gone and its orphans have been killed.
    pub async fn gone(&self) {
        self.inner.gone.cancelled().await;
    }

    /// Whether this process was recently killed because it had outlived its parent.
    pub fn was_orphaned(&self, pid: u32) -> bool {
        self.inner.pending.lock().orphans.contains(&pid)
    }

    pub fn is_gone(&self) -> bool {
        self.inner.gone.is_cancelled()
    }

    /// Shuts down the warden and all its processes, and waits until they are gone. Kills a warden that hangs.
    pub async fn close(&self) -> Result<(), WardenError> {
        self.inner.channel.shutdown();
        match timeout(SHUTDOWN_TIMEOUT, self.gone()).await {
            Ok(()) => Ok(()),
            Err(_) => self.kill().await,
        }
    }

    /// Kills the warden, even if it hangs, and then all processes that it started. Waits until they are gone.
    pub async fn kill(&self) -> Result<(), WardenError> {
        self.inner.kill_requested.cancel();
        timeout(SHUTDOWN_TIMEOUT, self.gone()).await.map_err(|_| WardenError::Silent(SHUTDOWN_TIMEOUT))
    }

    pub async fn spawn(&self, spawn: Spawn) -> Result<Spawned, WardenError> {
        let Spawn { program, args, env, folder, user, limits, io, errors } = spawn;
        let (command, args) = limits.wrap(&program, args);
        let id = self.inner.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        let (sender, exit) = watch::channel(None);
        let operation = WardenOperation::Spawn { program: command, args, env, folder, user };
        // Register for the exit before sending the request, because the process may exit before the reply is read.
        self.inner.pending.lock().exits.insert(id, sender);
        let spawned = match io {
            Io::Pipes => {
                let (child_in, stdin_writer) = std::io::pipe()?;
                let (stdout_reader, child_out) = std::io::pipe()?;
                let pid =
                    self.send_request(id, operation, &[child_in.as_fd(), child_out.as_fd(), errors.as_fd()]).await;
                let pipes = (
                    pipe::Sender::from_owned_fd(OwnedFd::from(stdin_writer))?,
                    pipe::Receiver::from_owned_fd(OwnedFd::from(stdout_reader))?,
                );
                pid.map(|pid| (pid, Some(pipes)))
            }
            Io::Nothing => {
                let dev_null = File::open("/dev/null")?;
                let pid = self.send_request(id, operation, &[dev_null.as_fd(), errors.as_fd(), errors.as_fd()]).await;
                pid.map(|pid| (pid, None))
            }
        };
        match spawned {
            Ok((pid, pipes)) => {
                self.inner.record_pid(pid, &program)?;
                Ok(Spawned { process: Process { id, pid, exit, warden: self.clone() }, pipes })
            }
            Err(error) => {
                self.inner.pending.lock().exits.remove(&id);
                Err(error)
            }
        }
    }

    async fn request(&self, operation: WardenOperation) -> Result<u32, WardenError> {
        let id = self.inner.last_id.fetch_add(1, Ordering::Relaxed) + 1;
        self.send_request(id, operation, &[]).await
    }

    async fn send_request(
        &self,
        id: Id,
        operation: WardenOperation,
        descriptors: &[std::os::fd::BorrowedFd<'_>],
    ) -> Result<u32, WardenError> {
        let (sender, answer) = oneshot::channel();
        self.inner.pending.lock().answers.insert(id, sender);
        let round_trip = async {
            if self.is_gone() || self.inner.channel.send(&WardenRequest { id, operation }, descriptors).await.is_err() {
                return Err(WardenError::Gone);
            }
            answer.await.unwrap_or(Err(WardenError::Gone))
        };
        let result = timeout(ANSWER_TIMEOUT, round_trip).await.unwrap_or(Err(WardenError::Silent(ANSWER_TIMEOUT)));
        self.inner.pending.lock().answers.remove(&id);
        result
    }
}

/// Dispatches the warden's messages until the connection closes. Then reaps the warden and kills its orphans.
async fn handle_messages(
    mut receiver: Receiver,
    mut child: tokio::process::Child,
    pid: u32,
    inner: Weak<Inner>,
    kill_requested: CancellationToken,
    gone: CancellationToken,
) {
    let mut running = HashMap::new();
    // Dropping the last `Warden` handle shuts down the socket, so this loop ends even if no message arrives.
    while let Some(Ok(Some(message))) = kill_requested.run_until_cancelled(receiver.receive::<WardenMessage>()).await {
        let Some(inner) = inner.upgrade() else { continue };
        let mut pending = inner.pending.lock();
        let (request, answer) = match message {
            WardenMessage::Ready => continue,
            WardenMessage::Orphaned { pid } => {
                pending.orphans.push_front(pid);
                pending.orphans.truncate(MAX_ORPHANS);
                continue;
            }
            WardenMessage::Spawned { request, pid: root } => {
                running.insert(request, ProcessFamily { warden: pid, id: request, root });
                (request, Ok(root))
            }
            WardenMessage::Done { request } => (request, Ok(0)),
            WardenMessage::Failed { request, why } => (request, Err(WardenError::Refused(why))),
            WardenMessage::Exited { process, exit } => {
                running.remove(&process);
                if let Some(sender) = pending.exits.remove(&process) {
                    sender.send_replace(Some(exit));
                }
                continue;
            }
        };
        let is_spawn = matches!(answer, Ok(pid) if pid != 0);
        let was_received = pending.answers.remove(&request).is_some_and(|sender| sender.send(answer).is_ok());
        drop(pending);
        if is_spawn && !was_received {
            // The `spawn` call was cancelled, so nobody owns the new process. Kill it to avoid a leak.
            let warden = Warden { inner };
            tokio::spawn(async move { warden.request(WardenOperation::Kill { process: request }).await });
        }
    }
    if let Some(inner) = inner.upgrade() {
        inner.channel.shutdown();
    }
    drop(receiver);
    // Wait for the warden to exit first. Only then are its orphans reparented to the server.
    let exit_result = kill_requested.run_until_cancelled(timeout(SHUTDOWN_TIMEOUT, child.wait())).await;
    if !matches!(exit_result, Some(Ok(_))) {
        tracing::error!(pid, "the warden (process supervisor) did not exit; killing it");
        let _ = child.kill().await;
    }
    let cleanup = tokio::task::spawn_blocking(move || {
        processes::set_warden_alive(pid, false);
        match (Platform::current(), exit_result) {
            (Platform::Linux, _) => processes::kill_adopted(SHUTDOWN_TIMEOUT),
            // A warden that has exited by itself has left nothing behind.
            (Platform::Portable, Some(Ok(Ok(status)))) if status.success() => 0,
            (Platform::Portable, _) => families::kill_all(&Vec::from_iter(running.into_values())).len(),
        }
    });
    match cleanup.await {
        Ok(0) => {}
        Ok(killed) => {
            tracing::warn!(pid, killed, "the warden (process supervisor) died; its remaining processes were killed")
        }
        Err(error) => {
            tracing::error!(%error, "could not kill the processes that the warden (process supervisor) left behind")
        }
    }
    gone.cancel();
    if let Some(inner) = inner.upgrade() {
        let mut pending = inner.pending.lock();
        pending.answers.clear();
        for (_, sender) in pending.exits.drain() {
            sender.send_replace(Some(Exit::Unknown));
        }
    }
}

/// Handle to a process. Dropping it does not affect the process.
#[derive(Clone, Debug)]
pub struct Process {
    id: Id,
    pid: u32,
    exit: watch::Receiver<Option<Exit>>,
    warden: Warden,
}

impl Process {
    /// Returns the pid, for display only. Send signals through this handle, because a pid can be reused.
    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// Stops the process and its descendants. Returns when all their threads are stopped.
    pub async fn stop(&self) -> Result<(), WardenError> {
        self.warden.request(WardenOperation::Stop { process: self.id }).await.map(|_| ())
    }

    /// Continues the process and its descendants.
    pub async fn cont(&self) -> Result<(), WardenError> {
        self.warden.request(WardenOperation::Continue { process: self.id }).await.map(|_| ())
    }

    /// Kills the process and its descendants. Returns when all are gone.
    pub async fn kill(&self) -> Result<(), WardenError> {
        match self.warden.request(WardenOperation::Kill { process: self.id }).await {
            // The warden is gone, and the process was killed with it, so this counts as success.
            Err(WardenError::Gone) if self.exit.borrow().is_some() => Ok(()),
            other => other.map(|_| ()),
        }
    }

    /// Sends a signal to the process, but not to its descendants.
    pub async fn signal(&self, signal: nix::sys::signal::Signal) -> Result<(), WardenError> {
        self.warden.request(WardenOperation::Signal { process: self.id, signal: signal as i32 }).await.map(|_| ())
    }

    /// Completes when the process and its descendants are gone.
    pub async fn exited(&self) -> Exit {
        let mut exit = self.exit.clone();
        let seen = exit.wait_for(Option::is_some).await;
        seen.ok().and_then(|exit| *exit).unwrap_or(Exit::Unknown)
    }

    /// How the process ended. `None` if it is still running.
    pub fn exit(&self) -> Option<Exit> {
        *self.exit.borrow()
    }

    /// Sends `signal` to request a shutdown. Kills the process if it has not exited within `limit`.
    pub async fn end(&self, signal: nix::sys::signal::Signal, limit: Duration) -> Result<Exit, WardenError> {
        // Send the signal and then resume the process, because a stopped process cannot handle signals. Ignore errors,
        // because the process may have exited already.
        let _ = self.signal(signal).await;
        let _ = self.cont().await;
        if timeout(limit, self.exited()).await.is_err() {
            self.kill().await?;
        }
        timeout(ANSWER_TIMEOUT, self.exited()).await.map_err(|_| WardenError::Silent(ANSWER_TIMEOUT))
    }
}
