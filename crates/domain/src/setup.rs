//! The settings of a run. A [`Setup`] is complete, with all defaults filled in. A [`SetupChange`] holds the settings
//! that the action `set` may change while the run goes on.

use borsh::{BorshDeserialize, BorshSerialize};
mod change;
mod minimum;

use std::collections::BTreeMap;

use serde::{Deserialize, Serialize};

use crate::catalog::{self, CatalogError, Change, Schedule};
use crate::guard::Guard;
pub use crate::ids::StrategyName;
use crate::ids::{CommandName, Endpoint, Gate, SinkName};
use crate::incident::Incident;
use crate::strategy::own::AdapterProfile;
use crate::strategy::{self, LockAt, StrategyInfo, redlock};
pub use change::SetupChange;
pub use minimum::MinimumError;

/// How the handler reacts when it is asked to stop because the grant has expired.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Handler {
    #[default]
    Cooperative,
    /// The handler ignores the request to stop, and performs its side effect without checking that it still holds the
    /// lock.
    Stubborn,
    /// The handler blocks the thread of the lock's state machine, so that nothing can ask it to stop.
    Blocking,
    /// The handler blocks like `Blocking`, and then performs its side effect without a check, like `Stubborn`.
    #[serde(rename = "blocking-stubborn")]
    BlockingStubborn,
}

impl Handler {
    pub const ALL: [Handler; 4] =
        [Handler::Cooperative, Handler::Stubborn, Handler::Blocking, Handler::BlockingStubborn];

    /// The handler's name in scenario files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    /// Whether the work runs on the thread that renews the lock.
    pub fn blocks(self) -> bool {
        matches!(self, Handler::Blocking | Handler::BlockingStubborn)
    }

    /// Whether the handler performs its side effect even after the grant has ended.
    pub fn is_stubborn(self) -> bool {
        matches!(self, Handler::Stubborn | Handler::BlockingStubborn)
    }
}

/// The clock that measures a lease.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Default, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Clock {
    /// The store's clock, read inside the statement.
    #[default]
    Store,
    /// The replica's wall clock. Deliberately unsafe, because the clocks of replicas can disagree.
    Replica,
}

/// A deliberate defect in a component other than the lock strategy. The `mutant` setting enables it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BrokenPart {
    /// The defect's name, such as `binder/local-time`.
    pub name: &'static str,
    /// Explains the defect to learners, in one sentence.
    pub text: &'static str,
}

/// A deliberate defect: each replica counts a schedule's period from its own start time, so replicas disagree about
/// when a slot is due.
pub const PROCESS_START: &str = "binder/process-start";

/// A deliberate defect: timers match the cron expression against local time, and ignore daylight saving changes.
pub const LOCAL_TIME: &str = "binder/local-time";

/// A deliberate defect: timers do not remember which slots have fired.
pub const NO_MEMORY: &str = "binder/no-memory";

pub const BROKEN_PARTS: &[BrokenPart] = &[
    BrokenPart {
        name: PROCESS_START,
        text: "Each replica counts a schedule's period from the time at which its own process started. As a result, two \
           replicas never agree on which tick is due.",
    },
    BrokenPart {
        name: LOCAL_TIME,
        text: "A timer fires whenever the local time matches its cron expression. As a result, a nightly job runs \
               twice when daylight saving time ends, and is skipped when daylight saving time begins.",
    },
    BrokenPart {
        name: NO_MEMORY,
        text: "A timer looks only at the clock, and forgets which ticks it has fired. As a result, a tick runs again \
               when the clock is set back past its fire time.",
    },
];

/// Selects the gates at which attempts stop until a scenario step resumes them.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Gated {
    /// Attempts never stop at a gate.
    No,
    /// Attempts stop at the default gates, and also before the listed commands. If a listed command is not in
    /// [`Gate::OPEN_BY_DEFAULT`], it has a gate already, and listing it adds one before each retry. Listing
    /// [`CommandName::Effect`] adds [`Gate::Check`].
    Yes(Vec<CommandName>),
}

impl Gated {
    /// Whether attempts stop at the gate `gate`. `is_retry` is true if the command is being retried.
    pub fn closed_at(&self, gate: &Gate, is_retry: bool) -> bool {
        let Gated::Yes(extra_commands) = self else { return false };
        match gate {
            Gate::Send(Some(command)) if is_retry || Gate::OPEN_BY_DEFAULT.contains(command) => {
                extra_commands.contains(command)
            }
            Gate::Check => extra_commands.contains(&CommandName::Effect),
            _ => true,
        }
    }
}

