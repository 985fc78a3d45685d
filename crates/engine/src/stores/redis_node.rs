//! A Redis node on this machine: started by the warden without a configuration file, reached through a Unix
//! socket. It keeps nothing on disk, so a node that was killed comes back empty.

use std::path::PathBuf;
use std::time::{Duration, Instant};

use domain::setup::NodeSetup;
use redis::aio::MultiplexedConnection;
use redis::{AsyncConnectionConfig, Client, ConnectionAddr, IntoConnectionInfo};

use super::programs::InstalledProgram;
use super::{START_LIMIT, StoreStartError, environment, log_file, log_tail, redis_sandbox};
use crate::warden::limits::ResourceLimits;
use crate::warden::{Io, Process, Spawn, User, Warden};

/// How often to poll Redis for readiness during start-up.
const CHECK_INTERVAL: Duration = Duration::from_millis(2);
/// The connect and reply timeout for the server's direct connections to Redis.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(2);

/// The first Redis version that has the setting `cluster-port`.
const FIRST_VERSION_WITH_CLUSTER_PORT: (u32, u32) = (7, 0);

#[derive(Clone, Debug)]
pub struct RedisLauncher {
    pub warden: Warden,
    pub redis: InstalledProgram,
    /// The user that Redis runs as. `None` keeps the server's user.
    pub user: Option<User>,
    /// Whether the node runs a learner's scripts.
    pub is_sandbox: bool,
}

/// The paths and settings of a node.
#[derive(Clone, Debug)]
pub struct RedisNode {
    /// The node's name, from `redis-1` to `redis-5`.
    pub name: String,
    /// The folder that contains the node's Unix socket.
    pub folder: PathBuf,
    pub log: PathBuf,
    pub setup: NodeSetup,
}

impl RedisNode {
    pub fn socket(&self) -> PathBuf {
        self.folder.join(format!("{}.sock", self.name))
    }

    /// Starts the Redis node and waits until it accepts commands.
    pub async fn start(&self, launcher: &RedisLauncher) -> Result<Process, StoreStartError> {
        // A killed node leaves its socket behind, and Redis does not replace an existing one.
        let socket = self.socket();
        if socket.exists() {
            super::with_path(&socket, std::fs::remove_file(&socket))?;
        }
        let mut args = self.args(launcher.redis.version)?;
        if launcher.is_sandbox {
            args.extend(redis_sandbox::options(launcher.redis.version).into_iter().map(str::to_owned));
        }
        let spawned = launcher
            .warden
            .spawn(Spawn {
                program: launcher.redis.path.clone(),
                args,
                env: environment(),
                folder: self.folder.clone(),
                user: launcher.user.clone(),
                limits: if launcher.is_sandbox { redis_sandbox::LIMITS } else { ResourceLimits::default() },
                io: Io::Nothing,
                errors: log_file(&self.log)?,
            })
            .await?;
        let process = spawned.process;
        let mut needs_hash_slots = self.setup.cluster;
        let deadline = Instant::now() + START_LIMIT;
        loop {
            if socket.exists()
                && let Ok(mut node) = connect(unix(&socket)).await
            {
                if launcher.is_sandbox {
                    // A replica names its connection. Scripts cannot call that command.
                    redis_sandbox::add_learner(&mut node, launcher.redis.version, &["+client|setname"]).await?;
                }
                if std::mem::take(&mut needs_hash_slots) {
                    assign_all_hash_slots(&mut node).await?;
                }
                if !self.setup.cluster || serves_all_slots(&mut node).await? {
                    return Ok(process);
                }
            }
            if let Some(exit) = process.exit() {
                let log = log_tail(&self.log);
                return Err(StoreStartError::Died { what: self.name.clone(), exit: exit.to_string(), log });
            }
            if Instant::now() > deadline {
                process.kill().await?;
                let log = log_tail(&self.log);
                return Err(StoreStartError::Silent { what: self.name.clone(), limit: START_LIMIT, log });
            }
            tokio::time::sleep(CHECK_INTERVAL).await;
        }
    }

