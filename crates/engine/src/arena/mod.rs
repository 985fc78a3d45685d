//! An arena is the isolated environment of one run: a Postgres, five Redis nodes and replica processes. If the lab uses
//! shared stores, an arena has a database and a key prefix there instead. Closing or dropping an arena ends its
//! processes and removes its folder. Links, fault scripts and event logs belong to the run, not to the arena.
//!
//! | module | responsibility |
//! |---|---|
//! | [`embedded`] | private stores that are started for this arena |
//! | [`shared`] | stores that other arenas use too |
//! | [`budget`] | the limit on connections to a shared Postgres |
//! | [`standby`] | the clusters for a failover of Postgres |
//! | [`process`] | the process of one store: pause, kill, start, restart |
//! | [`replica`] | the processes of replicas and their pipes |

pub mod budget;
pub mod embedded;
pub mod process;
pub mod replica;
pub mod shared;
pub mod standby;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use domain::ids::Endpoint;
use domain::setup::NodeSetup;
use domain::strategy::your_lock::Scripts;
use futures_util::future::{BoxFuture, FutureExt};
use parking_lot::Mutex;
use redis::aio::MultiplexedConnection;
use sqlx::postgres::PgConnectOptions;
use sqlx::{ConnectOptions, PgConnection};
use tokio::sync::OwnedSemaphorePermit;
use tokio::time::timeout;

use crate::arena::process::ManagedStore;
use crate::error::LabError;
use crate::link::Upstream;
use crate::protocol::control::{PostgresLogin, RedisLogin, RedisUser};
use crate::stores::coordinators::admin::Admin;
use crate::stores::{log_file, private_folder, reader, redis_node, redis_sandbox, with_path};
use crate::warden::{User, Warden};
use embedded::EmbeddedStores;
use replica::ReplicaProcess;
use shared::SharedStores;

/// How long the lab itself may take to connect to Postgres.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(10);

/// The settings for creating arenas, the isolated environments of runs.
#[derive(Clone, Debug)]
pub struct ArenaConfig {
    pub warden: Warden,
    /// The `aegis` binary, which replicas run.
    pub aegis: PathBuf,
    /// The user that stores run as. `None` keeps the server's user.
    pub user: Option<User>,
    pub stores: StoreConfig,
    /// Set if the replicas run a learner's scripts. The stores are then private.
    pub sandbox: Option<SandboxConfig>,
}

#[derive(Clone, Debug)]
pub struct SandboxConfig {
    pub scripts: Scripts,
    /// The lock's key. Scripts can create any number of other keys, which the lab neither watches nor logs.
    pub key: String,
}

#[derive(Clone, Debug)]
pub enum StoreConfig {
    /// Private stores, started for each arena.
    Embedded(embedded::EmbeddedConfig),
    /// Existing stores that all arenas share.
    Shared(Box<shared::SharedConfig>),
}

#[derive(Debug)]
enum ArenaStores {
    Embedded(Box<EmbeddedStores>),
    Shared(Box<SharedStores>),
}

#[derive(Debug)]
pub struct Arena {
    folder: PathBuf,
    config: Arc<ArenaConfig>,
    stores: Arc<ArenaStores>,
    replicas: replica::ReplicaProcesses,
    closed: AtomicBool,
    /// Counts the arena towards the limit on running clusters, until its processes are gone.
    permit: Mutex<Option<OwnedSemaphorePermit>>,
}

impl Arena {
    /// Creates an arena in `folder`, which must not exist yet. It has no processes until [`Arena::start`].
    pub(crate) async fn prepare(config: Arc<ArenaConfig>, folder: PathBuf) -> Result<Arena, LabError> {
        private_folder(&folder, config.user.as_ref())?;
        let stores = match &config.stores {
            StoreConfig::Embedded(embedded_config) => {
                ArenaStores::Embedded(Box::new(EmbeddedStores::prepare(embedded_config, &config, &folder).await?))
            }
            StoreConfig::Shared(shared) => ArenaStores::Shared(Box::new(SharedStores::open(shared, &folder).await?)),
        };
        let replicas = replica::ReplicaProcesses::default();
        Ok(Arena {
            folder,
            config,
            stores: Arc::new(stores),
            replicas,
            closed: AtomicBool::new(false),
            permit: Mutex::default(),
        })
    }

