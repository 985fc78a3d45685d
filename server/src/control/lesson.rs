//! Stores learners' answers to lesson questions, and the evidence that they completed lesson tasks.

use chrono::{DateTime, Utc};
use course::lesson::MatrixAnswer;
use engine::error::LabError;
use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::Query;
use sqlx::{Postgres, Row};

use super::Control;
use super::learners::TOUCH_LEARNER;
use super::matrix::CellKey;

/// A learner's answer to a question.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct AnswerRow {
    /// The question's id, prefixed with its lesson step, such as `1/p1`.
    pub question: String,
    /// The learner's answer, as submitted in the form.
    pub answer: String,
    /// True if the answer was given after the result was shown, so it is not a prediction.
    pub late: bool,
    pub said_at: DateTime<Utc>,
}

from_row!(AnswerRow: question, answer, late, said_at);

/// Evidence that a run reached one goal of a lesson task. A task is done when all its goals are reached.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProofRow {
    /// The id of the goal that was reached: `<lesson step>/<task>/<goal>`.
    pub mark: String,
    pub run: String,
    /// The sequence number of the event at which the run reached the goal.
    pub event: i64,
    pub proved_at: DateTime<Utc>,
}

from_row!(ProofRow: mark, run, event, proved_at);

/// Builds the query that stores a proof. An existing proof of the same goal is kept.
pub(crate) fn insert_proof<'a>(learner: &'a str, row: &'a ProofRow) -> Query<'a, Postgres, PgArguments> {
    sqlx::query(
        "insert into lesson_proofs (learner, mark, run, event, proved_at) values ($1, $2, $3, $4, $5) \
         on conflict (learner, mark) do nothing",
    )
    .bind(learner)
    .bind(&row.mark)
    .bind(&row.run)
    .bind(row.event)
    .bind(row.proved_at)
}

impl Control {
    /// Store an answer, replacing the previous one.
    pub async fn save_answer(&self, learner: &str, row: &AnswerRow) -> Result<(), LabError> {
        sqlx::query(TOUCH_LEARNER).bind(learner).execute(self.pool()).await?;
        sqlx::query(
            "insert into lesson_answers (learner, question, answer, late, said_at) values ($1, $2, $3, $4, $5) \
             on conflict (learner, question) do update \
             set answer = excluded.answer, late = excluded.late, said_at = excluded.said_at",
        )
        .bind(learner)
        .bind(&row.question)
        .bind(&row.answer)
        .bind(row.late)
        .bind(row.said_at)
        .execute(self.pool())
        .await?;
        Ok(())
    }

    /// Stores the proof that a learner reached a goal of a task. Returns `false` if that goal already had a proof.
    pub async fn save_proof(&self, learner: &str, row: &ProofRow) -> Result<bool, LabError> {
        sqlx::query(TOUCH_LEARNER).bind(learner).execute(self.pool()).await?;
        Ok(insert_proof(learner, row).execute(self.pool()).await?.rows_affected() > 0)
    }

    /// Stores proofs that only count together: all of them, or none.
    pub async fn save_proofs(&self, learner: &str, rows: &[ProofRow]) -> Result<(), LabError> {
        let mut transaction = Box::pin(self.pool().begin()).await?;
        sqlx::query(TOUCH_LEARNER).bind(learner).execute(&mut *transaction).await?;
        for row in rows {
            insert_proof(learner, row).execute(&mut *transaction).await?;
        }
        Ok(transaction.commit().await?)
    }

    /// The id of the latest run of this script that the server has made for all learners.
    pub async fn shared_run(&self, tag: &str, script_hash: &str) -> Result<Option<String>, LabError> {
        let query = sqlx::query_scalar(
            "select id from runs where owner is null and tag = $1 and script = $2 order by ended_at desc limit 1",
        );
        Ok(query.bind(tag).bind(script_hash).fetch_optional(self.pool()).await?)
    }

    /// Loads the value stored under `key` in the learner's progress, or the default if there is none.
    pub async fn lesson_value<T: DeserializeOwned + Default>(&self, learner: &str, key: &str) -> Result<T, LabError> {
        let query = sqlx::query_scalar("select value from progress where learner = $1 and key = $2");
        let value: Option<Value> = query.bind(learner).bind(key).fetch_optional(self.pool()).await?;
        Ok(value.and_then(|value| serde_json::from_value(value).ok()).unwrap_or_default())
    }

    pub async fn answers(&self, learner: &str) -> Result<Vec<AnswerRow>, LabError> {
        Ok(sqlx::query_as("select question, answer, late, said_at from lesson_answers where learner = $1 order by 1")
            .bind(learner)
            .fetch_all(self.pool())
            .await?)
    }

    /// Returns the learner's predictions and results for matrix cells and strategy comparisons (races).
    ///
    /// A result counts as "covered" only if it is still current and holds however long the fault lasts. The callback
    /// `is_current(cell, script_hash)` tells whether the scenario is unchanged since the run.
    pub async fn lesson_cells(
        &self,
        learner: &str,
        is_current: fn(&CellKey, Option<&str>) -> bool,
    ) -> Result<Vec<MatrixAnswer>, LabError> {
        let query = sqlx::query(
            "select script, strategy, guard, retry, m.coverage, m.script_hash, \
                    coalesce(m.figures->'limit' ? 'up-to-leases', false) as limited, \
                    coalesce(p.said_at < coalesce(m.measured_at, 'infinity'), false) as predicted_first \
             from (select * from measured where learner = $1) m \
             full join (select fault as script, * from predictions where learner = $1) p \
             using (script, strategy, guard, retry)",
        );
        let read_answer = |row: PgRow| {
            let key = CellKey::read(&row)?;
            let is_limited: bool = row.try_get("limited")?;
            let covered = match row.try_get("coverage")? {
                Some("covered") => Some(!is_limited && is_current(&key, row.try_get("script_hash")?)),
                Some("not-covered") => Some(false),
                _ => None,
            };
            let predicted_first = row.try_get("predicted_first")?;
            Ok(MatrixAnswer {
                script: key.script,
                strategy: key.strategy,
                guard: row.try_get("guard")?,
                covered,
                predicted_first,
            })
        };
        Ok(query.bind(learner).try_map(read_answer).fetch_all(self.pool()).await?)
    }

    pub async fn proofs(&self, learner: &str) -> Result<Vec<ProofRow>, LabError> {
        Ok(sqlx::query_as("select mark, run, event, proved_at from lesson_proofs where learner = $1 order by 1")
            .bind(learner)
            .fetch_all(self.pool())
            .await?)
    }
}
