//! Shared stores: one Postgres and five Redis nodes that run outside the lab, and that all arenas use. An arena gets
//! its own database (advisory locks are per database), its own role for replicas, and a prefix for its Redis keys. The
//! lab never stops or restarts these stores.

mod check;
pub(super) mod coordinators;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use domain::capability::{MissingCapabilities, MissingCapability};
use domain::ids::Endpoint;
use redis::aio::MultiplexedConnection;
use sqlx::postgres::{PgConnectOptions, PgSslMode};
use sqlx::{AssertSqlSafe, ConnectOptions, Connection, PgConnection};
use tokio::time::timeout;

use self::check::SettingAdvice;
use super::budget::ConnectionBudget;
use crate::address;
use crate::bank;
use crate::error::LabError;
use crate::link::Upstream;
use crate::protocol::control::{PostgresLogin, RedisUser};
use crate::stores::cluster::REPLICA_ROLE;
use crate::stores::reader::{self, READER_ROLE};
use crate::stores::redis_node;
use crate::stores::template::{ARENA, migrate};

/// The environment variables that name the stores.
const POSTGRES_URL: &str = "AEGIS_POSTGRES_URL";
const REDIS_URLS: &str = "AEGIS_REDIS_URLS";

/// Time limit for creating or dropping a database.
const DATABASE_TIMEOUT: Duration = Duration::from_secs(30);
/// Postgres connections that runs cannot reserve. Ten are for the control plane, which may use the same server. The
/// rest are for preparing the next run, and for replicas that reconnect.
const SPARE_CONNECTIONS: usize = 16;
/// The file that records the name of a run's database and role in the shared Postgres. After a crash, the next lab
/// reads this file to drop both.
const DATABASE_NAME_FILE: &str = "shared";
/// Prefix for names of databases and roles.
const NAME_PREFIX: &str = "aegis_arena_";

#[derive(Clone, Debug)]
pub struct SharedConfig {
    postgres: PgConnectOptions,
    redis: Vec<redis::ConnectionInfo>,
    /// The stores' real addresses, to which the lab's links forward.
    upstreams: BTreeMap<Endpoint, Upstream>,
    advice: Vec<String>,
    /// Why the lab cannot observe locks in Redis. `None` if it can.
    why_unobservable: Option<String>,
    budget: ConnectionBudget,
}

impl SharedConfig {
    /// Connects to all stores and checks their versions and settings.
    pub async fn find(postgres_url: &str, redis_urls: &[String]) -> Result<SharedConfig, LabError> {
        let postgres = address::postgres(POSTGRES_URL, postgres_url)?;
        if address::needs_tls(&postgres) {
            let why = "runs cannot use TLS, because the lab reads their messages to inject faults";
            return Err(address::config_error(POSTGRES_URL, postgres_url, why, "write sslmode=disable"));
        }
        let postgres = postgres.ssl_mode(PgSslMode::Disable);
        if redis_urls.len() != usize::from(Endpoint::REDIS_NODES) {
            return Err(LabError::Config(format!(
                "{REDIS_URLS} names {} nodes, but the lab needs {}: give one URL per node, separated by commas",
                redis_urls.len(),
                Endpoint::REDIS_NODES
            )));
        }
        let redis = redis_urls.iter().map(|url| address::redis(REDIS_URLS, url));
        let redis: Vec<redis::ConnectionInfo> = redis.collect::<Result<_, _>>()?;
        let (mut upstreams, mut urls_by_advice) = (BTreeMap::new(), BTreeMap::<SettingAdvice, Vec<&str>>::new());
        let upstream = match postgres.get_socket() {
            Some(folder) => Upstream::Unix(folder.join(format!(".s.PGSQL.{}", postgres.get_port()))),
            None => Upstream::Tcp { host: postgres.get_host().to_owned(), port: postgres.get_port() },
        };
        upstreams.insert(Endpoint::Postgres, upstream);
        upstreams.extend(coordinators::addresses()?);
        for ((number, node), url) in (1..).zip(&redis).zip(redis_urls) {
            let upstream = match node.addr() {
                redis::ConnectionAddr::Unix(path) => Upstream::Unix(path.clone()),
                redis::ConnectionAddr::Tcp(host, port) => Upstream::Tcp { host: host.clone(), port: *port },
                _ => {
                    let text = format!("{REDIS_URLS}: the lab cannot use TLS; write redis://, not rediss://");
                    return Err(LabError::Config(text));
                }
            };
            upstreams.insert(Endpoint::Redis(number), upstream);
            let run_checks = async {
                let mut node = redis_node::connect(node.clone()).await?;
                Ok::<_, LabError>((check::redis(&mut node).await?, check::settings(&mut node).await))
            };
            let (unsuitable, settings) =
                run_checks.await.map_err(|error| address::connection_error(REDIS_URLS, url, error))?;
            if let Some(why) = unsuitable {
                return Err(LabError::Config(address::unsuitable_store_message(REDIS_URLS, &[url], why)));
            }
            for setting_advice in settings {
                urls_by_advice.entry(setting_advice).or_default().push(url);
            }
        }
        let describe = |(setting_advice, urls): (&SettingAdvice, &Vec<&str>)| {
            address::unsuitable_store_message(REDIS_URLS, urls, &setting_advice.text)
        };
        let advice = urls_by_advice.iter().map(describe).collect();
        let why_unobservable = urls_by_advice.iter().find(|(setting_advice, _)| setting_advice.is_needed).map(describe);
        let run_checks = async {
            let mut admin = connect(&postgres).await?;
            let found = (check::postgres(&mut admin).await?, check::free_connections(&mut admin).await?);
            admin.close().await?;
            Ok::<_, LabError>(found)
        };
        let (unsuitable, free) =
            run_checks.await.map_err(|error| address::connection_error(POSTGRES_URL, postgres_url, error))?;
        if let Some(why) = unsuitable {
            return Err(LabError::Config(address::unsuitable_store_message(POSTGRES_URL, &[postgres_url], why)));
        }
        let budget = ConnectionBudget::new(free.saturating_sub(SPARE_CONNECTIONS));
        Ok(SharedConfig { postgres, redis, upstreams, advice, why_unobservable, budget })
    }

