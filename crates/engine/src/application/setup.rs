//! Runs an application's `setup` once, alone and without faults. Each run starts with a copy of what it wrote to the
//! stores.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use locks::ids::Endpoint;
use sqlx::{AssertSqlSafe, ConnectOptions};
use tokio::sync::mpsc;
use tokio::time::timeout;

use super::PrepareError;
use super::launch::{self, DATABASE, LaunchError};
use crate::arena::Arena;
use crate::error::LabError;
use crate::lab::Lab;
use crate::link::{Links, Upstream};
use crate::protocol::adapter::{Program, ROLE};
use crate::run::ActError;
use crate::run::environment::Environment;
use crate::stores::{at, private_folder};

const LIMIT: Duration = Duration::from_secs(300);
const NAME: &str = "setup";
/// The file that Redis saves its data to, and loads at its start.
const DUMP: &str = "dump.rdb";

/// The data of Postgres and Redis after `setup`.
pub(super) struct Stores {
    folder: PathBuf,
}

impl Stores {
    pub(super) async fn fill(lab: &Lab, setup: Option<&Program>) -> Result<Stores, PrepareError> {
        let stores = Stores { folder: lab.new_folder() };
        let arena = lab.arena_with_nodes(&BTreeMap::new(), vec![1]).await?;
        let filled = async {
            create_database(&arena).await?;
            if let Some(setup) = setup {
                run(lab, &arena, setup).await?;
            }
            Ok(stores.keep(lab, &arena).await?)
        };
        let filled: Result<(), PrepareError> = filled.await;
        arena.close().await;
        filled.map(|()| stores)
    }

    async fn keep(&self, lab: &Lab, arena: &Arena) -> Result<(), LabError> {
        private_folder(&self.folder, lab.store_user())?;
        redis::cmd("SAVE").query_async::<()>(&mut arena.connect_redis(1).await?).await?;
        at(&self.folder, fs::copy(dump_of(arena)?, self.folder.join(DUMP)))?;
        arena.keep_postgres(&self.folder).await
    }

    pub(super) async fn arena(&self, lab: &Lab) -> Result<Arena, LabError> {
        lab.arena_from(&self.folder).await
    }

    /// Starts the run's Redis with the data of `setup`. The observer does not follow its keys, as they could fill the
    /// log.
    pub(super) async fn start_redis(&self, env: &Environment) -> Result<(), ActError> {
        let dump = dump_of(&env.arena).map_err(ActError::lab)?;
        // Unlike `fs::copy`, this creates a file that the store's user may read.
        let copy = |to: &Path| fs::write(to, fs::read(self.folder.join(DUMP))?).and_then(|()| make_readable(to));
        copy(&dump).map_err(ActError::lab)?;
        env.arena.start_node(1).await.map_err(ActError::lab)?;
        env.stores.record_start(Endpoint::Redis(1)).await;
        // Without the file, the node comes back empty after a kill.
        fs::remove_file(dump).map_err(ActError::lab)
    }
}

impl Drop for Stores {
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
    Ok(())
}

async fn run(lab: &Lab, arena: &Arena, setup: &Program) -> Result<(), PrepareError> {
    let failed = |error: crate::link::LinkError| LabError::Lab(error.to_string());
    // There is no bank yet, so its link refuses every connection.
    let upstream = |endpoint| arena.upstream(endpoint).unwrap_or(Upstream::Unix(PathBuf::new()));
    let links = Links::start(upstream, mpsc::unbounded_channel().0).map_err(failed)?;
    let ports = links.add(NAME).map_err(failed)?;
    let job_url = format!("http://127.0.0.1:{}/{NAME}", ports[&Endpoint::Bank]);
    let (process, output) = match launch::launch(lab.warden(), setup, &launch::variables(NAME, ports, &job_url)).await {
        Ok(launched) => launched,
        Err(LaunchError::Warden(error)) => return Err(LabError::from(error).into()),
        Err(error) => return Err(PrepareError::Setup(error.to_string())),
    };
    let ended = async {
        let exit = timeout(LIMIT, process.exited()).await;
        process.kill().await.map(|()| exit)
    };
    let (exit, last_lines) = tokio::join!(ended, output.read(drop));
    match exit.map_err(LabError::from)? {
        Ok(exit) if exit.success() => Ok(()),
        Ok(exit) => Err(PrepareError::Setup(format!("failed with {exit}. {last_lines}"))),
        Err(_) => Err(PrepareError::Setup(format!("did not end within {} s. {last_lines}", LIMIT.as_secs()))),
    }
}
