//! Describes the lock strategies, the ways in which replicas can agree on who runs a job. Each has a [`StrategyInfo`]
//! here: its name, variants, transition table, commands and listing. That is all that the pages and the judge need. The
//! state machines are in the crate `strategies`.

use crate::ids::StrategyName;

pub mod epochs;
mod info;
mod labels;
mod lease;
pub mod listing;
mod recipe;
pub mod redis_keys;

pub use info::{Commands, EpochSource, LockAt, LockScope, SYNC_STANDBY, StrategyInfo, Variant};
pub use labels::label_in_words;
pub use listing::{Anchor, Listing};

pub mod etcd_lease;
pub mod k8s_lease;
pub mod none;
pub mod own;
pub mod pg_advisory;
pub mod pg_claim;
pub mod pg_lease;
pub mod pg_row_lock;
pub mod pg_skip_locked;
pub mod redis_queue;
pub mod redis_set_nx;
pub mod redlock;
pub mod your_lock;
pub mod zookeeper;

/// The state in which a strategy does nothing until its timer ends.
pub const WAITING: &str = "waiting";

/// The name of the `redis-set-nx` variant that waits until the Redis replica has acknowledged the write of the lock.
pub const WAITS_FOR_REPLICA: &str = "wait-1";

/// All strategies, in the order in which pages list them.
pub const ALL: &[&StrategyInfo] = &[
    &none::INFO,
    &pg_lease::INFO,
    &pg_claim::INFO,
    &pg_row_lock::INFO,
    &redis_set_nx::INFO,
    &redlock::INFO,
    &pg_advisory::INFO,
    &pg_skip_locked::INFO,
    &redis_queue::INFO,
    &k8s_lease::INFO,
    &etcd_lease::INFO,
    &zookeeper::INFO,
];

/// The strategies that lab and matrix show without "More locks".
pub const SHOWN_BY_DEFAULT: [&str; 6] = ["none", "pg-lease", "pg-claim", "pg-row-lock", "redis-set-nx", "redlock"];

/// Looks up a strategy by name. The name must not include a variant.
pub fn info(name: &str) -> Option<&'static StrategyInfo> {
    ALL.iter().copied().chain([&own::INFO, &your_lock::INFO]).find(|info| info.name == name)
}

/// The error for an unknown strategy or variant name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum UnknownStrategy {
    #[error(
        "no strategy is called {name:?}; the strategies are {}",
        ALL.iter().map(|info| info.name).collect::<Vec<_>>().join(", ")
    )]
    Strategy { name: String },
    #[error("your lock must be named own/NAME, where NAME has 1 to 30 lower-case letters, digits, `-` and `_`")]
    OwnName,
    #[error("{strategy} has no mutant {name:?}; {}", variant_hint(allowed))]
    Variant { strategy: &'static str, name: String, allowed: Vec<&'static str> },
}

fn variant_hint(allowed: &[&str]) -> String {
    match allowed {
        [] => "use the plain strategy name".to_owned(),
        allowed => format!("it has {}", allowed.join(", ")),
    }
}

/// Looks up the strategy and the optional variant that `name` refers to.
pub fn find(name: &StrategyName) -> Result<(&'static StrategyInfo, Option<&'static Variant>), UnknownStrategy> {
    let info = info(&name.strategy).ok_or_else(|| UnknownStrategy::Strategy { name: name.strategy.clone() })?;
    if info.name == own::INFO.name {
        let has_valid_name = name.own().is_some_and(own::is_valid_name);
        return if has_valid_name { Ok((info, None)) } else { Err(UnknownStrategy::OwnName) };
    }
    match &name.variant {
        None => Ok((info, None)),
        Some(variant) => match info.variant(variant) {
            Some(variant) => Ok((info, Some(variant))),
            None => Err(UnknownStrategy::Variant {
                strategy: info.name,
                name: variant.clone(),
                allowed: info.variants.iter().map(|variant| variant.name).collect(),
            }),
        },
    }
}
