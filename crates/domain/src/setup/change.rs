//! Changes to the settings of a run that is going on.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{Clock, Handler, Setup};
use crate::guard::Guard;
use crate::ids::{SinkName, StrategyName};

/// The settings that the action `set` may change during a run. Current attempts keep the settings that they started
/// with. See [`Setup`] for the meaning of each field.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(default, deny_unknown_fields)]
pub struct SetupChange {
    #[serde(skip_serializing_if = "Option::is_none")]
    pub strategy: Option<StrategyName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lease_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub work_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub handler: Option<Handler>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub renew: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub acquire_timeout_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub lock_at_least_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub retry: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub guard: Option<Vec<Guard>>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sink: Option<SinkName>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub clock: Option<Clock>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub cron: Option<bool>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub every_s: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub store_timeout_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub node_timeout_ms: Option<u64>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub margin_ms: Option<u64>,
}

impl Setup {
    /// Apply a change. Settings that are not in the change stay as they are.
    pub fn apply(&mut self, change: &SetupChange) {
        if let Some(strategy) = &change.strategy {
            self.strategy = strategy.clone();
        }
        self.lease_ms = change.lease_ms.unwrap_or(self.lease_ms);
        self.work_ms = change.work_ms.unwrap_or(self.work_ms);
        self.handler = change.handler.unwrap_or(self.handler);
        self.renew = change.renew.unwrap_or(self.renew);
        self.acquire_timeout_ms = change.acquire_timeout_ms.unwrap_or(self.acquire_timeout_ms);
        self.lock_at_least_ms = change.lock_at_least_ms.unwrap_or(self.lock_at_least_ms);
        self.retry = change.retry.unwrap_or(self.retry);
        if let Some(guard) = &change.guard {
            self.guard = guard.clone();
        }
        self.sink = change.sink.unwrap_or(self.sink);
        self.clock = change.clock.unwrap_or(self.clock);
        self.cron = change.cron.unwrap_or(self.cron);
        self.every_s = change.every_s.unwrap_or(self.every_s);
        self.store_timeout_ms = change.store_timeout_ms.unwrap_or(self.store_timeout_ms);
        self.node_timeout_ms = change.node_timeout_ms.unwrap_or(self.node_timeout_ms);
        self.margin_ms = change.margin_ms.unwrap_or(self.margin_ms);
    }

    /// Returns the change that turns this set-up into `to`. Ignores settings that cannot change during a run.
    pub fn change_to(&self, to: &Setup) -> SetupChange {
        fn if_changed<T: PartialEq + Clone>(from: &T, to: &T) -> Option<T> {
            (from != to).then(|| to.clone())
        }
        SetupChange {
            strategy: if_changed(&self.strategy, &to.strategy),
            lease_ms: if_changed(&self.lease_ms, &to.lease_ms),
            work_ms: if_changed(&self.work_ms, &to.work_ms),
            handler: if_changed(&self.handler, &to.handler),
            renew: if_changed(&self.renew, &to.renew),
            acquire_timeout_ms: if_changed(&self.acquire_timeout_ms, &to.acquire_timeout_ms),
            lock_at_least_ms: if_changed(&self.lock_at_least_ms, &to.lock_at_least_ms),
            retry: if_changed(&self.retry, &to.retry),
            guard: if_changed(&self.guard, &to.guard),
            sink: if_changed(&self.sink, &to.sink),
            clock: if_changed(&self.clock, &to.clock),
            cron: if_changed(&self.cron, &to.cron),
            every_s: if_changed(&self.every_s, &to.every_s),
            store_timeout_ms: if_changed(&self.store_timeout_ms, &to.store_timeout_ms),
            node_timeout_ms: if_changed(&self.node_timeout_ms, &to.node_timeout_ms),
            margin_ms: if_changed(&self.margin_ms, &to.margin_ms),
        }
    }
}
