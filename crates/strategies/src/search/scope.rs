//! The set-up and the bounds of a search. A counterexample is later confirmed on real stores, with the same set-up and
//! durations as in the model.

use domain::guard::Guard;
use domain::ids::Endpoint;
use domain::setup::{MinimumError, Setup};
use domain::strategy::pg_row_lock::idle_limit_ms;
use domain::strategy::{self, LockAt, StrategyInfo, UnknownStrategy, Variant};

pub(super) const MAX_MOVES: usize = 8;
pub(super) const MAX_FAULTS: usize = 2;
/// The longest lease, work time or lock wait in a search. Longer durations are scaled down, so that replaying a
/// counterexample on real stores is quick.
pub(super) const MAX_WAIT_MS: u64 = 6000;
/// The store timeout: long enough that commands do not time out merely because the machine is busy.
const STORE_TIMEOUT_MS: u64 = 2000;

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SearchError {
    #[error("The model checker cannot search your own lock. Test the lock in the failure matrix at /matrix.")]
    NoModel,
    #[error("The lease must be longer than its safety margin of {0} ms.")]
    ShortLease(u64),
    #[error("{}.", .0.with_remedy())]
    Minimum(MinimumError),
    #[error(transparent)]
    Unknown(#[from] UnknownStrategy),
}

#[derive(Clone, Debug)]
pub struct SearchScope {
    pub(super) setup: Setup,
    pub(super) info: &'static StrategyInfo,
    pub(super) variant: Option<&'static Variant>,
    is_scaled_down: bool,
}

impl SearchScope {
    pub fn of(requested: &Setup) -> Result<SearchScope, SearchError> {
        let (info, variant) = strategy::find(&requested.strategy)?;
        if requested.strategy.own().is_some() {
            return Err(SearchError::NoModel);
        }
        if requested.lease_ms <= requested.margin_ms {
            return Err(SearchError::ShortLease(requested.margin_ms));
        }
        requested.check_minimum().map_err(SearchError::Minimum)?;
        let grant_ms = grant_ms(info, requested.lease_ms).max(requested.lease_ms);
        // Cap the work time and the lock wait before scaling. All durations share one scale factor, so a huge value
        // would shrink a short lease to almost zero.
        let [work_ms, wait_ms] = [requested.work_ms, requested.acquire_timeout_ms]
            .map(|ms| ms.min(grant_ms.saturating_mul(2).max(MAX_WAIT_MS)));
        let longest_ms = grant_ms.max(work_ms).max(wait_ms).max(MAX_WAIT_MS);
        let scaled = |ms: u64| (u128::from(ms) * u128::from(MAX_WAIT_MS) / u128::from(longest_ms)) as u64;
        let setup = Setup {
            strategy: requested.strategy.clone(),
            lease_ms: scaled(requested.lease_ms).max(scaled(requested.margin_ms) + 1),
            margin_ms: scaled(requested.margin_ms),
            work_ms: scaled(work_ms),
            acquire_timeout_ms: scaled(wait_ms),
            lock_at_least_ms: scaled(requested.lock_at_least_ms),
            handler: requested.handler,
            renew: requested.renew,
            retry: requested.retry || requested.retries_by_itself(),
            guard: Guard::ALL.into_iter().filter(|guard| requested.guard.contains(guard)).collect(),
            sink: requested.sink,
            clock: requested.clock,
            store_timeout_ms: STORE_TIMEOUT_MS,
            node_timeout_ms: STORE_TIMEOUT_MS,
            ..Setup::default()
        };
        let durations = |setup: &Setup| (setup.lease_ms, setup.work_ms, setup.acquire_timeout_ms);
        Ok(SearchScope { is_scaled_down: durations(&setup) != durations(requested), setup, info, variant })
    }

    pub(super) fn has_lock(&self) -> bool {
        self.info.lock_at != LockAt::Nowhere
    }

    pub(super) fn has_one_redis(&self) -> bool {
        self.info.uses == [Endpoint::Redis(1)]
    }

    /// A pause long enough for every grant to expire. It includes extra time, because etcd rounds leases up to whole
    /// seconds and some stores notice an expiry late.
    pub(super) fn pause_ms(&self) -> u64 {
        grant_ms(self.info, self.setup.lease_ms).next_multiple_of(1000) + 1000
    }

    /// Describes the limits of the search to the user.
    pub fn describe(&self) -> Vec<String> {
        let Setup { lease_ms, work_ms, acquire_timeout_ms, .. } = self.setup;
        let faults = match (self.has_lock(), self.has_one_redis()) {
            (false, _) => "One replica may crash.".to_owned(),
            (true, false) => "The search tries one crash, and one pause that lasts until the lock expires.".to_owned(),
            (true, true) => {
                format!(
                    "The search injects up to {MAX_FAULTS} of these faults: a crash, a pause until the lock expires, a \
                     Redis restart."
                )
            }
        };
        let retry = match self.setup.retry {
            true => "A replica that skips the tick retries it, unless it is marked as done.",
            false => "A replica that skips the tick does not retry it.",
        };
        let mut lines = vec![
            format!(
                "The search covers two replicas with the same settings, one tick, and up to {MAX_MOVES} moves. \
                     {retry}"
            ),
            faults,
            "The search does not cover network faults, failovers, other store faults, wrong clocks, shared host \
             names, or several ticks at once."
                .to_owned(),
        ];
        if self.is_scaled_down {
            lines.push(format!(
                "Durations are scaled down so that the replay on real stores is quick: lease \
                 {lease_ms} ms, work {work_ms} ms, waiting for the lock {acquire_timeout_ms} ms."
            ));
        }
        if self.setup.lock_at_least_ms > 0 {
            lines.push(format!("A replica keeps the lock for at least {} ms.", self.setup.lock_at_least_ms));
        }
        if let Some(variant) = self.variant.filter(|variant| variant.broken) {
            let defect = variant.text;
            lines.push(format!("The shortest failure may be unrelated to this variant's deliberate defect: {defect}"));
        }
        lines
    }
}

/// How long the store keeps a lock after its holder has stopped sending commands.
pub(super) fn grant_ms(info: &StrategyInfo, lease_ms: u64) -> u64 {
    if info.has_lease || info.lock_at == LockAt::Nowhere { lease_ms } else { idle_limit_ms(lease_ms) }
}
