//! The faults of the failure matrix, in row order. Each has a scenario script that injects it.
//!
//! In a script, `@lock` stands for the store that holds the lock. A fault has several scripts if one does not fit every
//! kind of store. If it has no script for a strategy's store, the fault does not apply to that strategy.

use locks::ids::Endpoint;
use locks::setup::{Setup, StrategyName};
use locks::strategy::{Info, LockAt, redlock};
use scenario::{Problem, Scenario};

use super::premise::Premise::{self, Holder, LeaseEnds, LeaseLasts, Rival, UnrenewedLeaseEnds};

macro_rules! script {
    ($file:literal) => {
        include_str!(concat!("../../matrix/", $file, ".toml"))
    };
}
pub(super) use script;

/// Where a strategy stores its lock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockLocation {
    /// The strategy has no lock.
    Nowhere,
    Postgres,
    /// A replica takes the lock by claiming the Postgres row of one scheduled execution (slot).
    Claim,
    /// One Redis node.
    OneNode,
    /// A quorum of five Redis nodes.
    Quorum,
    Etcd,
    /// A Lease object in etcd. One replica keeps the lease from one slot to the next.
    Leader,
    ZooKeeper,
}

impl LockLocation {
    pub fn of(info: &Info) -> LockLocation {
        match info.lock_at {
            LockAt::Nowhere => LockLocation::Nowhere,
            LockAt::Keys { nodes: 1, .. } | LockAt::Queue => LockLocation::OneNode,
            LockAt::Keys { .. } => LockLocation::Quorum,
            LockAt::Hidden => match info.uses {
                [Endpoint::Redis(_)] => LockLocation::OneNode,
                [Endpoint::Redis(_), ..] => LockLocation::Quorum,
                [Endpoint::ZooKeeper] => LockLocation::ZooKeeper,
                _ => LockLocation::Postgres,
            },
            LockAt::SlotRow => LockLocation::Claim,
            LockAt::LocksRow | LockAt::RowLock | LockAt::Advisory | LockAt::JobRow => LockLocation::Postgres,
            LockAt::EtcdQueue => LockLocation::Etcd,
            LockAt::LeaseObject => LockLocation::Leader,
            LockAt::ZooKeeperQueue => LockLocation::ZooKeeper,
        }
    }

    /// The endpoint name that replaces the `@lock` placeholder in a fault's script.
    fn endpoint(self) -> &'static str {
        match self {
            LockLocation::Nowhere | LockLocation::Postgres | LockLocation::Claim => "postgres",
            LockLocation::OneNode => "redis-1",
            LockLocation::Quorum => "redis",
            LockLocation::Etcd | LockLocation::Leader => "etcd",
            LockLocation::ZooKeeper => "zookeeper",
        }
    }
}

/// One row of the matrix.
#[derive(Clone, Copy, Debug)]
pub struct Fault {
    /// The fault's name on the command line.
    pub name: &'static str,
    /// The title of the fault's row in the matrix.
    pub title: &'static str,
    /// The heading under which the matrix groups this fault with related ones.
    pub group: &'static str,
    /// Whether the fault is also measured for the strategy `none`.
    pub without_lock: bool,
    /// Whether the fault's script must run alone, because it starts many processes.
    pub heavy: bool,
    /// The replica that the fault's script deliberately cuts off from the sink.
    pub disconnected: Option<&'static str>,
    /// What must hold in a run for its result to count.
    pub premises: &'static [Premise],
    /// The scenario scripts that inject the fault, each with the lock locations it supports. A strategy uses the first
    /// script that supports its location.
    scripts: &'static [(&'static [LockLocation], &'static str)],
    /// A variant of the script in which the fault lasts several times the configured lease duration. Used to measure
    /// the timeout of locks that have no lease.
    longer: Option<&'static str>,
    /// The script that replaces the usual one if the strategy keeps a crashed node offline for a while.
    with_delayed_restart: Option<&'static str>,
}

/// Whether the strategy's lock has no lease and relies on another timeout, such as that of an idle transaction.
pub fn has_own_limit(info: &Info) -> bool {
    !info.has_lease && LockLocation::of(info) != LockLocation::Nowhere
}

impl Fault {
    /// Whether the fault can happen to a strategy.
    pub fn concerns(&self, info: &Info) -> bool {
        self.usual_script(LockLocation::of(info)).is_some()
    }

    fn usual_script(&self, place: LockLocation) -> Option<&'static &'static str> {
        let (_, text) = self.scripts.iter().find(|(places, _)| places.contains(&place))?;
        (place != LockLocation::Nowhere || self.without_lock).then_some(text)
    }

