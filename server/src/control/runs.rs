//! Stores finished runs with their verdicts and event logs. A run is saved completely or not at all.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use engine::error::LabError;
use serde_json::Value;

use super::Control;

/// An event log is stored in chunks of about this size.
const LOG_CHUNK_BYTES: usize = 1 << 20;

/// A finished run without its event log.
#[derive(Clone, Debug, PartialEq)]
pub struct StoredRun {
    /// 128 random bits, hexadecimal.
    pub id: String,
    /// The learner who started the run.
    pub owner: Option<String>,
    /// The scenario's name, or `live` for an interactive run.
    pub name: String,
    pub title: String,
    /// The lesson step, exercise or matrix cell that the run belongs to.
    pub tag: Option<String>,
    /// SHA-256 of the scenario that the run began with, hexadecimal.
    pub script: String,
    /// The lock strategies and guards that the run used, in the order of use. Example: `none, then pg-lease`.
    pub strategy: String,
    pub started_at: DateTime<Utc>,
    pub ended_at: DateTime<Utc>,
    /// The [`EndReason`](domain::event::EndReason), in snake_case as in the event log.
    pub reason: String,
    /// The [`Verdict`](domain::judge::Verdict) as JSON.
    pub verdict: Value,
    /// The version of the log checker (judge) that computed the verdict.
    pub judge: i32,
    /// The [`Setup`](domain::setup::Setup) at the end of the run, as JSON.
    pub setup: Value,
    /// The number of events in the log.
    pub events: i64,
    /// The scenario as TOML.
    pub scenario: String,
    /// Whether the run comes from a file.
    pub imported: bool,
}

from_row!(
    StoredRun: id, owner, name, title, tag, script, strategy, started_at, ended_at, reason, verdict, judge,
    setup, events, scenario, imported
);

impl Control {
    /// Save a run with its log, which has one JSON object per line. Saving the same run again changes nothing.
    pub async fn save_run(&self, run: &StoredRun, log: &str) -> Result<(), LabError> {
        let mut transaction = Box::pin(self.pool().begin()).await?;
        if let Some(owner) = &run.owner {
            sqlx::query("insert into learners (id) values ($1) on conflict (id) do nothing")
                .bind(owner)
                .execute(&mut *transaction)
                .await?;
        }
        let saved = sqlx::query(
            "insert into runs (id, owner, name, title, tag, script, strategy, started_at, ended_at, reason, verdict, \
                               judge, setup, events, scenario, imported) \
             values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10, $11, $12, $13, $14, $15, $16) \
             on conflict (id) do nothing",
        )
        .bind(&run.id)
        .bind(&run.owner)
        .bind(&run.name)
        .bind(&run.title)
        .bind(&run.tag)
        .bind(&run.script)
        .bind(&run.strategy)
        .bind(run.started_at)
        .bind(run.ended_at)
        .bind(&run.reason)
        .bind(&run.verdict)
        .bind(run.judge)
        .bind(&run.setup)
        .bind(run.events)
        .bind(&run.scenario)
        .bind(run.imported)
        .execute(&mut *transaction)
        .await?;
        if saved.rows_affected() == 1 {
            for (part, events) in (1i32..).zip(split_into_chunks(log)) {
                sqlx::query("insert into run_logs (run, part, events) values ($1, $2, $3)")
                    .bind(&run.id)
                    .bind(part)
                    .bind(events)
                    .execute(&mut *transaction)
                    .await?;
            }
        }
        transaction.commit().await?;
        Ok(())
    }

    pub async fn load_run(&self, id: &str) -> Result<Option<StoredRun>, LabError> {
        Ok(sqlx::query_as("select * from runs where id = $1").bind(id).fetch_optional(self.pool()).await?)
    }

    /// The log of a run, one JSON object per line. `None`: there is no such run.
    pub async fn load_log(&self, id: &str) -> Result<Option<String>, LabError> {
        Ok(sqlx::query_scalar(
            "select coalesce((select string_agg(events, '' order by part) from run_logs where run = runs.id), '') \
             from runs where id = $1",
        )
        .bind(id)
        .fetch_optional(self.pool())
        .await?)
    }

    /// The runs of a learner, newest first. `limit` applies to each kind of run separately, so that the many runs of
    /// the failure matrix cannot push other runs out of the list. Runs that the learner has named or imported are always
    /// listed.
    pub async fn list_runs(&self, owner: &str, limit: u32) -> Result<Vec<StoredRun>, LabError> {
        Ok(sqlx::query_as(
            "select * from ( \
                 select *, row_number() over ( \
                     partition by split_part(tag, '/', 1) order by started_at desc, ended_at desc, id \
                 ) from runs where owner = $1 \
             ) as numbered where row_number <= $2 or imported or id in (select run from run_names) \
             order by started_at desc, ended_at desc, id",
        )
        .bind(owner)
        .bind(i64::from(limit))
        .fetch_all(self.pool())
        .await?)
    }

