//! The smallest change that meets the learner's answers, and what the page says about it. In all texts, code stands
//! between backticks.

use super::name::JobName;
use super::project::{self, JobSettings};
use super::recipe::{KeySupport, Recipe, RecipeFile, RecipeLanguage, RecipeVariant, RowSource, TESTED_LEASE_S};
use super::schedule::{CronSchedule, ScheduleError, TickSource};
use super::{JobProfile, JobStore, JobWork, RunLength, WorstFailure, cron_library, shedlock};
use crate::lesson::times::{LONGEST_PERIOD_MS, Suggestion, Times};

/// How late we take a cron timer to be.
const LATE_MS: u64 = 2000;
/// Stands in the code while the learner has given no valid schedule, as `ZONE_PLACEHOLDER` does for the zone. No
/// library accepts these, so the job cannot run at a wrong time.
const CRON_PLACEHOLDER: &str = "YOUR SCHEDULE";
const ZONE_PLACEHOLDER: &str = "YOUR ZONE";

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Recommendation {
    /// The job keeps its `@Scheduled`, and gets a `@SchedulerLock`.
    ShedLock(JobStore),
    Recipe(RecipeVariant),
    /// Each replica has to run the job.
    NoLock,
    /// The job needs `claim-per-row`, but has no Postgres.
    NoRecipe,
}

impl Recommendation {
    /// The application whose recorded results the page shows.
    pub fn measured_name(self) -> Option<String> {
        match self {
            Recommendation::ShedLock(_) => Some("spring-shedlock".to_owned()),
            Recommendation::Recipe(variant) => Some(variant.measured().name()),
            Recommendation::NoLock | Recommendation::NoRecipe => None,
        }
    }

    pub fn recipe(self) -> Option<Recipe> {
        match self {
            Recommendation::Recipe(variant) => Some(variant.recipe),
            _ => None,
        }
    }

    pub fn tick_source(self) -> TickSource {
        match self {
            Recommendation::ShedLock(_) => TickSource::Spring,
            _ => TickSource::Helper,
        }
    }

    pub fn title(self) -> &'static str {
        match self.recipe() {
            None if self == Recommendation::NoLock => "Use no lock: each pod has to run this job",
            None if self == Recommendation::NoRecipe => "We have no tested code for this job on Redis",
            None => "Add @SchedulerLock, and set both of its times",
            Some(Recipe::Finale) => "Take the job that you fixed: ShedLock, a retry and a key",
            Some(Recipe::Rows(RowSource::Batch, _)) => "Write a row for each item, and claim each row",
            Some(Recipe::Rows(RowSource::Outbox, _)) => "Claim each row, instead of locking the job",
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
            Recommendation::NoLock | Recommendation::NoRecipe => "no code".to_owned(),
            Recommendation::Recipe(variant) if matches!(variant.recipe, Recipe::Rows(..)) && !variant.is_measured() => {
                format!("this recipe in {}", variant.measured().language.title())
            }
            Recommendation::Recipe(RecipeVariant { recipe: Recipe::Claim(_) | Recipe::Rows(..), .. }) => {
                "this code".to_owned()
            }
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
    pub(super) fn run_time_limit(self) -> (u64, &'static str) {
        match self {
            RunLength::Seconds => (180, "three minutes"),
            RunLength::Minutes => (1800, "30 minutes"),
            RunLength::Hour => (10_800, "three hours"),
        }
    }
}

impl JobProfile {
    pub fn recommendation(&self) -> Recommendation {
        let recipe = match (self.work, self.store, self.key) {
            (JobWork::Local, ..) => return Recommendation::NoLock,
            (JobWork::Batch, JobStore::Postgres, key) => Recipe::Rows(RowSource::Batch, key),
            (JobWork::Outbox, JobStore::Postgres, key) => Recipe::Rows(RowSource::Outbox, key),
            (JobWork::Batch, JobStore::Redis, KeySupport::Yes) => Recipe::Lease(JobStore::Redis, KeySupport::Yes),
            (JobWork::Batch | JobWork::Outbox, JobStore::Redis, _) => return Recommendation::NoRecipe,
            _ if (self.worst_failure, self.language) == (WorstFailure::Neither, RecipeLanguage::Java) => {
                return Recommendation::ShedLock(self.store);
            }
            _ => self.recipe_for_one_action(),
        };
        Recommendation::Recipe(RecipeVariant { recipe, language: self.language })
    }

