//! `failover = "redis-1"`, `failover = "postgres"`: fail over from a store to its standby.

use super::prelude::*;
use locks::ids::Endpoint;

pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    node_or(&[Endpoint::Postgres], node, "failover", problems).map(Action::Failover)
}