    /// Parses the fault's scripts for a strategy, or for one of its variants. The lock must withstand all of them.
    /// Returns none if the fault does not concern that strategy.
    pub fn scripts(&self, info: &Info, variant: Option<&str>) -> Vec<Result<Scenario, Vec<Problem>>> {
        let place = LockLocation::of(info);
        let Some(usual) = self.usual_script(place) else { return Vec::new() };
        let usual = self.with_delayed_restart.as_ref().filter(|_| delays_restarts(info, variant)).unwrap_or(usual);
        let texts = super::own::scripts(self.name, info).unwrap_or(std::slice::from_ref(usual));
        texts.iter().map(|text| read(text, place)).collect()
    }

    /// Parses the variant of the script in which the fault lasts longer. It measures how long a lock without a lease is
    /// held before it times out. Returns `None` if the strategy has a lease or the fault cannot be prolonged.
    pub fn longer_script(&self, info: &Info) -> Option<Result<Scenario, Vec<Problem>>> {
        self.longer.filter(|_| has_own_limit(info)).map(|text| read(text, LockLocation::of(info)))
    }
}

fn delays_restarts(info: &Info, variant: Option<&str>) -> bool {
    let strategy = StrategyName { strategy: info.name.to_owned(), variant: variant.map(str::to_owned) };
    redlock::restart_delay_ms(&Setup { strategy, ..Setup::default() }) > 0
}

fn read(text: &str, place: LockLocation) -> Result<Scenario, Vec<Problem>> {
    Scenario::parse(&text.replace("@lock", place.endpoint()))
}

const PROCESSES: &str = "Processes";
const NETWORK: &str = "Network";
const STORES: &str = "Stores and clocks";
const LOAD: &str = "Load";

const ANY: &[LockLocation] = &[
    LockLocation::Leader,
    LockLocation::Nowhere,
    LockLocation::Postgres,
    LockLocation::Claim,
    LockLocation::OneNode,
    LockLocation::Quorum,
    LockLocation::Etcd,
    LockLocation::ZooKeeper,
];
/// All lock locations except `Leader`. A leader keeps its lock between jobs, so the other replicas never acquire it.
const ANY_BUT_LEADER: &[LockLocation] = ANY.split_at(1).1;
const COORDINATORS: &[LockLocation] = &[LockLocation::Etcd, LockLocation::Leader, LockLocation::ZooKeeper];

/// The premises of a script in which B asks for the lock while A's lease lasts.
const WITHIN_LEASE: &[Premise] = &[Holder, Rival, LeaseLasts];
/// A lock that waits for replication rightly refuses A, so a failover needs no holder.
const FAILOVER: &[Premise] = &[Rival, LeaseLasts];

const fn fault(
    name: &'static str,
    title: &'static str,
    group: &'static str,
    premises: &'static [Premise],
    scripts: &'static [(&'static [LockLocation], &'static str)],
) -> Fault {
    Fault {
        name,
        title,
        group,
        without_lock: false,
        heavy: false,
        disconnected: None,
        premises,
        scripts,
        longer: None,
        with_delayed_restart: None,
    }
}

