//! What the event log says about a user's application, which runs in place of the lab's replicas. The crate
//! `schedulers` judges such runs, and `docs/own-scheduler.md` is the manual.

use std::num::NonZeroU16;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::ids::{AttemptId, Endpoint};
use crate::incident::Incident;
use crate::strategy::{Info, LockAt, none};

/// The strategy of an application's run is `app/NAME`. It is not in the registry, so no scenario can name it.
pub const STRATEGY: &str = "app";
/// The name of the only schedule of an application's run.
pub const SCHEDULE: &str = "job";

/// What an application declares about itself. The event log contains this profile, but never a command line.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Profile {
    pub store: Store,
    pub period_s: NonZeroU16,
    /// Whether the job follows the clock. Otherwise its period counts from the previous run.
    pub is_aligned: bool,
    /// A time that is longer than each lock, heartbeat and stall timeout of the application.
    pub recover_s: u16,
}

impl Profile {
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

    /// Describes the application like a strategy whose lock the lab cannot read.
    pub fn info(&self) -> Info {
        let uses: &[Endpoint] = match self.store {
            Store::Postgres => &[Endpoint::Postgres],
            Store::Redis => &[Endpoint::Redis(1)],
            Store::None => &[],
        };
        Info { name: STRATEGY, lock_at: LockAt::Hidden, uses, transitions: &[], ..none::INFO }
    }
}

/// The store through which an application's replicas agree on who runs the job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Store {
    Postgres,
    Redis,
    None,
}

impl Store {
    pub const ALL: [Store; 3] = [Store::Postgres, Store::Redis, Store::None];

    /// The store's name in `aegis.toml`.
    pub fn name(self) -> &'static str {
        match self {
            Store::Postgres => "postgres",
            Store::Redis => "redis",
            Store::None => "none",
        }
    }

    pub fn endpoint(self) -> Option<Endpoint> {
        match self {
            Store::Postgres => Some(Endpoint::Postgres),
            Store::Redis => Some(Endpoint::Redis(1)),
            Store::None => None,
        }
    }
}

/// The fault that one run of an application tries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Trial {
    Healthy,
    KillInJob,
    KillAfterEffect,
    Pause,
    Cut,
    StoreRestart,
    StoreEmptied,
    RollingRestart,
    LongJob,
    SlowStart,
    Failover,
}

impl Trial {
    pub const ALL: [Trial; 11] = [
        Trial::Healthy,
        Trial::KillInJob,
        Trial::KillAfterEffect,
        Trial::Pause,
        Trial::Cut,
        Trial::StoreRestart,
        Trial::StoreEmptied,
        Trial::RollingRestart,
        Trial::LongJob,
        Trial::SlowStart,
        Trial::Failover,
    ];

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        self.words().0
    }

    /// The name on pages. A fault that the lab also has as an incident has that incident's title.
    pub fn title(self) -> &'static str {
        match self {
            Trial::Healthy => "No fault",
            Trial::KillInJob => Incident::CrashBeforePaying.title(),
            Trial::KillAfterEffect => Incident::CrashAfterPaying.title(),
            Trial::Pause => Incident::LongPause.title(),
            Trial::Cut => "Cut off from the store",
            Trial::StoreRestart => "The store restarts",
            Trial::StoreEmptied => "Redis comes back empty",
            Trial::RollingRestart => "Deployment",
            Trial::LongJob => Incident::LongJob.title(),
            Trial::SlowStart => "Slow start",
            Trial::Failover => Incident::StoreFailsOver.title(),
        }
    }

    /// Whether the fault is aimed at the job of one tick.
    pub fn strikes_one_tick(self) -> bool {
        !matches!(self, Trial::Healthy | Trial::RollingRestart | Trial::SlowStart)
    }

    /// Says what happens in the run.
    pub fn detail(self) -> &'static str {
        self.words().1
    }

    fn words(self) -> (&'static str, &'static str) {
        match self {
            Trial::Healthy => ("healthy", "Nothing goes wrong"),
            Trial::KillInJob => ("kill-in-job", "A replica is killed in the middle of the job"),
            Trial::KillAfterEffect => ("kill-after-effect", "A replica is killed right after the job has paid"),
            Trial::Pause => ("pause", "A replica is paused in the middle of the job"),
            Trial::Cut => ("cut", "A replica is cut off from the store while its job runs"),
            Trial::StoreRestart => ("store-restart", "The store restarts while the job runs"),
            Trial::StoreEmptied => ("store-emptied", "Redis comes back empty while the job runs"),
            Trial::RollingRestart => ("rolling-restart", "A deployment replaces one replica after the other"),
            Trial::LongJob => ("long-job", "The job takes longer than its period"),
            Trial::SlowStart => ("slow-start", "A new replica reaches the store only after a tick has run"),
            Trial::Failover => ("failover", "A standby without the last writes takes over while the job runs"),
        }
    }
}

/// An event that only the run of an application has.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(tag = "is", rename_all = "snake_case")]
pub enum Note {
    /// Names the run's fault. Follows `began`.
    Trial { trial: Trial },
    /// A line of the application's standard output or standard error.
    Output { text: String },
    /// How the job introduced itself to the bank.
    Called { attempt: AttemptId, naming: Naming, has_idempotency_key: bool },
    /// Every replica is up, and the job has run once. What happens from now on is judged.
    Watching,
    /// The fault is over.
    Healed,
    /// The application did something that its author should know about.
    Mishap { mishap: Mishap, text: String },
}

/// How the bank learns which tick a job belongs to.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Naming {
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
pub enum Mishap {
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
}

impl Mishap {
    /// Whether the run cannot be judged after it.
    pub fn spoils_the_run(self) -> bool {
        matches!(self, Mishap::CannotStart | Mishap::Forks | Mishap::WrongCall | Mishap::FloodsCalls)
    }
}

impl std::fmt::Display for Note {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            Note::Trial { trial } => write!(f, "this run tries the fault {}", trial.name()),
            Note::Output { text } | Note::Mishap { text, .. } => f.write_str(text),
            Note::Called { attempt, naming, has_idempotency_key } => {
                let with = match naming {
                    Naming::Slot { .. } => "its planned time",
                    Naming::Key => "an id",
                    Naming::Arrival => "neither a time nor an id",
                };
                let key = if *has_idempotency_key { "an" } else { "no" };
                write!(f, "the job {attempt} sent {with}, and {key} idempotency key")
            }
            Note::Watching => f.write_str("all replicas are up, and judging begins"),
            Note::Healed => f.write_str("the fault is over"),
        }
    }
}
