//! The replica processes of one run. The arena starts and ends them, and the run communicates with them through pipes.

use std::path::Path;
use std::sync::Arc;

use parking_lot::Mutex;
use tokio::net::unix::pipe;

use super::{ArenaConfig, log_file};
use crate::error::LabError;
use crate::stores::environment;
use crate::warden::limits::ResourceLimits;
use crate::warden::platform;
use crate::warden::{Io, Process, Spawn};

#[derive(Debug)]
pub struct ReplicaProcess {
    pub process: Process,
    /// The pipe on which the replica receives commands, one per line.
    pub stdin: pipe::Sender,
    /// The pipe on which the replica reports events, one per line.
    pub stdout: pipe::Receiver,
}

/// An arena's replica processes that have not exited yet.
#[derive(Clone, Debug, Default)]
pub(super) struct ReplicaProcesses {
    processes: Arc<Mutex<Vec<Process>>>,
}

impl ReplicaProcesses {
    pub(super) async fn spawn(
        &self,
        config: &ArenaConfig,
        folder: &Path,
        command: &str,
        name: &str,
    ) -> Result<ReplicaProcess, LabError> {
        let mut env = environment();
        for name in ["AEGIS_LOG", platform::VARIABLE] {
            env.extend(std::env::var(name).map(|value| (name.to_owned(), value)));
        }
        let spawned = config
            .warden
            .spawn(Spawn {
                program: config.aegis.clone(),
                args: vec![command.to_owned()],
                env,
                folder: folder.to_owned(),
                user: None,
                limits: ResourceLimits::default(),
                io: Io::Pipes,
                errors: log_file(&folder.join(format!("{name}.log")))?,
            })
            .await?;
        let process = spawned.process;
        {
            let mut processes = self.processes.lock();
            processes.retain(|process| process.exit().is_none());
            processes.push(process.clone());
        }
        // Unreachable, because `Io::Pipes` always returns pipes.
        let (stdin, stdout) = spawned.pipes.ok_or(LabError::WardenGone)?;
        Ok(ReplicaProcess { process, stdin, stdout })
    }

    pub(super) async fn kill(&self) {
        let processes = std::mem::take(&mut *self.processes.lock());
        for process in processes.iter().filter(|process| process.exit().is_none()) {
            if let Err(error) = process.kill().await {
                tracing::warn!(pid = process.pid(), %error, "a replica could not be killed");
            }
        }
    }
}
