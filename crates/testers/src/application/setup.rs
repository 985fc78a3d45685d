//! Runs an application's `setup` once, alone and without faults. Each run starts with a copy of what it wrote to the
//! stores.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use domain::ids::Endpoint;
use engine::arena::Arena;
use engine::error::LabError;
use engine::lab::Lab;
use engine::link::{Links, Upstream};
use engine::protocol::adapter::{AdapterProgram, ROLE};
use engine::run::ActionError;
use engine::run::environment::Environment;
use engine::run::log::Recorder;
use engine::starts::StartPriority;
use engine::stores::template::copy_tree;
use engine::stores::{at, private_folder};
use sqlx::{AssertSqlSafe, ConnectOptions};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::launch::{self, DATABASE, LaunchError};
use super::other_store::OtherStore;
use super::port::ReservedPort;
use super::{Application, PrepareError};

const LIMIT: Duration = Duration::from_secs(300);
const NAME: &str = "setup";
/// The file that Redis saves its data to, and loads at its start.
const DUMP: &str = "dump.rdb";
/// The folder of the application's own store.
const OTHER: &str = "other";

/// The data of the stores after `setup`.
pub(super) struct PreparedStores {
    folder: PathBuf,
}

impl PreparedStores {
    pub(super) async fn fill(lab: &Lab, application: &Application) -> Result<PreparedStores, PrepareError> {
        let stores = PreparedStores { folder: lab.new_folder() };
        private_folder(&stores.folder, lab.store_user()).map_err(LabError::from)?;
        let other = stores.prepare_other(lab, application).await?;
        let arena = lab.arena_with_nodes(&BTreeMap::new(), vec![1]).await?;
        let filled = async {
            create_database(&arena).await?;
            if let Some(other) = &other {
                other.launch().await.map_err(failure_of("other_store.run"))?;
            }
            if let Some(setup) = &application.setup {
                run(lab, &arena, other.as_ref(), setup).await?;
            }
            if let Some(other) = &other {
                other.shut_down().await.map_err(failure_of("other_store.run"))?;
            }
            Ok(stores.keep(&arena).await?)
        };
        let filled: Result<(), PrepareError> = filled.await;
        if let Some(other) = &other {
            other.end().await;
        }
        arena.close().await;
        filled.map(|()| stores)
    }

    async fn prepare_other(&self, lab: &Lab, application: &Application) -> Result<Option<OtherStore>, PrepareError> {
        let Some(commands) = &application.other_store else { return Ok(None) };
        let folder = self.folder.join(OTHER);
        private_folder(&folder, None).map_err(LabError::from)?;
        let store = OtherStore::new(lab.warden(), &commands.run, &folder, Recorder::default()).map_err(failed)?;
        if let Some(prepare) = &commands.prepare {
            run_to_end(lab, prepare, &store.variables()).await.map_err(failure_of("other_store.prepare"))?;
        }
        Ok(Some(store))
    }

    /// Gives a run its copy of the application's own store, behind its links. The store is not started yet.
    pub(super) async fn copy_other(
        &self,
        lab: &Lab,
        env: &Environment,
        run: &AdapterProgram,
    ) -> Result<OtherStore, ActionError> {
        let from = self.folder.join(OTHER);
        let to = lab.new_folder();
        let store = OtherStore::new(lab.warden(), run, &to, env.recorder.clone()).map_err(ActionError::lab)?;
        let copied = tokio::task::spawn_blocking(move || copy_tree(&from, &to, None)).await;
        copied.map_err(ActionError::lab)?.map_err(ActionError::lab)?;
        env.links.set_upstream(Endpoint::Other, store.address().into());
        Ok(store)
    }

    async fn keep(&self, arena: &Arena) -> Result<(), LabError> {
        redis::cmd("SAVE").query_async::<()>(&mut arena.connect_redis(1).await?).await?;
        at(&self.folder, fs::copy(dump_of(arena)?, self.folder.join(DUMP)))?;
        arena.keep_postgres(&self.folder).await
    }

    pub(super) async fn arena(&self, lab: &Lab) -> Result<Arena, LabError> {
        let _permit = lab.starts.acquire(StartPriority::Background).await;
        lab.arena_from(&self.folder).await
    }