/// All faults, in the order of the matrix.
pub const ALL: &[Fault] = &[
    Fault {
        without_lock: true,
        ..fault(
            "two-at-once",
            "Two replicas at once",
            PROCESSES,
            WITHIN_LEASE,
            &[(&[LockLocation::Nowhere], script!("two-at-once.none")), (ANY, script!("two-at-once"))],
        )
    },
    fault("crash-while-holding", "Crash while holding", PROCESSES, &[Holder], &[(ANY, script!("crash-while-holding"))]),
    fault(
        "crash-behind-effect",
        "Crash after paying",
        PROCESSES,
        &[Holder, LeaseEnds],
        &[(ANY, script!("crash-behind-effect"))],
    ),
    fault(
        "crash-behind-effect-ledger",
        "Crash after paying into a Postgres table",
        PROCESSES,
        &[Holder, LeaseEnds],
        &[(ANY, script!("crash-behind-effect-ledger"))],
    ),
    Fault {
        longer: Some(script!("pause-past-lease.beyond")),
        ..fault(
            "pause-past-lease",
            "Pause past the lease",
            PROCESSES,
            &[Holder, LeaseEnds],
            &[(&[LockLocation::Claim], script!("pause-past-lease.claim")), (ANY, script!("pause-past-lease"))],
        )
    },
    fault(
        "pause-while-acquiring",
        "Pause while acquiring",
        PROCESSES,
        &[LeaseEnds],
        &[(ANY, script!("pause-while-acquiring"))],
    ),
    Fault {
        longer: Some(script!("work-longer-than-lease.beyond")),
        ..fault(
            "work-longer-than-lease",
            "Work longer than the lease",
            PROCESSES,
            &[Holder, UnrenewedLeaseEnds],
            &[(ANY, script!("work-longer-than-lease"))],
        )
    },
    Fault {
        disconnected: Some("A"),
        ..fault("cut-off", "Cut from the store and the bank", NETWORK, &[Holder], &[(ANY, script!("cut-off"))])
    },
    fault(
        "cut-from-store-only",
        "Cut from the store, not from the bank",
        NETWORK,
        &[Holder, LeaseEnds],
        &[(ANY, script!("cut-from-store-only"))],
    ),
    Fault {
        disconnected: Some("A"),
        ..fault("late-effect", "A payment arrives late", NETWORK, &[Holder], &[(ANY, script!("late-effect"))])
    },
    fault(
        "lost-reply-to-acquire",
        "Reply to acquire is lost",
        NETWORK,
        &[],
        &[(ANY, script!("lost-reply-to-acquire"))],
    ),
    fault(
        "lost-reply-to-release",
        "Reply to release is lost",
        NETWORK,
        &[LeaseLasts],
        &[(ANY_BUT_LEADER, script!("lost-reply-to-release"))],
    ),
    Fault {
        with_delayed_restart: Some(script!("node-memory-loss.delayed")),
        ..fault(
            "node-memory-loss",
            "A Redis node loses its memory",
            STORES,
            WITHIN_LEASE,
            &[
                (&[LockLocation::OneNode], script!("node-memory-loss.one")),
                (&[LockLocation::Quorum], script!("node-memory-loss.quorum")),
            ],
        )
    },
    fault("failover", "Redis fails over", STORES, FAILOVER, &[(&[LockLocation::OneNode], script!("failover.one"))]),
    fault(
        "clock-jump",
        "A Redis node’s clock jumps",
        STORES,
        WITHIN_LEASE,
        &[
            (&[LockLocation::OneNode], script!("clock-jump.one")),
            (&[LockLocation::Quorum], script!("clock-jump.quorum")),
        ],
    ),
    fault(
        "postgres-restart",
        "Postgres restarts",
        STORES,
        WITHIN_LEASE,
        &[(&[LockLocation::Postgres, LockLocation::Claim], script!("postgres-restart.postgres"))],
    ),
    fault(
        "postgres-failover",
        "Postgres fails over",
        STORES,
        FAILOVER,
        &[(&[LockLocation::Postgres, LockLocation::Claim], script!("postgres-failover"))],
    ),
    fault(
        "coordinator-restart",
        "etcd or ZooKeeper restarts",
        STORES,
        WITHIN_LEASE,
        &[(COORDINATORS, script!("coordinator-restart"))],
    ),
    fault(
        "coordinator-data-loss",
        "etcd or ZooKeeper loses its data",
        STORES,
        WITHIN_LEASE,
        &[(COORDINATORS, script!("coordinator-data-loss"))],
    ),
    fault("clock-ahead", "A replica’s clock is ahead", STORES, &[LeaseLasts], &[(ANY, script!("clock-ahead"))]),
    Fault {
        without_lock: true,
        heavy: true,
        ..fault("fifty-waiters", "50 waiters", LOAD, &[], &[(ANY_BUT_LEADER, script!("fifty-waiters"))])
    },
];

pub fn find(name: &str) -> Option<&'static Fault> {
    ALL.iter().find(|fault| fault.name == name)
}

#[cfg(test)]
mod tests {
    use locks::ids::Endpoint::{Postgres, Redis, ZooKeeper};
    use locks::strategy::own::Profile;

    use super::*;

    #[test]
    fn every_script_is_valid_for_every_lock_and_named_after_its_fault() {
        let stores = [vec![Postgres], vec![ZooKeeper], vec![Redis(1)], redlock::NODES.to_vec()];
        let own = stores.map(|uses| Profile { uses, ..Profile::default() }.info());
        for fault in ALL {
            for info in locks::strategy::ALL.iter().copied().chain(&own) {
                let variants = info.variants.iter().map(|variant| Some(variant.name));
                for read in variants.chain([None]).flat_map(|variant| fault.scripts(info, variant)) {
                    let scenario = read.unwrap_or_else(|found| panic!("{}", Problem::render_all(&found, fault.name)));
                    assert_eq!(scenario.name, fault.name);
                }
            }
        }
    }
}
