//! The code to copy for a Spring job that only gets a `@SchedulerLock`. On Postgres, it is set up like the gallery's
//! `spring-shedlock`.

use super::Store;
use super::recipe::{File, Role, Settings};

const VERSION: &str = "7.10.1";
const TABLE: &str = include_str!("../../../../../../gallery/schedulers/spring-shedlock/schema.sql");
/// `lockAtLeastFor`, as in the finale, unless that would block the next tick.
const AT_LEAST_MS: i64 = 60_000;

/// `gap_ms` is the shortest time between two ticks.
pub(super) fn files(store: Store, settings: &Settings, gap_ms: Option<i64>) -> Vec<File> {
    let job = include_str!("SettleInvoices.java")
        .replace("AT_MOST", &duration(i64::from(settings.longest_run_s) * 1000))
        .replace("AT_LEAST", &duration(gap_ms.map_or(AT_LEAST_MS, |ms| AT_LEAST_MS.min(ms / 2))))
        .replace("\"ZONE\"", &format!("{:?}", settings.zone))
        .replace("\"CRON\"", &format!("{:?}", settings.cron));
    let (path, locks, provider) = match store {
        Store::Postgres => ("PostgresLocks.java", include_str!("PostgresLocks.java"), "provider-jdbc-template"),
        Store::Redis => ("RedisLocks.java", include_str!("RedisLocks.java"), "provider-redis-spring"),
    };
    let mut files = vec![
        File { role: Role::Job, path: "SettleInvoices.java", text: job },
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

fn duration(ms: i64) -> String {
    let unit = [(3_600_000, "h"), (60_000, "m"), (1000, "s")].into_iter().find(|(unit_ms, _)| ms % unit_ms == 0);
    unit.map_or_else(|| format!("{ms}ms"), |(unit_ms, name)| format!("{}{name}", ms / unit_ms))
}

#[cfg(test)]
mod tests {
    #[test]
    fn the_version_is_the_measured_one() {
        let pom = include_str!("../../../../../../gallery/schedulers/spring-shedlock/pom.xml");
        assert!(pom.contains(&format!("<version>{}</version>", super::VERSION)));
    }
}
