//! Runs SQL in the run's Postgres database for scenario actions. Built-in statements have full privileges. Statements
//! from scenario files are read-only.

use domain::event::Schedule;
use serde_json::Value;
use sqlx::{AssertSqlSafe, ConnectOptions, Connection};
use tokio::time::timeout;

use super::{Observer, READ_TIMEOUT};
use crate::run::error::ActionError;

/// The maximum length of the value that a scenario's SQL query may return, in characters.
const MAX_ANSWER_CHARS: usize = 65_536;

impl Observer {
    /// Runs a built-in query with full privileges. Returns the first column of each row as text.
    pub async fn rows(&self, statement: &'static str) -> Result<Vec<String>, ActionError> {
        with_timeout(statement, sqlx::query_scalar(statement).fetch_all(&self.action_pool)).await
    }

    /// Runs a built-in statement with full privileges. Returns the number of affected rows.
    pub async fn execute(&self, statement: &str) -> Result<u64, ActionError> {
        let query = sqlx::query(AssertSqlSafe(statement.to_owned()));
        Ok(with_timeout(statement, query.execute(&self.action_pool)).await?.rows_affected())
    }

    /// Replaces all cron schedules in one transaction, so that replicas never read half of a change.
    pub async fn write_catalog(&self, catalog: &[Schedule]) -> Result<(), ActionError> {
        const INSERT: &str = "insert into schedules (name, cron, time_zone, handler, work_ms, misfire, paused, position, \
                              dialect, misfire_grace_ms) values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10)";
        let write = async {
            let mut transaction = self.action_pool.begin().await?;
            sqlx::query("delete from schedules").execute(&mut *transaction).await?;
            for (position, row) in (1_i32..).zip(catalog) {
                sqlx::query(INSERT)
                    .bind(&row.name)
                    .bind(&row.cron)
                    .bind(&row.time_zone)
                    .bind(&row.handler)
                    .bind(row.work_ms.map(u64::cast_signed))
                    .bind(row.misfire.name())
                    .bind(row.paused)
                    .bind(position)
                    .bind(row.dialect.name())
                    .bind(row.misfire_grace_ms.map(u64::cast_signed))
                    .execute(&mut *transaction)
                    .await?;
            }
            transaction.commit().await
        };
        write.await.map_err(ActionError::lab)
    }

    /// Does a session of this replica wait for a row lock inside Postgres?
    pub async fn waits_for_a_lock(&self, replica: &str) -> Result<bool, ActionError> {
        let sql = "select exists (select from pg_stat_activity \
                   where wait_event_type = 'Lock' and split_part(application_name, '/', 1) ~ $1)";
        // A replica's Postgres connections have an `application_name` that begins with `<replica>.<process number>`.
        let pattern = format!("^{replica}[.][0-9]+$");
        let query = sqlx::query_scalar(sql).bind(pattern).fetch_one(&self.action_pool);
        match timeout(READ_TIMEOUT, query).await {
            Ok(waits) => waits.map_err(ActionError::lab),
            Err(_) => Err(ActionError::Inconclusive(format!(
                "the query for sessions that wait for a lock in Postgres timed out after {READ_TIMEOUT:?}"
            ))),
        }
    }

    /// Runs a scenario's SQL query with read-only rights. Returns the first value of the first row, or null if there is
    /// no row.
    pub async fn sql(&self, statement: &str) -> Result<Value, ActionError> {
        let wrapped_query = format!(
            "with asserted as ({statement}) \
             select left(value::text, {}) from asserted, lateral json_each(row_to_json(asserted)) limit 1",
            MAX_ANSWER_CHARS + 1
        );
        let fetch = async {
            let mut connection = self.reader_options.connect().await?;
            let mut transaction = connection.begin().await?;
            let fetched = sqlx::query_scalar::<_, Option<String>>(AssertSqlSafe(wrapped_query))
                .fetch_optional(&mut *transaction)
                .await?;
            // Roll back, because even a read-only transaction can have side effects, such as notifications.
            transaction.rollback().await?;
            connection.close().await?;
            Ok::<_, sqlx::Error>(fetched.flatten())
        };
        let too_long_error = || {
            ActionError::BadValue(format!("the result of {statement:?} is longer than {MAX_ANSWER_CHARS} characters"))
        };
        match timeout(READ_TIMEOUT, fetch).await {
            Ok(Ok(None)) => Ok(Value::Null),
            Ok(Ok(Some(text))) if text.chars().count() > MAX_ANSWER_CHARS => Err(too_long_error()),
            Ok(Ok(Some(text))) => serde_json::from_str(&text).map_err(ActionError::lab),
            Ok(Err(error)) => Err(ActionError::BadValue(format!("{statement:?}: {error}"))),
            Err(_) => Err(ActionError::Inconclusive(format!("{statement:?} was not answered within {READ_TIMEOUT:?}"))),
        }
    }
}

async fn with_timeout<T>(statement: &str, query: impl Future<Output = sqlx::Result<T>>) -> Result<T, ActionError> {
    match timeout(READ_TIMEOUT, query).await {
        Ok(result) => result.map_err(ActionError::lab),
        Err(_) => Err(ActionError::Inconclusive(format!("{statement:?} was not answered within {READ_TIMEOUT:?}"))),
    }
}
