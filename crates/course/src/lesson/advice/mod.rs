//! The end of the lesson: four answers about the learner's own job give a recommendation. Each thing that it covers or
//! leaves open names a run of that set-up, and a test plays them all.

use serde::{Deserialize, Serialize};

use super::scene::Ending;

pub(super) const STAGES: &[(&str, &str)] = &[
    ("nobody-retries", include_str!("nobody-retries.toml")),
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

/// Whether the receiver takes an idempotency key.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Key {
    #[default]
    Yes,
    No,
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
    pub title: &'static str,
    pub why: &'static str,
    /// How to name a tick, if the recommendation needs its name.
    pub naming: Option<&'static str>,
    /// How to set the lease for a job of this length.
    pub timing: &'static str,
    pub covers: Vec<Case>,
    pub open: Vec<Case>,
}

/// A failure, and what happens in it under the recommended set-up.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Case {
    pub what: &'static str,
    pub then: &'static str,
    /// The name of the run that shows it.
    pub stage: String,
    pub ending: Ending,
}

impl Job {
    pub fn advice(self) -> Advice {
        match (self.store, self.key, self.worse) {
            (Store::Postgres, Key::No, Worse::Twice) => self.claim(),
            (_, Key::Yes, _) => self.lease_with_key(),
            (_, Key::No, _) => self.bare_lease(),
        }
    }

    fn claim(self) -> Advice {
        let case = |stage: &str, ending, what, then| Case { what, then, stage: format!("{stage}@pg-claim"), ending };
        Advice {
            title: "Claim each tick in Postgres",
            why: "A repeat is what hurts you most, and the receiver will not catch it. So the job writes down that it \
                  is about to send, and after that nobody retries without a person having looked.",
            naming: Some(PLANNED_TIME),
            timing: match self.length {
                Length::Seconds => "Treat a claim as abandoned after a minute of silence.",
                Length::Minutes | Length::Hour => {
                    "A long job would look abandoned, so have it write the time into its row every minute while it runs."
                }
            },
            covers: vec![
                case("meet", Ending::Once, TOGETHER, ONE_SKIPS),
                case("m2", Ending::Once, AGAIN, "The row is still there, so the second replica skips."),
                case("race-after", Ending::Once, CRASH_AFTER, "The row says “sending”, so nobody sends again."),
            ],
            open: vec![
                case(
                    "race-before",
                    Ending::Missed,
                    CRASH_BEFORE,
                    "The tick is missed, so alert on rows that stay “sending” or turn “doubtful”.",
                ),
                case(
                    "m3",
                    Ending::Together,
                    "A run lasts into the next tick",
                    "Each tick has its own row, so both run.",
                ),
                self.store_fails("pg-claim"),
            ],
        }
    }

    fn lease_with_key(self) -> Advice {
        let setup = format!("{}+unique-slot", self.lease());
        let case = |stage: &str, ending, what, then| Case { what, then, stage: format!("{stage}@{setup}"), ending };
        Advice {
            title: match self.store {
                Store::Postgres => "Use a database lease, and send an idempotency key",
                Store::Redis => "Use Redis SET NX, and send an idempotency key",
            },
            why: match self.worse {
                Worse::Twice => {
                    "On most nights the lease keeps the second replica out. On the night when it doesn’t, the receiver \
                     sees the same key again and refuses."
                }
                Worse::Miss => {
                    "With the key, running a tick again does no harm, so you can retry until it works. The lease is \
                     only there to save you the double work."
                }
            },
            naming: Some(PLANNED_TIME),
            timing: self.lease_time(),
            covers: vec![
                case("meet", Ending::Once, TOGETHER, ONE_SKIPS),
                case("m2", Ending::Once, AGAIN, "The job runs again, and the receiver refuses."),
                case("race-after", Ending::Once, CRASH_AFTER, "A retry is refused, so it does no harm."),
            ],
            open: vec![
                case(
                    "stale-first",
                    Ending::Together,
                    PAUSE,
                    "Both run and send. Only one is accepted, and that may be the late one.",
                ),
                case(
                    "nobody-retries",
                    Ending::Missed,
                    CRASH_BEFORE,
                    "The others have skipped, so alert on it, and start it again.",
                ),
                self.store_fails(&setup),
            ],
        }
    }