    pub fn missing_capabilities(&self) -> MissingCapabilities {
        let unnamed = Endpoint::COORDINATORS.into_iter().filter(|store| !self.upstreams.contains_key(store));
        let events = self.why_unobservable.is_some().then_some(MissingCapability::KeyspaceEvents);
        MissingCapabilities(
            unnamed.map(coordinators::missing).chain(events).chain([MissingCapability::OwnStores]).collect(),
        )
    }

    pub fn budget(&self) -> &ConnectionBudget {
        &self.budget
    }

    /// Returns recommended changes to the shared stores' settings. Without these changes, the lab runs with fewer
    /// features.
    pub fn advice(&self) -> &[String] {
        &self.advice
    }

    /// Why the lab cannot observe locks in Redis. `None` if it can.
    pub(super) fn why_unobservable(&self) -> Option<&str> {
        self.why_unobservable.as_deref()
    }

    /// Drops everything that an arena has created in the stores.
    async fn drop_all(&self, name: &str) -> Result<(), LabError> {
        let mut admin = connect(&self.postgres).await?;
        // `with (force)` disconnects replicas that are still connected. The roles must be dropped last, because they
        // have privileges in the database.
        for sql in [
            format!("drop database if exists {name}_bank with (force)"),
            format!("drop database if exists {name} with (force)"),
            format!("drop role if exists {name}, {}", reader_of(name)),
        ] {
            sqlx::query(AssertSqlSafe(sql)).execute(&mut admin).await?;
        }
        admin.close().await?;
        coordinators::delete_keys(&self.upstreams, &format!("{name}:")).await;
        for node in &self.redis {
            let mut connection = redis_node::connect(node.clone()).await?;
            delete_keys(&mut connection, &format!("{name}:*")).await?;
            redis::cmd("ACL").arg("DELUSER").arg(reader_of(name)).query_async::<()>(&mut connection).await?;
        }
        Ok(())
    }

    /// Drops the databases, roles and keys left behind by a crash or a store timeout. `lab` is the folder of the lab
    /// that created them. Returns `false` if some remain. The caller must then keep the folder and retry later.
    pub(crate) async fn drop_left_over(&self, lab: &Path) -> bool {
        for arena in fs::read_dir(lab).into_iter().flatten().filter_map(Result::ok) {
            let Ok(name) = fs::read_to_string(arena.path().join(DATABASE_NAME_FILE)) else { continue };
            let is_ours =
                name.strip_prefix(NAME_PREFIX).is_some_and(|rest| rest.chars().all(|c| c.is_ascii_hexdigit()));
            if !is_ours {
                continue;
            }
            let dropped = match timeout(DATABASE_TIMEOUT, self.drop_all(&name)).await {
                Ok(dropped) => dropped.map_err(|error| error.to_string()),
                Err(_) => Err(format!("no answer within {DATABASE_TIMEOUT:?}")),
            };
            if let Err(error) = dropped {
                tracing::warn!(%name, %error, "cannot delete a run's data from the shared stores; the lab will try \
                    again at its next start");
                return false;
            }
            // Ignore errors. If the file remains, the next lab repeats the clean-up, which is harmless.
            let _ = fs::remove_file(arena.path().join(DATABASE_NAME_FILE));
        }
        true
    }
}

async fn connect(postgres: &PgConnectOptions) -> Result<PgConnection, LabError> {
    match timeout(DATABASE_TIMEOUT, postgres.connect()).await {
        Ok(connection) => Ok(connection?),
        Err(_) => Err(LabError::Silent { what: "the shared Postgres".to_owned(), limit: DATABASE_TIMEOUT }),
    }
}

/// The name of the arena's read-only role and Redis user.
fn reader_of(name: &str) -> String {
    format!("{name}_reader")
}

