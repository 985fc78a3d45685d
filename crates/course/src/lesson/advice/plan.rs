//! The smallest change that meets the learner's answers, and what the page says about it. In all texts, code stands
//! between backticks.

use super::library;
use super::recipe::{File, Form, Key, Language, Recipe, Settings, TESTED_LEASE_S};
use super::schedule::{Clock, Schedule};
use super::{Job, Length, Store, Worse, shedlock};
use crate::lesson::times::Times;

/// These stand in the code while there is nothing right to fill in. No library accepts them, so the job cannot run at
/// a wrong time.
const NO_CRON: &str = "YOUR SCHEDULE";
const NO_ZONE: &str = "YOUR ZONE";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Plan {
    /// The job keeps its `@Scheduled`, and gets a `@SchedulerLock`.
    ShedLock(Store),
    Recipe(Form),
}

impl Plan {
    /// The name for `aegis app example`.
    pub fn name(self) -> String {
        match self {
            Plan::ShedLock(_) => "spring-shedlock".to_owned(),
            Plan::Recipe(form) => form.name(),
        }
    }

    /// The application whose recorded results the page shows.
    pub fn measured_name(self) -> String {
        match self {
            Plan::ShedLock(_) => self.name(),
            Plan::Recipe(form) => form.measured().name(),
        }
    }

    pub fn recipe(self) -> Option<Recipe> {
        match self {
            Plan::ShedLock(_) => None,
            Plan::Recipe(form) => Some(form.recipe),
        }
    }

    pub fn clock(self) -> Clock {
        match self {
            Plan::ShedLock(_) | Plan::Recipe(Form::FINALE) => Clock::Spring,
            Plan::Recipe(_) => Clock::Helper,
        }
    }

    pub fn title(self) -> &'static str {
        match self.recipe() {
            None => "Add @SchedulerLock, and set both of its times",
            Some(Recipe::Finale) => "Take the job that you fixed: ShedLock, a retry and a key",
            Some(Recipe::Claim(Store::Postgres)) => "Claim each tick in Postgres",
            Some(Recipe::Claim(Store::Redis)) => "Claim each tick in Redis",
            Some(Recipe::Lease(Store::Postgres, Key::Yes)) => "Use a database lease, and send an idempotency key",
            Some(Recipe::Lease(Store::Postgres, Key::No)) => "Use a database lease, and expect a rare double",
            Some(Recipe::Lease(Store::Redis, Key::Yes)) => "Use a lease in Redis, and send an idempotency key",
            Some(Recipe::Lease(Store::Redis, Key::No)) => "Use a lease in Redis, and expect a rare double",
        }
    }

    /// What was measured, as in "this code with a lease of 12 s".
    pub fn measured_code(self) -> String {
        match self {
            Plan::ShedLock(Store::Postgres) => "ShedLock with times of a few seconds".to_owned(),
            Plan::ShedLock(Store::Redis) => {
                "ShedLock on Postgres, not on Redis, with times of a few seconds".to_owned()
            }
            Plan::Recipe(Form { recipe: Recipe::Claim(_), .. }) => "this code".to_owned(),
            Plan::Recipe(Form::FINALE) => "this code on real ShedLock, with a lease of 30 seconds".to_owned(),
            Plan::Recipe(form) if form.is_measured() => format!("this code with a lease of {TESTED_LEASE_S} seconds"),
            Plan::Recipe(form) => {
                format!("this recipe in {} with a lease of {TESTED_LEASE_S} seconds", form.measured().language.title())
            }
        }
    }
}

impl Length {
    /// About three times the slowest run, in seconds and in words.
    pub(super) fn limit(self) -> (u32, &'static str) {
        match self {
            Length::Seconds => (180, "three minutes"),
            Length::Minutes => (1800, "30 minutes"),
            Length::Hour => (10_800, "three hours"),
        }
    }
}

impl Job {
    pub fn plan(&self) -> Plan {
        let recipe = match (self.worse, self.key) {
            (Worse::Neither, _) if self.language == Language::Java => return Plan::ShedLock(self.store),
            (Worse::Neither, _) | (Worse::Twice, Key::No) => Recipe::Claim(self.store),
            (_, Key::Yes) if (self.language, self.store) == (Language::Java, Store::Postgres) => Recipe::Finale,
            (Worse::Twice | Worse::Miss, key) => Recipe::Lease(self.store, key),
        };
        Plan::Recipe(Form { recipe, language: self.language })
    }