    fn bare_lease(self) -> Advice {
        let lease = self.lease();
        let case = |stage: &str, ending, what, then| Case { what, then, stage: format!("{stage}@{lease}"), ending };
        Advice {
            title: match self.store {
                Store::Postgres => "Use a database lease, and expect a rare double",
                Store::Redis => "Use Redis SET NX, and expect a rare double",
            },
            why: match self.worse {
                Worse::Twice => {
                    "This is the best that these parts can do, and it is not enough for you. If you can, get an \
                     idempotency key at the receiver, or a database in which to claim each tick."
                }
                Worse::Miss => {
                    "The lease makes doubles rare, and lets you retry after a crash. Nothing here rules a double out, \
                     so make sure that whoever is on call knows."
                }
            },
            naming: None,
            timing: self.lease_time(),
            covers: vec![
                case("meet", Ending::Once, TOGETHER, ONE_SKIPS),
                case("race-before", Ending::Once, CRASH_BEFORE, "The lease runs out, and a retry gets the lock."),
            ],
            open: vec![
                case("pause-at-effect", Ending::Twice, PAUSE, "Both run, and both send."),
                case("m2", Ending::Twice, AGAIN, "The released lock has forgotten the first run."),
                case("race-after", Ending::Twice, CRASH_AFTER, "A retry sends again."),
                self.store_fails(lease),
            ],
        }
    }

    fn lease(self) -> &'static str {
        match self.store {
            Store::Postgres => "pg-lease",
            Store::Redis => "redis-set-nx",
        }
    }

    fn lease_time(self) -> &'static str {
        match self.length {
            Length::Seconds => {
                "Start with a lease of one minute. On Spring, the library ShedLock gives you such a lease, and calls its length lockAtMostFor."
            }
            Length::Minutes => {
                "Start with a lease of three times your slowest run. On Spring, the library ShedLock gives you such a lease, and calls its length lockAtMostFor."
            }
            Length::Hour => {
                "Keep extending a short lease while the job runs, or a crash blocks you for hours. On Spring, ShedLock’s KeepAliveLockProvider does that."
            }
        }
    }

    fn store_fails(self, setup: &str) -> Case {
        let (stage, what, then) = match self.store {
            Store::Postgres => (
                "postgres-failover",
                "Postgres fails over",
                "If the standby copy takes over without the latest writes, a second run gets in.",
            ),
            Store::Redis => ("redis-restart", "Redis restarts", "The key is gone, so a second run gets in."),
        };
        Case { what, then, stage: format!("{stage}@{setup}"), ending: Ending::Together }
    }
}

const PLANNED_TIME: &str = "Name each tick by the job and its planned time, never by now(). A @Scheduled method isn’t \
    told that time, so for a job at 02:00 use today’s date.";
const TOGETHER: &str = "Two replicas start at once";
const ONE_SKIPS: &str = "One of them runs, and the other skips.";
const AGAIN: &str = "The same tick fires again later";
const CRASH_BEFORE: &str = "A replica crashes before it sends";
const CRASH_AFTER: &str = "A replica crashes after it has sent";
const PAUSE: &str = "A replica pauses past its lease";

impl Advice {
    pub fn cases(&self) -> impl Iterator<Item = &Case> {
        self.covers.iter().chain(&self.open)
    }
}

/// Every case of every recommendation, each run once.
pub fn all_cases() -> Vec<Case> {
    let mut cases = Vec::new();
    for worse in [Worse::Twice, Worse::Miss] {
        for store in [Store::Postgres, Store::Redis] {
            for key in [Key::Yes, Key::No] {
                cases.extend(Job { worse, store, key, ..Job::default() }.advice().cases().cloned());
            }
        }
    }
    cases.sort_by(|one, other| one.stage.cmp(&other.stage));
    cases.dedup_by(|one, other| one.stage == other.stage && one.ending == other.ending);
    cases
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
