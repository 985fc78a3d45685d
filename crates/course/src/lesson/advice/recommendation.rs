//! The smallest change that meets the learner's answers, and what the page says about it. In all texts, code stands
//! between backticks.

use super::cron_library;
use super::recipe::{JobSettings, KeySupport, Recipe, RecipeFile, RecipeLanguage, RecipeVariant, TESTED_LEASE_S};
use super::schedule::{CronSchedule, TickSource};
use super::{JobProfile, JobStore, RunLength, WorstFailure, shedlock};
use crate::lesson::finale::AT_MOST_MS;
use crate::lesson::times::Times;

/// Stands in the code while the learner has given no valid schedule, as `ZONE_PLACEHOLDER` does for the zone. No
/// library accepts these, so the job cannot run at a wrong time.
const CRON_PLACEHOLDER: &str = "YOUR SCHEDULE";
const ZONE_PLACEHOLDER: &str = "YOUR ZONE";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recommendation {
    /// The job keeps its `@Scheduled`, and gets a `@SchedulerLock`.
    ShedLock(JobStore),
    Recipe(RecipeVariant),
}

impl Recommendation {
    /// The name for `aegis app example`.
    pub fn name(self) -> String {
        match self {
            Recommendation::ShedLock(_) => "spring-shedlock".to_owned(),
            Recommendation::Recipe(variant) => variant.name(),
        }
    }

    /// The application whose recorded results the page shows.
    pub fn measured_name(self) -> String {
        match self {
            Recommendation::ShedLock(_) => self.name(),
            Recommendation::Recipe(variant) => variant.measured().name(),
        }
    }

    pub fn recipe(self) -> Option<Recipe> {
        match self {
            Recommendation::ShedLock(_) => None,
            Recommendation::Recipe(variant) => Some(variant.recipe),
        }
    }

    pub fn tick_source(self) -> TickSource {
        match self {
            Recommendation::ShedLock(_) => TickSource::Spring,
            Recommendation::Recipe(_) => TickSource::Helper,
        }
    }

    pub fn title(self) -> &'static str {
        match self.recipe() {
            None => "Add @SchedulerLock, and set both of its times",
            Some(Recipe::Finale) => "Take the job that you fixed: ShedLock, a retry and a key",
            Some(Recipe::Rows(..)) => "Claim each row in Postgres",
            Some(Recipe::Claim(JobStore::Postgres)) => "Claim each tick in Postgres",
            Some(Recipe::Claim(JobStore::Redis)) => "Claim each tick in Redis",
            Some(Recipe::Lease(JobStore::Postgres, KeySupport::Yes)) => {
                "Use a database lease, and send an idempotency key"
            }
            Some(Recipe::Lease(JobStore::Postgres, KeySupport::No)) => {
                "Use a database lease, and expect a rare duplicate"
            }
            Some(Recipe::Lease(JobStore::Redis, KeySupport::Yes)) => {
                "Use a lease in Redis, and send an idempotency key"
            }
            Some(Recipe::Lease(JobStore::Redis, KeySupport::No)) => "Use a lease in Redis, and expect a rare duplicate",
        }
    }

    /// What was measured, as in "this code with a lease of 12 s".
    pub fn measured_code(self) -> String {
        match self {
            Recommendation::ShedLock(JobStore::Postgres) => {
                "ShedLock without renewal, with times of a few seconds".to_owned()
            }
            Recommendation::ShedLock(JobStore::Redis) => {
                "ShedLock on Postgres, not on Redis, with times of a few seconds".to_owned()
            }
            Recommendation::Recipe(RecipeVariant { recipe: Recipe::Claim(_), .. }) => "this code".to_owned(),
            Recommendation::Recipe(RecipeVariant::FINALE) => {
                "this code on real ShedLock, with a lease of 30 seconds".to_owned()
            }
            Recommendation::Recipe(variant) if variant.is_measured() => {
                format!("this code with a lease of {TESTED_LEASE_S} seconds")
            }
            Recommendation::Recipe(variant) => {
                format!(
                    "this recipe in {} with a lease of {TESTED_LEASE_S} seconds",
                    variant.measured().language.title()
                )
            }
        }
    }
}

