//! The end of the lesson: four answers about the learner's own job give a recommendation.
//!
//! | module | what it holds |
//! |---|---|
//! | [`recipe`] | the code to copy, from `examples/` |
//! | [`results`] | what each recipe covers and leaves open, and the runs that show it |

pub mod recipe;
pub mod results;

use serde::{Deserialize, Serialize};

use self::recipe::{Key, Language, Recipe};
use self::results::Case;

pub(super) const SCRIPTS: &[(&str, &str)] = &[
    ("postgres-failover", include_str!("postgres-failover.toml")),
    ("redis-restart", include_str!("redis-restart.toml")),
];

/// The learner's answers. They are stored with the learner's progress, hence the fixed names.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default, deny_unknown_fields)]
pub struct Job {
    pub worse: Worse,
    pub store: Store,
    pub key: Key,
    pub length: Length,
    pub language: Language,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Worse {
    #[default]
    Twice,
    Miss,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Store {
    #[default]
    Postgres,
    Redis,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Length {
    Seconds,
    #[default]
    Minutes,
    Hour,
}

pub struct JobQuestion {
    /// The field of [`Job`] that the question fills.
    pub field: &'static str,
    pub text: &'static str,
    /// Each choice as its value, its text and some examples.
    pub choices: &'static [(&'static str, &'static str, &'static str)],
}

pub const QUESTIONS: [JobQuestion; 4] = [
    JobQuestion {
        field: "worse",
        text: "Which would be worse for this job?",
        choices: &[
            ("twice", "It runs twice", "It moves money, ships goods or writes to customers"),
            ("miss", "It misses a tick", "It makes a backup or a report, or fills a cache"),
        ],
    },
    JobQuestion {
        field: "store",
        text: "What can all your replicas reach?",
        choices: &[
            ("postgres", "Postgres", "And perhaps Redis as well"),
            ("redis", "Only Redis", "They share no SQL database"),
        ],
    },
    JobQuestion {
        field: "key",
        text: "Does its “bank”, the receiver, spot a repeat?",
        choices: &[
            ("yes", "Yes, by an idempotency key", "A payment API, or your own table with a unique index"),
            ("no", "No, it takes everything", "A mail server, a plain webhook, a shared folder"),
        ],
    },
    JobQuestion {
        field: "length",
        text: "How long does its slowest run take?",
        choices: &[("seconds", "Seconds", ""), ("minutes", "Minutes", ""), ("hour", "An hour", "")],
    },
];

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Advice {
    pub recipe: Recipe,
    pub title: &'static str,
    pub why: &'static str,
    pub lease_s: u32,
    /// Explains that lease. A claim has none.
    pub timing: Option<&'static str>,
}

impl Job {
    pub fn advice(self) -> Advice {
        let recipe = match (self.store, self.key, self.worse) {
            (Store::Postgres, Key::No, Worse::Twice) => Recipe::ClaimPerTick,
            (Store::Postgres, key, _) => Recipe::DatabaseLease(key),
            (Store::Redis, key, _) => Recipe::RedisLease(key),
        };
        let title = match recipe {
            Recipe::ClaimPerTick => "Claim each tick in Postgres",
            Recipe::DatabaseLease(Key::Yes) => "Use a database lease, and send an idempotency key",
            Recipe::DatabaseLease(Key::No) => "Use a database lease, and expect a rare double",
            Recipe::RedisLease(Key::Yes) => "Use Redis SET NX, and send an idempotency key",
            Recipe::RedisLease(Key::No) => "Use Redis SET NX, and expect a rare double",
        };
        let (lease_s, timing) = match self.length {
            Length::Seconds => (60, "The code starts you with a lease of one minute."),
            Length::Minutes => (1800, "The code has a lease of 30 minutes; aim for three times your slowest run."),
            Length::Hour => (10_800, "The code has a lease of three hours, so a crash delays the tick by that much."),
        };
        let timing = (recipe != Recipe::ClaimPerTick).then_some(timing);
        Advice { recipe, title, why: self.why(recipe), lease_s, timing }
    }

    fn why(self, recipe: Recipe) -> &'static str {
        match (self.key, self.worse) {
            _ if recipe == Recipe::ClaimPerTick => {
                "A repeat is what hurts you most, and the receiver will not catch it. So the job writes down that it \
                 is about to send, and after that nobody retries without a person having looked."
            }
            (Key::Yes, Worse::Twice) => {
                "On most nights the lease keeps the second replica out. On the night when it doesn’t, the receiver \
                 sees the same key again and ignores it."
            }
            (Key::Yes, Worse::Miss) => {
                "With the key, running a tick again does no harm, so you can retry until it works. The lease is only \
                 there to save you the double work."
            }
            (Key::No, Worse::Twice) => {
                "This is the best that these parts can do, and it is not enough for you. If you can, get an \
                 idempotency key at the receiver, or a database in which to claim each tick."
            }
            (Key::No, Worse::Miss) => {
                "The lease makes doubles rare, and lets you retry after a crash. Nothing here rules a double out, so \
                 make sure that whoever is on call knows."
            }
        }
    }
}

/// Every case of every recommendation.
pub fn all_cases() -> Vec<Case> {
    Recipe::ALL.into_iter().flat_map(Recipe::cases).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::{from_value, json};

    use super::*;

    #[test]
    fn every_choice_is_a_value_of_its_field() {
        for question in QUESTIONS {
            for (value, ..) in question.choices {
                let job: Job = from_value(json!({ question.field: value })).unwrap();
                assert_eq!(json!(job)[question.field], *value);
            }
        }
    }

    #[test]
    fn a_claim_is_recommended_only_where_nothing_else_stops_a_double() {
        let title = |worse, store, key| Job { worse, store, key, ..Job::default() }.advice().title;
        assert!(title(Worse::Twice, Store::Postgres, Key::No).starts_with("Claim"));
        assert!(title(Worse::Twice, Store::Postgres, Key::Yes).contains("idempotency key"));
        assert!(title(Worse::Miss, Store::Postgres, Key::No).contains("rare double"));
        assert!(title(Worse::Twice, Store::Redis, Key::No).contains("rare double"));
    }
}
