//! `sql`: runs a statement on a temporary connection, as an external client with the same privileges as a replica.

use domain::ids::Endpoint;
use serde_json::Value;
use sqlx::postgres::{PgRow, PgValueRef};
use sqlx::{AssertSqlSafe, Column, ConnectOptions, Either, Executor, Row, ValueRef};
use tokio::time::timeout;
use tokio_stream::StreamExt;

use crate::run::environment::Environment;
use crate::run::error::ActionError;
use crate::run::outsider;

/// The maximum number of result rows written to the event log.
const MAX_ROWS: usize = 20;

pub(super) async fn run(env: &Environment, statement: &str) -> Result<(), ActionError> {
    let answer = match timeout(outsider::TIMEOUT, query(env, statement)).await {
        Ok(answer) => answer,
        Err(_) => {
            let text = format!("{statement:?} was not answered within {:?}", outsider::TIMEOUT);
            outsider::note(env, Endpoint::Postgres, statement, "no answer");
            return Err(ActionError::Inconclusive(text));
        }
    };
    let text = answer.as_ref().map_or_else(|error| error.to_string(), Value::to_string);
    outsider::note(env, Endpoint::Postgres, statement, text);
    match answer {
        Ok(_) => {
            env.observer.request_read();
            Ok(())
        }
        Err(error) if is_temporary(&error) => Err(ActionError::Inconclusive(format!("{statement:?}: {error}"))),
        Err(error) => Err(ActionError::BadValue(format!("{statement:?}: {error}"))),
    }
}

async fn query(env: &Environment, statement: &str) -> sqlx::Result<Value> {
    let login = env.arena.postgres_login();
    let mut options = env.arena.postgres_options().username(&login.user).database(&login.database);
    if let Some(password) = &login.password {
        options = options.password(password);
    }
    let mut connection = options.application_name("outsider").connect().await?;
    let mut results = connection.fetch_many(sqlx::raw_sql(AssertSqlSafe(statement)));
    let (mut rows, mut affected) = (Vec::new(), 0);
    while let Some(result) = results.next().await {
        match result? {
            Either::Left(done) => affected += done.rows_affected(),
            Either::Right(row) if rows.len() < MAX_ROWS => rows.push(row_to_json(&row)),
            Either::Right(_) => {}
        }
    }
    Ok(if rows.is_empty() { format!("{affected} rows").into() } else { rows.into() })
}

/// Converts a row to JSON. All non-null values are strings, because Postgres uses its text format for unprepared
/// statements.
fn row_to_json(row: &PgRow) -> Value {
    let value = |index: usize| {
        let raw: Option<PgValueRef<'_>> = row.try_get_raw(index).ok().filter(|raw: &PgValueRef<'_>| !raw.is_null());
        raw.and_then(|raw| raw.as_str().ok().map(str::to_owned))
    };
    row.columns().iter().map(|column| (column.name().to_owned(), Value::from(value(column.ordinal())))).collect()
}

/// Whether the error is transient, such as a lock conflict or a lost connection, rather than a mistake in the
/// statement.
fn is_temporary(error: &sqlx::Error) -> bool {
    match error {
        sqlx::Error::Database(error) => {
            error.code().is_some_and(|code| ["40", "53", "55", "57", "08"].iter().any(|class| code.starts_with(class)))
        }
        _ => true,
    }
}
