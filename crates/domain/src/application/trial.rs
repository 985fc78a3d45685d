//! The faults that an application is tested under, and their names.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use strum::VariantArray;

use crate::incident::Incident;

/// The fault that one run of an application tries.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, VariantArray)]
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
    LateTimer,
    Race,
    BankError,
    BankErrorAfterPaying,
    AllDown,
    ConnectionReset,
    RequestFails,
    RequestStalls,
}

/// The parts of a report, with what matters most at the top.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize, VariantArray)]
#[serde(rename_all = "snake_case")]
pub enum ReportSection {
    /// Harm that goes on after the fault is over.
    Lasting,
    /// Faults that any job should survive.
    Everyday,
    /// Faults whose harm is the price of the application's design.
    Design,
    /// Rare faults of the store.
    Store,
    /// Faults that lose the store's writes. Only the report of a job with a promise lists them apart.
    LostWrites,
    NotTried,
}

impl ReportSection {
    pub const ALL: [ReportSection; Self::VARIANTS.len()] = *Self::VARIANTS.first_chunk().unwrap();

    pub fn title(self) -> &'static str {
        match self {
            ReportSection::Lasting => "Harm that does not end",
            ReportSection::Everyday => "What any job should survive",
            ReportSection::Design => "The price of the design",
            ReportSection::Store => "Rare faults of the store",
            ReportSection::LostWrites => "Faults that lose the store's writes",
            ReportSection::NotTried => "What was not tried",
        }
    }

    pub fn detail(self) -> &'static str {
        match self {
            ReportSection::Lasting => {
                "After the fault was over, the job stopped or went on repeating, or a replica stayed down."
            }
            ReportSection::Everyday => "These happen on an ordinary day, so a bad result is a bug.",
            ReportSection::Design => {
                "After a crash, a job with retries may pay twice, and a job without them may lose the tick."
            }
            ReportSection::Store => "How much these matter depends on how often your store fails.",
            ReportSection::LostWrites => "These do not count for the promise.",
            ReportSection::NotTried => "These faults do not apply, or their runs prove nothing.",
        }
    }
}

impl Trial {
    /// The faults of a usual test.
    pub const ALL: [Trial; Self::VARIANTS.len() - 2] = *Self::VARIANTS.first_chunk().unwrap();

    /// The faults that `--thorough` adds. They are the last variants.
    pub const THOROUGH: [Trial; 2] = *Self::VARIANTS.last_chunk().unwrap();

    pub fn every() -> impl Iterator<Item = Trial> {
        Trial::ALL.into_iter().chain(Trial::THOROUGH)
    }

    /// The name on the command line.
    pub fn name(self) -> &'static str {
        self.name_and_detail().0
    }

    /// The name on pages. A fault that the lab also has as an incident has that incident's title.
    pub fn title(self) -> &'static str {
        match self {
            Trial::Healthy => "No fault",
            Trial::KillInJob => Incident::CrashBeforePaying.title(),
            Trial::KillAfterEffect => Incident::CrashAfterPaying.title(),
            Trial::Pause => Incident::LongPause.title(),
            Trial::Cut => "Cut off from the store",
            Trial::StoreRestart => Incident::StoreRestarts.title(),
            Trial::StoreEmptied => "Redis comes back empty",
            Trial::RollingRestart => "Deployment",
            Trial::LongJob => Incident::LongJob.title(),
            Trial::SlowStart => "Slow start",
            Trial::Failover => Incident::StoreFailsOver.title(),
            Trial::LateTimer => "Late timer",
            Trial::Race => "Race for the tick",
            Trial::BankError => "The bank fails",
            Trial::BankErrorAfterPaying => "The bank pays, then fails",
            Trial::AllDown => "All replicas down",
            Trial::ConnectionReset => "Connections reset",
            Trial::RequestFails => "One request fails",
            Trial::RequestStalls => "One request stalls",
        }
    }

    /// Where a report lists this fault, unless its result moves it.
    pub fn section(self) -> ReportSection {
        match self {
            Trial::Healthy | Trial::LateTimer | Trial::Race | Trial::RollingRestart => ReportSection::Everyday,
            Trial::KillInJob
            | Trial::KillAfterEffect
            | Trial::Pause
            | Trial::Cut
            | Trial::LongJob
            | Trial::SlowStart
            | Trial::BankError
            | Trial::BankErrorAfterPaying
            | Trial::AllDown => ReportSection::Design,
            Trial::StoreRestart
            | Trial::StoreEmptied
            | Trial::Failover
            | Trial::ConnectionReset
            | Trial::RequestFails
            | Trial::RequestStalls => ReportSection::Store,
        }
    }

    /// Whether the store loses writes in this fault.
    pub fn loses_data(self) -> bool {
        matches!(self, Trial::StoreEmptied | Trial::Failover)
    }

    /// Whether the fault is aimed at the job of one tick.
    pub fn strikes_one_tick(self) -> bool {
        !matches!(self, Trial::Healthy | Trial::RollingRestart | Trial::SlowStart)
    }

    /// Says what happens in the run.
    pub fn detail(self) -> &'static str {
        self.name_and_detail().1
    }

    fn name_and_detail(self) -> (&'static str, &'static str) {
        match self {
            Trial::Healthy => ("healthy", "No fault is injected"),
            Trial::KillInJob => ("kill-in-job", "A replica is killed in the middle of the job, or across a tick"),
            Trial::KillAfterEffect => ("kill-after-effect", "A replica is killed right after the job has paid"),
            Trial::Pause => ("pause", "A replica is paused in the middle of the job, or across a tick"),
            Trial::Cut => ("cut", "A replica is cut off from the store during its job, or across a tick"),
            Trial::StoreRestart => ("store-restart", "The store restarts while the job runs, or across a tick"),
            Trial::StoreEmptied => ("store-emptied", "Redis comes back empty, or is flushed, while the job runs"),
            Trial::RollingRestart => ("rolling-restart", "A deployment replaces the replicas one by one"),
            Trial::LongJob => ("long-job", "The job takes longer than its period"),
            Trial::SlowStart => ("slow-start", "A new replica reaches the store only after a tick has run"),
            Trial::Failover => ("failover", "A standby that missed the last writes takes over during the job"),
            Trial::LateTimer => ("late-timer", "A replica gets to its tick just after another has finished it"),
            Trial::Race => ("race", "All replicas read from the store before any of them writes"),
            Trial::BankError => ("bank-error", "The bank answers 500 and does not pay"),
            Trial::BankErrorAfterPaying => ("bank-error-after-paying", "The bank pays, and then answers 500"),
            Trial::AllDown => ("all-down", "All replicas are down when a tick is due"),
            Trial::ConnectionReset => ("connection-reset", "A replica's connections are reset between two ticks"),
            Trial::RequestFails => ("request-fails", "Store requests are made to fail, one at a time"),
            Trial::RequestStalls => ("request-stalls", "Store requests are made to stall, one at a time"),
        }
    }
}
