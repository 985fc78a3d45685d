//! Adds the rows of a progress file to a learner's, in one transaction. Nothing that the learner has is replaced.

use std::collections::{BTreeMap, BTreeSet};

use app::ui::import::Imported;
use chrono::{DateTime, Utc};
use engine::error::LabError;
use serde::{Deserialize, Serialize};
use serde_json::Value;
use sqlx::PgConnection;
use sqlx::types::Json;

use super::Control;
use super::homework_file::{self, SavedHomework};
use super::learners::TOUCH_LEARNER;
use super::lesson::{AnswerRow, ProofRow, insert_proof};

/// A learner's matrix, without its runs.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedMatrix {
    pub guesses: Vec<SavedGuess>,
    pub results: Vec<SavedResult>,
}

/// A row of the table `predictions`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SavedGuess {
    fault: String,
    strategy: String,
    guard: String,
    retry: bool,
    covered: bool,
    outcome: Option<String>,
    pub said_at: DateTime<Utc>,
}

/// A row of the table `measured`.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct SavedResult {
    script: String,
    strategy: String,
    guard: String,
    retry: bool,
    coverage: String,
    why: Option<String>,
    figures: Option<Value>,
    script_hash: Option<String>,
    pub measured_at: DateTime<Utc>,
}

/// What an import offers.
pub struct ImportedRows<'a> {
    /// Each answer, with the question whose stored answer rules it out.
    pub answers: Vec<(&'a AnswerRow, &'a str)>,
    pub proofs: &'a [ProofRow],
    pub values: BTreeMap<String, Value>,
    /// Given a key, its stored value and the imported one, returns the value to store.
    pub merge: fn(&str, &Value, &Value) -> Value,
    pub matrix: &'a SavedMatrix,
    pub homework: &'a SavedHomework,
}

impl Control {
    pub async fn export_matrix(&self, learner: &str) -> Result<SavedMatrix, LabError> {
        let query = sqlx::query_as(
            "select (select coalesce(jsonb_agg(p order by fault, strategy, guard, retry), '[]') \
                     from predictions p where learner = $1), \
                    (select coalesce(jsonb_agg(m order by script, strategy, guard, retry), '[]') \
                     from measured m where learner = $1)",
        );
        let (Json(guesses), Json(results)) = query.bind(learner).fetch_one(self.pool()).await?;
        Ok(SavedMatrix { guesses, results })
    }

    pub async fn import_progress(&self, learner: &str, rows: ImportedRows<'_>) -> Result<Imported, LabError> {
        let mut transaction = Box::pin(self.pool().begin()).await?;
        sqlx::query(TOUCH_LEARNER).bind(learner).execute(&mut *transaction).await?;

        let mut imported = homework_file::import(&mut transaction, learner, rows.homework).await?;
        imported.answers = add_answers(&mut transaction, learner, &rows.answers).await?;
        for row in rows.proofs {
            imported.goals += insert_proof(learner, row).execute(&mut *transaction).await?.rows_affected();
        }
        imported.pages = add_values(&mut transaction, learner, &rows).await?;
        imported.matrix = add_matrix(&mut transaction, learner, rows.matrix).await?;

        transaction.commit().await?;
        Ok(imported)
    }
}

async fn add_answers(
    transaction: &mut PgConnection,
    learner: &str,
    answers: &[(&AnswerRow, &str)],
) -> Result<u64, LabError> {
    let query = sqlx::query_scalar("select question from lesson_answers where learner = $1").bind(learner);
    let answered: BTreeSet<String> = query.fetch_all(&mut *transaction).await?.into_iter().collect();

    let mut count = 0;
    for (row, _) in answers.iter().filter(|(_, question)| !answered.contains(*question)) {
        let query = sqlx::query(
            "insert into lesson_answers (learner, question, answer, late, said_at) values ($1, $2, $3, $4, $5) \
             on conflict do nothing",
        );
        let query = query.bind(learner).bind(&row.question).bind(&row.answer).bind(row.late).bind(row.said_at);
        count += query.execute(&mut *transaction).await?.rows_affected();
    }
    Ok(count)
}

async fn add_values(transaction: &mut PgConnection, learner: &str, rows: &ImportedRows<'_>) -> Result<u64, LabError> {
    let query = sqlx::query_as("select key, value from progress where learner = $1").bind(learner);
    let stored: BTreeMap<String, Value> = query.fetch_all(&mut *transaction).await?.into_iter().collect();

    let mut count = 0;
    for (key, imported) in &rows.values {
        let value = stored.get(key).map_or_else(|| imported.clone(), |stored| (rows.merge)(key, stored, imported));
        if stored.get(key) == Some(&value) {
            continue;
        }

        let query = sqlx::query(
            "insert into progress (learner, key, value) values ($1, $2, $3) \
             on conflict (learner, key) do update set value = $3, updated_at = now()",
        );
        query.bind(learner).bind(key).bind(value).execute(&mut *transaction).await?;
        count += 1;
    }
    Ok(count)
}

/// A cell that the learner has measured gets no guess afterwards.
async fn add_matrix(transaction: &mut PgConnection, learner: &str, matrix: &SavedMatrix) -> Result<u64, LabError> {
    let guesses = sqlx::query(
        "insert into predictions (learner, fault, strategy, guard, retry, covered, outcome, said_at) \
         select $1, fault, strategy, guard, retry, covered, outcome, said_at \
         from jsonb_populate_recordset(null::predictions, $2) p \
         where not exists (select from measured m where (m.learner, m.script, m.strategy, m.guard, m.retry) \
                                                      = ($1, p.fault, p.strategy, p.guard, p.retry)) \
         on conflict do nothing",
    );
    let guesses = guesses.bind(learner).bind(Json(&matrix.guesses)).execute(&mut *transaction).await?;

    let results = sqlx::query(
        "insert into measured (learner, script, strategy, guard, retry, coverage, why, figures, script_hash, measured_at) \
         select $1, script, strategy, guard, retry, coverage, why, figures, script_hash, measured_at \
         from jsonb_populate_recordset(null::measured, $2) on conflict do nothing",
    );
    let results = results.bind(learner).bind(Json(&matrix.results)).execute(transaction).await?;
    Ok(guesses.rows_affected() + results.rows_affected())
}
