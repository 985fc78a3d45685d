//! Stores the failure matrix (which lock strategy survives which fault): learners' predictions and measured results.

use chrono::{DateTime, Utc};
use engine::error::LabError;
use serde_json::Value;

use super::Control;

/// A learner's prediction for one cell of the failure matrix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Prediction {
    pub fault: String,
    pub strategy: String,
    /// The name of the guard (the sink's check against duplicate or stale writes), or `none`.
    pub guard: String,
    /// The prediction: does the strategy survive the fault?
    pub covered: bool,
    pub said_at: DateTime<Utc>,
}

from_row!(Prediction: fault, strategy, guard, covered, said_at);

/// The measured result of one lock strategy, either in the failure matrix or in a comparison of strategies.
#[derive(Clone, Debug, PartialEq)]
pub struct MeasuredRow {
    /// What the strategy was tested against: a fault's name for a matrix cell, or a run's id for a strategy comparison.
    pub script: String,
    pub strategy: String,
    /// The name of the guard that was combined with the strategy, or `none`.
    pub guard: String,
    /// Whether the strategy survived the fault: a [`Coverage`](locks::matrix::Coverage) variant, in kebab-case.
    pub coverage: String,
    /// Why the result is inconclusive.
    pub why: Option<String>,
    /// The run's metrics ([`Figures`](locks::matrix::Figures)), as JSON.
    pub figures: Option<Value>,
    /// The id of the stored run.
    pub run: Option<String>,
    /// A hash of the scenario that was run, used to detect outdated results. `None` in rows from older versions.
    pub script_hash: Option<String>,
}

from_row!(MeasuredRow: script, strategy, guard, coverage, why, figures, run, script_hash);

impl Control {
    /// Store a prediction, replacing the previous one. Returns false and changes nothing if the learner has already
    /// seen the result.
    pub async fn predict(
        &self,
        learner: &str,
        fault: &str,
        strategy: &str,
        guard: &str,
        covered: bool,
    ) -> Result<bool, LabError> {
        let stored = sqlx::query(
            "with seen as (insert into learners (id) values ($1) on conflict (id) do update set seen_at = now()) \
             insert into predictions (learner, fault, strategy, guard, covered) \
             select $1, $2, $3, $4, $5 where not exists ( \
                 select from measured where learner = $1 and script = $2 and strategy = $3 and guard = $4 \
                                        and coverage <> 'inconclusive') \
             on conflict (learner, fault, strategy, guard) do update \
             set covered = excluded.covered, said_at = excluded.said_at",
        )
        .bind(learner)
        .bind(fault)
        .bind(strategy)
        .bind(guard)
        .bind(covered)
        .execute(self.pool())
        .await?;
        Ok(stored.rows_affected() > 0)
    }

    pub async fn predictions(&self, learner: &str) -> Result<Vec<Prediction>, LabError> {
        Ok(sqlx::query_as("select fault, strategy, guard, covered, said_at from predictions where learner = $1")
            .bind(learner)
            .fetch_all(self.pool())
            .await?)
    }

    /// Store a result, replacing the previous one.
    pub async fn save_measured(&self, learner: &str, row: &MeasuredRow) -> Result<(), LabError> {
        sqlx::query(
            "with seen as (insert into learners (id) values ($1) on conflict (id) do update set seen_at = now()) \
             insert into measured (learner, script, strategy, guard, coverage, why, figures, run, script_hash) \
             values ($1, $2, $3, $4, $5, $6, $7, $8, $9) on conflict (learner, script, strategy, guard) do update \
             set coverage = excluded.coverage, why = excluded.why, figures = excluded.figures, run = excluded.run, \
                 script_hash = excluded.script_hash, measured_at = excluded.measured_at",
        )
        .bind(learner)
        .bind(&row.script)
        .bind(&row.strategy)
        .bind(&row.guard)
        .bind(&row.coverage)
        .bind(&row.why)
        .bind(&row.figures)
        .bind(&row.run)
        .bind(&row.script_hash)
        .execute(self.pool())
        .await?;
        Ok(())
    }

    pub async fn measured(&self, learner: &str) -> Result<Vec<MeasuredRow>, LabError> {
        Ok(sqlx::query_as(
            "select script, strategy, guard, coverage, why, figures, run, script_hash from measured where learner = $1",
        )
        .bind(learner)
        .fetch_all(self.pool())
        .await?)
    }
}
