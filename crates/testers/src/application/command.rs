//! Runs a command of `aegis.toml` that ends by itself, such as `setup` or `enqueue`.

use std::path::PathBuf;
use std::time::Duration;

use domain::ids::Endpoint;
use engine::arena::Arena;
use engine::lab::Lab;
use engine::link::{Links, Upstream};
use engine::protocol::adapter::AdapterProgram;
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::launch::{self, LaunchError};
use super::other_store::OtherStore;
use super::port::ReservedPort;

/// A command that reaches the stores beside the replicas. It has links of its own, which no fault hits and no log shows.
pub(super) struct SideCommand<'a> {
    pub lab: &'a Lab,
    pub arena: &'a Arena,
    pub other_store: Option<&'a OtherStore>,
    /// The value of `AEGIS_REPLICA`.
    pub name: &'a str,
}

impl SideCommand<'_> {
    pub(super) async fn run(
        &self,
        program: &AdapterProgram,
        further_variables: &[(String, String)],
        limit: Duration,
    ) -> Result<(), LaunchError> {
        // It has no bank, so that link refuses every connection.
        let upstream = |endpoint| self.arena.upstream(endpoint).unwrap_or(Upstream::Unix(PathBuf::new()));
        let links = Links::start(upstream, mpsc::unbounded_channel().0).map_err(lab_error)?;
        if let Some(other_store) = self.other_store {
            links.set_upstream(Endpoint::Other, other_store.address().into());
        }

        let ports = links.add(self.name).map_err(lab_error)?;
        let job_url = format!("http://127.0.0.1:{}/{}", ports[&Endpoint::Bank], self.name);
        let app_port = ReservedPort::reserve().map_err(lab_error)?;
        let variables = [&launch::variables(self.name, ports, &job_url, &app_port), further_variables].concat();

        run_to_end(self.lab, program, &variables, limit).await
    }
}

fn lab_error(error: impl std::fmt::Display) -> LaunchError {
    LaunchError::Lab(error.to_string())
}

pub(super) async fn run_to_end(
    lab: &Lab,
    program: &AdapterProgram,
    variables: &[(String, String)],
    limit: Duration,
) -> Result<(), LaunchError> {
    let (process, output) = launch::launch(lab.warden(), program, variables).await?;
    let ended = async {
        let exit = timeout(limit, process.exited()).await;
        process.kill().await.map(|()| exit)
    };
    let (exit, last_lines) = tokio::join!(ended, output.read(drop));

    let last_lines = launch::with_shell_hint(program, last_lines);
    match exit? {
        Ok(exit) if exit.success() => Ok(()),
        Ok(exit) => Err(LaunchError::Failed(format!("failed with {exit}. {last_lines}"))),
        Err(_) => Err(LaunchError::Failed(format!("did not end within {} s. {last_lines}", limit.as_secs()))),
    }
}
