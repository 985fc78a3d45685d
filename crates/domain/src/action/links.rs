//! Selects the network links for the actions `cut`, `heal`, `delay`, `hold` and `let_go`: `{ replica, endpoint }`.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::ids::Endpoint;

/// A set of network links: one from each replica in `replica` to each store in `endpoint`. For a standby store, the set
/// contains the replication link from its primary instead, whatever `replica` says.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct LinkSet {
    /// The names of the scheduler replicas. Empty if `endpoint` lists only standby stores.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replica: Vec<String>,
    pub endpoint: Vec<Endpoint>,
}

impl LinkSet {
    /// List each link as `(source, endpoint)`. The source is a replica's name, or the primary's name for a replication
    /// link.
    pub fn each(&self) -> Vec<(String, Endpoint)> {
        let mut links = Vec::new();
        for endpoint in &self.endpoint {
            if let Some(primary) = endpoint.primary() {
                links.push((primary.to_string(), *endpoint));
            }
        }
        for endpoint in &self.endpoint {
            if endpoint.primary().is_none() {
                for replica in &self.replica {
                    links.push((replica.clone(), *endpoint));
                }
            }
        }
        links
    }

    /// The numbers of the Redis primaries whose replication links are in this set.
    pub fn replicated_redis_nodes(&self) -> impl Iterator<Item = u8> + '_ {
        self.endpoint.iter().filter_map(|endpoint| match endpoint {
            Endpoint::RedisReplica(node) => Some(*node),
            _ => None,
        })
    }

    /// Format the links as a label, such as `A, B–postgres`.
    pub(super) fn label(&self) -> String {
        let endpoints: Vec<String> = self.endpoint.iter().map(ToString::to_string).collect();
        format!("{}–{}", self.replica.join(", "), endpoints.join(", "))
    }
}

/// The direction of a message on a link.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Direction {
    /// From the replica to the store.
    Request,
    /// From the store to the replica.
    Reply,
}
