//! The private stores of one run: Postgres (copied from a template cluster), five Redis nodes, etcd and ZooKeeper. Each
//! store is started on demand.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use domain::ids::Endpoint;
use domain::setup::NodeSetup;
use futures_util::future::join_all;
use sqlx::postgres::PgConnectOptions;
use tokio::sync::OnceCell;

use super::process::ManagedStore;
use super::standby::Standby;
use crate::error::LabError;
use crate::protocol::control::PostgresLogin;
use crate::stores::cluster::{self, Cluster, DATABASE, REPLICA_ROLE};
use crate::stores::coordinators::programs::InstalledCoordinator;
use crate::stores::coordinators::server::CoordinatorServer;
use crate::stores::copies::UsedClusters;
use crate::stores::programs::{InstalledProgram, PostgresPrograms};
use crate::stores::redis_node::{self, RedisNode};
use crate::stores::sockets::Sockets;
use crate::stores::template::Template;
use crate::warden::limits::ResourceLimits;

/// The folder of the Postgres cluster within an arena's folder.
pub const POSTGRES: &str = "postgres";
/// A cluster that is kept for reuse has the name of its arena's folder, with this added.
pub(crate) const USED_SUFFIX: &str = ".used";

const NO_SUCH_NODE: LabError = LabError::NotApplicable("there is no such Redis node");

#[derive(Clone, Debug)]
pub struct EmbeddedConfig {
    pub postgres: PostgresPrograms,
    pub redis: InstalledProgram,
    pub template: Template,
    /// Earlier copies of this template. Without it, each arena copies all files.
    pub used: Option<Arc<UsedClusters>>,
}

#[derive(Debug)]
pub(super) struct EmbeddedStores {
    postgres: ManagedStore,
    options: PgConnectOptions,
    nodes: Vec<NodePair>,
    pub(super) standby: Standby,
    etcd: OnceCell<ManagedStore>,
    zookeeper: OnceCell<ManagedStore>,
    redis: redis_node::RedisLauncher,
    folder: PathBuf,
    used: Option<Arc<UsedClusters>>,
    /// Must be the last field: fields are dropped in order, and dropping `Sockets` removes the folder with the stores'
    /// sockets.
    sockets: Sockets,
}

/// A Redis node and its optional standby.
#[derive(Debug)]
struct NodePair {
    first: ManagedStore,
    second: OnceCell<ManagedStore>,
    /// True after a failover: then `second` is the primary.
    is_swapped: AtomicBool,
}

impl NodePair {
    fn new(first: ManagedStore) -> NodePair {
        NodePair { first, second: OnceCell::new(), is_swapped: AtomicBool::new(false) }
    }

    fn primary(&self) -> &ManagedStore {
        match self.second.get() {
            Some(second) if self.is_swapped.load(Ordering::Acquire) => second,
            _ => &self.first,
        }
    }

    fn replica(&self) -> Option<&ManagedStore> {
        let second = self.second.get()?;
        Some(if self.is_swapped.load(Ordering::Acquire) { &self.first } else { second })
    }
}

impl EmbeddedStores {
    /// Copies the Postgres template. Starts no process.
    pub(super) async fn prepare(
        stores: &EmbeddedConfig,
        config: &super::ArenaConfig,
        folder: &Path,
    ) -> Result<EmbeddedStores, LabError> {
        let sockets = Sockets::for_folder(folder, config.user.as_ref())?;
        let redis = redis_node::RedisLauncher {
            warden: config.warden.clone(),
            redis: stores.redis.clone(),
            is_sandbox: config.sandbox.is_some(),
            user: config.user.clone(),
        };
        let node = |number: u8| {
            let name = Endpoint::Redis(number).to_string();
            let log = folder.join(format!("{name}.log"));
            let node = RedisNode { name, folder: sockets.folder().to_owned(), log, setup: NodeSetup::default() };
            NodePair::new(ManagedStore::redis(node, redis.clone()))
        };
        let (template, user) = (stores.template.clone(), config.user.clone());
        let data = folder.join(POSTGRES);
        if let Some(used) = &stores.used {
            used.move_one(&data);
        }
        let to = data.clone();
        let copied = tokio::task::spawn_blocking(move || template.copy(&to, user.as_ref())).await;
        copied.map_err(|error| LabError::Lab(error.to_string()))??;
        let cluster = Cluster {
            data,
            sockets: sockets.folder().to_owned(),
            log: folder.join("postgres.log"),
            password: stores.template.password().to_owned(),
        };
        let launcher = cluster::PostgresLauncher {
            warden: config.warden.clone(),
            postgres: stores.postgres.clone(),
            user: config.user.clone(),
            limits: ResourceLimits::default(),
        };
        let standby = Standby::new(folder, cluster.clone(), launcher.clone());
        let postgres = ManagedStore::postgres(cluster, launcher);
        let options =
            postgres.superuser().ok_or_else(|| LabError::Lab("the Postgres store has no superuser".to_owned()))?;
        let nodes = (1..=Endpoint::REDIS_NODES).map(node).collect();
        let (etcd, zookeeper) = (OnceCell::new(), OnceCell::new());
        Ok(EmbeddedStores {
            postgres,
            options,
            nodes,
            standby,
            etcd,
            zookeeper,
            redis,
            folder: folder.to_owned(),
            used: stores.used.clone(),
            sockets,
        })
    }

