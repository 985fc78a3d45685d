//! The end of the lesson: a few answers about the learner's own job give a recommendation, and code to copy.
//!
//! | module | what it holds |
//! |---|---|
//! | [`recommendation`] | the smallest change that meets the answers, and what the page says about it |
//! | [`recipe`], `shedlock` | the code to copy: from `examples/`, or an annotation for Spring |
//! | [`project`] | fills the learner's name, schedule and times into that code |
//! | [`precautions`] | the limits of that code |
//! | [`name`] | reads the job's name |
//! | [`schedule`], `interval` | read the learner's schedule and zone, and compute their ticks |
//! | `clock_changes` | finds the ticks that a change of the clock affects |
//! | [`cron_library`] | writes that schedule for each language's cron library |

mod clock_changes;
pub mod cron_library;
mod interval;
pub mod name;
pub mod precautions;
pub mod project;
pub mod recipe;
pub mod recommendation;
pub mod schedule;
pub(super) mod shedlock;

use serde::{Deserialize, Serialize};

use self::recipe::{KeySupport, RecipeLanguage};

/// The learner's answers. They are stored with the learner's progress, hence the fixed names.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct JobProfile {
    pub work: JobWork,
    pub name: ShortText,
    #[serde(rename = "worse")]
    pub worst_failure: WorstFailure,
    pub store: JobStore,
    pub key: KeySupport,
    pub length: RunLength,
    pub language: RecipeLanguage,
    pub cron: ShortText,
    pub zone: ShortText,
}

impl Default for JobProfile {
    fn default() -> JobProfile {
        JobProfile {
            work: JobWork::default(),
            name: ShortText("settle-invoices".to_owned()),
            worst_failure: WorstFailure::default(),
            store: JobStore::default(),
            key: KeySupport::default(),
            length: RunLength::default(),
            language: RecipeLanguage::default(),
            cron: ShortText(super::scripts::CRON.to_owned()),
            zone: ShortText("UTC".to_owned()),
        }
    }
}

/// A short text that the learner has typed. It is kept even if it is wrong, so that they can correct it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "String")]
pub struct ShortText(pub String);

impl ShortText {
    pub const MAX_CHARS: usize = 200;
}

impl TryFrom<String> for ShortText {
    type Error = String;

    fn try_from(text: String) -> Result<ShortText, String> {
        match text.chars().count() > ShortText::MAX_CHARS || text.contains('\0') {
            true => Err(format!(
                "a name, schedule or zone may have at most {} characters, and no NUL",
                ShortText::MAX_CHARS
            )),
            false => Ok(ShortText(text)),
        }
    }
}

/// What one run of the job does.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobWork {
    #[default]
    Action,
    Batch,
    Outbox,
    /// It refreshes something that each replica keeps for itself.
    Local,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WorstFailure {
    #[default]
    Twice,
    Miss,
    /// The job can bear a rare miss or repeat.
    Neither,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum JobStore {
    #[default]
    Postgres,
    Redis,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum RunLength {
    Seconds,
    #[default]
    Minutes,
    Hour,
}

pub struct JobQuestion {
    /// The field of [`JobProfile`] that the question fills.
    pub field: &'static str,
    pub text: &'static str,
    /// Each choice as its value, its text and some examples.
    pub choices: &'static [(&'static str, &'static str, &'static str)],
}

pub const QUESTIONS: [JobQuestion; 5] = [
    JobQuestion {
        field: "work",
        text: "What does one run do?",
        choices: &[
            ("action", "One action", "A payment, a report, or filling a shared cache"),
            ("batch", "A batch of items", "It pays each merchant, or mails each user"),
            ("outbox", "It drains a table", "It sends whatever is new, as in an outbox"),
            ("local", "It refreshes its own pod", "Each pod has its own cache or files"),
        ],
    },
    JobQuestion {
        field: "worse",
        text: "Which would be worse for this job?",
        choices: &[
            ("twice", "It runs twice", "It moves money or writes to customers"),
            ("miss", "It misses a tick", "It makes a backup or a daily report"),
            ("neither", "Neither, if it’s rare", "It cleans up, or fills a cache"),
        ],
    },
    JobQuestion {
        field: "store",
        text: "What can all your replicas reach?",
        choices: &[("postgres", "Postgres", ""), ("redis", "Only Redis", "")],
    },
    JobQuestion {
        field: "key",
        text: "Does its “bank” spot a repeat?",
        choices: &[
            ("yes", "Yes, by an idempotency key", "A payment API, or a unique index"),
            ("no", "No, it accepts everything", "A mail server, or a plain webhook"),
        ],
    },
    JobQuestion {
        field: "length",
        text: "How long does its slowest run take?",
        choices: &[("seconds", "Seconds", ""), ("minutes", "Minutes", ""), ("hour", "An hour", "")],
    },
];

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn every_choice_is_a_value_of_its_field() {
        for question in QUESTIONS {
            for (value, ..) in question.choices {
                let job: JobProfile = from_value(json!({ question.field: value })).unwrap();
                assert_eq!(json!(job)[question.field], *value);
            }
        }
    }

    #[test]
    fn answers_without_a_schedule_get_a_nightly_tick() {
        let stored = json!({ "worse": "miss", "store": "redis", "key": "no", "length": "hour", "language": "go" });
        let job: JobProfile = from_value(stored).unwrap();
        assert_eq!(job.recommendation().measured_name().unwrap(), "redis-lease-go-no-key");
        assert_eq!([job.cron.0, job.zone.0], ["0 0 2 * * *", "UTC"]);
    }
}
