//! The faults of the failure matrix, in row order. The incidents come first, and get their scripts from
//! [`scenario::incident`]. The others have theirs in the folder `matrix`.
//!
//! In a script, `@lock` stands for the store that holds the lock. A fault has several scripts if one does not fit every
//! kind of store. If it has no script for a strategy's store, the fault does not apply to that strategy.

use domain::ids::Endpoint;
use domain::incident::Incident;
use domain::setup::{Setup, StrategyName};
use domain::strategy::{LockAt, StrategyInfo};
use scenario::{FileProblem, Scenario};

use super::precondition::Precondition::{
    self, AGotTheLock, BReachedTheStore, LeaseExpired, NoLeaseExpired, UnrenewedLeaseExpired,
};
use super::timing::TimingKind;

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
    pub fn of(info: &StrategyInfo) -> LockLocation {
        match info.lock_at {
            LockAt::Nowhere => LockLocation::Nowhere,
            LockAt::Keys { nodes: 1, .. } | LockAt::Queue => LockLocation::OneNode,
            LockAt::Keys { .. } => LockLocation::Quorum,
            LockAt::Hidden => match info.uses {
                [Endpoint::Redis(_)] => LockLocation::OneNode,
                [Endpoint::Redis(_), ..] => LockLocation::Quorum,
                [Endpoint::Etcd, ..] => LockLocation::Etcd,
                [Endpoint::ZooKeeper, ..] => LockLocation::ZooKeeper,
                [Endpoint::Postgres, ..] | [] => LockLocation::Postgres,
                // An adapter cannot keep its lock in these. They are named so that a new store needs a decision here.
                [Endpoint::RedisReplica(_) | Endpoint::PostgresReplica | Endpoint::Bank | Endpoint::Other, ..] => {
                    LockLocation::Postgres
                }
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
pub struct MatrixFault {
    /// The fault's name on the command line.
    pub name: &'static str,
    /// The title of the fault's row in the matrix.
    pub title: &'static str,
    /// One line that says what happens. If the script decides whether B waits or retries, it says that too.
    pub detail: &'static str,
    /// Set for an everyday fault, whose script lesson and lab share, and which follows the Retry setting.
    pub incident: Option<Incident>,
    /// Whether the fault is also measured for the strategy `none`.
    pub without_lock: bool,
    /// Whether the fault's script must run alone, because it starts many processes.
    pub heavy: bool,
    /// The replica that the fault's script deliberately cuts off from the sink.
    pub disconnected: Option<&'static str>,
    /// What must hold in a run for its result to count.
    pub preconditions: &'static [Precondition],
    /// How the user's timing options change the fault's script.
    pub(super) timing_kind: TimingKind,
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
pub fn has_own_limit(info: &StrategyInfo) -> bool {
    !info.has_lease && LockLocation::of(info) != LockLocation::Nowhere
}

impl MatrixFault {
    /// Whether the fault can happen to a strategy.
    pub fn concerns(&self, info: &StrategyInfo) -> bool {
        let location = LockLocation::of(info);
        match self.incident {
            Some(Incident::StoreFailsOver) if COORDINATORS.contains(&location) => false,
            Some(incident) => location != LockLocation::Nowhere || !incident.needs_store(),
            None => self.usual_script(location).is_some(),
        }
    }

    fn usual_script(&self, location: LockLocation) -> Option<&'static &'static str> {
        let (_, text) = self.scripts.iter().find(|(locations, _)| locations.contains(&location))?;
        (location != LockLocation::Nowhere || self.without_lock).then_some(text)
    }

    /// Parses the fault's scripts for a strategy, or for one of its variants. The lock must withstand all of them.
    /// Returns none if the fault does not concern that strategy, or is an incident.
    pub fn scripts(&self, info: &StrategyInfo, variant: Option<&str>) -> Vec<Result<Scenario, Vec<FileProblem>>> {
        let location = LockLocation::of(info);
        let Some(usual) = self.usual_script(location) else { return Vec::new() };
        let usual = self.with_delayed_restart.as_ref().filter(|_| delays_restarts(info, variant)).unwrap_or(usual);
        let texts = super::own::scripts(self.name, info).unwrap_or(std::slice::from_ref(usual));
        texts.iter().map(|text| parse_script(text, location)).collect()
    }

    /// Parses the variant of the script in which the fault lasts longer. It measures how long a lock without a lease is
    /// held before it times out. Returns `None` if the strategy has a lease or the fault cannot be prolonged.
    pub fn longer_script(&self, info: &StrategyInfo) -> Option<Result<Scenario, Vec<FileProblem>>> {
        self.longer.filter(|_| has_own_limit(info)).map(|text| parse_script(text, LockLocation::of(info)))
    }
}

fn delays_restarts(info: &StrategyInfo, variant: Option<&str>) -> bool {
    let strategy = StrategyName { strategy: info.name.to_owned(), variant: variant.map(str::to_owned) };
    domain::setup::restart_delay_ms(&Setup { strategy, ..Setup::default() }) > 0
}

fn parse_script(text: &str, location: LockLocation) -> Result<Scenario, Vec<FileProblem>> {
    Scenario::parse(&text.replace("@lock", location.endpoint()))
}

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
const ANY_BUT_LEADER: &[LockLocation] = match ANY {
    [LockLocation::Leader, others @ ..] => others,
    _ => panic!("`Leader` must be the first in `ANY`"),
};
const COORDINATORS: &[LockLocation] = &[LockLocation::Etcd, LockLocation::Leader, LockLocation::ZooKeeper];

/// The preconditions of a script in which B asks for the lock while A's lease lasts.
const WITHIN_LEASE: &[Precondition] = &[AGotTheLock, BReachedTheStore, NoLeaseExpired];
/// A lock that waits for replication rightly refuses A, so a failover needs no holder.
const FAILOVER: &[Precondition] = &[BReachedTheStore, NoLeaseExpired];

const fn fault(
    name: &'static str,
    title: &'static str,
    detail: &'static str,
    preconditions: &'static [Precondition],
    scripts: &'static [(&'static [LockLocation], &'static str)],
) -> MatrixFault {
    MatrixFault {
        name,
        title,
        detail,
        incident: None,
        without_lock: false,
        heavy: false,
        disconnected: None,
        preconditions,
        timing_kind: TimingKind::Ordinary,
        scripts,
        longer: None,
        with_delayed_restart: None,
    }
}

const fn everyday(incident: Incident, preconditions: &'static [Precondition]) -> MatrixFault {
    MatrixFault {
        incident: Some(incident),
        ..fault(incident.name(), incident.title(), incident.detail(), preconditions, &[])
    }
}

/// All faults, in the order of the matrix.
pub const ALL: &[MatrixFault] = &[
    everyday(Incident::WakeTogether, WITHIN_LEASE),
    everyday(Incident::LateTimer, &[AGotTheLock, BReachedTheStore]),
    everyday(Incident::LongJob, &[AGotTheLock, UnrenewedLeaseExpired]),
    everyday(Incident::CrashBeforePaying, &[AGotTheLock]),
    everyday(Incident::CrashAfterPaying, &[AGotTheLock, LeaseExpired]),
    everyday(Incident::LongPause, &[AGotTheLock, LeaseExpired]),
    everyday(Incident::LostReply, &[]),
    everyday(Incident::NetworkPartition, &[AGotTheLock, LeaseExpired]),
    everyday(Incident::StoreRestarts, WITHIN_LEASE),
    everyday(Incident::StoreFailsOver, FAILOVER),
    MatrixFault {
        without_lock: true,
        ..fault(
            "two-at-once",
            "B asks while A works",
            "B asks once, and does not retry",
            WITHIN_LEASE,
            &[(&[LockLocation::Nowhere], script!("two-at-once.none")), (ANY, script!("two-at-once"))],
        )
    },
    fault(
        "crash-while-holding",
        "B waits, A dies",
        "B keeps asking; A has not paid",
        &[AGotTheLock],
        &[(ANY, script!("crash-while-holding"))],
    ),
    fault(
        "crash-behind-effect",
        "B waits, A pays and dies",
        "B keeps asking for the lock",
        &[AGotTheLock, LeaseExpired],
        &[(ANY, script!("crash-behind-effect"))],
    ),
    fault(
        "crash-behind-effect-ledger",
        "B waits, A pays into Postgres and dies",
        "The payment is a row in a table",
        &[AGotTheLock, LeaseExpired],
        &[(ANY, script!("crash-behind-effect-ledger"))],
    ),
    MatrixFault {
        longer: Some(script!("pause-past-lease.beyond")),
        timing_kind: TimingKind::Pause,
        ..fault(
            "pause-past-lease",
            "B waits, A freezes",
            "B keeps asking; A wakes before B pays",
            &[AGotTheLock, LeaseExpired],
            &[(&[LockLocation::Claim], script!("pause-past-lease.claim")), (ANY, script!("pause-past-lease"))],
        )
    },
    MatrixFault {
        timing_kind: TimingKind::Pause,
        ..fault(
            "pause-while-acquiring",
            "Pause while acquiring",
            "A reads its “yes” late; B waits",
            &[LeaseExpired],
            &[(ANY, script!("pause-while-acquiring"))],
        )
    },
    MatrixFault {
        longer: Some(script!("work-longer-than-lease.beyond")),
        timing_kind: TimingKind::LongJob,
        ..fault(
            "work-longer-than-lease",
            "B waits, A overruns its lease",
            "A neither renews nor stops",
            &[AGotTheLock, UnrenewedLeaseExpired],
            &[(ANY, script!("work-longer-than-lease"))],
        )
    },
    MatrixFault {
        disconnected: Some("A"),
        ..fault(
            "cut-off",
            "Cut off from store and bank",
            "A cannot renew; B waits",
            &[AGotTheLock],
            &[(ANY, script!("cut-off"))],
        )
    },
    fault(
        "cut-from-store-only",
        "Cut off from the store",
        "A cannot renew; B waits",
        &[AGotTheLock, LeaseExpired],
        &[(ANY, script!("cut-from-store-only"))],
    ),
    MatrixFault {
        disconnected: Some("A"),
        ..fault(
            "late-effect",
            "A payment arrives late",
            "The network holds it; B waits",
            &[AGotTheLock],
            &[(ANY, script!("late-effect"))],
        )
    },
    fault(
        "lost-reply-to-acquire",
        "B waits, A gets no answer",
        "A’s request for the lock times out",
        &[],
        &[(ANY, script!("lost-reply-to-acquire"))],
    ),
    fault(
        "lost-reply-to-release",
        "A’s release gets no answer",
        "B waits with a second tick, which A then asks for too",
        &[NoLeaseExpired],
        &[(ANY_BUT_LEADER, script!("lost-reply-to-release"))],
    ),
    MatrixFault {
        with_delayed_restart: Some(script!("node-memory-loss.delayed")),
        ..fault(
            "node-memory-loss",
            "Redis comes back empty",
            "A holds the lock; B then asks once",
            WITHIN_LEASE,
            &[
                (&[LockLocation::OneNode], script!("node-memory-loss.one")),
                (&[LockLocation::Quorum], script!("node-memory-loss.quorum")),
            ],
        )
    },
    fault(
        "failover",
        "Redis promotes a stale standby",
        "A holds the lock; B then asks once",
        FAILOVER,
        &[(&[LockLocation::OneNode], script!("failover.one"))],
    ),
    fault(
        "clock-jump",
        "A Redis node’s clock jumps",
        "A holds the lock; B then asks once",
        WITHIN_LEASE,
        &[
            (&[LockLocation::OneNode], script!("clock-jump.one")),
            (&[LockLocation::Quorum], script!("clock-jump.quorum")),
        ],
    ),
    fault(
        "postgres-restart",
        "Postgres restarts",
        "A holds the lock; B then asks once",
        WITHIN_LEASE,
        &[(&[LockLocation::Postgres, LockLocation::Claim], script!("postgres-restart.postgres"))],
    ),
    fault(
        "postgres-failover",
        "Postgres promotes a stale standby",
        "In the second tick; B then asks once",
        FAILOVER,
        &[(&[LockLocation::Postgres, LockLocation::Claim], script!("postgres-failover"))],
    ),
    fault(
        "coordinator-restart",
        "etcd or ZooKeeper restarts",
        "A holds the lock; B then asks once",
        WITHIN_LEASE,
        &[(COORDINATORS, script!("coordinator-restart"))],
    ),
    fault(
        "coordinator-data-loss",
        "etcd or ZooKeeper loses its data",
        "In the third tick; B then asks once",
        WITHIN_LEASE,
        &[(COORDINATORS, script!("coordinator-data-loss"))],
    ),
    fault(
        "clock-ahead",
        "A replica’s clock is ahead",
        "B gets the second tick early; nobody retries",
        &[NoLeaseExpired],
        &[(ANY, script!("clock-ahead"))],
    ),
    MatrixFault {
        without_lock: true,
        heavy: true,
        timing_kind: TimingKind::FixedWork,
        ..fault(
            "fifty-waiters",
            "50 waiters",
            "Each waits with a tick of its own",
            &[],
            &[(ANY_BUT_LEADER, script!("fifty-waiters"))],
        )
    },
];

pub fn find(name: &str) -> Option<&'static MatrixFault> {
    ALL.iter().find(|fault| fault.name == name)
}

#[cfg(test)]
mod tests {
    use domain::ids::Endpoint::{Etcd, Postgres, Redis, ZooKeeper};
    use domain::strategy::own::AdapterProfile;

    use super::*;

    #[test]
    fn faults_strike_the_store_that_an_own_lock_uses() {
        for store in [Postgres, Etcd, ZooKeeper, Redis(1)] {
            let info = AdapterProfile { uses: vec![store], ..AdapterProfile::default() }.info();
            assert_eq!(LockLocation::of(&info).endpoint(), store.to_string());
        }
    }

    #[test]
    fn every_script_is_valid_for_every_lock_and_named_after_its_fault() {
        let stores =
            [vec![Postgres], vec![Etcd], vec![ZooKeeper], vec![Redis(1)], domain::strategy::redlock::NODES.to_vec()];
        let own = stores.map(|uses| AdapterProfile { uses, ..AdapterProfile::default() }.info());
        for fault in ALL {
            for info in domain::strategy::ALL.iter().copied().chain(&own) {
                let variants = info.variants.iter().map(|variant| Some(variant.name));
                for read in variants.chain([None]).flat_map(|variant| fault.scripts(info, variant)) {
                    let scenario =
                        read.unwrap_or_else(|found| panic!("{}", FileProblem::render_all(&found, fault.name)));
                    assert_eq!(scenario.name, fault.name);
                }
            }
        }
    }
}