    /// Starts Postgres and Redis nodes concurrently. A node is started if it is in `nodes` or has settings in `setups`.
    pub(super) async fn start(&self, setups: &BTreeMap<String, NodeSetup>, nodes: &[u8]) -> Result<(), LabError> {
        let mut nodes = nodes.to_vec();
        for (name, setup) in setups {
            let Ok(Endpoint::Redis(node)) = name.parse() else { return Err(NO_SUCH_NODE) };
            self.pair(node).ok_or(NO_SUCH_NODE)?.first.set_node(setup);
            nodes.push(node);
        }
        // Let every start finish even if one fails. A cancelled start would leave a process that `close` cannot find.
        let nodes = join_all(nodes.into_iter().map(|node| self.start_node(node)));
        let (postgres, nodes) = tokio::join!(self.postgres.start(), nodes);
        postgres.and(nodes.into_iter().collect())
    }

    pub(super) async fn start_node(&self, node: u8) -> Result<(), LabError> {
        self.pair(node).ok_or(NO_SUCH_NODE)?.primary().start().await
    }

    /// Starts a standby process for a Redis node, unless one exists. The run sets up replication afterwards.
    pub(super) async fn start_replica(&self, node: u8) -> Result<(), LabError> {
        let pair = self.pair(node).ok_or(NO_SUCH_NODE)?;
        let name = format!("{}-replica", Endpoint::Redis(node));
        let log = self.folder.join(format!("{name}.log"));
        let setup = pair.first.node_setup();
        let node = RedisNode { name, folder: self.sockets.folder().to_owned(), log, setup };
        pair.second.get_or_try_init(|| ManagedStore::redis(node, self.redis.clone()).started()).await?;
        Ok(())
    }

    pub(super) async fn start_coordinator(&self, store: Endpoint) -> Result<(), LabError> {
        let start = || async {
            let installed = InstalledCoordinator::find(store)?;
            let server = CoordinatorServer::new(installed, &self.folder, self.sockets.folder())?;
            ManagedStore::coordinator(server, self.redis.warden.clone(), self.redis.user.clone()).started().await
        };
        let cell = if store == Endpoint::Etcd { &self.etcd } else { &self.zookeeper };
        cell.get_or_try_init(start).await.map(drop)
    }

    /// Swaps the roles of a Redis primary and its standby.
    pub(super) fn swap(&self, node: u8) {
        if let Some(pair) = self.pair(node) {
            pair.is_swapped.fetch_xor(true, Ordering::AcqRel);
        }
    }

    fn pair(&self, node: u8) -> Option<&NodePair> {
        self.nodes.get(usize::from(node).checked_sub(1)?)
    }

    /// Looks up a store. Redis nodes are returned even before they start, because their addresses are already known.
    pub(super) fn store(&self, endpoint: Endpoint) -> Option<&ManagedStore> {
        match endpoint {
            Endpoint::Postgres => Some(&self.postgres),
            Endpoint::Redis(node) => self.pair(node).map(NodePair::primary),
            Endpoint::RedisReplica(node) => self.pair(node)?.replica(),
            Endpoint::PostgresReplica => self.standby.store(),
            Endpoint::Etcd => self.etcd.get(),
            Endpoint::ZooKeeper => self.zookeeper.get(),
            Endpoint::Bank | Endpoint::Other => None,
        }
    }

    pub(super) fn postgres_options(&self) -> PgConnectOptions {
        self.options.clone()
    }

    pub(super) async fn close(&self) {
        let nodes = async {
            for store in self.standby.stores().chain(self.etcd.get()).chain(self.zookeeper.get()) {
                log_error(store.close().await);
            }
            for node in &self.nodes {
                log_error(node.first.close().await);
                if let Some(second) = node.second.get() {
                    log_error(second.close().await);
                }
            }
        };
        let was_running = self.postgres.process().await.is_some();
        let (closed, ()) = tokio::join!(self.postgres.close(), nodes);

        // Only a Postgres that was shut down in order has surely stopped writing.
        if let Some(used) = self.used.as_ref().filter(|_| was_running && closed.is_ok()) {
            let mut keep_as = self.folder.clone().into_os_string();
            keep_as.push(USED_SUFFIX);
            used.keep(&self.folder.join(POSTGRES), keep_as.into());
        }
        log_error(closed);
    }
}

fn log_error(ended: Result<(), LabError>) {
    if let Err(error) = ended {
        tracing::warn!(%error, "a store could not be shut down");
    }
}

/// Returns the Postgres login for replicas: a role with few privileges and no password.
pub(super) fn postgres_login() -> PostgresLogin {
    PostgresLogin { user: REPLICA_ROLE.to_owned(), database: DATABASE.to_owned(), password: None }
}
