//! Stores homework drafts. A save always succeeds. If it has not seen the draft that it replaces, that text is kept.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use course::homework::Exercise;
use engine::error::LabError;
use serde::{Deserialize, Serialize};
use sqlx::PgConnection;
use sqlx::types::Json;

use super::Control;
use super::learners::TOUCH_LEARNER;

/// How many replaced drafts are kept for one exercise. The oldest ones go first.
pub const MAX_REPLACED: usize = 30;

/// When the learner last edited each script of `your-lock` in that exercise.
pub type ScriptTimes = BTreeMap<String, DateTime<Utc>>;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Draft {
    pub text: String,
    /// Counts the saves that have changed the text, from 1.
    pub revision: i64,
    pub saved_at: DateTime<Utc>,
    pub scripts_edited_at: Json<ScriptTimes>,
}

from_row!(Draft: text, revision, saved_at, scripts_edited_at);

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplacedDraft {
    /// Only this database knows it.
    #[serde(skip)]
    pub id: i64,
    pub text: String,
    pub kept_at: DateTime<Utc>,
}

from_row!(ReplacedDraft: id, text, kept_at);

const SELECT_DRAFT: &str =
    "select text, revision, saved_at, scripts_edited_at from homework_drafts where learner = $1 and exercise = $2";

impl Control {
    /// Makes `text` the draft. `seen_revision` is the revision from which the learner has edited their way to it, if
    /// any. `script_times` gets the draft that is replaced.
    pub async fn save_draft(
        &self,
        learner: &str,
        exercise: &Exercise,
        text: &str,
        seen_revision: Option<i64>,
        script_times: impl FnOnce(Option<&Draft>) -> ScriptTimes,
    ) -> Result<Draft, LabError> {
        let mut transaction = Box::pin(self.pool().begin()).await?;
        // This locks the learner's row, so their saves and imports take turns.
        sqlx::query(TOUCH_LEARNER).bind(learner).execute(&mut *transaction).await?;

        let old = draft(&mut transaction, learner, exercise.slug).await?;
        if let Some(old) = &old {
            if old.text == text {
                return Ok(old.clone());
            }
            if seen_revision != Some(old.revision) && !text.contains(&old.text) {
                keep_replaced(&mut transaction, learner, exercise, &old.text, Utc::now()).await?;
            }
        }

        let query = sqlx::query_as(
            "insert into homework_drafts (learner, exercise, text, scripts_edited_at) values ($1, $2, $3, $4) \
             on conflict (learner, exercise) do update \
             set text = $3, scripts_edited_at = $4, revision = homework_drafts.revision + 1, saved_at = now() \
             returning text, revision, saved_at, scripts_edited_at",
        );
        let query = query.bind(learner).bind(exercise.slug).bind(text).bind(Json(script_times(old.as_ref())));
        let saved = query.fetch_one(&mut *transaction).await?;
        transaction.commit().await?;
        Ok(saved)
    }

    pub async fn draft(&self, learner: &str, exercise: &str) -> Result<Option<Draft>, LabError> {
        draft(&mut *self.pool().acquire().await?, learner, exercise).await
    }

    /// The newest one comes first.
    pub async fn replaced_drafts(&self, learner: &str, exercise: &str) -> Result<Vec<ReplacedDraft>, LabError> {
        let query = sqlx::query_as(
            "select id, text, kept_at from replaced_drafts where learner = $1 and exercise = $2 order by id desc",
        );
        Ok(query.bind(learner).bind(exercise).fetch_all(self.pool()).await?)
    }
}

async fn draft(connection: &mut PgConnection, learner: &str, exercise: &str) -> Result<Option<Draft>, LabError> {
    Ok(sqlx::query_as(SELECT_DRAFT).bind(learner).bind(exercise).fetch_optional(connection).await?)
}

/// Adds a text to the replaced drafts, and drops the oldest beyond the limit. Returns false if the text has no work in
/// it, or is an attempt.
pub(super) async fn keep_replaced(
    transaction: &mut PgConnection,
    learner: &str,
    exercise: &Exercise,
    text: &str,
    at: DateTime<Utc>,
) -> Result<bool, LabError> {
    if text.trim().is_empty() || text == exercise.starter {
        return Ok(false);
    }

    // A text that is kept again moves to the top, so that it is not the next to be dropped.
    let keep = sqlx::query(
        "with older as (delete from replaced_drafts where learner = $1 and exercise = $2 and text = $3) \
         insert into replaced_drafts (learner, exercise, text, kept_at) select $1, $2, $3, $4 \
         where not exists (select from homework_submissions where learner = $1 and exercise = $2 and text = $3)",
    );
    let kept = keep.bind(learner).bind(exercise.slug).bind(text).bind(at).execute(&mut *transaction).await?;

    let trim = sqlx::query(
        "delete from replaced_drafts where id in ( \
             select id from replaced_drafts where learner = $1 and exercise = $2 order by id desc offset $3)",
    );
    trim.bind(learner).bind(exercise.slug).bind(MAX_REPLACED as i64).execute(transaction).await?;
    Ok(kept.rows_affected() > 0)
}
