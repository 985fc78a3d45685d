//! Checks shared stores before anything is created in them. The lab never changes their settings: other programs use
//! these servers too, and the changes would stay when the lab is gone.

use redis::aio::MultiplexedConnection;
use sqlx::PgConnection;

use crate::error::LabError;
use crate::stores::programs::{OLDEST_POSTGRES, OLDEST_REDIS, version_in};

/// The `notify-keyspace-events` flags that the lab needs: keyspace channel (`K`), generic commands (`g`), string
/// commands (`$`), expiry (`x`) and eviction (`e`).
const REQUIRED_EVENT_FLAGS: [char; 5] = ['K', 'g', '$', 'x', 'e'];
/// The flags that `A` stands for in `notify-keyspace-events`.
const FLAGS_IMPLIED_BY_A: &str = "g$lshzxetd";

/// Why the lab cannot use this Postgres. `None` if it can.
pub(super) async fn postgres(admin: &mut PgConnection) -> Result<Option<String>, LabError> {
    let (version_number, version, may_create): (i32, String, bool) = sqlx::query_as(
        "select current_setting('server_version_num')::int, current_setting('server_version'), \
         rolsuper or (rolcreatedb and rolcreaterole) from pg_roles where rolname = current_user",
    )
    .fetch_one(admin)
    .await?;
    let oldest = OLDEST_POSTGRES.0;
    Ok(match may_create {
        _ if i64::from(version_number) < i64::from(oldest) * 10_000 => {
            Some(format!("this is Postgres {version}, but the lab needs {oldest} or newer; use a newer server"))
        }
        false => Some(
            "this Postgres user may not create databases and roles, which every run needs; as a superuser, run: \
             alter role ... createdb createrole"
                .to_owned(),
        ),
        true => None,
    })
}

/// How many more connections Postgres accepts from ordinary users, once `admin` is closed.
pub(super) async fn free_connections(admin: &mut PgConnection) -> Result<usize, LabError> {
    let free: i64 = sqlx::query_scalar(
        "select (select setting::int from pg_settings where name = 'max_connections') \
         - (select sum(setting::int) from pg_settings \
            where name in ('superuser_reserved_connections', 'reserved_connections')) \
         - (select sum(numbackends) - 1 from pg_stat_database)",
    )
    .fetch_one(admin)
    .await?;
    Ok(usize::try_from(free).unwrap_or(0))
}

/// Why the lab cannot use this node. `None` if it can.
pub(super) async fn redis(node: &mut MultiplexedConnection) -> Result<Option<String>, LabError> {
    let info: String = redis::cmd("INFO").arg("server").query_async(node).await?;
    // Valkey also reports `redis_version`: the version of Redis that it is compatible with.
    let version = info.lines().find_map(|line| line.strip_prefix("redis_version:")).unwrap_or_default().trim();
    let (major, minor) = OLDEST_REDIS;
    let is_old = version_in(version).is_some_and(|found| found < OLDEST_REDIS);
    Ok(is_old.then(|| {
        format!(
            "this is Redis {version}, but the lab needs {major}.{minor} or newer; use a newer server, or any Valkey"
        )
    }))
}

/// A recommended change to a Redis node's settings, including the command that applies it.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct SettingAdvice {
    /// Whether the lab needs the recommended change to observe locks in Redis. If so, the lab refuses to run Redis
    /// strategies until the change is made.
    pub(super) is_needed: bool,
    pub(super) text: String,
}

/// The settings of this node that should be changed.
pub(super) async fn settings(node: &mut MultiplexedConnection) -> Vec<SettingAdvice> {
    let mut all_advice = Vec::new();
    for (name, check_value) in [
        ("notify-keyspace-events", check_notifications as fn(&str) -> Option<SettingAdvice>),
        ("maxmemory-policy", check_eviction),
    ] {
        let reply = redis::cmd("CONFIG").arg("GET").arg(name).query_async::<Vec<String>>(node).await;
        match reply.as_deref() {
            Ok([_, value]) => all_advice.extend(check_value(value)),
            Ok(_) => {
                all_advice.push(optional_advice(format!("the node does not report {name}; {}", expected_setting(name))))
            }
            Err(error) => {
                all_advice.push(optional_advice(format!("{name} cannot be read ({error}); {}", expected_setting(name))))
            }
        }
    }
    all_advice
}

fn optional_advice(text: String) -> SettingAdvice {
    SettingAdvice { is_needed: false, text }
}

fn expected_setting(name: &str) -> &'static str {
    match name {
        "maxmemory-policy" => "make sure that maxmemory-policy is noeviction, so that Redis never evicts a lock",
        _ => "make sure that notify-keyspace-events includes the flags K and A, so that the lab sees key changes",
    }
}

fn check_notifications(flags: &str) -> Option<SettingAdvice> {
    let has = |event: char| flags.contains(event) || (flags.contains('A') && FLAGS_IMPLIED_BY_A.contains(event));
    if REQUIRED_EVENT_FLAGS.into_iter().all(has) {
        return None;
    }
    // Keep the flags that are set already, because other programs may need them.
    let added_flags = ['K', 'A'].into_iter().filter(|flag| !flags.contains(*flag));
    let flags: String = flags.chars().chain(added_flags).collect();
    let text = format!(
        "without keyspace notifications the lab cannot run strategies with locks in Redis; on each node run: \
         CONFIG SET notify-keyspace-events {flags}"
    );
    Some(SettingAdvice { is_needed: true, text })
}

fn check_eviction(policy: &str) -> Option<SettingAdvice> {
    (policy != "noeviction").then(|| {
        optional_advice(format!(
            "locks may be dropped when the memory is full (maxmemory-policy is {policy}); on each node run: \
             CONFIG SET maxmemory-policy noeviction"
        ))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn missing_notifications_are_added_to_the_existing_flags() {
        for enough in ["AK", "KEA", "gxe$K", "g$lzxeKE"] {
            assert_eq!(check_notifications(enough), None, "{enough}");
        }
        for (few, set) in [("", " KA"), ("Ex", " ExKA"), ("AE", " AEK"), ("Kx", " KxA")] {
            let text = check_notifications(few).unwrap().text;
            assert!(text.ends_with(&format!("notify-keyspace-events{set}")), "{text}");
        }
    }
}
