//! What the recommended code cannot do for the learner. In all texts, code stands between backticks.

use super::recipe::{KeySupport, Recipe, RecipeLanguage, RecipeVariant, RowSource};
use super::recommendation::Recommendation;
use super::{JobProfile, JobStore};
use film::span;

pub struct Precaution {
    /// Says what to do. The page folds the paragraphs under it.
    pub title: &'static str,
    pub paragraphs: Vec<String>,
}

impl Precaution {
    /// Keeps the paragraphs whose condition holds.
    fn from_conditional(title: &'static str, candidates: &[(bool, &str)]) -> Precaution {
        let paragraphs =
            candidates.iter().filter(|(applies, _)| *applies).map(|(_, text)| (*text).to_owned()).collect();
        Precaution { title, paragraphs }
    }
}

impl JobProfile {
    pub fn precautions(&self) -> Vec<Precaution> {
        if let Some(Recipe::Rows(source, key)) = self.recommendation().recipe() {
            return row_precautions(source, key);
        }

        let precautions = [
            self.slow_run_precaution(),
            self.retry_precaution(),
            self.deployment_precaution(),
            self.spring_precaution(),
            self.redis_precaution(),
            self.helper_precaution(),
        ];
        precautions.into_iter().filter(|precaution| !precaution.paragraphs.is_empty()).collect()
    }

    /// What happens to a run that is slow or breaks off.
    fn timing(&self) -> String {
        let (_, limit) = self.run_length().run_time_limit();
        let settings = self.settings();
        let [lease, helper_lease] = [settings.times.at_most_ms, settings.helper_lease_s() * 1000].map(span);
        match self.recommendation().recipe() {
            None if self.store == JobStore::Postgres => format!(
                "`Locks` renews the lease for as long as the job runs, even if it hangs, so give each call a timeout. \
                 A tick that comes during a run is skipped, and after a crash no tick runs for up to {lease}. A replica \
                 whose timer is late by more than `lockAtLeastFor` can repeat the tick."
            ),
            None => format!(
                "Keep `lockAtMostFor` well above your slowest run. A tick that comes during a run is skipped, and \
                 after a crash no tick runs for up to {lease}. A replica whose timer is late by more than \
                 `lockAtLeastFor` can repeat the tick."
            ),
            Some(Recipe::Finale) => {
                "`Locks` renews the lease for as long as the job runs, even if it hangs, and meanwhile no replica pays \
                 a tick. So give each call a timeout that covers the whole reply, as `Bank` does."
                    .to_owned()
            }
            Some(Recipe::Lease(..)) => format!(
                "After a crash, the tick waits up to {helper_lease} for another replica. The helper cancels a job \
                 after {limit}, or when it has lost its lease. The job may keep running anyway, so the rows it writes \
                 need a unique index on the tick."
            ),
            Some(Recipe::Claim(_) | Recipe::Rows(..)) => {
                "Nobody retries a tick that has failed, so raise an alarm when its payment is missing. If a failover \
                 loses a claim, the tick can still be paid twice. Another replica may begin the next tick during a run."
                    .to_owned()
            }
        }
    }

    /// Whether the recommended code is the job that the learner fixed in the lesson's last part, the finale.
    fn is_finale(&self) -> bool {
        self.recommendation() == Recommendation::Recipe(RecipeVariant::FINALE)
    }

    /// Whether the recommended code includes the helper from `examples/`, which fires the ticks and takes the lock.
    fn has_helper(&self) -> bool {
        matches!(self.recommendation().recipe(), Some(Recipe::Lease(..) | Recipe::Claim(_)))
    }

    fn slow_run_precaution(&self) -> Precaution {
        let title = match self.recommendation().recipe() {
            None => "Check the lock’s times against your runs",
            Some(Recipe::Finale) => "Give each call a timeout, and watch the renewals",
            Some(Recipe::Lease(..)) => "Expect a cancelled job to keep running",
            Some(Recipe::Claim(_) | Recipe::Rows(..)) => "Raise an alarm when a payment is missing",
        };
        let paragraphs = [
            (true, &*self.timing()),
            (
                self.is_finale(),
                "The renewals come from ShedLock’s `KeepAliveLockProvider`. On its own, it silently stops renewing \
                 after one database error, and the lease runs out under the running job. That’s why `Locks` logs a \
                 failed renewal and retries it until the lease ends.",
            ),
            (
                matches!(self.recommendation().recipe(), Some(Recipe::Lease(_, KeySupport::No))),
                "If a new schedule or a time zone update moves a daily tick, the job can run twice that day.",
            ),
        ];
        Precaution::from_conditional(title, &paragraphs)
    }

