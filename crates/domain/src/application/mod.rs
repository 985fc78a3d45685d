//! What the event log says about a user's application, which runs in place of the lab's replicas. The crate
//! `scheduler-rules` judges such runs, and `docs/own-scheduler.md` is the manual.
//!
//! Such a run tries one fault, its *trial*. A *strike* is one injection of that fault, and a run has several of them.

mod promise;
mod store;
mod strike;
mod trial;
mod witness;

use std::num::NonZeroU16;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

pub use self::promise::JobPromise;
pub use self::store::{Store, StoreSet};
pub use self::strike::{AppPhase, BankErrorTiming, Strike, UntriedReason};
pub use self::trial::{ReportSection, Trial};
pub use self::witness::{DesignTrait, IntendedSituation, TargetStatus, Witness};
use crate::ids::{AttemptId, Endpoint, Slot};
use crate::item;
use crate::strategy::{LockAt, StrategyInfo, none};

/// The strategy of an application's run is `app/NAME`. It is not in the registry, so no scenario can name it.
pub const STRATEGY: &str = "app";
/// The name of the only schedule of an application's run.
pub const SCHEDULE: &str = "job";

/// What an application declares about itself. The event log contains this profile, but never a command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Profile {
    pub store: StoreSet,
    pub period_s: NonZeroU16,
    /// Whether the job follows the clock. Otherwise its period counts from the previous run.
    pub is_aligned: bool,
    /// A time that is longer than each lock, heartbeat and stall timeout of the application.
    pub recover_s: u16,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub promise: Option<JobPromise>,
    /// Whether the job drains a table or a queue. It has no ticks, so the times at which the lab adds items stand for
    /// them, and `period_s` is the time between those.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_poller: bool,
}

impl Profile {
    /// A job that follows the clock, and promises nothing.
    pub const fn new(store: StoreSet, period_s: NonZeroU16, recover_s: u16) -> Profile {
        Profile { store, period_s, is_aligned: true, recover_s, promise: None, is_poller: false }
    }

    /// When there is work for the job, as in "a tick every 10 s".
    pub fn rhythm(&self) -> String {
        if self.is_poller {
            format!("{} new items every {} s", item::ENQUEUED_AT_ONCE, self.period_s)
        } else {
            format!("a tick every {} s", self.period_s)
        }
    }

    pub fn period_ms(&self) -> i64 {
        i64::from(self.period_s.get()) * 1000
    }

    pub fn recover_ms(&self) -> i64 {
        i64::from(self.recover_s) * 1000
    }

    /// How long the bank lets the job work before its effect.
    pub fn work_ms(&self) -> i64 {
        (self.period_ms() / 4).min(1000)
    }

    /// A late timer should fire within a quarter of a period, and the job must have ended by then.
    pub fn work_ms_under(&self, trial: Trial) -> i64 {
        if trial == Trial::LateTimer { self.work_ms() / 4 } else { self.work_ms() }
    }

    /// Describes the application like a strategy whose lock the lab cannot read.
    pub fn info(&self) -> StrategyInfo {
        const REDIS: Endpoint = Endpoint::Redis(1);
        // Every combination is spelt out, because `uses` must be a static slice.
        let declared_stores = [Store::Postgres, Store::Redis, Store::Other].map(|store| self.store.contains(store));
        let uses: &[Endpoint] = match declared_stores {
            [false, false, false] => &[],
            [true, false, false] => &[Endpoint::Postgres],
            [false, true, false] => &[REDIS],
            [true, true, false] => &[Endpoint::Postgres, REDIS],
            [false, false, true] => &[Endpoint::Other],
            [true, false, true] => &[Endpoint::Postgres, Endpoint::Other],
            [false, true, true] => &[REDIS, Endpoint::Other],
            [true, true, true] => &[Endpoint::Postgres, REDIS, Endpoint::Other],
        };
        StrategyInfo { name: STRATEGY, lock_at: LockAt::Hidden, uses, transitions: &[], ..none::INFO }
    }
}

/// An event that only the run of an application has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(tag = "is", rename_all = "snake_case")]
pub enum Note {
    /// Names the run's fault. Follows `began`.
    Trial {
        trial: Trial,
    },
    /// A line of the application's standard output or standard error.
    Output {
        text: String,
    },
    /// How the job introduced itself to the bank.
    Called {
        attempt: AttemptId,
        naming: TickNaming,
        has_idempotency_key: bool,
        /// A number that stands for the job's idempotency key.
        #[serde(rename = "key_number", default, skip_serializing_if = "Option::is_none")]
        idempotency_key_id: Option<usize>,
    },
    /// Every replica is up, and the job has run once. What happens from now on is judged.
    Watching,
    /// A strike of the fault is over.
    Healed,
    /// The application did something that its author should know about.
    #[serde(rename = "mishap")]
    AppProblem {
        #[serde(rename = "mishap")]
        app_problem: AppProblem,
        text: String,
    },
    /// A strike begins. It aims at the tick of `tick_ms`, which is an estimate if the job does not follow the clock.
    Strike {
        strike: Strike,
        replica: Option<String>,
        tick_ms: i64,
    },
    /// A replica that was stopped across a tick goes on. `is_after_job` says whether another had finished that tick.
    TimerLate {
        replica: String,
        late_ms: i64,
        is_after_job: bool,
    },
    Untried {
        strikes: u32,
        why: UntriedReason,
    },
    /// The bank has answered a payment with status 500.
    BankFailed {
        attempt: AttemptId,
        error: BankErrorTiming,
    },
    /// A row that counted as a payment is missing on the final primary.
    RowLost {
        attempt: AttemptId,
        slot: Slot,
    },
    /// The version of the rules by which the run is played. Logs of the first version lack this note.
    Rules {
        version: u32,
    },
    /// What the newest strike has found on the links.
    Target {
        target: TargetStatus,
    },
    /// Whether the newest strike has hit. If `is_tried_again`, the next strike takes its place.
    Witnessed {
        witness: Witness,
        is_tried_again: bool,
    },
    /// In about the last second, a thread of the replica was ready to run, but had to wait this long for a core.
    Starved {
        replica: String,
        waited_ms: i64,
    },
    /// The start of a replica or a store, which ends now, has prolonged its outage.
    SlowRestart {
        name: String,
        took_ms: i64,
        planned_ms: i64,
    },
}