/// Overrides for one replica. A field that is `None` inherits the run's setting.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(default)]
pub struct ReplicaSetup {
    pub lease_ms: Option<u64>,
    pub work_ms: Option<u64>,
    pub handler: Option<Handler>,
    pub renew: Option<bool>,
    pub acquire_timeout_ms: Option<u64>,
    pub strategy: Option<StrategyName>,
    /// The replica's host name. `None`: the same as the replica's name.
    pub host: Option<String>,
    /// The time zone of the replica's database sessions, as an IANA name.
    pub time_zone: Option<String>,
    /// The isolation level of the replica's database sessions, as Postgres spells it.
    pub isolation: Option<String>,
    /// How far the replica's wall clock is ahead when the run begins, in milliseconds.
    pub clock_shift_ms: Option<i64>,
    /// Simulates outdated time zone data. Each key is a time zone, and its value is the zone whose rules the replica
    /// wrongly applies.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub zone_rules: BTreeMap<String, String>,
}

/// The settings of one Redis node.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(default)]
pub struct NodeSetup {
    /// Redis's `maxmemory` setting, in the syntax of `redis.conf`.
    pub maxmemory: Option<String>,
    /// Redis's `maxmemory-policy` setting, such as `allkeys-lru`.
    pub maxmemory_policy: Option<String>,
    /// Whether to run Redis as a single-node cluster, so that the restrictions of cluster mode apply.
    pub cluster: bool,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(default)]
pub struct Setup {
    pub strategy: StrategyName,
    /// The names of the replicas that the run starts with.
    pub replicas: Vec<String>,
    pub lease_ms: u64,
    /// How long the job handler's simulated work takes.
    pub work_ms: u64,
    pub handler: Handler,
    /// Whether to renew the lease while the handler works.
    pub renew: bool,
    /// Whether a lease is renewed as by ShedLock's `KeepAliveLockProvider` with database time: after half of its time
    /// instead of a third, and with the loss of its minimum. Only the page that tries a user's lock times sets this
    /// field; a scenario file cannot.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub renews_like_shedlock: bool,
    /// How long to wait for a busy lock. With 0, the replica skips the slot immediately.
    pub acquire_timeout_ms: u64,
    /// How long the lock stays taken even if the job ends sooner, counted from the request that got it.
    #[serde(skip_serializing_if = "is_zero")]
    pub lock_at_least_ms: u64,
    /// Whether a replica that skipped a slot asks again, until the slot is marked as done or the replica has run it.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub retry: bool,
    /// Whether every attempt reads its slot's done mark once it has the lock, and sets it after the effect.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub done_mark: bool,
    /// The checks that the sink runs before it accepts a side effect, such as a fencing token check.
    pub guard: Vec<Guard>,
    pub sink: SinkName,
    pub clock: Clock,
    /// Whether each replica's cron timers start jobs automatically.
    pub cron: bool,
    /// How often each default schedule fires, in seconds.
    pub every_s: u64,
    pub gated: Gated,
    /// Whether each step lasts until the whole run is at rest, so that the time between steps changes nothing.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub lockstep: bool,
    /// The seed for all random numbers of the run.
    pub seed: u64,
    /// The timeout of a command to a store.
    pub store_timeout_ms: u64,
    /// The timeout of a command to a single Redlock node.
    pub node_timeout_ms: u64,
    /// How long before the end of its lease a replica stops trusting it.
    pub margin_ms: u64,
    /// How long attempts may take to finish after the scenario's last step.
    pub end_limit_ms: u64,
    /// Defects from [`BROKEN_PARTS`] that are switched on.
    #[serde(rename = "mutant")]
    pub broken_parts: Vec<String>,
    /// Overrides for individual replicas, keyed by replica name.
    pub replica: BTreeMap<String, ReplicaSetup>,
    /// Settings for individual Redis nodes, keyed by node name (`redis-1` to `redis-5`).
    pub node: BTreeMap<String, NodeSetup>,
    /// The schedules configured for this run. If empty, the run uses the default schedules.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub schedules: Vec<Schedule>,
    /// If set, timers follow a simulated clock. It starts at this time (RFC 3339), and only a scenario's `time` action
    /// advances it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub start_time: Option<String>,
    /// The user-supplied locks that the run may use, by name. Only the server sets this field; a scenario file cannot.
    #[serde(skip_serializing_if = "BTreeMap::is_empty")]
    pub own_locks: BTreeMap<String, AdapterProfile>,
    /// Set if copies of a user's application run in place of the lab's replicas. A scenario file cannot set it either.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub application: Option<crate::application::Profile>,
}