    fn retry_precaution(&self) -> Precaution {
        let has_retries = matches!(self.recommendation().recipe(), Some(Recipe::Lease(..) | Recipe::Finale));
        let paragraphs = [
            (
                has_retries,
                "Ticks that come during a run or an outage wait, and then all run in order. A failing tick is retried \
                 forever and holds up the later ones, so raise an alarm when it fails.",
            ),
            (
                has_retries && self.key == KeySupport::Yes,
                "Give each payment of a tick its own key, and fix a failing tick before your bank forgets its keys.",
            ),
            (
                has_retries && self.key == KeySupport::No,
                "Each retry repeats whatever the job did before it failed, up to hundreds of times a day. A long pause \
                 or a failover can also get a tick paid twice, even if our recorded run got away with it.",
            ),
        ];
        Precaution::from_conditional("Raise an alarm when a tick keeps failing", &paragraphs)
    }

    fn deployment_precaution(&self) -> Precaution {
        let on_postgres = !self.has_helper() && self.store == JobStore::Postgres;
        let on_redis = self.recommendation() == Recommendation::ShedLock(JobStore::Redis);
        let paragraphs = [
            (
                on_postgres,
                "Spring waits for a running job as long as `spring.task.scheduling.shutdown.await-termination-period` says. \
                 Kubernetes waits only 30 seconds, so raise the pod’s `terminationGracePeriodSeconds` to the same time.",
            ),
            (
                on_postgres,
                "With virtual threads, Spring waits only if `spring.task.scheduling.shutdown.await-termination` is true, \
                 so our properties turn it on along with them. Spring then stops clients such as Redis’s before the \
                 job has ended.",
            ),
            (
                on_redis,
                "With the scheduler in `RedisLocks`, Spring waits for a running job as long as \
                 `spring.lifecycle.timeout-per-shutdown-phase` says. Kubernetes waits only 30 seconds, so raise the pod’s \
                 `terminationGracePeriodSeconds` to the same time.",
            ),
            (
                on_redis,
                "Spring’s own scheduler for virtual threads waits only with \
                 `spring.task.scheduling.shutdown.await-termination`. Leave that off, or Spring disconnects from Redis \
                 before the job has ended, and the lock stays held until `lockAtMostFor` is over.",
            ),
            (
                self.is_finale(),
                "Deploy between two ticks. The first start waits for the next tick. If you change the schedule, the \
                 old and the new one both run until the deployment is over.",
            ),
            (
                self.is_finale(),
                "The cron value `-` switches the job off. When you switch it back on, it pays all missed ticks, unless \
                 you first delete its row in `done_marks`.",
            ),
            (
                self.has_helper(),
                "A deployment kills a job that outlasts its grace period, which is 30 seconds in Kubernetes unless you raise it.",
            ),
            (
                self.has_helper(),
                "Deploy between two ticks, because your old code doesn’t know about the helper. The first start waits \
                 for the next tick.",
            ),
        ];
        Precaution::from_conditional("Let a deployment wait for the job", &paragraphs)
    }

    fn spring_precaution(&self) -> Precaution {
        let is_java = self.language == RecipeLanguage::Java;
        let paragraphs = [
            (
                is_java,
                "If your work can throw a checked exception, write `@Transactional(rollbackFor = Exception.class)`, or Spring commits the failed run.",
            ),
            (
                is_java && self.has_helper() && self.store == JobStore::Postgres,
                "The helper reads the database’s password once, so restart after you rotate it. If you connect \
                 through PgBouncer, add `prepareThreshold=0` to the URL.",
            ),
        ];
        Precaution::from_conditional("Check your transactions and connections", &paragraphs)
    }

    fn redis_precaution(&self) -> Precaution {
        let is_redis = self.store == JobStore::Redis;
        let is_java = self.language == RecipeLanguage::Java;
        let paragraphs = [
            (
                is_redis,
                "Redis needs `appendonly yes`, `appendfsync always` and `maxmemory-policy noeviction`. With them, writes \
                 are slower and fail when Redis is full, so don’t set them on your cache.",
            ),
            (
                is_redis && self.has_helper(),
                "The helper refuses to start without the first two, or if Redis may evict its data. If your Redis \
                 blocks `CONFIG`, it can’t see `appendfsync`, so check that one yourself.",
            ),
            (
                is_redis,
                "Restarting Redis to turn on `appendonly` can erase its data. Back it up, and run `CONFIG SET appendonly yes` on the \
                 live server. Change its configuration only when `INFO persistence` shows no rewrite in progress, scheduled or failed.",
            ),
            (
                is_redis,
                "ElastiCache lacks the two `append` settings. You can use its durability with synchronous writes \
                 instead, but that needs Valkey 9 or later in cluster mode. We haven’t tested that, and our helpers \
                 start there only with `TICKS_ACCEPT_DATA_LOSS=true`.",
            ),
            (
                is_redis && !is_java,
                "This helper doesn’t work with Redis Cluster, so it can’t use that durability. On ElastiCache, either \
                 accept that a failover can lose the latest writes, or keep the job’s ticks in Postgres.",
            ),
        ];
        Precaution::from_conditional("Make Redis keep its data", &paragraphs)
    }

