//! Learners and their progress.

use chrono::{DateTime, Utc};
use engine::error::LabError;
use serde_json::Value;

use super::Control;

pub(super) const TOUCH_LEARNER: &str =
    "insert into learners (id) values ($1) on conflict (id) do update set seen_at = now()";

impl Control {
    /// Create the learner if needed, and update when they were last seen.
    pub async fn touch_learner(&self, learner: &str) -> Result<(), LabError> {
        sqlx::query(TOUCH_LEARNER).bind(learner).execute(self.pool()).await?;
        Ok(())
    }

    /// Notes to the minute that a learner was here. A visitor who has saved nothing gets no row.
    pub async fn note_visit(&self, learner: &str) -> Result<(), LabError> {
        let query =
            sqlx::query("update learners set seen_at = now() where id = $1 and seen_at < date_trunc('minute', now())");
        query.bind(learner).execute(self.pool()).await?;
        Ok(())
    }

    /// The id and the last visit of each learner, the latest first.
    pub async fn learners(&self) -> Result<Vec<(String, DateTime<Utc>)>, LabError> {
        Ok(sqlx::query_as("select id, seen_at from learners order by seen_at desc").fetch_all(self.pool()).await?)
    }

    /// Returns a learner's saved progress as key-value pairs, sorted by key.
    pub async fn progress(&self, learner: &str) -> Result<Vec<(String, Value)>, LabError> {
        Ok(sqlx::query_as("select key, value from progress where learner = $1 order by key")
            .bind(learner)
            .fetch_all(self.pool())
            .await?)
    }

    pub async fn set_progress(&self, learner: &str, key: &str, value: &Value) -> Result<(), LabError> {
        sqlx::query(
            "with seen as (insert into learners (id) values ($1) on conflict (id) do update set seen_at = now()) \
             insert into progress (learner, key, value) values ($1, $2, $3) \
             on conflict (learner, key) do update set value = excluded.value, updated_at = now()",
        )
        .bind(learner)
        .bind(key)
        .bind(value)
        .execute(self.pool())
        .await?;
        Ok(())
    }
}
