//! The catalog of schedules: which jobs exist and when they fire. `docs/schedules.md` is the manual.

mod change;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

pub use change::{CatalogError, Change, Edit, apply};

/// The limit is low because each replica opens separate connections for every schedule.
pub const MAX_SCHEDULES: usize = 20;
/// The maximum length of a schedule's name, in bytes. Postgres' `application_name` must hold both the replica's name
/// and this name.
pub const MAX_NAME: usize = 30;

/// The name and description of each default schedule. A run uses the defaults if it defines no schedules.
const DEFAULTS: [(&str, &str); 3] = [
    ("settle-invoices", "settles the invoices that are due"),
    ("dispatch-orders", "hands paid orders to the carrier"),
    ("send-digests", "mails each customer one digest"),
];

/// A scheduled job: its name, when it fires, and what it does.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Schedule {
    pub name: String,
    /// A cron expression or an interval. Empty for the built-in schedules, which fire every `every_s` seconds.
    pub cron: String,
    /// The time zone's IANA name, such as `Asia/Tokyo`.
    pub time_zone: String,
    /// A short description of the job, such as "settles the invoices that are due".
    pub handler: String,
    /// How long this job's simulated work takes. `None` uses the run's `work_ms` setting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub work_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Misfire::is_default")]
    pub misfire: Misfire,
    /// Whether the schedule's timer is off. A scenario can still start the job with the `fire` action.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
}

impl Schedule {
    /// Creates a schedule in UTC with the default settings.
    pub fn new(name: &str, cron: &str) -> Schedule {
        let handler = DEFAULTS.iter().find(|(default, _)| *default == name).map_or("", |(_, handler)| handler);
        Schedule {
            name: name.to_owned(),
            cron: cron.to_owned(),
            time_zone: "UTC".to_owned(),
            handler: handler.to_owned(),
            work_ms: None,
            misfire: Misfire::default(),
            paused: false,
        }
    }

    pub fn follows_every_s(&self) -> bool {
        self.cron.is_empty()
    }

    /// Whether both schedules have the same name and fire at the same times.
    pub fn has_same_timer(&self, other: &Schedule) -> bool {
        (&self.name, &self.cron, &self.time_zone, self.paused)
            == (&other.name, &other.cron, &other.time_zone, other.paused)
    }
}

pub fn defaults() -> Vec<Schedule> {
    DEFAULTS.iter().map(|(name, _)| Schedule::new(name, "")).collect()
}

/// What a replica does with slots that became due while it was stopped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Misfire {
    #[default]
    First,
    All,
    Skip,
}

impl Misfire {
    pub const RULES: [Misfire; 3] = [Misfire::First, Misfire::All, Misfire::Skip];

    /// The policy's keyword in scenario files.
    pub fn name(self) -> &'static str {
        match self {
            Misfire::First => "first",
            Misfire::All => "all",
            Misfire::Skip => "skip",
        }
    }

    pub fn description(self) -> &'static str {
        match self {
            Misfire::First => "run the first late",
            Misfire::All => "run all",
            Misfire::Skip => "skip",
        }
    }

    fn is_default(&self) -> bool {
        *self == Misfire::default()
    }
}

/// The result of reading a crontab file.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Imported {
    pub schedules: Vec<Schedule>,
    /// The number of each line that was not imported, with the reason.
    pub skipped: Vec<(usize, String)>,
}
