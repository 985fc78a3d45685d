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
use engine::link::Upstream;
use engine::protocol::adapter::{AdapterProgram, ROLE};
use engine::run::ActionError;
use engine::run::environment::Environment;
use engine::run::log::Recorder;
use engine::starts::StartPriority;
use engine::stores::copies::copy_tree;
use engine::stores::{private_folder, with_path};
use sqlx::{AssertSqlSafe, ConnectOptions};

use super::command::{SideCommand, run_to_end};
use super::launch::{DATABASE, LaunchError};
use super::other_store::OtherStore;
use super::{Application, PrepareError};

const COMMAND_TIMEOUT: Duration = Duration::from_secs(300);
const SETUP_NAME: &str = "setup";
/// The file that Redis saves its data to, and loads at its start.
const REDIS_DUMP_FILE: &str = "dump.rdb";
/// The folder of the application's own store.
const OTHER_STORE_FOLDER: &str = "other";

/// The data of the stores after `setup`.
pub(super) struct PreparedStores {
    folder: PathBuf,
}

impl PreparedStores {
    pub(super) async fn fill(lab: &Lab, application: &Application) -> Result<PreparedStores, PrepareError> {
        let stores = PreparedStores { folder: lab.new_folder() };
        private_folder(&stores.folder, lab.store_user()).map_err(LabError::from)?;
        let other_store = stores.prepare_other(lab, application).await?;
        let arena = lab.arena_with_nodes(&BTreeMap::new(), vec![1]).await?;
        let filled = async {
            create_database(&arena).await?;
            if let Some(other_store) = &other_store {
                other_store.launch().await.map_err(blame_command("other_store.run"))?;
            }
            if let Some(setup) = &application.setup {
                let command = SideCommand { lab, arena: &arena, other_store: other_store.as_ref(), name: SETUP_NAME };
                command.run(setup, &[], COMMAND_TIMEOUT).await.map_err(blame_command(SETUP_NAME))?;
            }
            if let Some(other_store) = &other_store {
                other_store.shut_down().await.map_err(blame_command("other_store.run"))?;
            }
            Ok(stores.save_store_data(&arena).await?)
        };
        let filled: Result<(), PrepareError> = filled.await;
        if let Some(other_store) = &other_store {
            other_store.end().await;
        }
        arena.close().await;
        filled.map(|()| stores)
    }

    async fn prepare_other(&self, lab: &Lab, application: &Application) -> Result<Option<OtherStore>, PrepareError> {
        let Some(commands) = &application.other_store else { return Ok(None) };
        let folder = self.folder.join(OTHER_STORE_FOLDER);
        private_folder(&folder, None).map_err(LabError::from)?;
        let store = OtherStore::new(lab.warden(), &commands.run, &folder, Recorder::default()).map_err(lab_error)?;
        if let Some(prepare) = &commands.prepare {
            run_to_end(lab, prepare, &store.variables(), COMMAND_TIMEOUT)
                .await
                .map_err(blame_command("other_store.prepare"))?;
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
        let from = self.folder.join(OTHER_STORE_FOLDER);
        let to = lab.new_folder();
        let store = OtherStore::new(lab.warden(), run, &to, env.recorder.clone()).map_err(ActionError::lab)?;
        let copied = tokio::task::spawn_blocking(move || with_path(&to, copy_tree(&from, &to, None))).await;
        copied.map_err(ActionError::lab)?.map_err(ActionError::lab)?;
        env.links.set_upstream(Endpoint::Other, store.address().into());
        Ok(store)
    }

    async fn save_store_data(&self, arena: &Arena) -> Result<(), LabError> {
        redis::cmd("SAVE").query_async::<()>(&mut arena.connect_redis(1).await?).await?;
        with_path(&self.folder, fs::copy(redis_dump_path(arena)?, self.folder.join(REDIS_DUMP_FILE)))?;
        arena.keep_postgres(&self.folder).await
    }

    pub(super) async fn arena(&self, lab: &Lab) -> Result<Arena, LabError> {
        let _permit = lab.starts.acquire(StartPriority::Background).await;
        lab.arena_from(&self.folder).await
    }

    /// Starts the run's Redis with the data of `setup`. The observer does not follow its keys, as they could fill the
    /// log.
    pub(super) async fn start_redis(&self, env: &Environment) -> Result<(), ActionError> {
        let dump = redis_dump_path(&env.arena).map_err(ActionError::lab)?;
        // Unlike `fs::copy`, this creates a file that the store's user may read.
        let copy =
            |to: &Path| fs::write(to, fs::read(self.folder.join(REDIS_DUMP_FILE))?).and_then(|()| make_readable(to));
        with_path(&dump, copy(&dump)).map_err(ActionError::lab)?;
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

fn redis_dump_path(arena: &Arena) -> Result<PathBuf, LabError> {
    match arena.upstream(Endpoint::Redis(1)) {
        Some(Upstream::Unix(socket)) => Ok(socket.with_file_name(REDIS_DUMP_FILE)),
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

fn lab_error(error: impl std::fmt::Display) -> LabError {
    LabError::Lab(error.to_string())
}

/// Blames the command with this key in `aegis.toml`, unless the lab itself has failed.
fn blame_command(key: &str) -> impl Fn(LaunchError) -> PrepareError {
    move |error| match error {
        LaunchError::Warden(error) => LabError::from(error).into(),
        LaunchError::Lab(error) => lab_error(error).into(),
        error => PrepareError::Setup(format!("`{key}` {error}")),
    }
}