    /// Each learner's latest run in the lab, among those that ended after `since`. `names` are those of such runs.
    pub async fn latest_lab_runs(&self, names: &[&str], since: DateTime<Utc>) -> Result<Vec<StoredRun>, LabError> {
        Ok(sqlx::query_as(
            "select distinct on (owner) * from runs \
             where owner is not null and tag is null and not imported and name = any($1) and ended_at > $2 \
             order by owner, started_at desc",
        )
        .bind(names)
        .bind(since)
        .fetch_all(self.pool())
        .await?)
    }

    /// Returns the ids of a learner's outdated runs, newest first. A run is outdated if its verdict was computed by a
    /// version of the log checker older than `judge`.
    pub async fn outdated_runs(&self, owner: &str, judge: i32) -> Result<Vec<String>, LabError> {
        Ok(sqlx::query_scalar("select id from runs where owner = $1 and judge < $2 order by started_at desc, id")
            .bind(owner)
            .bind(judge)
            .fetch_all(self.pool())
            .await?)
    }

    /// Stores a recomputed verdict. `judge` is the version of the log checker that computed it. Pass `None` as the
    /// verdict if that version cannot read the log: the run then keeps its old verdict, but is no longer listed as
    /// outdated.
    pub async fn judge_run(&self, id: &str, verdict: Option<&Value>, judge: i32) -> Result<(), LabError> {
        let judged =
            sqlx::query("update runs set verdict = coalesce($2, verdict), judge = $3 where id = $1 and judge < $3");
        judged.bind(id).bind(verdict).bind(judge).execute(self.pool()).await?;
        Ok(())
    }

    pub async fn name_run(&self, id: &str, name: &str) -> Result<(), LabError> {
        let upsert = "insert into run_names (run, name) values ($1, $2) on conflict (run) do update set name = $2";
        sqlx::query(upsert).bind(id).bind(name).execute(self.pool()).await?;
        Ok(())
    }

    /// The names of these runs, by id. Runs that were never named have no entry.
    pub async fn run_names(&self, ids: &[&str]) -> Result<BTreeMap<String, String>, LabError> {
        let names = sqlx::query_as("select run, name from run_names where run = any($1)").bind(ids);
        Ok(names.fetch_all(self.pool()).await?.into_iter().collect())
    }

    /// Delete a run with its log and name. Returns false if the learner has no such run.
    pub async fn delete_run(&self, owner: &str, id: &str) -> Result<bool, LabError> {
        let deleted = sqlx::query(
            "with run as (delete from runs where id = $1 and owner = $2 returning id), \
             name as (delete from run_names where run in (table run)) \
             select id from run",
        )
        .bind(id)
        .bind(owner);
        Ok(deleted.fetch_optional(self.pool()).await?.is_some())
    }
}

/// The length of the first chunk of `log`: up to the last line end that fits, or else the whole first line.
fn chunk_end(log: &str) -> usize {
    if log.len() <= LOG_CHUNK_BYTES {
        return log.len();
    }
    let last_fitting_newline = log.as_bytes()[..LOG_CHUNK_BYTES].iter().rposition(|&byte| byte == b'\n');
    match last_fitting_newline.or_else(|| log.find('\n')) {
        Some(newline) => newline + 1,
        None => log.len(),
    }
}

/// Splits a log at line ends into chunks of about `LOG_CHUNK_BYTES`. A single line is never split.
fn split_into_chunks(log: &str) -> Vec<&str> {
    let mut rest = log;
    let mut parts = Vec::new();
    while !rest.is_empty() {
        let end = chunk_end(rest);
        let (part, after) = rest.split_at(end);
        parts.push(part);
        rest = after;
    }
    parts
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn parts_end_at_line_ends_and_join_to_the_whole_log() {
        let line = format!("{}ä\n", "x".repeat(1000));
        let log = line.repeat(3000) + "the last, unterminated";
        let parts = split_into_chunks(&log);
        assert!(parts.len() > 2);
        assert!(parts[..parts.len() - 1].iter().all(|part| part.ends_with('\n') && part.len() <= LOG_CHUNK_BYTES));
        assert_eq!(parts.concat(), log);
        assert!(split_into_chunks("").is_empty());
        let long = "y".repeat(LOG_CHUNK_BYTES + 5) + "\nz\n";
        assert_eq!(split_into_chunks(&long).concat(), long);
    }
}
