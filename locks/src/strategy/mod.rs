//! Lock strategies: the ways in which replicas can agree on who runs a job.
//!
//! Each strategy is one folder:
//!
//! | file | content |
//! |---|---|
//! | `mod.rs` | the [`Info`]: name, description, variants, transition table |
//! | `machine.rs` and others | the state machine and its store commands; only with the feature `strategies` |
//! | `expected.toml` | which failures it covers: its column of the failure matrix |
//! | `about.md` | what it does, what it costs and when to choose it: its section of `docs/strategies.md` |
//! | `tests.rs` | unit tests |
//!
//! To add a strategy, follow "Add a strategy" in `CONTRIBUTING.md`.
//!
//! A strategy is a state machine without I/O, clock or randomness. It receives an [`Input`] together with the replica's
//! monotonic time and returns [`Output`]s, which the driver in the replica performs. The driver answers every output
//! that can stop at a gate (a breakpoint) with an input. A normal attempt looks like this (`→` input, `←` output):
//!
//! ```text
//! → Due                ← Send acquire
//! → Reply              ← Enter            driver: gate `enter`, then check `now < not_after`
//! → Entered            the handler works  (or → EnterRefused: the grant has expired)
//! → WorkEnded          ← Effect           driver: check `now < not_after`, then gate `effect`
//! → EffectSent         the effect is on its way  (or → EffectRefused: the grant has expired)
//! → EffectAnswered     ← Leave            driver: gate `leave`
//! → Left               ← Send release     repeated with the same token until the lease has expired
//! → Reply              ← Finish
//! ```

use crate::setup::StrategyName;

#[cfg(feature = "strategies")]
mod contract;
#[cfg(feature = "strategies")]
mod critical_section;
pub mod epochs;
mod info;
mod lease;
pub mod recipe;
pub mod redis_keys;
#[cfg(feature = "strategies")]
pub mod wait_queue;

#[cfg(feature = "strategies")]
pub use contract::{
    EffectAnswer, Input, Language, Op, Output, Param, Reply, Session, SessionSpec, Strategy, Visitor, Why, Wire,
    WorkEnd,
};
pub use info::{Commands, Epochs, Info, LockAt, LockScope, Mutant, SYNC_STANDBY};
pub use redlock::restart_delay_ms;

/// Generates `ALL` and `dispatch` from a list of `module::StateMachine` entries.
macro_rules! registry {
    ($($module:ident::$machine:ident,)*) => {
        /// All strategies, in the order in which pages list them.
        pub const ALL: &[&Info] = &[$(&$module::INFO),*];

        /// Call the visitor with the state machine of the named strategy.
        #[cfg(feature = "strategies")]
        pub fn dispatch<V: Visitor>(name: &StrategyName, visitor: V) -> Result<V::Out, Unknown> {
            let (info, mutant) = find(name)?;
            let mutant = mutant.map(|mutant| mutant.name);
            $(if info.name == $module::INFO.name {
                return Ok(visitor.visit::<$module::$machine>(mutant));
            })*
            Ok(visitor.visit::<own::OwnLock>(None))
        }

        /// Like [`dispatch`], but for the model checker. Returns `None` if no built-in strategy has this name.
        #[cfg(feature = "strategies")]
        pub(crate) fn dispatch_model<V: crate::model::ModelVisitor>(name: &str, visitor: V) -> Option<V::Out> {
            $(if name == $module::INFO.name {
                return Some(visitor.visit::<$module::$machine>());
            })*
            None
        }
    };
}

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
pub mod zookeeper;

registry! {
    none::NoLock,
    pg_lease::PgLease,
    pg_claim::PgClaim,
    pg_row_lock::PgRowLock,
    redis_set_nx::RedisSetNx,
    redlock::Redlock,
    pg_advisory::PgAdvisory,
    pg_skip_locked::PgSkipLocked,
    redis_queue::RedisQueue,
    k8s_lease::K8sLease,
    etcd_lease::EtcdLease,
    zookeeper::ZooKeeper,
}

/// Looks up a strategy by name. The name must not include a variant.
pub fn info(name: &str) -> Option<&'static Info> {
    ALL.iter().copied().chain([&own::INFO]).find(|info| info.name == name)
}

/// The error for an unknown strategy or variant name.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Unknown {
    #[error(
        "no strategy is called {name:?}; the strategies are {}",
        ALL.iter().map(|info| info.name).collect::<Vec<_>>().join(", ")
    )]
    Strategy { name: String },
    #[error("your lock must be named own/NAME, where NAME has 1 to 30 lower-case letters, digits, `-` and `_`")]
    OwnName,
    #[error("{strategy} has no mutant {name:?}; {}", variants(allowed))]
    Mutant { strategy: &'static str, name: String, allowed: Vec<&'static str> },
}

fn variants(allowed: &[&str]) -> String {
    match allowed {
        [] => "use the plain strategy name".to_owned(),
        allowed => format!("it has {}", allowed.join(", ")),
    }
}

/// Looks up the strategy and the optional variant that `name` refers to.
pub fn find(name: &StrategyName) -> Result<(&'static Info, Option<&'static Mutant>), Unknown> {
    let info = info(&name.strategy).ok_or_else(|| Unknown::Strategy { name: name.strategy.clone() })?;
    if info.name == own::INFO.name {
        return name.own().filter(|name| own::is_valid_name(name)).map(|_| (info, None)).ok_or(Unknown::OwnName);
    }
    match &name.mutant {
        None => Ok((info, None)),
        Some(mutant) => match info.mutant(mutant) {
            Some(mutant) => Ok((info, Some(mutant))),
            None => Err(Unknown::Mutant {
                strategy: info.name,
                name: mutant.clone(),
                allowed: info.mutants.iter().map(|mutant| mutant.name).collect(),
            }),
        },
    }
}

#[cfg(all(test, feature = "strategies"))]
mod testing;
#[cfg(all(test, feature = "strategies"))]
mod tests;