fn is_zero(ms: &u64) -> bool {
    *ms == 0
}

impl Default for Setup {
    /// The defaults of scenario files.
    fn default() -> Self {
        Setup {
            strategy: "none".into(),
            replicas: vec!["A".to_owned(), "B".to_owned()],
            lease_ms: 3000,
            work_ms: 200,
            handler: Handler::Cooperative,
            renew: false,
            renews_like_shedlock: false,
            acquire_timeout_ms: 0,
            lock_at_least_ms: 0,
            retry: false,
            done_mark: false,
            guard: Vec::new(),
            sink: SinkName::Bank,
            clock: Clock::Store,
            cron: false,
            every_s: 5,
            gated: Gated::Yes(Vec::new()),
            lockstep: false,
            seed: 1,
            store_timeout_ms: 200,
            node_timeout_ms: 100,
            margin_ms: 50,
            end_limit_ms: 20_000,
            broken_parts: Vec::new(),
            replica: BTreeMap::new(),
            node: BTreeMap::new(),
            schedules: Vec::new(),
            start_time: None,
            own_locks: BTreeMap::new(),
            application: None,
        }
    }
}

impl Setup {
    /// The maximum number of replicas in a run.
    pub const MAX_REPLICAS: usize = 50;
    /// The maximum number of replicas in an interactive run.
    pub const MAX_LIVE_REPLICAS: usize = 24;
    /// The most that the lab accepts for a lease, a job or a wait for the lock.
    pub const MAX_DURATION_MS: u64 = 600_000;

    /// The defaults of interactive runs: three replicas with cron timers, and no gates.
    pub fn live() -> Self {
        Setup {
            replicas: ["A", "B", "C"].map(str::to_owned).to_vec(),
            lease_ms: 1500,
            work_ms: 350,
            cron: true,
            gated: Gated::No,
            ..Setup::default()
        }
    }

    /// The set-up with which the lab opens: one job on two replicas that wait at gates. Lease and timeouts are long,
    /// so that neither thinking nor a busy machine changes the outcome.
    pub fn by_hand() -> Self {
        Setup {
            strategy: strategy::pg_lease::INFO.name.into(),
            retry: true,
            lease_ms: 600_000,
            store_timeout_ms: 3000,
            node_timeout_ms: 3000,
            schedules: catalog::defaults().into_iter().take(1).collect(),
            ..Setup::default()
        }
    }

    /// Whether `lockstep` is in force. It needs gates, and a user's library keeps its own time.
    pub fn is_in_lockstep(&self) -> bool {
        self.lockstep && self.gated != Gated::No && self.strategy_names().all(|name| name.own().is_none())
    }

    /// Whether a replica needs the scripts of the homework's lock.
    pub fn needs_scripts(&self) -> bool {
        self.strategy_names().any(|name| name.strategy == strategy::your_lock::INFO.name)
    }

    /// Which of etcd and ZooKeeper the strategies use.
    pub fn coordinators(&self) -> Vec<Endpoint> {
        let is_used = |store: &Endpoint| {
            self.strategy_names().filter_map(|name| self.info(name)).any(|info| info.uses.contains(store))
        };
        Endpoint::COORDINATORS.into_iter().filter(is_used).collect()
    }

    /// Whether the lock is a queue, which hands out an unfinished slot again whatever `retry` says.
    pub fn retries_by_itself(&self) -> bool {
        self.info(&self.strategy).is_some_and(|info| matches!(info.lock_at, LockAt::JobRow | LockAt::Queue))
    }

    /// Whether `done_mark` is in force. A queue would keep handing out a slot that nobody runs.
    pub fn has_done_mark(&self) -> bool {
        self.done_mark && !self.retries_by_itself()
    }

    /// Whether the incident can happen to this lock. Only Postgres and Redis have a standby.
    pub fn allows(&self, incident: Incident) -> bool {
        let Some(info) = self.info(&self.strategy) else { return false };
        let store = info.uses.first().filter(|_| info.lock_at != LockAt::Nowhere);
        match incident {
            Incident::StoreFailsOver => matches!(store, Some(Endpoint::Postgres | Endpoint::Redis(_))),
            _ => store.is_some() || !incident.needs_store(),
        }
    }

