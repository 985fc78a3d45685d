//! Runs a store that the lab does not know, such as MySQL, with the command from `[other_store]` in `aegis.toml`. The
//! lab gives it a folder and a port, and takes it to be up once that port accepts connections.

use std::net::{Ipv4Addr, SocketAddr};
use std::path::{Path, PathBuf};
use std::time::Duration;

use domain::event::{Blame, Kind, Problem, ProcessName, ProcessState};
use domain::ids::Endpoint;
use engine::clock::now_us;
use engine::protocol::adapter::AdapterProgram;
use engine::run::ActionError;
use engine::run::log::Recorder;
use engine::warden::{Exit, Process, Warden};
use nix::sys::signal::Signal;
use parking_lot::Mutex;
use scheduler_rules::manifest::{STORE_FOLDER, STORE_PORT};
use tokio::net::TcpStream;
use tokio::time::{sleep, timeout};
use tokio_util::task::AbortOnDropHandle;

use super::launch::{self, LaunchError};
use super::port::ReservedPort;

const START_TIMEOUT: Duration = Duration::from_secs(60);
const SIGTERM_GRACE: Duration = Duration::from_secs(30);
const PORT_POLL_INTERVAL: Duration = Duration::from_millis(100);

pub(super) struct OtherStore {
    warden: Warden,
    program: AdapterProgram,
    folder: PathBuf,
    port: ReservedPort,
    recorder: Recorder,
    current: Mutex<StoreProcess>,
}

#[derive(Default)]
struct StoreProcess {
    incarnation: u32,
    process: Option<Process>,
    /// The task that logs a crash.
    crash_logger: Option<AbortOnDropHandle<()>>,
}

impl OtherStore {
    pub(super) fn new(
        warden: &Warden,
        program: &AdapterProgram,
        folder: &Path,
        recorder: Recorder,
    ) -> std::io::Result<OtherStore> {
        let port = ReservedPort::reserve()?;
        Ok(OtherStore {
            warden: warden.clone(),
            program: program.clone(),
            folder: folder.to_owned(),
            port,
            recorder,
            current: Mutex::default(),
        })
    }

    pub(super) fn address(&self) -> SocketAddr {
        (Ipv4Addr::LOCALHOST, self.port.number).into()
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    pub(super) fn pid(&self) -> Option<u32> {
        self.current.lock().process.as_ref().map(Process::pid)
    }

    /// The environment of the store's own commands.
    pub(super) fn variables(&self) -> Vec<(String, String)> {
        let variables = [
            (STORE_FOLDER, self.folder.display().to_string()),
            (STORE_PORT, self.port.number.to_string()),
            ("TZ", "UTC".to_owned()),
        ];
        variables.map(|(name, value)| (name.to_owned(), value)).into()
    }

    /// Like [`OtherStore::launch`], within a run.
    pub(super) async fn start(&self) -> Result<(), ActionError> {
        self.launch().await.map_err(|error| match error {
            LaunchError::Warden(error) => ActionError::lab(error),
            error => ActionError::Inconclusive(format!("The application's store {error}")),
        })
    }

    /// Starts the store, and waits until it accepts connections.
    pub(super) async fn launch(&self) -> Result<(), LaunchError> {
        let (process, output) = launch::launch(&self.warden, &self.program, &self.variables()).await?;
        self.current.lock().process = Some(process.clone());
        let reader = tokio::spawn(output.read(drop));
        let port_is_open = async {
            while TcpStream::connect(self.address()).await.is_err() {
                sleep(PORT_POLL_INTERVAL).await;
            }
        };
        let failure = tokio::select! {
            exit = process.exited() => Some(format!("ended with {exit}")),
            opened = timeout(START_TIMEOUT, port_is_open) => {
                opened.err().map(|_| format!("did not open its port within {} s", START_TIMEOUT.as_secs()))
            }
        };
        if let Some(failure) = failure {
            process.kill().await?;
            return Err(LaunchError::Failed(format!(
                "{failure}. It must stay in the foreground, and listen on 127.0.0.1 at ${{{STORE_PORT}}}. {}",
                reader.await.unwrap_or_default()
            )));
        }
        self.current.lock().incarnation += 1;
        self.log_process_state(&process, ProcessState::Started);
        let recorder = self.recorder.clone();
        let crash_logger = tokio::spawn(async move {
            let exit = process.exited().await;
            let lines = reader.await.unwrap_or_default();
            let text = format!("The application's store ended by itself, with {exit}. {lines}");
            recorder.note(Kind::Trouble { problem: Problem { whose: Blame::Yours, text } });
        });
        self.current.lock().crash_logger = Some(AbortOnDropHandle::new(crash_logger));
        Ok(())
    }

    /// Like [`OtherStore::shut_down`], within a run. Returns when the store was asked to end, and when it was gone.
    pub(super) async fn stop(&self) -> Result<(u64, u64), ActionError> {
        let asked_us = now_us();
        self.shut_down()
            .await
            .map_err(|error| ActionError::Inconclusive(format!("The application's store {error}")))?;
        Ok((asked_us, now_us()))
    }

    /// Ends the store with SIGTERM, so that it can save its data.
    pub(super) async fn shut_down(&self) -> Result<(), LaunchError> {
        let Some(process) = self.stop_supervising() else { return Ok(()) };
        let exit = process.end(Signal::SIGTERM, SIGTERM_GRACE).await?;
        self.log_process_state(&process, ProcessState::Gone);
        if exit == Exit::Signal(Signal::SIGKILL as i32) {
            return Err(LaunchError::Failed(format!(
                "was still running {} s after SIGTERM, so it may not have saved its data. If a script starts it, use `exec`.",
                SIGTERM_GRACE.as_secs()
            )));
        }
        Ok(())
    }

    /// Kills the store without an event.
    pub(super) async fn end(&self) {
        if let Some(process) = self.stop_supervising()
            && let Err(error) = process.kill().await
        {
            tracing::warn!(pid = process.pid(), %error, "the application's store could not be killed");
        }
    }

    fn stop_supervising(&self) -> Option<Process> {
        let mut current = self.current.lock();
        current.crash_logger = None;
        current.process.clone()
    }

    fn log_process_state(&self, process: &Process, state: ProcessState) {
        let incarnation = self.current.lock().incarnation;
        self.recorder.note(Kind::Process {
            process: ProcessName::Store(Endpoint::Other),
            pid: process.pid(),
            incarnation,
            state,
        });
    }
}
