//! What a server may lack, and which runs need it. Pages mark such runs before the click, and the server refuses them
//! by the same rule.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::action::{Action, NodeAction, PostgresAction};
use crate::ids::Endpoint;
use crate::incident::Incident;
use crate::setup::Setup;
use crate::strategy::{SYNC_STANDBY, WAITS_FOR_REPLICA};

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum MissingCapability {
    Etcd,
    #[serde(rename = "zookeeper")]
    ZooKeeper,
    SharedEtcd,
    #[serde(rename = "shared_zookeeper")]
    SharedZooKeeper,
    /// The shared Redis nodes do not report changes of keys.
    KeyspaceEvents,
    /// The stores are shared, so a run can neither stop them nor give them a standby.
    OwnStores,
}

impl MissingCapability {
    /// A few words that fit into a cell of the matrix.
    pub fn label(self) -> &'static str {
        match self {
            MissingCapability::Etcd | MissingCapability::SharedEtcd => "needs etcd",
            MissingCapability::ZooKeeper | MissingCapability::SharedZooKeeper => "needs ZooKeeper",
            MissingCapability::KeyspaceEvents => "needs keyspace events",
            MissingCapability::OwnStores => "not on shared stores",
        }
    }

    /// The remedy in a few words, for a menu.
    pub fn hint(self) -> &'static str {
        match self {
            MissingCapability::Etcd | MissingCapability::ZooKeeper => "start with `scripts/run --all-stores`",
            MissingCapability::SharedEtcd => "set `AEGIS_ETCD_URL`",
            MissingCapability::SharedZooKeeper => "set `AEGIS_ZOOKEEPER`",
            MissingCapability::KeyspaceEvents => "set `notify-keyspace-events`",
            MissingCapability::OwnStores => "start the lab without them",
        }
    }

    /// The cause and the remedy, without a final full stop.
    pub fn text(self) -> &'static str {
        match self {
            MissingCapability::Etcd => {
                "etcd 3.4 or newer was not found. Start the lab with scripts/run --all-stores, or install it: sudo \
                 apt-get install etcd-server, or brew install etcd"
            }
            MissingCapability::ZooKeeper => {
                "ZooKeeper or Java was not found. Start the lab with scripts/run --all-stores, or install both: sudo \
                 apt-get install zookeeper, or brew install zookeeper. If you unpacked a ZooKeeper release yourself, \
                 set ZOOKEEPER_HOME to its folder"
            }
            MissingCapability::SharedEtcd => {
                "The lab cannot reach a shared etcd. Start one, and set AEGIS_ETCD_URL to its address"
            }
            MissingCapability::SharedZooKeeper => {
                "The lab cannot reach a shared ZooKeeper. Start one, and set AEGIS_ZOOKEEPER to its address"
            }
            MissingCapability::KeyspaceEvents => {
                "The shared Redis nodes do not report changes of their keys. Set notify-keyspace-events to KEA on each \
                 node, and start the lab again"
            }
            MissingCapability::OwnStores => {
                "This run needs stores of its own, but the lab uses shared ones. Start it without --postgres-url and \
                 --redis-urls, or their variables AEGIS_POSTGRES_URL and AEGIS_REDIS_URLS"
            }
        }
    }

    pub fn sentences(self) -> String {
        format!("{}.", self.text())
    }

    fn prevents_setup(self, setup: &Setup) -> bool {
        let mut stores = setup.strategy_names().filter_map(|name| setup.info(name)).flat_map(|info| info.uses);
        let mut variants = setup.strategy_names().filter_map(|name| name.variant.as_deref());
        match self {
            MissingCapability::Etcd | MissingCapability::SharedEtcd => stores.any(|store| *store == Endpoint::Etcd),
            MissingCapability::ZooKeeper | MissingCapability::SharedZooKeeper => {
                stores.any(|store| *store == Endpoint::ZooKeeper)
            }
            MissingCapability::KeyspaceEvents => stores.any(|store| matches!(store, Endpoint::Redis(_))),
            MissingCapability::OwnStores => {
                !setup.node.is_empty() || variants.any(|name| [SYNC_STANDBY.name, WAITS_FOR_REPLICA].contains(&name))
            }
        }
    }
}

/// All that one server lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct MissingCapabilities(pub Vec<MissingCapability>);

impl MissingCapabilities {
    /// The first missing capability that a run with this set-up needs. `None` if the server can play the run.
    pub fn needed_by_setup(&self, setup: &Setup) -> Option<MissingCapability> {
        self.0.iter().copied().find(|missing| missing.prevents_setup(setup))
    }

    pub fn needed_by_run<'a>(
        &self,
        setup: &Setup,
        actions: impl IntoIterator<Item = &'a Action>,
    ) -> Option<MissingCapability> {
        let needed_by_action = |action: &Action| {
            let Action::Set(change) = action else { return self.missing_own_stores(needs_own_stores(action)) };
            let mut changed = setup.clone();
            changed.apply(change);
            self.needed_by_setup(&changed)
        };
        self.needed_by_setup(setup).or_else(|| actions.into_iter().find_map(needed_by_action))
    }

    /// The same as [`MissingCapabilities::needed_by_run`] for the incident's script, which the browser does not have.
    pub fn needed_by_incident(&self, setup: &Setup, incident: Incident) -> Option<MissingCapability> {
        let restarts_coordinator = incident == Incident::StoreRestarts && !setup.coordinators().is_empty();
        self.needed_by_setup(setup)
            .or(self.missing_own_stores(restarts_coordinator || incident == Incident::StoreFailsOver))
    }

    fn missing_own_stores(&self, are_own_stores_needed: bool) -> Option<MissingCapability> {
        (are_own_stores_needed && self.0.contains(&MissingCapability::OwnStores))
            .then_some(MissingCapability::OwnStores)
    }
}

fn needs_own_stores(action: &Action) -> bool {
    match action {
        // On shared stores, the lab imitates these.
        Action::Postgres(PostgresAction::Restart) | Action::Node(NodeAction::ClockShift { .. }) => false,
        Action::Node(NodeAction::Kill(store) | NodeAction::Start(store)) => store.is_coordinator(),
        Action::Postgres(_) | Action::Node(_) | Action::Failover(_) | Action::Redis { .. } => true,
        _ => action.links().is_some_and(|links| links.endpoint.iter().any(|store| store.primary().is_some())),
    }
}
