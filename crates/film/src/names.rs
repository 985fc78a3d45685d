//! What the pages call the locks, the stores and the bank's checks. Commands and files use their technical names.

use domain::guard::Guard;
use domain::ids::Endpoint;
use domain::setup::StrategyName;

/// The baseline and the lesson's four strategies, each with its title.
const LESSON_STRATEGIES: [(&str, &str); 5] = [
    ("none", "No lock"),
    ("pg-lease", "Database lease"),
    ("pg-claim", "Optimistic claim"),
    ("redis-set-nx", "Redis SET NX"),
    ("redlock", "Redlock"),
];

const OTHER_STRATEGIES: [(&str, &str); 7] = [
    ("pg-row-lock", "Row lock"),
    ("pg-advisory", "Advisory lock"),
    ("pg-skip-locked", "SKIP LOCKED queue"),
    ("redis-queue", "Redis queue"),
    ("k8s-lease", "Kubernetes lease"),
    ("etcd-lease", "etcd lease"),
    ("zookeeper", "ZooKeeper lock"),
];

/// `None` if no built-in strategy has this name.
pub fn strategy_title(name: &str) -> Option<&'static str> {
    LESSON_STRATEGIES.iter().chain(&OTHER_STRATEGIES).find(|(known, _)| *known == name).map(|(_, title)| *title)
}

/// The title of any lock: a strategy, a variant, an own lock or that of an application.
pub fn lock_title(name: &StrategyName) -> String {
    match (strategy_title(&name.strategy), &name.variant) {
        (Some(title), None) => title.to_owned(),
        (Some(title), Some(variant)) => format!("{title} ({variant})"),
        _ if name.strategy == domain::strategy::your_lock::INFO.name => "Your lock".to_owned(),
        _ if name.strategy == domain::application::STRATEGY => "Your application’s".to_owned(),
        _ => name.own().map_or_else(|| name.to_string(), |own| format!("Your lock “{own}”")),
    }
}

/// The product at the far end of a wire, as it is written within a sentence.
pub fn endpoint_title(endpoint: Endpoint) -> &'static str {
    match endpoint {
        Endpoint::Postgres => "Postgres",
        Endpoint::Redis(_) => "Redis",
        Endpoint::PostgresReplica | Endpoint::RedisReplica(_) => "the standby",
        Endpoint::Etcd => "etcd",
        Endpoint::ZooKeeper => "ZooKeeper",
        Endpoint::Bank => "the bank",
        Endpoint::Other => "the store",
    }
}

pub fn guard_title(guard: Option<Guard>) -> &'static str {
    match guard {
        None => "No check",
        Some(Guard::MaxSeen) => "Highest fencing token",
        Some(Guard::CurrentEpoch) => "Current fencing token",
        Some(Guard::UniqueSlot) => "Idempotency key",
    }
}
