//! The settings needed to start an adapter, the program that wraps a user-supplied lock.

use std::collections::BTreeMap;
use std::path::PathBuf;

use domain::ids::Endpoint;
use serde::{Deserialize, Serialize};
use serde_json::json;

/// The Postgres role of users' programs.
pub const ROLE: &str = "aegis_adapter";

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct AdapterProgram {
    pub command: String,
    pub args: Vec<String>,
    /// The adapter's working directory.
    pub folder: PathBuf,
    /// All environment variables of the adapter.
    pub env: Vec<(String, String)>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Adapters {
    /// The adapter programs, by lock name.
    pub programs: BTreeMap<String, AdapterProgram>,
    pub addresses: Addresses,
}

/// The addresses that an adapter uses to connect to the stores.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Addresses {
    /// For each store, the port of its link on 127.0.0.1.
    pub ports: BTreeMap<Endpoint, u16>,
    pub database: String,
}

impl Addresses {
    /// Builds the first request to an adapter. `session` becomes the `application_name` of the adapter's Postgres
    /// connections, so that fault injection can find these connections.
    pub fn hello(&self, replica: &str, session: &str) -> String {
        let postgres = format!(
            "postgres://{ROLE}@{}/{}?sslmode=disable&application_name={session}",
            self.host_and_port(Endpoint::Postgres),
            self.database
        );
        let redis: Vec<String> = (1..=Endpoint::REDIS_NODES).map(|node| self.redis_url(node)).collect();
        json!({
            "op": "hello",
            "protocol": 1,
            "replica": replica,
            "postgres": postgres,
            "redis": redis,
            "etcd": self.host_and_port(Endpoint::Etcd),
            "zookeeper": self.host_and_port(Endpoint::ZooKeeper),
        })
        .to_string()
    }

    pub fn redis_url(&self, node: u8) -> String {
        format!("redis://{}", self.host_and_port(Endpoint::Redis(node)))
    }

    fn host_and_port(&self, endpoint: Endpoint) -> String {
        format!("127.0.0.1:{}", self.ports.get(&endpoint).copied().unwrap_or_default())
    }
}