    /// Returns the run's settings with the named replica's overrides applied.
    pub fn of_replica(&self, name: &str) -> Setup {
        let mut setup = self.clone();
        let Some(overrides) = self.replica.get(name) else { return setup };
        setup.lease_ms = overrides.lease_ms.unwrap_or(setup.lease_ms);
        setup.work_ms = overrides.work_ms.unwrap_or(setup.work_ms);
        setup.handler = overrides.handler.unwrap_or(setup.handler);
        setup.renew = overrides.renew.unwrap_or(setup.renew);
        setup.acquire_timeout_ms = overrides.acquire_timeout_ms.unwrap_or(setup.acquire_timeout_ms);
        if let Some(strategy) = &overrides.strategy {
            setup.strategy = strategy.clone();
        }
        setup
    }

    /// The run's strategy, followed by the strategies that individual replicas use instead.
    pub fn strategy_names(&self) -> impl Iterator<Item = &StrategyName> {
        [&self.strategy].into_iter().chain(self.replica.values().filter_map(|overrides| overrides.strategy.as_ref()))
    }

    pub fn profile(&self, name: &StrategyName) -> Option<&AdapterProfile> {
        self.own_locks.get(name.own()?)
    }

    /// Describes the strategy `name`, which may be built in or supplied by the user.
    pub fn info(&self, name: &StrategyName) -> Option<StrategyInfo> {
        let user_supplied =
            self.application.map(|application| application.info()).or(self.profile(name).map(AdapterProfile::info));
        user_supplied.or_else(|| strategy::info(&name.strategy).copied())
    }

    /// Returns the configured schedules, or the default ones if none are configured.
    pub fn catalog(&self) -> Vec<Schedule> {
        if self.schedules.is_empty() { catalog::defaults() } else { self.schedules.clone() }
    }

    /// Applies the changes to the list of schedules. If one change fails, none is applied.
    pub fn change_catalog(&mut self, changes: &[Change]) -> Result<(), CatalogError> {
        self.schedules = catalog::apply(self.catalog(), changes)?;
        Ok(())
    }

    /// How long a replica works on a slot: the replica's `work_ms` if set, else the schedule's, else the run's.
    pub fn work_ms_of(&self, replica: &str, schedule: Option<&Schedule>) -> u64 {
        let replica_work_ms = self.replica.get(replica).and_then(|overrides| overrides.work_ms);
        replica_work_ms.or(schedule.and_then(|schedule| schedule.work_ms)).unwrap_or(self.work_ms)
    }

    /// Whether a defect from [`BROKEN_PARTS`] is switched on.
    pub fn has_broken(&self, part: &str) -> bool {
        self.broken_parts.iter().any(|name| name == part)
    }

    /// Whether any guard checks epochs.
    pub fn needs_epochs(&self) -> bool {
        self.guard.iter().any(|guard| guard.needs_epoch())
    }

    /// The names of the first `count` replicas. If there are fewer, the others get the first letters that are free.
    pub fn replicas_resized(&self, count: usize) -> Vec<String> {
        let unused_letters = ('A'..='Z').map(String::from).filter(|letter| !self.replicas.contains(letter));
        self.replicas.iter().cloned().chain(unused_letters).take(count).collect()
    }

    /// Returns the replica's configured host name, which defaults to the replica's name.
    pub fn host_of(&self, name: &str) -> String {
        self.replica.get(name).and_then(|overrides| overrides.host.clone()).unwrap_or_else(|| name.to_owned())
    }
}

/// Returns how long a restarted Redis node must stay offline, in milliseconds. Under `redlock/delayed-restart`, this is
/// long enough for all leases from before the restart to expire.
pub fn restart_delay_ms(setup: &Setup) -> u64 {
    let is_delayed = |name: &StrategyName| {
        name.strategy == redlock::INFO.name && name.variant.as_deref() == Some(redlock::DELAYED_RESTART)
    };
    let delay_for = |replica: &String| {
        let overrides = setup.of_replica(replica);
        is_delayed(&overrides.strategy).then(|| overrides.lease_ms.saturating_add(overrides.margin_ms))
    };
    setup.replicas.iter().filter_map(delay_for).max().unwrap_or(0)
}
