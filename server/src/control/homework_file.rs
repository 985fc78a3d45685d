//! Exports a learner's homework to a progress file, and imports it from one.

use std::collections::BTreeMap;

use chrono::{DateTime, Utc};
use course::homework::Graded;
use engine::error::LabError;
use serde::{Deserialize, Serialize};
use sqlx::PgConnection;
use sqlx::types::Json;

use super::Control;
use super::homework::{score, storable_result};

/// The maximum number of submissions per exercise in a progress file. An export keeps the best and the latest ones.
pub const MAX_SUBMISSIONS: usize = 20;

/// A learner's homework, by the exercise's slug.
pub type SavedHomework = BTreeMap<String, SavedExercise>;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedExercise {
    pub draft: Option<String>,
    /// The submissions, oldest first.
    pub submissions: Vec<SavedSubmission>,
}

#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedSubmission {
    pub text: String,
    pub graded: Graded,
    pub submitted_at: DateTime<Utc>,
}

impl Control {
    pub async fn export_homework(&self, learner: &str) -> Result<SavedHomework, LabError> {
        let mut homework = SavedHomework::new();
        let drafts = sqlx::query_as("select exercise, text from homework_drafts where learner = $1");
        for (exercise, draft) in drafts.bind(learner).fetch_all(self.pool()).await? {
            homework.insert(exercise, SavedExercise { draft, submissions: Vec::new() });
        }
        let submissions = sqlx::query_as(
            "with best as ( \
                 select distinct on (exercise) id from homework_submissions \
                 where learner = $1 and result = 'passed' order by exercise, score nulls last, id \
             ), ranked as ( \
                 select *, row_number() over (partition by exercise order by id in (table best) desc, id desc) \
                 from homework_submissions where learner = $1 and result <> 'lab_failed' \
             ) \
             select exercise, text, graded, submitted_at from ranked where row_number <= $2 order by id",
        );
        let submissions = submissions.bind(learner).bind(MAX_SUBMISSIONS as i64).fetch_all(self.pool()).await?;
        for (exercise, text, Json(graded), submitted_at) in submissions {
            homework.entry(exercise).or_default().submissions.push(SavedSubmission {
                text,
                graded: without_runs(graded),
                submitted_at,
            });
        }
        Ok(homework)
    }
}

/// A progress file holds no runs, so it must not name any.
fn without_runs(mut graded: Graded) -> Graded {
    for night in graded.nights_mut() {
        night.run = None;
    }
    if let Graded::Failed(failure) = &mut graded {
        for later in failure.later.iter_mut().flatten() {
            later.run = None;
        }
    }
    graded
}

/// Adds the drafts and submissions that the learner does not have yet.
pub(super) async fn import(
    transaction: &mut PgConnection,
    learner: &str,
    homework: &SavedHomework,
) -> Result<(), LabError> {
    for (exercise, SavedExercise { draft, submissions }) in homework {
        if let Some(draft) = draft {
            let insert =
                "insert into homework_drafts (learner, exercise, text) values ($1, $2, $3) on conflict do nothing";
            sqlx::query(insert).bind(learner).bind(exercise).bind(draft).execute(&mut *transaction).await?;
        }
        for SavedSubmission { text, graded, submitted_at } in submissions {
            sqlx::query(
                "insert into homework_submissions (learner, exercise, submitted_at, text, result, graded, score) \
                 select $1, $2, $3, $4, $5, $6::jsonb, $7 where not exists ( \
                     select from homework_submissions where learner = $1 and exercise = $2 and submitted_at = $3 \
                 )",
            )
            .bind(learner)
            .bind(exercise)
            .bind(submitted_at)
            .bind(text)
            .bind(graded.name())
            .bind(storable_result(without_runs(graded.clone()))?)
            .bind(score(graded))
            .execute(&mut *transaction)
            .await?;
        }
    }
    Ok(())
}
