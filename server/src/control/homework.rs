//! Stores homework submissions and grading results. When a submission fails a test case, the event log of that
//! test is stored as a run.

use chrono::{DateTime, Utc};
use course::homework::Graded;
use engine::error::LabError;
use serde_json::Value;

use super::Control;
use super::learners::TOUCH_LEARNER;

#[derive(Clone, Debug, PartialEq)]
pub struct Submission {
    pub id: i64,
    pub exercise: String,
    pub text: String,
    /// The grading result, without its event log. The log is stored as a run, and the result contains that run's id.
    pub graded: Graded,
    pub submitted_at: DateTime<Utc>,
}

/// A learner's progress with one exercise.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ExerciseSummary {
    pub exercise: String,
    pub submissions: i64,
    /// The number of submissions, except those that could not be graded because of an internal error.
    pub attempts: i64,
    /// The number of the best passing submission, counting from 1. The best one has the lowest score, and the earliest
    /// submission wins a tie.
    pub best: Option<i64>,
    /// The number of test cases (interleavings) that the best submission passed.
    pub schedules: Option<i32>,
    /// The score of the best submission. `None` if the exercise has no scores.
    pub score: Option<i32>,
    /// When the exercise was first passed.
    pub passed_at: Option<DateTime<Utc>>,
}

from_row!(ExerciseSummary: exercise, submissions, attempts, best, schedules, score, passed_at);

/// A submission without the details of its result.
pub struct FinalAnswer {
    pub exercise: String,
    pub text: String,
    pub is_passed: bool,
}

from_row!(FinalAnswer: exercise, text, is_passed);

struct SubmissionRow {
    id: i64,
    exercise: String,
    text: String,
    graded: Value,
    run: Option<String>,
    /// The runs that `graded` names, and that the learner has not deleted.
    stored_runs: Vec<String>,
    submitted_at: DateTime<Utc>,
}

from_row!(SubmissionRow: id, exercise, text, graded, run, stored_runs, submitted_at);

/// A query for [`SubmissionRow`]s.
macro_rules! select_submissions {
    ($condition:literal) => {
        concat!(
            "select id, exercise, text, graded, run, submitted_at, \
             array(select id from runs where id in (select jsonb_path_query(graded, '$.**.run') #>> '{}')) as stored_runs \
             from homework_submissions ",
            $condition
        )
    };
}

impl Control {
    /// Store a submission with its result, and return its id. `run` is the id of the run that contains the event log
    /// of a failure. Save that run first. If the learner has deleted it, the submission gets none.
    pub async fn save_submission(
        &self,
        learner: &str,
        exercise: &str,
        text: &str,
        graded: Graded,
        run: Option<&str>,
    ) -> Result<i64, LabError> {
        let (score, result) = (score(&graded), graded.name());
        sqlx::query(TOUCH_LEARNER).bind(learner).execute(self.pool()).await?;
        Ok(sqlx::query_scalar(
            "insert into homework_submissions (learner, exercise, text, result, graded, run, score) \
             values ($1, $2, $3, $4, $5::jsonb, (select id from runs where id = $6), $7) returning id",
        )
        .bind(learner)
        .bind(exercise)
        .bind(text)
        .bind(result)
        .bind(storable_result(graded)?)
        .bind(run)
        .bind(score)
        .fetch_one(self.pool())
        .await?)
    }

    /// The submissions of a learner for an exercise, newest first.
    pub async fn submissions(&self, learner: &str, exercise: &str, limit: u32) -> Result<Vec<Submission>, LabError> {
        let rows = sqlx::query_as::<_, SubmissionRow>(select_submissions!(
            "where learner = $1 and exercise = $2 order by submitted_at desc, id desc limit $3"
        ));
        let rows = rows.bind(learner).bind(exercise).bind(i64::from(limit)).fetch_all(self.pool()).await?;
        rows.into_iter().map(parse_submission).collect()
    }

    pub async fn submission_count(&self, learner: &str, exercise: &str) -> Result<u32, LabError> {
        let query =
            sqlx::query_scalar("select count(*) from homework_submissions where learner = $1 and exercise = $2");
        let count: i64 = query.bind(learner).bind(exercise).fetch_one(self.pool()).await?;
        Ok(count.try_into().unwrap_or(u32::MAX))
    }

    pub async fn submission(&self, learner: &str, id: i64) -> Result<Option<Submission>, LabError> {
        let row = sqlx::query_as::<_, SubmissionRow>(select_submissions!("where learner = $1 and id = $2"));
        row.bind(learner).bind(id).fetch_optional(self.pool()).await?.map(parse_submission).transpose()
    }

    /// The text of the submission with this number.
    pub async fn submitted_text(&self, learner: &str, exercise: &str, number: u32) -> Result<Option<String>, LabError> {
        let Some(offset) = number.checked_sub(1) else { return Ok(None) };
        let text = sqlx::query_scalar(
            "select text from homework_submissions where learner = $1 and exercise = $2 \
             order by submitted_at, id offset $3 limit 1",
        );
        Ok(text.bind(learner).bind(exercise).bind(i64::from(offset)).fetch_optional(self.pool()).await?)
    }

    /// For each exercise, the latest submission that has passed, or else the latest one.
    pub async fn final_answers(&self, learner: &str) -> Result<Vec<FinalAnswer>, LabError> {
        let answers = sqlx::query_as(
            "select distinct on (exercise) exercise, text, result = 'passed' as is_passed \
             from homework_submissions where learner = $1 order by exercise, is_passed desc, submitted_at desc",
        );
        Ok(answers.bind(learner).fetch_all(self.pool()).await?)
    }

    /// The progress of a learner with each exercise that has submissions.
    pub async fn homework(&self, learner: &str) -> Result<Vec<ExerciseSummary>, LabError> {
        Ok(sqlx::query_as(
            "with numbered as ( \
                 select *, row_number() over (partition by exercise order by submitted_at, id) as number \
                 from homework_submissions where learner = $1 \
             ), \
             top as ( \
                 select distinct on (exercise) exercise, number as best, (graded->>'schedules')::int as schedules, score \
                 from numbered where result = 'passed' order by exercise, score nulls last, number \
             ) \
             select exercise, count(*) as submissions, \
                    count(*) filter (where result <> 'lab_failed') as attempts, \
                    best, schedules, top.score, \
                    min(submitted_at) filter (where result = 'passed') as passed_at \
             from numbered left join top using (exercise) \
             group by exercise, best, schedules, top.score order by exercise",
        )
        .bind(learner)
        .fetch_all(self.pool())
        .await?)
    }
}

pub(super) fn score(graded: &Graded) -> Option<i32> {
    match graded {
        Graded::Passed { score, .. } => score.and_then(|score| i32::try_from(score).ok()),
        _ => None,
    }
}

/// Serializes a result without its event log. Replaces NUL, the only character that `jsonb` cannot store.
pub(super) fn storable_result(graded: Graded) -> Result<String, LabError> {
    let json = serde_json::to_string(&graded.stored_as(None)).map_err(|error| LabError::Lab(error.to_string()))?;
    Ok(json.replace("\\u0000", "\\ufffd"))
}

fn parse_submission(stored: SubmissionRow) -> Result<Submission, LabError> {
    let SubmissionRow { id, exercise, text, graded, run, stored_runs, submitted_at } = stored;
    let mut graded: Graded = serde_json::from_value(graded).map_err(|error| LabError::Lab(error.to_string()))?;
    graded.keep_runs(&stored_runs);
    Ok(Submission { id, exercise, text, graded: graded.stored_as(run), submitted_at })
}