    fn recipe_for_one_action(&self) -> Recipe {
        match (self.worst_failure, self.key) {
            (WorstFailure::Neither, _) | (WorstFailure::Twice, KeySupport::No) => Recipe::Claim(self.store),
            (_, KeySupport::Yes) if (self.language, self.store) == (RecipeLanguage::Java, JobStore::Postgres) => {
                Recipe::Finale
            }
            (WorstFailure::Twice | WorstFailure::Miss, key) => Recipe::Lease(self.store, key),
        }
    }

    pub fn why(&self) -> &'static str {
        match (self.work, self.store, self.key) {
            (JobWork::Action, ..) => self.why_for_one_action(),
            (JobWork::Local, ..) => {
                "A lock would let one pod refresh its copy, and leave all the others stale. So keep your timer as it is, \
                 with no `@SchedulerLock`, and also refresh once when a pod starts. If all pods read one shared cache, \
                 choose “One action” instead."
            }
            (JobWork::Batch, JobStore::Postgres, KeySupport::Yes) => {
                "The tick only writes one row for each item, with its amount frozen. All pods then claim the rows one by \
                 one, and send each with its own key. A crash costs one retry, and a failing item waits on its own."
            }
            (JobWork::Batch, JobStore::Postgres, KeySupport::No) => {
                "The tick only writes one row for each item, with its amount frozen. All pods then claim the rows one by \
                 one. Your bank won’t catch a repeat, so a row that may have gone out is never sent again. It becomes \
                 `doubtful`, for you to settle, and the other rows go on."
            }
            (JobWork::Outbox, JobStore::Postgres, KeySupport::Yes) => {
                "Each pod’s worker claims one row, sends it with its own key, and marks it. After a crash the row is sent \
                 again, and your bank spots the repeat. The workers look each second, so you need no timer and no lock."
            }
            (JobWork::Outbox, JobStore::Postgres, KeySupport::No) => {
                "Each pod’s worker marks one row as `sending` before it sends it. Your bank won’t catch a repeat, so a row \
                 that may have gone out is never sent again. It becomes `doubtful`, for you to settle. The workers look \
                 each second, so you need no timer and no lock."
            }
            (JobWork::Batch, JobStore::Redis, KeySupport::Yes) => {
                "Our recipe for batches needs Postgres. For Redis we have only a lease on the whole job, which runs the \
                 tick again until it succeeds. You write the loop: send each item with the tick’s key plus the item’s id, \
                 and the same amount in each retry. One item that keeps failing holds up all later ticks."
            }
            (JobWork::Batch | JobWork::Outbox, JobStore::Redis, _) => {
                "Our recipe claims each row, and needs Postgres. For Redis we have only locks on the whole job, and under \
                 those a crash loses items or sends them twice. If your rows live in Postgres, choose that here. Otherwise \
                 take a queue with one message for each item, and check what it does after a crash with `aegis app test`."
            }
        }
    }

    fn why_for_one_action(&self) -> &'static str {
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

    /// Whether the learner's schedule goes into the code.
    pub fn has_schedule(&self) -> bool {
        matches!(self.work, JobWork::Action | JobWork::Batch)
    }

    /// How long the lock is needed. The page asks that only about one action.
    pub fn run_length(&self) -> RunLength {
        match (self.work, self.store) {
            (JobWork::Action, _) => self.length,
            (JobWork::Batch, JobStore::Redis) => RunLength::Hour,
            // The tick only writes the rows.
            _ => RunLength::Seconds,
        }
    }

    pub fn schedule(&self) -> Result<CronSchedule, ScheduleError> {
        CronSchedule::read(&self.cron.0, &self.zone.0)
    }

