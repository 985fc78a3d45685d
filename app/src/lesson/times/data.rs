//! The data of the page, which `/api/lesson/times` also returns. In all texts, code stands between backticks.

use film::timeline::Timeline;
use serde::{Deserialize, Serialize};

use crate::lesson::job::code::RecipeStep;

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimesPage {
    /// The query of this page's address.
    pub query: String,
    pub fields: Vec<FieldData>,
    pub is_renewed: bool,
    /// Whether the server has changed values, because a button asked for that.
    pub is_filled_in: bool,
    /// How late the timers of `fixedRate` and `fixedDelay` can be. `None` if the period cannot be read.
    pub interval_late: Option<String>,
    /// Why the lock times were suggested. Empty if they were not.
    pub reasons: Vec<String>,
    /// The address of the fixed lease that a suggested renewal replaces, and the words of its link.
    pub fixed: Option<(String, String)>,
    /// A harm that the runs do not show.
    pub warning: Option<String>,
    /// Empty while a field has a problem.
    pub runs: Vec<TimesRun>,
    pub code: Option<LockCode>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct FieldData {
    pub name: String,
    pub label: String,
    pub hint: Option<String>,
    pub text: String,
    pub problem: Option<String>,
    /// The values of the slider, and the index of the one that is nearest to the text.
    pub stops: Vec<String>,
    pub stop: usize,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimesRun {
    pub name: String,
    pub title: String,
    pub status: TimesRunStatus,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TimesRunStatus {
    Running,
    /// With the reason.
    Inconclusive(String),
    Measured(TimesRunResult),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct TimesRunResult {
    pub results: Vec<TimesFinding>,
    /// Which number caused the results.
    pub cause: String,
    /// What the run has shortened, and other remarks.
    pub notes: Vec<String>,
    pub timeline: Timeline,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum TimesFinding {
    EveryTickOnce,
    /// A job ran without its lock, and did no harm only because no tick came meanwhile.
    OutlastsLock,
    PaidTwice,
    Overlap,
    /// The tick whose job crashed was never paid.
    TickLost,
    /// The lock kept so many ticks out.
    Skipped(u64),
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct LockCode {
    pub annotation: String,
    pub annotation_html: String,
    /// The classes that renew the lease, if it needs that.
    pub renewal: Vec<RecipeStep>,
    pub redis_key: String,
}
