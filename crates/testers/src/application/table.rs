//! The table `aegis.payments`, for a job that only writes to its own Postgres. The job inserts a row in its own
//! transaction, so the payment is rolled back, or lost in a failover, together with the rest of its work.

use std::convert::Infallible;
use std::time::Duration;

use engine::protocol::adapter::ROLE;
use engine::run::ActionError;
use engine::run::environment::Environment;
use sqlx::{AssertSqlSafe, ConnectOptions, PgConnection};
use tokio::time::{sleep, timeout};

use super::bank::AppBank;
use super::bank_state::{MAX_CALLS_OF_RUN, PaymentRow};
use super::launch::DATABASE;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const READ_TIMEOUT: Duration = Duration::from_secs(5);

/// The id is random, because a sequence would repeat its numbers after a failover. The application cannot delete a row.
pub(super) async fn create(connection: &mut PgConnection) -> Result<(), sqlx::Error> {
    let statements = format!(
        r"create schema aegis;
          create table aegis.payments (
              job text not null constraint job_is_the_answer_of_begin check (job ~ '/jobs/[0-9]{{1,9}}\s*$'),
              item text,
              id uuid primary key default gen_random_uuid()
          );
          grant usage on schema aegis to {ROLE};
          grant select, insert on aegis.payments to {ROLE}"
    );
    sqlx::raw_sql(AssertSqlSafe(statements)).execute(connection).await.map(drop)
}

impl AppBank {
    /// Logs the rows as they are committed. While Postgres is away, the last reading stands.
    pub(super) async fn follow_table(&self, env: &Environment) -> Infallible {
        let mut connection = None;
        loop {
            sleep(POLL_INTERVAL).await;
            let is_wanted = self.state.lock().is_table_worth_reading();
            if !is_wanted || self.read_table(env, &mut connection).await.is_err() {
                connection = None;
            }
        }
    }

    /// Makes the log agree with the rows on the final primary.
    pub(super) async fn read_table_finally(&self, env: &Environment) -> Result<(), ActionError> {
        let is_used = self.state.lock().uses_table();
        if is_used { self.read_table(env, &mut None).await } else { Ok(()) }
    }

    async fn read_table(&self, env: &Environment, connection: &mut Option<PgConnection>) -> Result<(), ActionError> {
        // An older reading that came after a newer one would look like lost rows.
        let _read_guard = self.table_read_lock.lock().await;
        let timeout_error =
            |_| ActionError::Inconclusive("Postgres did not answer when the lab read aegis.payments.".to_owned());
        let rows = timeout(READ_TIMEOUT, select_rows(env, connection))
            .await
            .map_err(timeout_error)?
            .map_err(ActionError::lab)?;
        self.state.lock().settle_rows(rows);
        Ok(())
    }
}

async fn select_rows(env: &Environment, connection: &mut Option<PgConnection>) -> Result<Vec<PaymentRow>, sqlx::Error> {
    let connection = match connection {
        Some(connection) => connection,
        None => connection.insert(env.arena.postgres_options().database(DATABASE).connect().await?),
    };
    let query =
        r"select id::text, substring(job from '([0-9]+)\s*$')::int, left(item, 1000) from aegis.payments limit $1";
    let rows: Vec<(String, i32, Option<String>)> =
        sqlx::query_as(query).bind(MAX_CALLS_OF_RUN as i64).fetch_all(connection).await?;
    Ok(rows.into_iter().map(|(id, job, item)| PaymentRow { id, job: job.unsigned_abs() as usize, item }).collect())
}