    fn args(&self, version: (u32, u32)) -> Result<Vec<String>, StoreStartError> {
        let socket = self.socket().display().to_string();
        let folder = self.folder.display().to_string();
        let policy = self.setup.maxmemory_policy.as_deref().unwrap_or("noeviction");
        let mut args = vec![
            ("--port", "0"),
            ("--unixsocket", &socket),
            ("--unixsocketperm", "700"),
            ("--dir", &folder),
            ("--daemonize", "no"),
            // Nothing is kept on disk, so a restart loses all data.
            ("--save", ""),
            ("--appendonly", "no"),
            // With `hz` 100, Redis reports expired keys within 10 ms instead of seconds. That is fast enough, because
            // the lab also reads each lock key when it expires.
            ("--hz", "100"),
            ("--notify-keyspace-events", "KEA"),
            ("--maxmemory-policy", policy),
            // Start a Redis replica's initial sync without delay.
            ("--repl-diskless-sync-delay", "0"),
        ];
        if let Some(max_memory) = &self.setup.maxmemory {
            args.push(("--maxmemory", max_memory));
        }
        // Redis Cluster requires a cluster bus port, even for a single node.
        let port;
        if self.setup.cluster {
            args.push(("--cluster-enabled", "yes"));
            args.push(("--bind", "127.0.0.1"));
            let has_cluster_port_option = version >= FIRST_VERSION_WITH_CLUSTER_PORT;
            port = super::with_path(
                &self.folder,
                if has_cluster_port_option { free_port() } else { free_port_with_free_bus_port() },
            )?
            .to_string();
            args.push((if has_cluster_port_option { "--cluster-port" } else { "--port" }, &port));
        }
        Ok(args.into_iter().flat_map(|(name, value)| [name.to_owned(), value.to_owned()]).collect())
    }
}

fn free_port() -> std::io::Result<u16> {
    Ok(std::net::TcpListener::bind(("127.0.0.1", 0))?.local_addr()?.port())
}

/// Finds a free client port whose cluster bus port is free too. Before Redis 7.0, the bus port is always the client
/// port plus 10,000.
fn free_port_with_free_bus_port() -> std::io::Result<u16> {
    let is_free = |port: u16| std::net::TcpListener::bind(("127.0.0.1", port)).is_ok();
    for _ in 0..100 {
        if let Some(port) = free_port()?.checked_sub(10_000).filter(|port| *port > 1024 && is_free(*port)) {
            return Ok(port);
        }
    }
    Err(std::io::Error::other("could not find two free ports for a Redis cluster node"))
}

/// Assigns all hash slots to the node, which makes it a single-node Redis Cluster.
async fn assign_all_hash_slots(node: &mut MultiplexedConnection) -> Result<(), StoreStartError> {
    let slots: Vec<u16> = (0..16_384).collect();
    Ok(redis::cmd("CLUSTER").arg("ADDSLOTS").arg(slots).query_async(node).await?)
}

/// Whether the Redis Cluster node is ready. It rejects commands for a while after its hash slots are assigned.
async fn serves_all_slots(node: &mut MultiplexedConnection) -> Result<bool, StoreStartError> {
    let info: String = redis::cmd("CLUSTER").arg("INFO").query_async(node).await?;
    Ok(info.contains("cluster_state:ok"))
}

/// The address of a node's socket.
pub fn unix(socket: &std::path::Path) -> ConnectionAddr {
    ConnectionAddr::Unix(socket.to_owned())
}

/// Connects to a Redis node and sends `PING`. Both connecting and later commands have a timeout.
pub async fn connect(to: impl IntoConnectionInfo) -> Result<MultiplexedConnection, StoreStartError> {
    let config = AsyncConnectionConfig::new()
        .set_connection_timeout(Some(ANSWER_TIMEOUT))
        .set_response_timeout(Some(ANSWER_TIMEOUT));
    let mut connection = Client::open(to)?.get_multiplexed_async_connection_with_config(&config).await?;
    redis::cmd("PING").query_async::<()>(&mut connection).await?;
    Ok(connection)
}
