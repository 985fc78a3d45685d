//! Finds the state machine and the texts of a strategy.

use domain::setup::StrategyName;
use domain::strategy::{self, StrategyInfo, UnknownStrategy};

use crate::contract::Visitor;
use crate::{model, own};

/// The texts in a strategy's folder.
pub struct Texts {
    pub info: &'static StrategyInfo,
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
        pub fn dispatch<V: Visitor>(name: &StrategyName, visitor: V) -> Result<V::Out, UnknownStrategy> {
            let (info, variant) = strategy::find(name)?;
            let variant = variant.map(|variant| variant.name);
            $(if info.name == strategy::$module::INFO.name {
                return Ok(visitor.visit::<crate::$module::$machine>(variant));
            })*
            if info.name == strategy::your_lock::INFO.name {
                return Ok(visitor.visit::<crate::your_lock::YourLock>(None));
            }
            Ok(visitor.visit::<own::OwnLockMachine>(None))
        }

        /// Like [`dispatch`], but for the model checker. Returns `None` if no built-in strategy has this name.
        pub(crate) fn dispatch_model<V: model::ModelVisitor>(name: &str, visitor: V) -> Option<V::Out> {
            $(if name == strategy::$module::INFO.name {
                return Some(visitor.visit::<crate::$module::$machine>());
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
