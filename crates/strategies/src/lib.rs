//! The lock strategies as state machines, a model of the stores to check them against, and the search for a way to break
//! them. [`locks::strategy`] describes each strategy for the pages. Here it has a folder of the same name:
//!
//! | file | content |
//! |---|---|
//! | `machine.rs` and others | the state machine and its store commands |
//! | `expected.toml` | which failures it covers: its column of the failure matrix |
//! | `about.md` | what it does, what it costs and when to choose it: its section of `docs/strategies.md` |
//! | `tests.rs` | unit tests |
//!
//! | module | content |
//! |---|---|
//! | `lease`, [`recipe`] | the two state machines that most strategies share |
//! | [`epochs`], [`redis_keys`], [`wait_queue`] | commands that several strategies send |
//! | [`model`] | replicas, stores and sink as a model, for model checks |
//! | [`search`] | the shortest way to a double or lost payment in that model, as a scenario |
//!
//! To add a strategy, follow `docs/extending/strategy.md`.
//!
//! A strategy is a state machine without I/O, clock or randomness. It receives an [`Input`] together with the replica's
//! monotonic time and returns [`Output`]s, which the driver in the replica performs. The driver answers every output
//! that can stop at a gate with an input. A normal attempt looks like this (`→` input, `←` output):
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

mod contract;
mod critical_section;
pub mod epochs;
mod lease;
pub mod model;
pub mod recipe;
pub mod redis_keys;
pub mod search;
#[cfg(test)]
mod testing;
#[cfg(test)]
mod tests;
pub mod wait_queue;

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

use locks::setup::StrategyName;
use locks::strategy::{self, Info, Unknown};

pub use contract::{
    EffectAnswer, Input, Language, Op, Output, Param, Reply, Session, SessionSpec, Strategy, Visitor, Why, Wire,
    WorkEnd,
};

/// The texts in a strategy's folder.
pub struct Texts {
    pub info: &'static Info,
    /// The contents of the strategy's `expected.toml`. It says which faults of the failure matrix the strategy covers,
    /// and why.
    pub expected: &'static str,
    /// The contents of the strategy's `about.md`, which explains how the strategy works and when to choose it.
    pub about: &'static str,
}

/// Generates `TEXTS` and `dispatch` from a list of `module::StateMachine` entries.
macro_rules! registry {
    ($($module:ident::$machine:ident,)*) => {
        /// The texts of all strategies, in the order of [`strategy::ALL`].
        pub const TEXTS: &[Texts] = &[$(Texts {
            info: &strategy::$module::INFO,
            expected: include_str!(concat!(stringify!($module), "/expected.toml")),
            about: include_str!(concat!(stringify!($module), "/about.md")),
        }),*];

        /// Call the visitor with the state machine of the named strategy.
        pub fn dispatch<V: Visitor>(name: &StrategyName, visitor: V) -> Result<V::Out, Unknown> {
            let (info, variant) = strategy::find(name)?;
            let variant = variant.map(|variant| variant.name);
            $(if info.name == strategy::$module::INFO.name {
                return Ok(visitor.visit::<$module::$machine>(variant));
            })*
            Ok(visitor.visit::<own::OwnLock>(None))
        }

        /// Like [`dispatch`], but for the model checker. Returns `None` if no built-in strategy has this name.
        pub(crate) fn dispatch_model<V: model::ModelVisitor>(name: &str, visitor: V) -> Option<V::Out> {
            $(if name == strategy::$module::INFO.name {
                return Some(visitor.visit::<$module::$machine>());
            })*
            None
        }
    };
}

// A strategy that is missing below would be run as an own lock.
const _: () = assert!(TEXTS.len() == strategy::ALL.len(), "list the strategy in `registry!` and in `ALL`");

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
