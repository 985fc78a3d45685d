//! Runs the learner's statement of `pay` on the invoices that [`KeySearch`] asks for, with the learner's rights.

use std::time::Duration;

use course::homework::pay::key_search::{
    AFTER_SEARCH_SQL, BEFORE_SEARCH_SQL, Invoice, KeySearch, load_invoices_sql, unsearched_case,
};
use course::homework::pay::key_sources::keeps_its_bits;
use course::homework::reason::truncated;
use course::homework::test_case::TestCase;
use sqlx::AssertSqlSafe;
use tokio::time::timeout;

use crate::sandbox::postgres::PostgresSandbox;
use crate::sandbox::wire::{PostgresResponse, PostgresSession, TypedParam};
use crate::sql_values::typed_param;

/// Only a search through keys that may have lost bits takes more than a moment.
const SEARCH_TIMEOUT: Duration = Duration::from_secs(70);

/// The SQLSTATE of a statement that has timed out.
const TIMEOUT_SQLSTATE: &str = "57014";

const TOO_SLOW_MESSAGE: &str =
    "the machine is too busy, or your statement too slow: the search for two invoices with the same key did not finish";

/// Replaces the invoices of the test case that asks for a search by two with the same key, if there are any. Other test
/// cases stay as they are. The error says why the search has no result.
pub async fn insert_colliding_invoices(
    sandbox: &mut PostgresSandbox,
    statement: &str,
    test_case: TestCase,
) -> Result<TestCase, String> {
    if test_case.steps != unsearched_case().steps {
        return Ok(test_case);
    }
    run_admin_sql(sandbox, BEFORE_SEARCH_SQL).await?;
    let collision_case =
        timeout(SEARCH_TIMEOUT, find_key_collision(sandbox, statement)).await.map_err(|_| TOO_SLOW_MESSAGE)??;
    run_admin_sql(sandbox, AFTER_SEARCH_SQL).await?;
    Ok(collision_case.unwrap_or(test_case))
}

async fn find_key_collision(sandbox: &mut PostgresSandbox, statement: &str) -> Result<Option<TestCase>, String> {
    let mut session = sandbox.learner().await?;
    if let PostgresResponse::Rows { tree, .. } = session.run_many(statement, &[params(Invoice::WithNumber(0))]).await
        && keeps_its_bits(&tree)
    {
        return Ok(None);
    }

    session.send_plain("set debug_print_parse = off").await;
    session.response().await;
    for mut search in KeySearch::all() {
        while let Some(invoices) = search.next_batch() {
            run_admin_sql(sandbox, &load_invoices_sql(&invoices)).await?;
            let Some(keys) = idempotency_keys(&mut session, statement, &invoices).await? else { return Ok(None) };
            for (invoice, key) in invoices.into_iter().zip(keys) {
                if let Some(collision_case) = search.record_key(invoice, key) {
                    return Ok(Some(collision_case));
                }
            }
        }
    }
    Ok(None)
}

/// Runs the learner's statement for each invoice, and returns the keys. Returns `None` unless the statement gives one
/// key for each invoice. Other mistakes are left to the test cases.
async fn idempotency_keys(
    session: &mut PostgresSession,
    statement: &str,
    invoices: &[Invoice],
) -> Result<Option<Vec<String>>, String> {
    let calls: Vec<Vec<TypedParam>> = invoices.iter().copied().map(params).collect();
    match session.run_many(statement, &calls).await {
        PostgresResponse::Rows { rows, .. } if rows.len() == invoices.len() => {
            Ok(rows.iter().map(|row| row.first()?.as_deref().map(truncated)).collect())
        }
        PostgresResponse::Error(error) if error.code == TIMEOUT_SQLSTATE => Err(TOO_SLOW_MESSAGE.to_owned()),
        _ => Ok(None),
    }
}

fn params(invoice: Invoice) -> Vec<TypedParam> {
    invoice.args().iter().map(|arg| typed_param(arg, 0)).collect()
}

async fn run_admin_sql(sandbox: &mut PostgresSandbox, sql: &str) -> Result<(), String> {
    let result = sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).execute(sandbox.admin()).await;
    result.map(drop).map_err(|error| format!("the sandbox's Postgres: {error}"))
}
