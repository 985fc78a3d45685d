//! The process of one store. Faults pause, continue, kill, start and restart it. Each method returns only when the new
//! state is reached: all threads are stopped, all processes are gone, or connections are accepted.

use tokio::sync::Mutex;

use crate::error::LabError;
use crate::link::Upstream;
use crate::stores::cluster::{self, Cluster};
use crate::stores::coordinators::server::CoordinatorServer;
use crate::stores::memory;
use crate::stores::redis_node::{self, RedisNode};
use crate::warden::{Process, User, Warden};

#[derive(Debug)]
pub struct ManagedStore {
    program: StoreProgram,
    running: Mutex<Option<Process>>,
    /// The store's latest pid and its start count. They are not part of `running`, because that mutex stays locked
    /// while the store starts.
    last_started: parking_lot::Mutex<LastStart>,
}

#[derive(Debug, Default)]
struct LastStart {
    pid: u32,
    incarnation: u32,
}

#[derive(Debug)]
enum StoreProgram {
    Postgres(Cluster, cluster::PostgresLauncher),
    Redis(parking_lot::Mutex<RedisNode>, redis_node::RedisLauncher),
    Coordinator(CoordinatorServer, Warden, Option<User>),
}

impl ManagedStore {
    pub(super) fn postgres(cluster: Cluster, launcher: cluster::PostgresLauncher) -> ManagedStore {
        ManagedStore::new(StoreProgram::Postgres(cluster, launcher))
    }

    pub(super) fn redis(node: RedisNode, launcher: redis_node::RedisLauncher) -> ManagedStore {
        ManagedStore::new(StoreProgram::Redis(parking_lot::Mutex::new(node), launcher))
    }

    pub(super) fn coordinator(server: CoordinatorServer, warden: Warden, user: Option<User>) -> ManagedStore {
        ManagedStore::new(StoreProgram::Coordinator(server, warden, user))
    }

    /// Creates the store without starting its process.
    fn new(program: StoreProgram) -> ManagedStore {
        ManagedStore { program, running: Mutex::new(None), last_started: parking_lot::Mutex::default() }
    }

    pub(super) async fn started(self) -> Result<ManagedStore, LabError> {
        self.start().await?;
        Ok(self)
    }

    /// The pid of the process that was started last. For Postgres this is the postmaster.
    pub fn pid(&self) -> u32 {
        self.last_started.lock().pid
    }

    /// How many times the store has been started.
    pub fn incarnation(&self) -> u32 {
        self.last_started.lock().incarnation
    }

    /// Returns the store's running or paused process, or `None` if it has exited.
    pub async fn process(&self) -> Option<Process> {
        self.running.lock().await.clone().filter(|process| process.exit().is_none())
    }

    /// Pauses all processes of the store.
    pub async fn stop(&self) -> Result<(), LabError> {
        Ok(self.process().await.ok_or(LabError::NotRunning)?.stop().await?)
    }

    /// Continues all paused processes of the store.
    pub async fn cont(&self) -> Result<(), LabError> {
        Ok(self.process().await.ok_or(LabError::NotRunning)?.cont().await?)
    }

    /// Kills all processes of the store. A Redis node loses its data, Postgres loses nothing that was committed.
    pub async fn kill(&self) -> Result<(), LabError> {
        let mut running = self.running.lock().await;
        if let Some(process) = running.as_ref() {
            process.kill().await?;
        }
        *running = None;
        Ok(())
    }

    /// Starts the store, for the first time or after a kill. Does nothing if it is running.
    pub async fn start(&self) -> Result<(), LabError> {
        let mut running = self.running.lock().await;
        if running.as_ref().is_some_and(|process| process.exit().is_none()) {
            return Ok(());
        }
        let process = match &self.program {
            StoreProgram::Postgres(cluster, launcher) => cluster.start(launcher).await?,
            StoreProgram::Coordinator(server, warden, user) => server.start(warden, user.as_ref()).await?,
            StoreProgram::Redis(node, launcher) => {
                let node = node.lock().clone();
                node.start(launcher).await?
            }
        };
        let mut last = self.last_started.lock();
        *last = LastStart { pid: process.pid(), incarnation: last.incarnation + 1 };
        drop(last);
        *running = Some(process);
        Ok(())
    }

    /// Ends the store and starts it again. Postgres does an immediate shutdown, which ends all sessions.
    pub async fn restart(&self) -> Result<(), LabError> {
        match (&self.program, self.process().await) {
            (StoreProgram::Postgres(..), Some(process)) => cluster::quit(&process).await?,
            _ => self.kill().await?,
        }
        self.start().await
    }

    /// Shuts the store down permanently and releases its shared memory.
    pub(super) async fn close(&self) -> Result<(), LabError> {
        if let (StoreProgram::Postgres(..), Some(process)) = (&self.program, self.process().await) {
            cluster::quit(&process).await?;
        }
        self.kill().await?;
        if let StoreProgram::Postgres(cluster, _) = &self.program {
            // A killed Postgres leaks its shared memory, so release it here. After a clean shutdown, this is a no-op.
            memory::free(&cluster.data);
        }
        Ok(())
    }

    /// The options for connecting as superuser. `None` if the store is not Postgres.
    pub(crate) fn superuser(&self) -> Option<sqlx::postgres::PgConnectOptions> {
        match &self.program {
            StoreProgram::Postgres(cluster, _) => Some(cluster.superuser(cluster::DATABASE)),
            StoreProgram::Redis(..) | StoreProgram::Coordinator(..) => None,
        }
    }

    /// Deletes the data of a killed etcd or ZooKeeper. Redis nodes keep no data on disk.
    pub fn delete_data(&self) -> Result<(), LabError> {
        if let StoreProgram::Coordinator(server, ..) = &self.program {
            server.delete_data()?;
        }
        Ok(())
    }

    pub fn upstream(&self) -> Upstream {
        match &self.program {
            StoreProgram::Coordinator(server, ..) => server.upstream(),
            _ => Upstream::Unix(self.socket()),
        }
    }

    /// The socket of Postgres or Redis. For other stores, use [`ManagedStore::upstream`].
    pub fn socket(&self) -> std::path::PathBuf {
        match &self.program {
            StoreProgram::Postgres(cluster, _) => cluster.socket(),
            StoreProgram::Coordinator(..) => std::path::PathBuf::new(),
            StoreProgram::Redis(node, _) => node.lock().socket(),
        }
    }

    /// The settings with which a Redis node is started.
    pub(super) fn node_setup(&self) -> domain::setup::NodeSetup {
        match &self.program {
            StoreProgram::Redis(node, _) => node.lock().setup.clone(),
            StoreProgram::Postgres(..) | StoreProgram::Coordinator(..) => domain::setup::NodeSetup::default(),
        }
    }

    /// Changes the settings with which a Redis node is started.
    pub(super) fn set_node(&self, setup: &domain::setup::NodeSetup) {
        if let StoreProgram::Redis(node, _) = &self.program {
            node.lock().setup = setup.clone();
        }
    }
}