    fn helper_precaution(&self) -> Precaution {
        let text = "This job has no timeout for a run that hangs and no back-off for its retries. If that matters, or \
            you have many such jobs, the helper in `examples/database-lease` is worth the extra code.";
        Precaution::from_conditional("Decide whether you need our helper instead", &[(self.is_finale(), text)])
    }
}

fn row_precautions(source: RowSource, key: KeySupport) -> Vec<Precaution> {
    let (is_batch, has_key) = (source == RowSource::Batch, key == KeySupport::Yes);
    let alarms = [
        (true, "A row that keeps failing is tried 15 times in about four hours, and is then `failed`."),
        (
            !has_key,
            "A row is `doubtful` after a crash in its call, a timeout or a 5xx. Ask your bank whether it has that row. \
             If it doesn’t, that’s what the test calls “never paid”.",
        ),
        (
            true,
            "Raise an alarm if this finds any: `select key, state from work_rows where state in ('doubtful', 'failed')`.",
        ),
        (has_key, "Send a failed row again before your bank forgets its key."),
    ];
    let calls = [
        (
            true,
            "Each call gets 20 seconds. Set that time limit above your slowest call, and use no client that retries.",
        ),
        (true, "A deployment waits for one call at most, however long the whole batch or backlog takes."),
        (true, "Each pod makes one call at a time, and rows go out in no promised order."),
    ];
    let rows = [
        (
            is_batch,
            "Your query must return one row for each id. After an outage it runs once for each missed tick, so select by the tick’s date, or take the amount off the balance in the same statement.",
        ),
        (
            is_batch,
            "Deploy between two ticks, because your old code writes no rows. The first start waits for the next tick.",
        ),
        (
            !is_batch,
            "Add each row in the transaction of your own change, with an id that says what it is for, such as `order-42-confirmation`. The same id is never added twice.",
        ),
        (
            !is_batch,
            "If you have an outbox table already, stop its old job, and then move its unsent rows into `work_rows`.",
        ),
    ];
    vec![
        Precaution::from_conditional("Raise an alarm for rows that need a person", &alarms),
        Precaution::from_conditional("Check the time limit against your calls", &calls),
        Precaution::from_conditional("Add the right rows", &rows),
    ]
}

#[cfg(test)]
mod tests {
    use super::super::WorstFailure;
    use super::*;

    fn assert_says(job: &JobProfile, parts: &[&str]) {
        let text =
            job.precautions().into_iter().flat_map(|precaution| precaution.paragraphs).collect::<Vec<_>>().join("\n");
        for part in parts {
            assert!(text.contains(part), "{part} in {text}");
        }
    }

    #[test]
    fn each_plan_with_shedlock_names_the_properties_that_let_a_deployment_wait() {
        for (worst_failure, store, limit) in [
            (WorstFailure::Twice, JobStore::Postgres, "await-termination-period`"),
            (WorstFailure::Neither, JobStore::Postgres, "await-termination-period`"),
            (WorstFailure::Neither, JobStore::Redis, "timeout-per-shutdown-phase`"),
        ] {
            assert_says(
                &JobProfile { worst_failure, store, ..JobProfile::default() },
                &["virtual threads", "await-termination`", limit],
            );
        }
    }

    #[test]
    fn the_finales_job_says_what_a_failed_renewal_does() {
        assert_says(&JobProfile::default(), &["`KeepAliveLockProvider`", "silently stops", "retries it"]);
    }

    #[test]
    fn each_language_gets_advice_for_elasticache() {
        let job = |language| JobProfile { store: JobStore::Redis, language, ..JobProfile::default() };
        assert_says(&job(RecipeLanguage::Java), &["synchronous writes"]);
        assert_says(&job(RecipeLanguage::Go), &["can’t use that durability", "in Postgres"]);
    }
}
