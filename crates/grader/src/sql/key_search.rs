//! Runs the learner's statement of `pay` on the invoices that [`KeySearch`] asks for, with the learner's rights.

use std::time::Duration;

use course::homework::pay::key_search::{AFTER_SEARCH, BEFORE_SEARCH, Invoice, KeySearch, load, unsearched_case};
use course::homework::reason::truncated;
use course::homework::test_case::TestCase;
use sqlx::AssertSqlSafe;
use tokio::time::timeout;

use crate::sandbox::postgres::PostgresSandbox;
use crate::sandbox::wire::{PostgresResponse, PostgresSession, TypedParam};
use crate::sql_values::typed_param;

/// Only a search through short keys takes more than a moment.
const LIMIT: Duration = Duration::from_secs(70);

/// The SQLSTATE of a statement that has timed out.
const TIMED_OUT: &str = "57014";

const TOO_SLOW: &str =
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
    admin(sandbox, BEFORE_SEARCH).await?;
    let found = timeout(LIMIT, find(sandbox, statement)).await.map_err(|_| TOO_SLOW)??;
    admin(sandbox, AFTER_SEARCH).await?;
    Ok(found.unwrap_or(test_case))
}

async fn find(sandbox: &mut PostgresSandbox, statement: &str) -> Result<Option<TestCase>, String> {
    let mut session = sandbox.learner().await?;
    session.send_plain("set debug_print_parse = off").await;
    session.response().await;
    for mut search in KeySearch::all() {
        while let Some(invoices) = search.next_batch() {
            admin(sandbox, &load(&invoices)).await?;
            let Some(keys) = keys(&mut session, statement, &invoices).await? else { return Ok(None) };
            for (invoice, key) in invoices.into_iter().zip(keys) {
                if let Some(found) = search.record_key(invoice, key) {
                    return Ok(Some(found));
                }
            }
        }
    }
    Ok(None)
}

/// `None` unless the statement returns one key for each invoice. Other mistakes are left to the test cases.
async fn keys(
    session: &mut PostgresSession,
    statement: &str,
    invoices: &[Invoice],
) -> Result<Option<Vec<String>>, String> {
    let params = |invoice: &Invoice| invoice.args().iter().map(|arg| typed_param(arg, 0)).collect();
    let calls: Vec<Vec<TypedParam>> = invoices.iter().map(params).collect();
    match session.run_many(statement, &calls).await {
        PostgresResponse::Rows { rows, .. } if rows.len() == invoices.len() => {
            Ok(rows.iter().map(|row| row.first()?.as_deref().map(truncated)).collect())
        }
        PostgresResponse::Error(error) if error.code == TIMED_OUT => Err(TOO_SLOW.to_owned()),
        _ => Ok(None),
    }
}

async fn admin(sandbox: &mut PostgresSandbox, sql: &str) -> Result<(), String> {
    let done = sqlx::raw_sql(AssertSqlSafe(sql.to_owned())).execute(sandbox.admin()).await;
    done.map(drop).map_err(|error| format!("the sandbox's Postgres: {error}"))
}
