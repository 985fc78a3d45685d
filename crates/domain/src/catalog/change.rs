//! Adds, edits and deletes schedules. Expressions and time zones are validated earlier, when a change is parsed.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{DEFAULT_SCHEDULES, Dialect, MAX_SCHEDULES, Misfire, Schedule};

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    Add(String, Edit),
    Edit(String, Edit),
    Pause(String),
    Resume(String),
    Delete(String),
}

impl Change {
    /// The change that adds `schedule` with all its settings.
    pub fn adding(schedule: &Schedule) -> Change {
        Change::Add(schedule.name.clone(), Edit::of(schedule))
    }

    /// Returns the change's keyword in scenario files, and the schedule's name.
    pub fn verb_and_name(&self) -> (&'static str, &str) {
        match self {
            Change::Add(name, _) => ("add", name),
            Change::Edit(name, _) => ("edit", name),
            Change::Pause(name) => ("pause", name),
            Change::Resume(name) => ("resume", name),
            Change::Delete(name) => ("delete", name),
        }
    }
}

/// New settings of a schedule. A field that is `None` keeps its value.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize, BorshSerialize, BorshDeserialize)]
pub struct Edit {
    pub cron: Option<String>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub dialect: Option<Dialect>,
    pub time_zone: Option<String>,
    pub work_ms: Option<u64>,
    /// Whether to remove the schedule's own job duration (`work_ms`), so that the run's default applies again.
    pub resets_work: bool,
    pub misfire: Option<Misfire>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub misfire_grace_ms: Option<u64>,
    /// Whether to remove the schedule's grace time.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub resets_grace: bool,
    pub paused: Option<bool>,
}

impl Edit {
    /// Returns an `Edit` with the settings of `schedule` that differ from the defaults.
    pub fn of(schedule: &Schedule) -> Edit {
        Edit {
            cron: Some(schedule.cron.clone()).filter(|cron| !cron.is_empty()),
            dialect: Some(schedule.dialect).filter(|dialect| !dialect.is_default()),
            time_zone: Some(schedule.time_zone.clone()).filter(|zone| zone != "UTC"),
            work_ms: schedule.work_ms,
            resets_work: false,
            misfire: Some(schedule.misfire).filter(|rule| !rule.is_default()),
            misfire_grace_ms: schedule.misfire_grace_ms,
            resets_grace: false,
            paused: schedule.paused.then_some(true),
        }
    }

    fn applied_to(&self, old: Schedule) -> Schedule {
        Schedule {
            cron: self.cron.clone().unwrap_or(old.cron),
            dialect: self.dialect.unwrap_or(old.dialect),
            time_zone: self.time_zone.clone().unwrap_or(old.time_zone),
            work_ms: self.work_ms.or(old.work_ms).filter(|_| !self.resets_work),
            misfire: self.misfire.unwrap_or(old.misfire),
            misfire_grace_ms: self.misfire_grace_ms.or(old.misfire_grace_ms).filter(|_| !self.resets_grace),
            paused: self.paused.unwrap_or(old.paused),
            ..old
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum CatalogError {
    #[error("there is already a schedule `{0}`; choose another name, or edit that schedule")]
    Exists(String),
    #[error("there is no schedule `{name}`; choose from {}", known.join(", "))]
    Unknown { name: String, known: Vec<String> },
    #[error("the schedule `{0}` needs a cron expression, such as `cron = \"0 6 * * *\"`")]
    NoExpression(String),
    #[error("a catalog can have at most {MAX_SCHEDULES} schedules; delete one first")]
    TooMany,
    #[error("the last schedule cannot be deleted; pause it, or add another one first")]
    Empty,
}

/// Returns the catalog after all changes, or the error of the first impossible change.
pub fn apply(mut catalog: Vec<Schedule>, changes: &[Change]) -> Result<Vec<Schedule>, CatalogError> {
    for change in changes {
        let name = change.verb_and_name().1.to_owned();
        match (change, catalog.iter().position(|schedule| schedule.name == name)) {
            (Change::Add(..), Some(_)) => return Err(CatalogError::Exists(name)),
            (Change::Add(..), None) if catalog.len() >= MAX_SCHEDULES => return Err(CatalogError::TooMany),
            (Change::Add(_, Edit { cron: None, .. }), None)
                if DEFAULT_SCHEDULES.iter().all(|(default, _)| *default != name) =>
            {
                return Err(CatalogError::NoExpression(name));
            }
            (Change::Add(_, edit), None) => catalog.push(edit.applied_to(Schedule::new(&name, ""))),
            (_, None) => {
                let known = catalog.into_iter().map(|schedule| schedule.name).collect();
                return Err(CatalogError::Unknown { name, known });
            }
            (Change::Edit(_, edit), Some(index)) => catalog[index] = edit.applied_to(catalog[index].clone()),
            (Change::Pause(_), Some(index)) => catalog[index].paused = true,
            (Change::Resume(_), Some(index)) => catalog[index].paused = false,
            (Change::Delete(_), Some(index)) => drop(catalog.remove(index)),
        }
    }
    // The expressions that `every_s` stands for have no dialect.
    if let Some(schedule) = catalog.iter().find(|schedule| schedule.follows_every_s() && !schedule.dialect.is_default())
    {
        return Err(CatalogError::NoExpression(schedule.name.clone()));
    }
    if catalog.is_empty() { Err(CatalogError::Empty) } else { Ok(catalog) }
}