    /// Starts Postgres, and each Redis node that is in `nodes` or has settings in `setups`. A node keeps its settings
    /// when it restarts.
    pub(crate) async fn start(
        &self,
        setups: &BTreeMap<String, NodeSetup>,
        nodes: &[u8],
        permit: Option<OwnedSemaphorePermit>,
    ) -> Result<(), LabError> {
        *self.permit.lock() = permit;
        match &*self.stores {
            ArenaStores::Embedded(embedded_stores) => embedded_stores.start(setups, nodes).await,
            ArenaStores::Shared(_) if setups.is_empty() => Ok(()),
            ArenaStores::Shared(_) => Err(LabError::NotApplicable("settings of shared Redis nodes")),
        }
    }

    /// The folder with the logs of the arena's processes, and with files that a run needs until it ends.
    pub fn folder(&self) -> &Path {
        &self.folder
    }

    /// Returns the store's real address, to which its link forwards. `None` for the bank, which is not a store.
    pub fn upstream(&self, endpoint: Endpoint) -> Option<Upstream> {
        match &*self.stores {
            ArenaStores::Embedded(embedded_stores) => embedded_stores.store(endpoint).map(ManagedStore::upstream),
            ArenaStores::Shared(shared) => shared.upstream(endpoint),
        }
    }

    /// How replicas log in to Postgres.
    pub fn postgres_login(&self) -> PostgresLogin {
        match &*self.stores {
            ArenaStores::Embedded(_) => embedded::postgres_login(),
            ArenaStores::Shared(shared) => shared.postgres_login(),
        }
    }

    /// Returns the Redis credentials and key prefix for replicas.
    pub fn redis_login(&self) -> RedisLogin {
        let nodes = match &*self.stores {
            ArenaStores::Embedded(_) if self.sandbox().is_some() => {
                // This user accepts any password, but a client logs in only if it has one.
                let name = Some(redis_sandbox::LEARNER.to_owned());
                BTreeMap::from([(Endpoint::Redis(1), RedisUser { user: name.clone(), password: name, database: 0 })])
            }
            ArenaStores::Embedded(_) => BTreeMap::new(),
            ArenaStores::Shared(shared) => shared.redis_users(),
        };
        RedisLogin {
            key_prefix: self.key_prefix().to_owned(),
            nodes,
            scripts: self.sandbox().map(|sandbox| Box::new(sandbox.scripts.clone())),
        }
    }

    pub fn sandbox(&self) -> Option<&SandboxConfig> {
        self.config.sandbox.as_ref()
    }

    /// Matches the Redis keys that belong to the run.
    pub fn key_pattern(&self) -> String {
        self.sandbox().map_or_else(|| format!("{}*", self.key_prefix()), |sandbox| sandbox.key.clone())
    }

    /// Options for the lab's own pools and listeners: they connect to the arena's database directly, as its owner.
    /// For a single connection, use [`Arena::connect_postgres`].
    pub fn postgres_options(&self) -> PgConnectOptions {
        match &*self.stores {
            ArenaStores::Embedded(embedded_stores) => embedded_stores.postgres_options(),
            ArenaStores::Shared(shared) => shared.postgres_options(),
        }
    }

    /// Like [`Arena::postgres_options`], but read-only. The caller must roll back its transactions.
    pub fn reader_options(&self) -> PgConnectOptions {
        match &*self.stores {
            ArenaStores::Embedded(_) => reader::postgres(self.postgres_options(), reader::READER_ROLE),
            ArenaStores::Shared(shared) => shared.reader_options(),
        }
    }

    /// Connects directly to the arena's database, bypassing the fault-injecting links.
    pub async fn connect_postgres(&self) -> Result<PgConnection, LabError> {
        let options = self.postgres_options();
        match timeout(CONNECT_TIMEOUT, options.connect()).await {
            Ok(connection) => Ok(connection?),
            Err(_) => Err(LabError::Silent { what: "Postgres".to_owned(), limit: CONNECT_TIMEOUT }),
        }
    }

