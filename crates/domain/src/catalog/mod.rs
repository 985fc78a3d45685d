//! The catalog of schedules: which jobs exist and when they fire. `docs/schedules.md` is the manual.

mod change;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// The query with which a replica reads the catalog.
pub const READ_CATALOG: &str = "select coalesce(json_agg(schedules order by position), '[]')::text from schedules";

pub use change::{CatalogError, Change, Edit, apply};

/// Leaves room for a crontab of 50 jobs beside the lab's own schedules. Each replica opens separate connections for
/// every schedule, so a run also limits their product.
pub const MAX_SCHEDULES: usize = 60;
/// The maximum length of a schedule's name, in bytes. Postgres' `application_name` must hold both the replica's name
/// and this name.
pub const MAX_NAME_BYTES: usize = 30;

/// The name and description of each default schedule. A run uses the defaults if it defines no schedules.
const DEFAULT_SCHEDULES: [(&str, &str); 3] = [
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
    #[serde(default, skip_serializing_if = "Dialect::is_default")]
    pub dialect: Dialect,
    /// The time zone's IANA name, such as `Asia/Tokyo`, or a fixed offset, such as `UTC+08:00`.
    pub time_zone: String,
    /// A short description of the job, such as "settles the invoices that are due".
    pub handler: String,
    /// How long this job's simulated work takes. `None` uses the run's `work_ms` setting.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub work_ms: Option<u64>,
    #[serde(default, skip_serializing_if = "Misfire::is_default")]
    pub misfire: Misfire,
    /// A slot that is this late, or later, never runs. `None` leaves it to the misfire rule.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub misfire_grace_ms: Option<u64>,
    /// Whether the schedule's timer is off. A scenario can still start the job with the `fire` action.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub paused: bool,
}

impl Schedule {
    /// Creates a schedule in UTC with the default settings.
    pub fn new(name: &str, cron: &str) -> Schedule {
        let handler = DEFAULT_SCHEDULES.iter().find(|(default, _)| *default == name).map_or("", |(_, handler)| handler);
        Schedule {
            name: name.to_owned(),
            cron: cron.to_owned(),
            dialect: Dialect::default(),
            time_zone: "UTC".to_owned(),
            handler: handler.to_owned(),
            work_ms: None,
            misfire: Misfire::default(),
            misfire_grace_ms: None,
            paused: false,
        }
    }

    pub fn follows_every_s(&self) -> bool {
        self.cron.is_empty()
    }

    /// The expression, and its dialect if one is set.
    pub fn cron_in_words(&self) -> String {
        match self.dialect {
            Dialect::Default => self.cron.clone(),
            dialect => format!("{} ({})", self.cron, dialect.scheduler()),
        }
    }

    /// The misfire rule, and the grace time if one is set.
    pub fn misfire_in_words(&self) -> String {
        let rule = self.misfire.description();
        match (self.misfire, self.misfire_grace_ms) {
            (_, None) => rule.to_owned(),
            (Misfire::Skip, Some(ms)) => format!("{rule} after {ms} ms"),
            (_, Some(ms)) => format!("{rule}, within {ms} ms"),
        }
    }

    /// Whether both schedules have the same name and fire at the same times.
    pub fn has_same_timer(&self, other: &Schedule) -> bool {
        (&self.name, &self.cron, self.dialect, &self.time_zone, self.paused)
            == (&other.name, &other.cron, other.dialect, &other.time_zone, other.paused)
    }
}

pub fn defaults() -> Vec<Schedule> {
    DEFAULT_SCHEDULES.iter().map(|(name, _)| Schedule::new(name, "")).collect()
}

/// The scheduler by whose rules an expression is read.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Dialect {
    /// None was chosen: the rules of `Cron`, with a warning where another dialect would fire at other times.
    #[default]
    Default,
    Cron,
    Spring,
    Quartz,
    /// A CronJob.
    Kubernetes,
}

impl Dialect {
    pub const ALL: [Dialect; 5] =
        [Dialect::Default, Dialect::Cron, Dialect::Spring, Dialect::Quartz, Dialect::Kubernetes];
    pub const JAVA: [Dialect; 2] = [Dialect::Spring, Dialect::Quartz];

    /// The dialect's keyword in scenario files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn scheduler(self) -> &'static str {
        match self {
            Dialect::Default | Dialect::Cron => "cron",
            Dialect::Spring => "Spring",
            Dialect::Quartz => "Quartz",
            Dialect::Kubernetes => "Kubernetes",
        }
    }

    fn is_default(&self) -> bool {
        *self == Dialect::default()
    }
}

/// What a replica does with slots that became due while it was stopped.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash, strum::IntoStaticStr)]
#[derive(Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
#[strum(serialize_all = "kebab-case")]
pub enum Misfire {
    #[default]
    First,
    Latest,
    All,
    Skip,
}

impl Misfire {
    pub const RULES: [Misfire; 4] = [Misfire::First, Misfire::Latest, Misfire::All, Misfire::Skip];

    /// The policy's keyword in scenario files.
    pub fn name(self) -> &'static str {
        self.into()
    }

    pub fn description(self) -> &'static str {
        match self {
            Misfire::First => "run the first late",
            Misfire::Latest => "run the latest",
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
    /// The number of each line that was followed but may mean something else, with the reason.
    #[serde(default)]
    pub notes: Vec<(usize, String)>,
}