    pub fn why(&self) -> &'static str {
        match (self.worse, self.key) {
            _ if self.plan() == Plan::Recipe(Form::FINALE) => {
                "Your bank spots a repeat by its key, so the job can retry a tick until it’s paid. ShedLock keeps the \
                 second replica out. A done mark, which is a row in Postgres, remembers up to which tick everything is \
                 paid, so the next run can make up for one that crashed."
            }
            (Worse::Neither, _) if self.plan().recipe().is_none() => {
                "Your job can bear a rare miss or repeat, so the first two switches of “Fix the job” are enough. It \
                 keeps its `@Scheduled`, and nothing retries a tick."
            }
            (Worse::Neither, _) => {
                "Your job can bear a rare miss, so take the simplest recipe. The first replica to claim a tick runs \
                 it, and nothing retries."
            }
            (Worse::Twice, Key::No) => {
                "A repeat is what hurts you most, and your bank won’t catch it. So a replica writes down that it is \
                 about to pay, and after that nobody retries. The price is that a crash can lose a tick."
            }
            (Worse::Twice, Key::Yes) => {
                "As in “Fix the job”, on most nights the lease keeps the second replica out. When a tick \
                 does run again, your bank sees the same key and doesn’t pay again."
            }
            (Worse::Miss, Key::Yes) => {
                "With the key, running a tick again does no harm, so you can retry until it works. The lease is only \
                 there to save you the double work."
            }
            (Worse::Miss, Key::No) => {
                "The lease makes doubles rare, and lets you retry after a crash. Nothing here rules a double out, so \
                 make sure that whoever is on call knows."
            }
        }
    }

    fn settings(&self, schedule: Option<&Schedule>) -> Settings {
        let cron = schedule.and_then(|schedule| library::write(schedule, self.language).ok());
        Settings {
            cron: cron.unwrap_or_else(|| NO_CRON.to_owned()),
            zone: schedule.map_or_else(|| NO_ZONE.to_owned(), |schedule| schedule.zone.to_string()),
            longest_run_s: self.length.limit().0,
            gap_ms: schedule.and_then(Schedule::shortest_gap_ms),
        }
    }

    /// The job and the lock times of the recommended code, if that uses ShedLock and they can be played.
    pub fn lock_times(&self, schedule: Option<&Schedule>) -> Option<Times> {
        match self.plan() {
            Plan::ShedLock(_) => shedlock::times(&self.settings(schedule), false),
            Plan::Recipe(Form::FINALE) => shedlock::times(&self.settings(schedule), true),
            Plan::Recipe(_) => None,
        }
    }

    /// The files to copy, the job first. `schedule` is `None` while the learner's cannot be read.
    pub fn files(&self, schedule: Option<&Schedule>) -> Vec<File> {
        let settings = self.settings(schedule);
        match self.plan() {
            Plan::ShedLock(store) => shedlock::files(store, &settings),
            Plan::Recipe(form) => form.to_copy(&settings),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smallest_change_that_meets_the_answers_is_recommended() {
        let cases = [
            (Worse::Twice, Store::Postgres, Key::Yes, Language::Java, "shedlock"),
            (Worse::Miss, Store::Postgres, Key::Yes, Language::Java, "shedlock"),
            (Worse::Miss, Store::Postgres, Key::No, Language::Java, "database-lease-java-no-key"),
            (Worse::Twice, Store::Redis, Key::Yes, Language::Java, "redis-lease-java"),
            (Worse::Twice, Store::Postgres, Key::No, Language::Java, "claim-per-tick-java"),
            (Worse::Twice, Store::Redis, Key::No, Language::Node, "redis-claim-node"),
            (Worse::Miss, Store::Redis, Key::No, Language::Java, "redis-lease-java-no-key"),
            (Worse::Neither, Store::Postgres, Key::Yes, Language::Java, "spring-shedlock"),
            (Worse::Neither, Store::Postgres, Key::Yes, Language::Go, "claim-per-tick-go"),
        ];
        for (worse, store, key, language, name) in cases {
            assert_eq!(Job { worse, store, key, language, ..Job::default() }.plan().name(), name);
        }
    }

    #[test]
    fn shedlock_keeps_its_lock_for_less_than_the_time_to_the_next_tick() {
        let job = Job { worse: Worse::Neither, length: Length::Hour, ..Job::default() };
        for (cron, at_least) in
            [("@daily", "1m"), ("* * * * *", "30s"), ("*/59 * * * *", "30s"), ("0,1 0 2 * * *", "500ms")]
        {
            let text = job.files(Some(&Schedule::read(cron, "UTC").unwrap())).remove(0).text;
            assert!(text.contains(&format!("lockAtMostFor = \"3h\", lockAtLeastFor = \"{at_least}\"")), "{text}");
        }
    }

    #[test]
    fn all_code_with_shedlock_raises_the_number_of_scheduler_threads() {
        for (worse, store) in
            [(Worse::Twice, Store::Postgres), (Worse::Neither, Store::Postgres), (Worse::Neither, Store::Redis)]
        {
            assert!(Job { worse, store, ..Job::default() }.files(None)[1].text.contains("scheduling.pool.size=8"));
        }
    }

    #[test]
    fn all_code_with_shedlock_on_postgres_lets_a_deployment_wait_for_virtual_threads() {
        for worse in [Worse::Twice, Worse::Neither] {
            let properties = Job { worse, ..Job::default() }.files(None).remove(1).text;
            for part in ["shutdown.await-termination=", "shutdown.await-termination-period=30m\n"] {
                assert!(properties.contains(part), "{part} in {properties}");
            }
        }
    }

    #[test]
    fn shedlock_on_redis_waits_with_a_scheduler_of_its_own() {
        let files = Job { worse: Worse::Neither, store: Store::Redis, ..Job::default() }.files(None);
        assert!(!files[1].text.contains("await-termination"), "{}", files[1].text);
        assert!(files[2].text.contains("ThreadPoolTaskScheduler taskScheduler("), "{}", files[2].text);
    }

    #[test]
    fn the_code_never_has_another_schedule_than_the_learners() {
        let job = Job { language: Language::Python, ..Job::default() };
        for schedule in [None, Some(&Schedule::read("0 0 2 15W * *", "UTC").unwrap())] {
            assert!(job.files(schedule)[0].text.contains(NO_CRON));
        }
    }
}