    /// Returns a client that connects directly to a Redis node (1 to 5), bypassing the fault-injecting links.
    pub fn redis_client(&self, node: u8) -> Result<redis::Client, LabError> {
        let unknown = || LabError::NotApplicable("there is no such Redis node");
        match &*self.stores {
            ArenaStores::Embedded(embedded_stores) => {
                let store = embedded_stores.store(Endpoint::Redis(node)).ok_or_else(unknown)?;
                Ok(redis::Client::open(redis_node::unix(&store.socket()))?)
            }
            ArenaStores::Shared(shared) => Ok(redis::Client::open(shared.redis_url(node).ok_or_else(unknown)?)?),
        }
    }

    /// Connects directly to a Redis node (1 to 5). Both the connection attempt and later commands have a timeout.
    pub async fn connect_redis(&self, node: u8) -> Result<MultiplexedConnection, LabError> {
        Ok(redis_node::connect(self.redis_client(node)?.get_connection_info().clone()).await?)
    }

    /// Like [`Arena::connect_redis`], but read-only.
    pub async fn connect_redis_reader(&self, node: u8) -> Result<MultiplexedConnection, LabError> {
        let to = self.redis_client(node)?.get_connection_info().clone();
        let (user, password) = match &*self.stores {
            // The password equals the user name. It need not be secret: only the lab can reach these sockets, and its
            // links already allow a login as Redis's default user.
            ArenaStores::Embedded(_) => (reader::READER_ROLE, reader::READER_ROLE),
            ArenaStores::Shared(shared) => shared.reader(),
        };
        Ok(reader::redis(to, user, password, self.key_prefix()).await?)
    }

    /// Prefix of every Redis key of this arena. Empty for private nodes.
    pub fn key_prefix(&self) -> &str {
        match &*self.stores {
            ArenaStores::Embedded(_) => "",
            ArenaStores::Shared(shared) => shared.key_prefix(),
        }
    }

    /// The process of a store. `None` for the bank, for a store that has never started, and for shared stores, whose
    /// processes the lab must not touch.
    pub fn store(&self, endpoint: Endpoint) -> Option<&ManagedStore> {
        match &*self.stores {
            ArenaStores::Embedded(embedded_stores) => {
                embedded_stores.store(endpoint).filter(|store| store.incarnation() > 0)
            }
            ArenaStores::Shared(_) => None,
        }
    }

    /// All store processes, Postgres first. Empty for shared stores.
    pub fn stores(&self) -> impl Iterator<Item = (Endpoint, &ManagedStore)> {
        let replicas = (1..=Endpoint::REDIS_NODES).map(Endpoint::RedisReplica);
        let all =
            Endpoint::of_replicas().chain(replicas).chain(Endpoint::COORDINATORS).chain([Endpoint::PostgresReplica]);
        all.filter_map(|endpoint| Some((endpoint, self.store(endpoint)?)))
    }

    /// The numbers of the Redis nodes that have started, including those that were killed since. Shared nodes always
    /// count as started.
    pub fn started_nodes(&self) -> Vec<u8> {
        (1..=Endpoint::REDIS_NODES)
            .filter(|node| self.is_shared() || self.store(Endpoint::Redis(*node)).is_some())
            .collect()
    }

    /// Starts a Redis node, unless it is running.
    pub async fn start_node(&self, node: u8) -> Result<(), LabError> {
        match &*self.stores {
            ArenaStores::Embedded(embedded_stores) => embedded_stores.start_node(node).await,
            ArenaStores::Shared(_) => Ok(()),
        }
    }

    /// Starts a standby process for a Redis node, unless one exists.
    pub async fn start_replica(&self, node: u8) -> Result<(), LabError> {
        match &*self.stores {
            ArenaStores::Embedded(embedded_stores) => embedded_stores.start_replica(node).await,
            ArenaStores::Shared(_) => Err(LabError::NotApplicable("replicas of shared Redis nodes")),
        }
    }

    /// Starts etcd or ZooKeeper, unless it was started before. With shared stores, only checks that it is reachable.
    pub async fn start_coordinator(&self, store: Endpoint) -> Result<(), LabError> {
        match &*self.stores {
            ArenaStores::Embedded(embedded_stores) => embedded_stores.start_coordinator(store).await,
            ArenaStores::Shared(_) => {
                self.connect_coordinator(store).await.map(drop).map_err(|_| shared::coordinators::missing(store).into())
            }
        }
    }

    /// Connects directly to etcd or ZooKeeper.
    pub async fn connect_coordinator(&self, store: Endpoint) -> std::io::Result<Admin> {
        let upstream = self.upstream(store).ok_or(std::io::ErrorKind::NotConnected)?;
        Admin::connect(store, &upstream, self.key_prefix()).await
    }