impl RunLength {
    /// About three times the slowest run, in seconds and in words.
    pub(super) fn run_time_limit(self) -> (u32, &'static str) {
        match self {
            RunLength::Seconds => (180, "three minutes"),
            RunLength::Minutes => (1800, "30 minutes"),
            RunLength::Hour => (10_800, "three hours"),
        }
    }
}

impl JobProfile {
    pub fn recommendation(&self) -> Recommendation {
        let recipe = match (self.worst_failure, self.key) {
            (WorstFailure::Neither, _) if self.language == RecipeLanguage::Java => {
                return Recommendation::ShedLock(self.store);
            }
            (WorstFailure::Neither, _) | (WorstFailure::Twice, KeySupport::No) => Recipe::Claim(self.store),
            (_, KeySupport::Yes) if (self.language, self.store) == (RecipeLanguage::Java, JobStore::Postgres) => {
                Recipe::Finale
            }
            (WorstFailure::Twice | WorstFailure::Miss, key) => Recipe::Lease(self.store, key),
        };
        Recommendation::Recipe(RecipeVariant { recipe, language: self.language })
    }

    pub fn why(&self) -> &'static str {
        match (self.worst_failure, self.key) {
            _ if self.recommendation() == Recommendation::Recipe(RecipeVariant::FINALE) => {
                "Your bank spots a repeat by its key, so the job can retry a tick until it’s paid. ShedLock keeps the \
                 second replica out. A done mark, which is a row in Postgres, records the last tick up to which \
                 everything is paid, so the next run can make up for one that crashed."
            }
            (WorstFailure::Neither, _) if self.recommendation().recipe().is_none() => {
                "Your job can tolerate a rare miss or repeat, so the first two switches of “Fix the job” are enough. \
                 It keeps its `@Scheduled`, and nothing retries a tick."
            }
            (WorstFailure::Neither, _) => {
                "Your job can tolerate a rare miss, so take the simplest recipe. The first replica to claim a tick \
                 runs it, and nothing retries."
            }
            (WorstFailure::Twice, KeySupport::No) => {
                "A repeat is what hurts you most, and your bank won’t catch it. So a replica writes down that it is \
                 about to pay, and after that nobody retries. The price is that a crash can lose a tick."
            }
            (WorstFailure::Twice, KeySupport::Yes) => {
                "As in “Fix the job”, on most nights the lease keeps the second replica out. When a tick \
                 does run again, your bank sees the same key and doesn’t pay again."
            }
            (WorstFailure::Miss, KeySupport::Yes) => {
                "With the key, running a tick again does no harm, so you can retry until it works. The lease is only \
                 there to save you the double work."
            }
            (WorstFailure::Miss, KeySupport::No) => {
                "The lease makes duplicates rare, and lets you retry after a crash. Nothing here rules them out, so \
                 make sure that whoever is on call knows."
            }
        }
    }

    fn settings(&self, schedule: Option<&CronSchedule>) -> JobSettings {
        let cron = schedule.and_then(|schedule| cron_library::write(schedule, self.language).ok());
        JobSettings {
            cron: cron.unwrap_or_else(|| CRON_PLACEHOLDER.to_owned()),
            zone: schedule.map_or_else(|| ZONE_PLACEHOLDER.to_owned(), |schedule| schedule.zone.to_string()),
            longest_run_s: self.length.run_time_limit().0,
            gap_ms: schedule.and_then(CronSchedule::shortest_gap_ms),
        }
    }

    /// The job and the lock times of the recommended code, if that uses ShedLock and they can be played.
    pub fn lock_times(&self, schedule: Option<&CronSchedule>) -> Option<Times> {
        let settings = self.settings(schedule);
        match self.recommendation() {
            Recommendation::ShedLock(store) => {
                shedlock::times(&settings, shedlock::longest_run_ms(&settings), store == JobStore::Postgres)
            }
            Recommendation::Recipe(RecipeVariant::FINALE) => shedlock::times(&settings, AT_MOST_MS, true),
            Recommendation::Recipe(_) => None,
        }
    }

    /// The files to copy, the job first. `schedule` is `None` while the learner's cannot be read.
    pub fn files(&self, schedule: Option<&CronSchedule>) -> Vec<RecipeFile> {
        let settings = self.settings(schedule);
        match self.recommendation() {
            Recommendation::ShedLock(store) => shedlock::files(store, &settings),
            Recommendation::Recipe(variant) => variant.files_to_copy(&settings),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_smallest_change_that_meets_the_answers_is_recommended() {
        let cases = [
            (WorstFailure::Twice, JobStore::Postgres, KeySupport::Yes, RecipeLanguage::Java, "shedlock"),
            (WorstFailure::Miss, JobStore::Postgres, KeySupport::Yes, RecipeLanguage::Java, "shedlock"),
            (
                WorstFailure::Miss,
                JobStore::Postgres,
                KeySupport::No,
                RecipeLanguage::Java,
                "database-lease-java-no-key",
            ),
            (WorstFailure::Twice, JobStore::Redis, KeySupport::Yes, RecipeLanguage::Java, "redis-lease-java"),
            (WorstFailure::Twice, JobStore::Postgres, KeySupport::No, RecipeLanguage::Java, "claim-per-tick-java"),
            (WorstFailure::Twice, JobStore::Redis, KeySupport::No, RecipeLanguage::Node, "redis-claim-node"),
            (WorstFailure::Miss, JobStore::Redis, KeySupport::No, RecipeLanguage::Java, "redis-lease-java-no-key"),
            (WorstFailure::Neither, JobStore::Postgres, KeySupport::Yes, RecipeLanguage::Java, "spring-shedlock"),
            (WorstFailure::Neither, JobStore::Postgres, KeySupport::Yes, RecipeLanguage::Go, "claim-per-tick-go"),
        ];
        for (worst_failure, store, key, language, name) in cases {
            assert_eq!(
                JobProfile { worst_failure, store, key, language, ..JobProfile::default() }.recommendation().name(),
                name
            );
        }
    }

    #[test]
    fn shedlock_keeps_its_lock_for_less_than_the_time_to_the_next_tick() {
        let job = JobProfile { worst_failure: WorstFailure::Neither, length: RunLength::Hour, ..JobProfile::default() };
        for (cron, at_least) in
            [("@daily", "1m"), ("* * * * *", "30s"), ("*/59 * * * *", "30s"), ("0,1 0 2 * * *", "500ms")]
        {
            let text = job.files(Some(&CronSchedule::read(cron, "UTC").unwrap())).remove(0).text;
            assert!(text.contains(&format!("lockAtMostFor = \"3h\", lockAtLeastFor = \"{at_least}\"")), "{text}");
        }
    }

    #[test]
    fn all_code_with_shedlock_raises_the_number_of_scheduler_threads() {
        for (worst_failure, store) in [
            (WorstFailure::Twice, JobStore::Postgres),
            (WorstFailure::Neither, JobStore::Postgres),
            (WorstFailure::Neither, JobStore::Redis),
        ] {
            assert!(
                JobProfile { worst_failure, store, ..JobProfile::default() }.files(None)[1]
                    .text
                    .contains("scheduling.pool.size=8")
            );
        }
    }

    #[test]
    fn all_code_with_shedlock_on_postgres_lets_a_deployment_wait_for_virtual_threads() {
        for worst_failure in [WorstFailure::Twice, WorstFailure::Neither] {
            let properties = JobProfile { worst_failure, ..JobProfile::default() }.files(None).remove(1).text;
            for part in ["shutdown.await-termination=", "shutdown.await-termination-period=30m\n"] {
                assert!(properties.contains(part), "{part} in {properties}");
            }
        }
    }

    #[test]
    fn shedlock_on_redis_waits_with_a_scheduler_of_its_own() {
        let files =
            JobProfile { worst_failure: WorstFailure::Neither, store: JobStore::Redis, ..JobProfile::default() }
                .files(None);
        assert!(!files[1].text.contains("await-termination"), "{}", files[1].text);
        assert!(files[2].text.contains("ThreadPoolTaskScheduler taskScheduler("), "{}", files[2].text);
    }

    #[test]
    fn an_unusable_schedule_leaves_a_placeholder_in_the_code() {
        let job = JobProfile { language: RecipeLanguage::Python, ..JobProfile::default() };
        for schedule in [None, Some(&CronSchedule::read("0 0 2 15W * *", "UTC").unwrap())] {
            assert!(job.files(schedule)[0].text.contains(CRON_PLACEHOLDER));
        }
    }
}
