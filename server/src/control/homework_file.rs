//! Exports a learner's homework to a progress file, and imports it from one.

use std::collections::BTreeMap;

use app::ui::import::Imported;
use chrono::{DateTime, Utc};
use course::homework::{Exercise, Graded};
use engine::error::LabError;
use serde::{Deserialize, Serialize};
use sqlx::PgConnection;
use sqlx::types::Json;

use super::Control;
use super::drafts::{self, MAX_REPLACED, ReplacedDraft, ScriptTimes};
use super::homework::{score, storable_result};

/// The maximum number of submissions per exercise in a progress file. An export keeps the best and the latest ones.
pub const MAX_SUBMISSIONS: usize = 50;

/// A learner's homework, by the exercise's slug.
pub type SavedHomework = BTreeMap<String, SavedExercise>;

#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct SavedExercise {
    pub draft: Option<String>,
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub scripts_edited_at: ScriptTimes,
    /// The replaced drafts, oldest first.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub replaced: Vec<ReplacedDraft>,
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
        let drafts = sqlx::query_as("select exercise, text, scripts_edited_at from homework_drafts where learner = $1");
        let drafts: Vec<(String, _, _)> = drafts.bind(learner).fetch_all(self.pool()).await?;
        for (exercise, draft, Json(scripts_edited_at)) in drafts {
            let replaced = self.replaced_drafts(learner, &exercise).await?.into_iter().rev().collect();
            homework.insert(exercise, SavedExercise { draft, scripts_edited_at, replaced, submissions: Vec::new() });
        }

        let submissions = sqlx::query_as(
            "with best as ( \
                 select distinct on (exercise) id from homework_submissions \
                 where learner = $1 and result = 'passed' order by exercise, score nulls last, submitted_at \
             ), ranked as ( \
                 select *, row_number() over (partition by exercise order by id in (table best) desc, submitted_at desc) \
                 from homework_submissions where learner = $1 and result <> 'lab_failed' \
             ) \
             select exercise, text, graded, submitted_at from ranked where row_number <= $2 order by submitted_at, id",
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
) -> Result<Imported, LabError> {
    let mut imported = Imported::default();
    for (slug, saved) in homework {
        let Some(exercise) = course::homework::exercise(slug) else { continue };
        for SavedSubmission { text, graded, submitted_at } in &saved.submissions {
            imported.attempts += sqlx::query(
                "insert into homework_submissions (learner, exercise, submitted_at, text, result, graded, score) \
                 select $1, $2, $3, $4, $5, $6::jsonb, $7 where not exists ( \
                     select from homework_submissions where learner = $1 and exercise = $2 and submitted_at = $3 \
                 )",
            )
            .bind(learner)
            .bind(slug)
            .bind(submitted_at)
            .bind(text)
            .bind(graded.name())
            .bind(storable_result(without_runs(graded.clone()))?)
            .bind(score(graded))
            .execute(&mut *transaction)
            .await?
            .rows_affected();
        }
        import_drafts(transaction, learner, exercise, saved, &mut imported).await?;
    }
    Ok(imported)
}

/// A draft that differs from the learner's own joins the replaced ones.
async fn import_drafts(
    transaction: &mut PgConnection,
    learner: &str,
    exercise: &Exercise,
    saved: &SavedExercise,
    imported: &mut Imported,
) -> Result<(), LabError> {
    let Some(draft) = &saved.draft else { return Ok(()) };
    let insert = sqlx::query(
        "insert into homework_drafts (learner, exercise, text, scripts_edited_at) values ($1, $2, $3, $4) \
         on conflict do nothing",
    );
    let insert = insert.bind(learner).bind(exercise.slug).bind(draft).bind(Json(&saved.scripts_edited_at));
    imported.drafts += insert.execute(&mut *transaction).await?.rows_affected();

    let known = sqlx::query_scalar(
        "select text from homework_drafts where learner = $1 and exercise = $2 \
         union all select text from replaced_drafts where learner = $1 and exercise = $2",
    );
    let known: Vec<String> = known.bind(learner).bind(exercise.slug).fetch_all(&mut *transaction).await?;
    let is_new = |text: &String| !known.contains(text);

    let oldest_first = saved.replaced.iter().map(|old| (&old.text, old.kept_at)).chain([(draft, Utc::now())]);
    let texts: Vec<_> = oldest_first.filter(|(text, _)| is_new(text)).collect();

    // The file's texts only fill the room that is left, so that they push out none of the learner's.
    let room = (MAX_REPLACED + 1).saturating_sub(known.len());
    let (left_out, kept) = texts.split_at(texts.len().saturating_sub(room));
    imported.drafts_left_out += left_out.len() as u64;
    for &(text, at) in kept {
        imported.replaced_drafts += u64::from(drafts::keep_replaced(transaction, learner, exercise, text, at).await?);
    }
    Ok(())
}
