//! The code to copy for a Spring job that only gets a `@SchedulerLock`. On Postgres, it is set up like the gallery's
//! `spring-shedlock`. Also fills in the times of the finale's job.

use super::Store;
use super::recipe::{File, Role, Settings};
use crate::lesson::finale::{AT_LEAST_MS, AT_MOST_MS, RETRY_DELAY_MS};

const VERSION: &str = "7.10.1";
const TABLE: &str = include_str!("../../../../../../gallery/schedulers/spring-shedlock/schema.sql");
const THREADS: &str = "# At least one thread for each @Scheduled method. A job that waits for one can run again.\n\
                       spring.task.scheduling.pool.size=8\n";
const WAIT_ON_POSTGRES: &str = include_str!("wait-on-postgres.properties");
/// `await-termination` would leave the lock held here, so `RedisLocks` has a scheduler that waits without it.
const WAIT_ON_REDIS: &str = "# A stop waits this long for a running job. Set it above your slowest run.\n\
                             spring.lifecycle.timeout-per-shutdown-phase=30s\n";

/// `lockAtLeastFor`, as in the finale, unless that would block the next tick.
fn at_least(settings: &Settings) -> String {
    duration(settings.gap_ms.map_or(AT_LEAST_MS, |ms| AT_LEAST_MS.min(ms.unsigned_abs() / 2)))
}

/// The properties of the finale's job with the learner's schedule, and without the address of the lab's database.
pub(super) fn filled_properties(tested: &str, settings: &Settings) -> String {
    let fill = |line: &str| {
        let (name, _) = line.split_once('=').unwrap_or_default();
        let value = match name {
            "settle.cron" => settings.cron.clone(),
            "settle.zone" => settings.zone.clone(),
            "settle.lock-at-most" => duration(AT_MOST_MS),
            "settle.lock-at-least" => at_least(settings),
            "settle.retry-delay" => duration(RETRY_DELAY_MS),
            _ => return format!("{line}\n"),
        };
        format!("{name}={value}\n")
    };
    tested.lines().skip_while(|line| !line.starts_with("settle.")).map(fill).collect()
}

pub(super) fn files(store: Store, settings: &Settings) -> Vec<File> {
    let job = include_str!("SettleInvoices.java")
        .replace("AT_MOST", &duration(u64::from(settings.longest_run_s) * 1000))
        .replace("AT_LEAST", &at_least(settings))
        .replace("\"ZONE\"", &format!("{:?}", settings.zone))
        .replace("\"CRON\"", &format!("{:?}", settings.cron));
    let (path, locks, provider, wait) = match store {
        Store::Postgres => {
            ("PostgresLocks.java", include_str!("PostgresLocks.java"), "provider-jdbc-template", WAIT_ON_POSTGRES)
        }
        Store::Redis => ("RedisLocks.java", include_str!("RedisLocks.java"), "provider-redis-spring", WAIT_ON_REDIS),
    };
    let mut files = vec![
        File { role: Role::Job, path: "SettleInvoices.java", text: job },
        File { role: Role::Properties, path: "application.properties", text: format!("{THREADS}\n{wait}") },
        File { role: Role::Helper, path, text: locks.to_owned() },
        File { role: Role::Tables, path: "schema.sql", text: TABLE.to_owned() },
        File { role: Role::Libraries, path: "pom.xml", text: ["spring", provider].map(dependency).concat() },
    ];
    files.retain(|file| store == Store::Postgres || file.role != Role::Tables);
    files
}

fn dependency(part: &str) -> String {
    format!(
        "<dependency>\n  <groupId>net.javacrumbs.shedlock</groupId>\n  <artifactId>shedlock-{part}</artifactId>\n  \
         <version>{VERSION}</version>\n</dependency>\n"
    )
}

fn duration(ms: u64) -> String {
    let unit =
        [(3_600_000, "h"), (60_000, "m"), (1000, "s")].into_iter().find(|(unit_ms, _)| ms.is_multiple_of(*unit_ms));
    unit.map_or_else(|| format!("{ms}ms"), |(unit_ms, name)| format!("{}{name}", ms / unit_ms))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_version_is_the_measured_one() {
        let pom = include_str!("../../../../../../gallery/schedulers/spring-shedlock/pom.xml");
        assert!(pom.contains(&format!("<version>{}</version>", super::VERSION)));
    }

    #[test]
    fn a_deployment_waits_as_it_does_for_the_finales_job() {
        let tested = include_str!("../../../../../../examples/shedlock/src/main/resources/application.properties");
        for line in super::WAIT_ON_POSTGRES.lines().filter(|line| !line.starts_with('#')) {
            assert!(tested.lines().any(|other| other == line), "{line}");
        }
    }
}
