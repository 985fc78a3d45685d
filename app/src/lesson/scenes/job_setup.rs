//! The five settings of the job that change from scene to scene.

use domain::guard::Guard;
use film::StageConfig;
use serde::{Deserialize, Serialize};

/// The value of a setting that differs between the runs of a scene.
const VARIES: &str = "varies";

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JobSetting {
    Store,
    Retry,
    Renewal,
    Check,
    Key,
}

/// The value of each setting in words, in the order of [`JobSetting::ALL`].
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobSetup([String; 5]);

/// What the strip above a scene needs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JobStrip {
    /// The settings that the lesson has introduced so far.
    pub shown: Vec<JobSetting>,
    pub setup: JobSetup,
    /// As the main scene before has left it.
    pub previous: Option<JobSetup>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StripItem {
    pub setting: JobSetting,
    pub value: String,
    pub is_changed: bool,
}

impl JobSetting {
    pub const ALL: [JobSetting; 5] =
        [JobSetting::Store, JobSetting::Retry, JobSetting::Renewal, JobSetting::Check, JobSetting::Key];

    /// The short name, and what it stands for.
    pub fn titles(self) -> (&'static str, &'static str) {
        match self {
            JobSetting::Store => ("Store", "Where the lock is kept"),
            JobSetting::Retry => ("Retry", "Whether a replica asks again for an unpaid tick"),
            JobSetting::Renewal => ("Renewal", "Whether the holder renews its lease"),
            JobSetting::Check => ("Check", "Whether the job checks its lease before it pays"),
            JobSetting::Key => ("Key", "Whether the payment has an idempotency key"),
        }
    }

    fn value(self, config: &StageConfig) -> &str {
        let is_on = match self {
            JobSetting::Store if !config.has_lock() => return "none",
            JobSetting::Store if config.stores.len() > 1 => return "Redis nodes",
            JobSetting::Store => return &config.store_name,
            JobSetting::Retry => config.rules.retries,
            JobSetting::Renewal => config.rules.renews && config.has_lease,
            JobSetting::Check => config.rules.checks && config.has_lock(),
            JobSetting::Key => config.guards.contains(&Guard::UniqueSlot),
        };
        if is_on { "on" } else { "off" }
    }
}

impl JobSetup {
    pub fn of(configs: &[StageConfig]) -> JobSetup {
        JobSetup(JobSetting::ALL.map(|setting| {
            let first = configs.first().map_or(VARIES, |config| setting.value(config));
            let is_same = configs.iter().all(|config| setting.value(config) == first);
            if is_same { first } else { VARIES }.to_owned()
        }))
    }
}

impl JobStrip {
    /// Compares `setup`, which the scene's switches may have changed, with that of the scene before.
    pub fn items(&self, setup: &JobSetup) -> Vec<StripItem> {
        let item = |setting: &JobSetting| {
            let value = &setup.0[*setting as usize];
            let is_changed = self.previous.as_ref().is_some_and(|previous| previous.0[*setting as usize] != *value);
            StripItem { setting: *setting, value: value.clone(), is_changed }
        };
        self.shown.iter().map(item).collect()
    }
}