    /// The job as the page of lock times takes it, with the times that this page suggests.
    pub fn lock_times(&self) -> Times {
        let gap_ms = self.schedule().ok().and_then(|schedule| schedule.shortest_gap_ms());
        let period_ms = gap_ms.map_or(LONGEST_PERIOD_MS, |ms| ms.unsigned_abs().min(LONGEST_PERIOD_MS));
        let slowest_ms = self.run_length().run_time_limit().0 * 1000 / 3;
        let usual_ms = slowest_ms.min(period_ms) / 5;
        let job = Times { period_ms, usual_ms, slowest_ms, late_ms: LATE_MS.min(period_ms / 5), ..Times::default() };

        // Only `RedisLocks` does not renew.
        let Suggestion { times, fixed, .. } = Suggestion::new(job, None);
        fixed.filter(|_| self.recommendation() == Recommendation::ShedLock(JobStore::Redis)).unwrap_or(times)
    }

    pub(super) fn settings(&self) -> JobSettings {
        let schedule = self.schedule().ok();
        let cron = schedule.as_ref().and_then(|schedule| cron_library::write(schedule, self.language).ok());
        JobSettings {
            name: JobName::read(&self.name.0).unwrap_or_else(|_| JobName::placeholder()),
            cron: cron.unwrap_or_else(|| CRON_PLACEHOLDER.to_owned()),
            zone: schedule.map_or_else(|| ZONE_PLACEHOLDER.to_owned(), |schedule| schedule.zone.to_string()),
            longest_run_s: self.run_length().run_time_limit().0,
            times: self.lock_times(),
        }
    }

    /// The name of the project's folder. `None` if there is no code, or if it would have a placeholder.
    pub fn project_name(&self) -> Option<String> {
        let has_cron = !self.has_schedule() || self.settings().cron != CRON_PLACEHOLDER;
        let name = JobName::read(&self.name.0).ok()?;
        (has_cron && self.recommendation().measured_name().is_some()).then(|| name.slug())
    }

    /// A whole application with its `aegis.toml`. The job comes first.
    pub fn project(&self) -> Vec<RecipeFile> {
        match self.recommendation() {
            Recommendation::ShedLock(store) => self.settings().fill_in(shedlock::files(store), None),
            Recommendation::Recipe(variant) => self.settings().fill_in(variant.files(), Some(variant)),
            Recommendation::NoLock | Recommendation::NoRecipe => Vec::new(),
        }
    }

