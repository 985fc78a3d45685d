//! The project of a Spring job that only gets a `@SchedulerLock`. It is the finale's project without the done mark and
//! the retry, so that both jobs can live in one service.

use super::JobStore;
use super::recipe::{FileRole, RecipeFile, RecipeVariant};

/// The classes that turn ShedLock on for Postgres, and renew its leases.
pub fn postgres_locks() -> Vec<RecipeFile> {
    let is_needed = |file: &RecipeFile| ["Locks.java", "Timeouts.java"].contains(&file.name());
    RecipeVariant::FINALE.files().into_iter().filter(is_needed).collect()
}

/// The job comes first.
pub(super) fn files(store: JobStore) -> Vec<RecipeFile> {
    let files = RecipeVariant::FINALE.files().into_iter().filter_map(without_retry);
    match store {
        JobStore::Postgres => files.collect(),
        JobStore::Redis => files.filter_map(on_redis).collect(),
    }
}

fn without_retry(file: RecipeFile) -> Option<RecipeFile> {
    let text = match file.name() {
        "SettleInvoices.java" => include_str!("SettleInvoices.java").to_owned(),
        "aegis.toml" => include_str!("aegis.toml").to_owned(),
        "application.properties" => without_lines(&file.text, &["settle.retry-delay", "settle.bank-timeout"]),
        "DoneMark.java" | "Bank.java" | "Cron.java" => return None,
        _ => return Some(file),
    };
    Some(RecipeFile { text, ..file })
}

fn on_redis(file: RecipeFile) -> Option<RecipeFile> {
    let text = match file.name() {
        "Locks.java" => {
            let path = file.path.replace("Locks", "RedisLocks");
            return Some(RecipeFile { role: FileRole::Helper, path, text: include_str!("RedisLocks.java").to_owned() });
        }
        "application.properties" => include_str!("redis.properties").to_owned(),
        "aegis.toml" => without_lines(&file.text, &["setup ="]).replace("\"postgres\"", "\"redis\""),
        "pom.xml" => {
            let libraries = file.text.split_inclusive("</dependency>\n").filter(|part| !part.contains("postgresql"));
            let pom: String = libraries.collect();
            pom.replace("starter-jdbc", "starter-data-redis").replace("jdbc-template", "redis-spring")
        }
        "Timeouts.java" | "schema.sql" => return None,
        _ => return Some(file),
    };
    Some(RecipeFile { text, ..file })
}

fn without_lines(text: &str, beginnings: &[&str]) -> String {
    text.split_inclusive('\n').filter(|line| !beginnings.iter().any(|start| line.starts_with(start))).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_version_is_the_measured_one() {
        let measured = include_str!("../../../../../../gallery/schedulers/spring-shedlock/pom.xml");
        let pom = files(JobStore::Postgres).into_iter().find(|file| file.path == "pom.xml").unwrap().text;
        let version = |pom: &str| pom.split("shedlock-spring").nth(1)?.split_whitespace().nth(1).map(str::to_owned);
        assert!(version(&pom).is_some() && version(&pom) == version(measured));
    }

    #[test]
    fn nothing_of_postgres_is_left_on_redis() {
        for file in files(JobStore::Redis) {
            let text = file.text.to_lowercase();
            assert!(["postgres", "jdbc", "psql"].iter().all(|word| !text.contains(word)), "{}", file.path);
        }
    }
}
