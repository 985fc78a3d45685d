//! The code to copy for a Spring job that only gets a `@SchedulerLock`. On Postgres, it shares its configuration with the
//! finale's job, so that both can live in one service. Also fills in the times of the finale's job.

use super::JobStore;
use super::recipe::{FileRole, JobSettings, RecipeFile, RecipeVariant};
use crate::lesson::finale::{AT_LEAST_MS, AT_MOST_MS, RETRY_DELAY_MS};
use crate::lesson::times::duration::for_shedlock;
use crate::lesson::times::{LONGEST_PERIOD_MS, Times, TimesForm};

const SHEDLOCK_VERSION: &str = "7.10.1";
const LOCK_TABLE_SQL: &str = include_str!("../../../../../../gallery/schedulers/spring-shedlock/schema.sql");
const THREAD_POOL: &str = "# At least one thread for each @Scheduled method. A job that waits for one can run again.\n\
                           spring.task.scheduling.pool.size=8\n";
const POSTGRES_SHUTDOWN_PROPERTIES: &str = include_str!("wait-on-postgres.properties");
/// `await-termination` would leave the lock held here, so `RedisLocks` has a scheduler that waits without it.
const REDIS_SHUTDOWN_PROPERTIES: &str = "# A stop waits this long for a running job. Set it above your slowest run.\n\
                             spring.lifecycle.timeout-per-shutdown-phase=30s\n";

/// `lockAtLeastFor`, as in the finale, unless that would block the next tick.
fn at_least_ms(settings: &JobSettings) -> u64 {
    settings.gap_ms.map_or(AT_LEAST_MS, |ms| AT_LEAST_MS.min(ms.unsigned_abs() / 2))
}

pub(super) fn longest_run_ms(settings: &JobSettings) -> u64 {
    u64::from(settings.longest_run_s) * 1000
}

/// The code's lock times, if the page that tries them can play its schedule. `Locks` renews the lease.
pub(super) fn times(settings: &JobSettings, at_most_ms: u64, is_renewed: bool) -> Option<Times> {
    let slowest_ms = longest_run_ms(settings) / 3;
    // No run or lock lasts a week, so a monthly job has the same results as a weekly one.
    let period_ms = settings.gap_ms?.unsigned_abs().min(LONGEST_PERIOD_MS);
    let times = Times {
        period_ms,
        usual_ms: slowest_ms.min(period_ms) / 5000 * 1000,
        slowest_ms,
        late_ms: 2000,
        at_least_ms: at_least_ms(settings),
        at_most_ms,
        is_renewed,
    };
    TimesForm::from(times).read().ok()
}

/// The properties of the finale's job with the learner's schedule, and without the address of the lab's database.
pub(super) fn filled_properties(tested_properties: &str, settings: &JobSettings) -> String {
    let fill_line = |line: &str| {
        let (name, _) = line.split_once('=').unwrap_or_default();
        let value = match name {
            "settle.cron" => settings.cron.clone(),
            "settle.zone" => settings.zone.clone(),
            "settle.lock-at-most" => for_shedlock(AT_MOST_MS),
            "settle.lock-at-least" => for_shedlock(at_least_ms(settings)),
            "spring.task.scheduling.shutdown.await-termination-period" => for_shedlock(longest_run_ms(settings)),
            "settle.retry-delay" => for_shedlock(RETRY_DELAY_MS),
            _ => return format!("{line}\n"),
        };
        format!("{name}={value}\n")
    };
    tested_properties.lines().skip_while(|line| !line.starts_with("settle.")).map(fill_line).collect()
}

pub(super) fn files(store: JobStore, settings: &JobSettings) -> Vec<RecipeFile> {
    let longest_run = for_shedlock(longest_run_ms(settings));
    let job = include_str!("SettleInvoices.java")
        .replace("AT_MOST", &longest_run)
        .replace("AT_LEAST", &for_shedlock(at_least_ms(settings)))
        .replace("\"ZONE\"", &format!("{:?}", settings.zone))
        .replace("\"CRON\"", &format!("{:?}", settings.cron));
    let (locks, provider, shutdown_properties) = match store {
        JobStore::Postgres => {
            let is_needed =
                |file: &RecipeFile| ["/Locks.java", "/Timeouts.java"].iter().any(|end| file.path.ends_with(end));
            let mut locks = Vec::from_iter(RecipeVariant::FINALE.files().into_iter().filter(is_needed));
            locks.push(RecipeFile { role: FileRole::Tables, path: "schema.sql", text: LOCK_TABLE_SQL.to_owned() });
            (locks, "provider-jdbc-template", POSTGRES_SHUTDOWN_PROPERTIES)
        }
        JobStore::Redis => {
            let text = include_str!("RedisLocks.java").to_owned();
            let locks = vec![RecipeFile { role: FileRole::Helper, path: "RedisLocks.java", text }];
            (locks, "provider-redis-spring", REDIS_SHUTDOWN_PROPERTIES)
        }
    };
    let shutdown_properties = shutdown_properties.replace("=30s", &format!("={longest_run}"));
    let mut files = vec![
        RecipeFile { role: FileRole::Job, path: "SettleInvoices.java", text: job },
        RecipeFile {
            role: FileRole::Properties,
            path: "application.properties",
            text: format!("{THREAD_POOL}\n{shutdown_properties}"),
        },
    ];
    files.extend(locks);
    let libraries = ["spring", provider].map(maven_dependency).concat();
    files.push(RecipeFile { role: FileRole::Libraries, path: "pom.xml", text: libraries });
    files
}

fn maven_dependency(module: &str) -> String {
    format!(
        "<dependency>\n  <groupId>net.javacrumbs.shedlock</groupId>\n  <artifactId>shedlock-{module}</artifactId>\n  \
         <version>{SHEDLOCK_VERSION}</version>\n</dependency>\n"
    )
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_version_is_the_measured_one() {
        let pom = include_str!("../../../../../../gallery/schedulers/spring-shedlock/pom.xml");
        assert!(pom.contains(&format!("<version>{}</version>", super::SHEDLOCK_VERSION)));
    }

    #[test]
    fn a_deployment_waits_as_it_does_for_the_finales_job() {
        let tested_properties =
            include_str!("../../../../../../examples/shedlock/src/main/resources/application.properties");
        for line in super::POSTGRES_SHUTDOWN_PROPERTIES.lines().filter(|line| !line.starts_with('#')) {
            assert!(tested_properties.lines().any(|other| other == line), "{line}");
        }
    }
}