/// How the bank learns which tick a job belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum TickNaming {
    /// The job sends its planned fire time.
    Slot { given_ms: i64 },
    /// The job sends an id that a retry keeps.
    Key,
    /// The job sends neither, so the time of its call decides.
    Arrival,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum AppProblem {
    CannotStart,
    /// A process ended although nobody asked it to.
    Exited,
    FloodsOutput,
    Forks,
    IgnoredSigterm,
    /// A request to the bank did not follow the contract.
    WrongCall,
    FloodsCalls,
    /// The job closed its connection while the bank was holding it.
    HungUp,
    /// Two different ticks had the same idempotency key.
    KeyReused,
    /// A replica was not up within the limit for a start.
    NotStarted,
    /// A replica has a connection that bypasses the links.
    OutsideConnection,
    /// Replicas without a store seem to agree through something that the lab does not see.
    SharesSomething,
    /// The started process ended on SIGTERM, but its descendants did not get the signal.
    SigtermNotPassedOn,
    /// The command `enqueue` has failed, although no fault had struck a store.
    EnqueueFailed,
    /// Only the process id tells the replicas apart as the owners of a lock.
    OwnerIsProcessId,
    /// Like `OwnerIsProcessId`, but nothing reads or compares that owner.
    UnreadOwnerIsProcessId,
    /// The replicas own a lock under one name, which contains the host name.
    OwnerIsHostName,
}

impl AppProblem {
    /// Whether the run cannot be judged after it.
    pub fn invalidates_run(self) -> bool {
        matches!(self, AppProblem::CannotStart | AppProblem::Forks | AppProblem::WrongCall | AppProblem::FloodsCalls)
    }
}

impl std::fmt::Display for Note {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Note::Trial { trial } => write!(f, "this run tries the fault {}", trial.name()),
            Note::Output { text } | Note::AppProblem { text, .. } => f.write_str(text),
            Note::Called { attempt, naming, has_idempotency_key, .. } => {
                let tick_id = match naming {
                    TickNaming::Slot { .. } => "its planned time",
                    TickNaming::Key => "an id",
                    TickNaming::Arrival => "neither a time nor an id",
                };
                let article = if *has_idempotency_key { "an" } else { "no" };
                write!(f, "the job {attempt} sent {tick_id}, and {article} idempotency key")
            }
            Note::Watching => f.write_str("all replicas are up, and judging begins"),
            Note::Healed => f.write_str("the fault is over"),
            Note::Strike { strike, replica: Some(replica), .. } => write!(f, "the fault strikes {replica} {strike}"),
            Note::Strike { strike, replica: None, .. } => write!(f, "the fault strikes {strike}"),
            Note::TimerLate { replica, late_ms, .. } => write!(f, "{replica} gets to its tick {late_ms} ms late"),
            Note::Untried { strikes: 1, why } => write!(f, "one strike was left out, because {why}"),
            Note::Untried { strikes, why } => write!(f, "{strikes} strikes were left out, because {why}"),
            Note::BankFailed { attempt, error: BankErrorTiming::BeforePaying } => {
                write!(f, "the bank answers the job {attempt} with 500, and does not pay")
            }
            Note::BankFailed { attempt, error: BankErrorTiming::AfterPaying } => {
                write!(f, "the bank has paid, but answers the job {attempt} with 500")
            }
            Note::Rules { version } => write!(f, "this run follows version {version} of the rules"),
            Note::Target { target: TargetStatus::Struck } => f.write_str("the strike has found its target"),
            Note::Target { .. } => f.write_str("the strike has not found its target"),
            Note::Witnessed { witness, is_tried_again: false } => write!(f, "{witness}"),
            Note::Witnessed { witness, is_tried_again: true } => write!(f, "{witness}, so it is tried again"),
            Note::Starved { replica, waited_ms } => write!(f, "{replica} has waited {waited_ms} ms for a core"),
            Note::SlowRestart { name, took_ms, planned_ms } => {
                write!(f, "the start of {name} took {took_ms} ms, and at most {planned_ms} ms were planned")
            }
            Note::RowLost { attempt, .. } => write!(f, "the row of the job {attempt} is not on the new primary"),
        }
    }
}