    pub fn standby(&self) -> Result<&standby::Standby, LabError> {
        match &*self.stores {
            ArenaStores::Embedded(embedded_stores) => Ok(&embedded_stores.standby),
            ArenaStores::Shared(_) => Err(LabError::NotApplicable("a standby of a shared Postgres")),
        }
    }

    /// Swaps the roles of a Redis primary and its standby. The node's name, such as `redis-1`, then refers to the
    /// former standby.
    pub fn swap(&self, node: u8) {
        if let ArenaStores::Embedded(embedded_stores) = &*self.stores {
            embedded_stores.swap(node);
        }
    }

    /// Whether the stores are also used by other arenas.
    pub fn is_shared(&self) -> bool {
        matches!(&*self.stores, ArenaStores::Shared(_))
    }

    /// Returns recommended changes to the shared stores' settings. Without these changes, the lab runs with fewer
    /// features.
    pub fn advice(&self) -> &[String] {
        match &self.config.stores {
            StoreConfig::Embedded(_) => &[],
            StoreConfig::Shared(shared) => shared.advice(),
        }
    }

    /// Why the lab cannot observe locks in Redis. `None` if it can.
    pub fn why_unobservable(&self) -> Option<&str> {
        match &self.config.stores {
            StoreConfig::Embedded(_) => None,
            StoreConfig::Shared(shared) => shared.why_unobservable(),
        }
    }

    /// Starts a replica. Its pipes are registered with the tokio runtime that calls this. Its standard error goes to a
    /// log in the arena's folder.
    pub async fn spawn_replica(&self, name: &str, incarnation: u32) -> Result<ReplicaProcess, LabError> {
        self.spawn_command("replica", &format!("{name}.{incarnation}")).await
    }

    /// Runs a hidden `aegis` subcommand in a process that ends with the arena. `name` is used for the log file.
    pub async fn spawn_command(&self, command: &str, name: &str) -> Result<ReplicaProcess, LabError> {
        self.replicas.spawn(&self.config, &self.folder, command, name).await
    }

    /// Shuts Postgres down, and moves its data into `folder`, from which further arenas can be copied.
    pub async fn keep_postgres(&self, folder: &Path) -> Result<(), LabError> {
        let postgres = self.store(Endpoint::Postgres).ok_or(LabError::NotApplicable("a copy of a shared Postgres"))?;
        // Without a checkpoint, each copy would replay the log.
        sqlx::query("checkpoint").execute(&mut self.connect_postgres().await?).await?;
        postgres.close().await?;
        Ok(with_path(folder, fs::rename(self.folder.join(embedded::POSTGRES), folder.join("cluster")))?)
    }

    /// Ends all processes and removes the folder. Only the first call has an effect.
    pub async fn close(&self) {
        if !self.closed.swap(true, Ordering::AcqRel) {
            self.end().await;
        }
    }

    fn end(&self) -> BoxFuture<'static, ()> {
        let permit = self.permit.lock().take();
        let ending = end(self.replicas.clone(), self.stores.clone(), self.folder.clone());
        ending.map(|()| drop(permit)).boxed()
    }
}

async fn end(replicas: replica::ReplicaProcesses, stores: Arc<ArenaStores>, folder: PathBuf) {
    replicas.kill().await;
    match &*stores {
        ArenaStores::Embedded(embedded_stores) => embedded_stores.close().await,
        // The clean-up failed. Keep the folder, because it names the database that must still be dropped. The lab tries
        // again at shutdown.
        ArenaStores::Shared(shared) if !shared.close().await => return,
        ArenaStores::Shared(_) => {}
    }
    let removed = tokio::task::spawn_blocking(move || with_path(&folder, fs::remove_dir_all(&folder))).await;
    if let Ok(Err(error)) = removed {
        tracing::warn!(%error, "a run's temporary folder could not be removed");
    }
}

impl Drop for Arena {
    fn drop(&mut self) {
        if *self.closed.get_mut() {
            return;
        }
        // If there is no tokio runtime, the server is exiting. The warden then kills the remaining
        // processes.
        if let Ok(runtime) = tokio::runtime::Handle::try_current() {
            runtime.spawn(self.end());
        }
    }
}