/// Deletes the keys that match `pattern`. Uses `SCAN`, so that other clients are not blocked.
async fn delete_keys(connection: &mut MultiplexedConnection, pattern: &str) -> Result<(), LabError> {
    let mut cursor = 0u64;
    loop {
        let (next, keys): (u64, Vec<String>) = redis::cmd("SCAN")
            .arg(cursor)
            .arg("MATCH")
            .arg(pattern)
            .arg("COUNT")
            .arg(1000)
            .query_async(connection)
            .await?;
        if !keys.is_empty() {
            redis::cmd("UNLINK").arg(keys).query_async::<()>(connection).await?;
        }
        if next == 0 {
            return Ok(());
        }
        cursor = next;
    }
}

/// The part of the shared stores that belongs to one arena.
#[derive(Debug)]
pub(super) struct SharedStores {
    config: SharedConfig,
    /// Name of the database and of the role for replicas.
    name: String,
    /// Name of the read-only role and Redis user.
    reader: String,
    key_prefix: String,
    password: String,
}

impl SharedStores {
    pub(super) async fn open(config: &SharedConfig, folder: &Path) -> Result<SharedStores, LabError> {
        let name = format!("{NAME_PREFIX}{:016x}", rand::random::<u64>());
        let name_file: PathBuf = folder.join(DATABASE_NAME_FILE);
        // Record the database name before creating anything, so that the next lab can clean up after a crash midway.
        crate::stores::with_path(&name_file, fs::write(&name_file, &name))?;
        let key_prefix = format!("{name}:");
        let password = format!("{:032x}", rand::random::<u128>());
        let reader = reader_of(&name);
        let shared = SharedStores { config: config.clone(), name, reader, key_prefix, password };
        match timeout(DATABASE_TIMEOUT, Box::pin(shared.create_database_and_roles())).await {
            Ok(made) => made?,
            Err(_) => return Err(LabError::Silent { what: "the shared Postgres".to_owned(), limit: DATABASE_TIMEOUT }),
        }
        Ok(shared)
    }

    async fn create_database_and_roles(&self) -> Result<(), LabError> {
        let (name, reader) = (&self.name, &self.reader);
        let mut admin = connect(&self.config.postgres).await?;
        sqlx::query(AssertSqlSafe(format!("create database {name}"))).execute(&mut admin).await?;
        sqlx::query(AssertSqlSafe(format!("create database {name}_bank"))).execute(&mut admin).await?;
        admin.close().await?;
        migrate(&bank::MIGRATIONS, bank::database_of(&self.postgres_options())).await?.close().await;
        let arena_pool = migrate(&ARENA, self.postgres_options()).await?;
        for sql in [
            format!("create role {name} login password '{}' in role {REPLICA_ROLE}", self.password),
            format!("revoke connect on database {name} from public"),
            format!("create role {reader} login password '{}' in role {READER_ROLE}", self.password),
            format!("grant connect on database {name} to {name}, {reader}"),
        ] {
            sqlx::query(AssertSqlSafe(sql)).execute(&arena_pool).await?;
        }
        arena_pool.close().await;
        Ok(())
    }

    pub(super) fn postgres_options(&self) -> PgConnectOptions {
        self.config.postgres.clone().database(&self.name)
    }

    pub(super) fn reader_options(&self) -> PgConnectOptions {
        reader::postgres(self.postgres_options(), &self.reader).password(&self.password)
    }

    /// The read-only Redis user and its password.
    pub(super) fn reader(&self) -> (&str, &str) {
        (&self.reader, &self.password)
    }

    pub(super) fn postgres_login(&self) -> PostgresLogin {
        PostgresLogin { user: self.name.clone(), database: self.name.clone(), password: Some(self.password.clone()) }
    }

    pub(super) fn key_prefix(&self) -> &str {
        &self.key_prefix
    }

    pub(super) fn redis_users(&self) -> BTreeMap<Endpoint, RedisUser> {
        let user = |(node, info): (u8, &redis::ConnectionInfo)| {
            let settings = info.redis_settings();
            let user = RedisUser {
                user: settings.username().map(str::to_owned),
                password: settings.password().map(str::to_owned),
                database: settings.db(),
            };
            (Endpoint::Redis(node), user)
        };
        (1..).zip(&self.config.redis).map(user).collect()
    }

    pub(super) fn redis_url(&self, node: u8) -> Option<redis::ConnectionInfo> {
        self.config.redis.get(usize::from(node).checked_sub(1)?).cloned()
    }

    pub(super) fn upstream(&self, endpoint: Endpoint) -> Option<Upstream> {
        self.config.upstreams.get(&endpoint).cloned()
    }

    /// Drops the arena's database, roles and keys. Returns false if something is left in the stores.
    pub(super) async fn close(&self) -> bool {
        match timeout(DATABASE_TIMEOUT, self.config.drop_all(&self.name)).await {
            Ok(Ok(())) => return true,
            Ok(Err(error)) => tracing::warn!(%error, "a run's data could not be removed from the shared stores yet"),
            Err(_) => tracing::warn!("timed out removing a run's data from the shared stores"),
        }
        false
    }
}
