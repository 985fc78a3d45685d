//! Says which set-ups can keep a lock for a minimum time (`lock_at_least_ms`). To keep it, the holder shortens its lease
//! instead of releasing it. That needs a lock with an expiry of its own, which outlives its holder.

use super::Setup;
use crate::strategy::{ALL, LockAt, LockScope, StrategyInfo, own};

/// Why a set-up cannot keep its lock for `lock_at_least_ms`.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum MinimumError {
    #[error("`lock_at_least_ms` does not work with `{strategy}`: {why}")]
    Strategy { strategy: String, why: &'static str },
    #[error("`lock_at_least_ms` {minimum_ms} is above `lease_ms` {lease_ms}")]
    AboveLease { minimum_ms: u64, lease_ms: u64 },
}

impl MinimumError {
    /// What would work instead.
    pub fn remedy(&self) -> String {
        match self {
            MinimumError::Strategy { .. } => {
                let supporting = ALL.iter().filter(|info| info.can_keep_lock());
                let names: Vec<String> = supporting.map(|info| format!("`{}`", info.name)).collect();
                format!("`lock_at_least_ms = 0`, or one of the strategies {}", names.join(", "))
            }
            MinimumError::AboveLease { .. } => "a minimum that is no longer than the lease".to_owned(),
        }
    }

    /// The cause and the remedy in one sentence.
    pub fn with_remedy(&self) -> String {
        format!("{self}; use {}", self.remedy())
    }
}

impl StrategyInfo {
    /// Whether the strategy supports `lock_at_least_ms`.
    pub fn can_keep_lock(&self) -> bool {
        self.why_minimum_is_unsupported().is_none()
    }

    fn why_minimum_is_unsupported(&self) -> Option<&'static str> {
        match self.lock_at {
            _ if self.name == own::INFO.name => Some("the adapter protocol has no request that keeps a lock"),
            LockAt::LocksRow | LockAt::Keys { .. } => None,
            LockAt::Nowhere => Some("it has no lock"),
            _ if self.scope == LockScope::Slot => Some("it already remembers which ticks are done"),
            LockAt::LeaseObject => Some("the leader already keeps its lock between ticks"),
            LockAt::RowLock => Some("its lock ends with the holder's transaction"),
            LockAt::EtcdQueue => Some("its lock ends with the holder's etcd lease, which cannot be shortened"),
            _ => Some("its lock belongs to the holder's session, and has no expiry of its own"),
        }
    }
}

impl Setup {
    /// Checks that every replica can keep its lock for `lock_at_least_ms`.
    pub fn check_minimum(&self) -> Result<(), MinimumError> {
        let minimum_ms = self.lock_at_least_ms;
        if minimum_ms == 0 {
            return Ok(());
        }
        for name in self.strategy_names() {
            if let Some(why) = crate::strategy::info(&name.strategy).and_then(StrategyInfo::why_minimum_is_unsupported)
            {
                return Err(MinimumError::Strategy { strategy: name.to_string(), why });
            }
        }
        let lease_ms = self.replica.values().filter_map(|overrides| overrides.lease_ms).fold(self.lease_ms, u64::min);
        if minimum_ms > lease_ms { Err(MinimumError::AboveLease { minimum_ms, lease_ms }) } else { Ok(()) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::setup::ReplicaSetup;

    fn keeping(strategy: &str) -> Setup {
        Setup { strategy: strategy.into(), lease_ms: 3000, lock_at_least_ms: 3000, ..Setup::default() }
    }

    #[test]
    fn only_locks_with_an_expiry_of_their_own_can_be_kept() {
        let names = ALL.iter().map(|info| info.name).chain(["own/mine", "redlock/plain-del"]);
        let supporting: Vec<&str> = names.filter(|name| keeping(name).check_minimum().is_ok()).collect();
        assert_eq!(supporting, ["pg-lease", "redis-set-nx", "redlock", "redlock/plain-del"]);
        assert_eq!(Setup { lock_at_least_ms: 0, ..keeping("pg-advisory") }.check_minimum(), Ok(()));
    }

    #[test]
    fn the_settings_of_single_replicas_count() {
        let check = |own| Setup { replica: [("B".to_owned(), own)].into(), ..keeping("pg-lease") }.check_minimum();
        assert_eq!(
            check(ReplicaSetup { lease_ms: Some(2999), ..ReplicaSetup::default() }),
            Err(MinimumError::AboveLease { minimum_ms: 3000, lease_ms: 2999 })
        );
        let refused = check(ReplicaSetup { strategy: Some("pg-claim".into()), ..ReplicaSetup::default() });
        assert!(matches!(refused, Err(MinimumError::Strategy { strategy, .. }) if strategy == "pg-claim"));
    }
}
