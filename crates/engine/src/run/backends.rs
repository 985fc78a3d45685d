//! Terminates Postgres backends as an administrator would: those of one replica, or all of a run.

use std::time::Duration;

use domain::ids::Endpoint;
use tokio::time::timeout;

use super::environment::Environment;
use super::error::ActionError;
use super::outsider;

/// How long the backends may take to end.
const TIMEOUT: Duration = Duration::from_secs(5);

/// Terminates the backends of replica `$1`. They are identified by application names such as
/// `A.1/settle-invoices/lock`.
const TERMINATE_REPLICA: &str = "\
select count(pg_terminate_backend(pid, 4000)) from pg_stat_activity
 where regexp_replace(split_part(application_name, '/', 1), '\\.[0-9]+$', '') = $1
   and application_name like '%/%' and datname = current_database()";
/// Terminates all backends of the run's database and of the bank's database, except the caller's own. `$1` is the name
/// suffix of the bank's database.
const TERMINATE_ALL: &str = "\
select count(pg_terminate_backend(pid, 4000)) from pg_stat_activity
 where datname in (current_database(), current_database() || $1) and pid <> pg_backend_pid()";
/// Terminates the backend with the application name `$1`, if one of Postgres's idle timeouts applies to it.
const TERMINATE_IDLE: &str = "\
select count(pg_terminate_backend(pid, 4000)) from pg_stat_activity
 where application_name = left($1, 63) and datname = current_database()
   and (state like 'idle in transaction%' or pid in (select pid from pg_locks where locktype = 'advisory' and granted))";

/// Does to a session what its idle timeout would do.
pub async fn terminate_idle(env: &Environment, session: &str) -> Result<i64, ActionError> {
    terminate(env, TERMINATE_IDLE, session).await
}

/// Terminates a replica's Postgres backends, waits for them to exit, and returns how many there were.
pub async fn terminate_replica(env: &Environment, name: &str) -> Result<i64, ActionError> {
    terminate(env, TERMINATE_REPLICA, name).await
}

/// Terminates all Postgres backends of the run and its bank, waits for them to exit, and returns how many there were.
pub async fn terminate_all(env: &Environment) -> Result<i64, ActionError> {
    terminate(env, TERMINATE_ALL, "_bank").await
}

async fn terminate(env: &Environment, statement: &'static str, parameter: &str) -> Result<i64, ActionError> {
    let mut connection = env.arena.connect_postgres().await.map_err(ActionError::lab)?;
    let query = sqlx::query_scalar::<_, i64>(statement).bind(parameter).fetch_one(&mut connection);
    let count = match timeout(TIMEOUT, query).await {
        Ok(count) => count.map_err(ActionError::lab)?,
        Err(_) => {
            return Err(ActionError::Inconclusive(format!(
                "the terminated Postgres backends did not exit within {TIMEOUT:?}"
            )));
        }
    };
    outsider::note(
        env,
        Endpoint::Postgres,
        statement.replace("$1", &format!("'{parameter}'")),
        format!("{count} ended"),
    );
    Ok(count)
}