    /// The part of the project that goes into the learner's own service.
    pub fn files(&self) -> Vec<RecipeFile> {
        project::files_to_copy(self.project())
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use crate::lesson::times::TimesForm;
    use crate::lesson::times::duration::for_shedlock;

    #[test]
    fn the_smallest_change_that_meets_the_answers_is_recommended() {
        let cases = [
            (WorstFailure::Twice, JobStore::Postgres, KeySupport::Yes, RecipeLanguage::Java, "shedlock"),
            (WorstFailure::Miss, JobStore::Postgres, KeySupport::Yes, RecipeLanguage::Java, "shedlock"),
            (WorstFailure::Miss, JobStore::Postgres, KeySupport::No, RecipeLanguage::Java, "database-lease-go-no-key"),
            (WorstFailure::Twice, JobStore::Redis, KeySupport::Yes, RecipeLanguage::Java, "redis-lease-java"),
            (WorstFailure::Twice, JobStore::Postgres, KeySupport::No, RecipeLanguage::Java, "claim-per-tick-java"),
            (WorstFailure::Twice, JobStore::Redis, KeySupport::No, RecipeLanguage::Node, "redis-claim-node"),
            (WorstFailure::Miss, JobStore::Redis, KeySupport::No, RecipeLanguage::Java, "redis-lease-go-no-key"),
            (WorstFailure::Neither, JobStore::Postgres, KeySupport::Yes, RecipeLanguage::Java, "spring-shedlock"),
            (WorstFailure::Neither, JobStore::Postgres, KeySupport::Yes, RecipeLanguage::Go, "claim-per-tick-go"),
        ];
        for (worst_failure, store, key, language, name) in cases {
            assert_eq!(
                JobProfile { worst_failure, store, key, language, ..JobProfile::default() }
                    .recommendation()
                    .measured_name()
                    .unwrap(),
                name
            );
        }
    }

    fn job(answers: serde_json::Value) -> JobProfile {
        serde_json::from_value(answers).unwrap()
    }

    #[test]
    fn what_one_run_does_decides_first() {
        for (work, store, key, name) in [
            ("batch", "postgres", "yes", Some("claim-per-row-batch-java")),
            ("outbox", "postgres", "no", Some("claim-per-row-go-no-key")),
            ("batch", "redis", "yes", Some("redis-lease-java")),
            ("batch", "redis", "no", None),
            ("outbox", "redis", "yes", None),
            ("local", "postgres", "yes", None),
        ] {
            let job = job(json!({ "work": work, "store": store, "key": key, "worse": "neither" }));
            assert_eq!(job.recommendation().measured_name().as_deref(), name, "{job:?}");
            assert_eq!([job.files().is_empty(), job.project_name().is_none()], [name.is_none(); 2], "{job:?}");
        }
    }

    #[test]
    fn all_languages_get_the_times_that_the_page_of_lock_times_suggests() {
        for (cron, lease_s) in [("* * * * *", 55), ("30 2 * * *", 600)] {
            let code = |language| job(json!({ "cron": cron, "length": "seconds", "language": language })).files();
            let lease = format!("lock-at-most={}\n", for_shedlock(lease_s * 1000));
            assert!(code("java")[1].text.contains(&lease), "{}", code("java")[1].text);
            for language in ["python", "node", "go"] {
                assert!(code(language)[0].text.contains(&format!("\"{lease_s}\"")), "{language}");
            }
        }
    }

    #[test]
    fn the_times_of_any_schedule_can_be_played_and_only_renewing_code_gets_a_short_lease() {
        for cron in ["* * * * * *", "0,1 0 2 * * *", "*/59 * * * *", "@hourly", "@monthly", "0 0 2 29 2 *", "nonsense"]
        {
            for length in ["seconds", "minutes", "hour"] {
                let times = |store| {
                    job(json!({ "cron": cron, "length": length, "worse": "neither", "store": store })).lock_times()
                };
                let (postgres, redis) = (times("postgres"), times("redis"));
                assert_eq!(Suggestion::new(postgres, Some(postgres)).times, postgres, "{cron}");
                assert!(!redis.is_renewed && redis.at_most_ms > redis.slowest_ms, "{cron}");
                assert!([postgres, redis].iter().all(|times| TimesForm::from(*times).read().is_ok()), "{cron}");
            }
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
                JobProfile { worst_failure, store, ..JobProfile::default() }.files()[1]
                    .text
                    .contains("scheduling.pool.size=8")
            );
        }
    }

    #[test]
    fn all_code_with_shedlock_on_postgres_lets_a_deployment_wait_for_virtual_threads() {
        for worst_failure in [WorstFailure::Twice, WorstFailure::Neither] {
            let properties = JobProfile { worst_failure, ..JobProfile::default() }.files().remove(1).text;
            for part in ["shutdown.await-termination=", "shutdown.await-termination-period=30m\n"] {
                assert!(properties.contains(part), "{part} in {properties}");
            }
        }
    }

    #[test]
    fn shedlock_on_redis_waits_with_a_scheduler_of_its_own() {
        let files =
            JobProfile { worst_failure: WorstFailure::Neither, store: JobStore::Redis, ..JobProfile::default() }
                .files();
        assert!(!files[1].text.contains("await-termination"), "{}", files[1].text);
        assert!(files[2].text.contains("ThreadPoolTaskScheduler taskScheduler("), "{}", files[2].text);
    }

    #[test]
    fn an_unusable_schedule_leaves_a_placeholder_in_the_code() {
        for cron in ["nonsense", "0 0 2 15W * *"] {
            let job = job(json!({ "language": "python", "cron": cron }));
            assert!(job.files()[0].text.contains(CRON_PLACEHOLDER) && job.project_name().is_none());
        }
        assert!(job(json!({ "work": "outbox", "cron": "nonsense" })).project_name().is_some());
    }
}
