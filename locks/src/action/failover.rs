//! `failover = "redis-1"`, `failover = "postgres"`: fail over from a store to its standby.

#[cfg(feature = "scenario")]
use super::reading::*;
use super::{Description, MarkKind, Timeouts};
use crate::ids::Endpoint;

pub(super) fn describe(node: Endpoint) -> Description<'static> {
    Description::new("failover").mark(MarkKind::Go, format!("fail over {node}")).timeouts(Timeouts::Everywhere)
}

#[cfg(feature = "scenario")]
pub(super) fn read(node: &Node, problems: &mut Problems) -> Option<Action> {
    node_or(&[Endpoint::Postgres], node, "failover", problems).map(Action::Failover)
}