    /// Starts the run's Redis with the data of `setup`. The observer does not follow its keys, as they could fill the
    /// log.
    pub(super) async fn start_redis(&self, env: &Environment) -> Result<(), ActionError> {
        let dump = dump_of(&env.arena).map_err(ActionError::lab)?;
        // Unlike `fs::copy`, this creates a file that the store's user may read.
        let copy = |to: &Path| fs::write(to, fs::read(self.folder.join(DUMP))?).and_then(|()| make_readable(to));
        copy(&dump).map_err(ActionError::lab)?;
        env.arena.start_node(1).await.map_err(ActionError::lab)?;
        env.stores.record_start(Endpoint::Redis(1)).await;
        // Without the file, the node comes back empty after a kill.
        fs::remove_file(dump).map_err(ActionError::lab)
    }
}

impl Drop for PreparedStores {
    fn drop(&mut self) {
        // If this fails, the folder goes with the lab's.
        _ = fs::remove_dir_all(&self.folder);
    }
}

fn make_readable(file: &Path) -> std::io::Result<()> {
    fs::set_permissions(file, std::os::unix::fs::PermissionsExt::from_mode(0o644))
}

fn dump_of(arena: &Arena) -> Result<PathBuf, LabError> {
    match arena.upstream(Endpoint::Redis(1)) {
        Some(Upstream::Unix(socket)) => Ok(socket.with_file_name(DUMP)),
        _ => Err(LabError::NotApplicable("the data of a shared Redis node")),
    }
}

async fn create_database(arena: &Arena) -> Result<(), LabError> {
    let create = AssertSqlSafe(format!("create database {DATABASE} owner {ROLE}"));
    sqlx::query(create).execute(&mut arena.connect_postgres().await?).await?;
    // The role inherits no rights, not even those that Postgres gives to the owner of a database.
    let hand_over = AssertSqlSafe(format!("alter schema public owner to {ROLE}"));
    let mut connection = arena.postgres_options().database(DATABASE).connect().await?;
    sqlx::query(hand_over).execute(&mut connection).await?;
    super::table::create(&mut connection).await?;
    Ok(())
}

fn failed(error: impl std::fmt::Display) -> LabError {
    LabError::Lab(error.to_string())
}

/// Blames the command with this key in `aegis.toml`, unless the lab itself has failed.
fn failure_of(key: &str) -> impl Fn(LaunchError) -> PrepareError {
    move |error| match error {
        LaunchError::Warden(error) => LabError::from(error).into(),
        error => PrepareError::Setup(format!("`{key}` {error}")),
    }
}

async fn run(lab: &Lab, arena: &Arena, other: Option<&OtherStore>, setup: &AdapterProgram) -> Result<(), PrepareError> {
    // There is no bank yet, so its link refuses every connection.
    let upstream = |endpoint| arena.upstream(endpoint).unwrap_or(Upstream::Unix(PathBuf::new()));
    let links = Links::start(upstream, mpsc::unbounded_channel().0).map_err(failed)?;
    if let Some(other) = other {
        links.set_upstream(Endpoint::Other, other.address().into());
    }
    let ports = links.add(NAME).map_err(failed)?;
    let job_url = format!("http://127.0.0.1:{}/{NAME}", ports[&Endpoint::Bank]);
    let own = ReservedPort::free().map_err(failed)?;
    run_to_end(lab, setup, &launch::variables(NAME, ports, &job_url, &own)).await.map_err(failure_of(NAME))
}

async fn run_to_end(lab: &Lab, program: &AdapterProgram, variables: &[(String, String)]) -> Result<(), LaunchError> {
    let (process, output) = launch::launch(lab.warden(), program, variables).await?;
    let ended = async {
        let exit = timeout(LIMIT, process.exited()).await;
        process.kill().await.map(|()| exit)
    };
    let (exit, last_lines) = tokio::join!(ended, output.read(drop));
    let last_lines = launch::with_shell_hint(program, last_lines);
    match exit? {
        Ok(exit) if exit.success() => Ok(()),
        Ok(exit) => Err(LaunchError::Failed(format!("failed with {exit}. {last_lines}"))),
        Err(_) => Err(LaunchError::Failed(format!("did not end within {} s. {last_lines}", LIMIT.as_secs()))),
    }
}
