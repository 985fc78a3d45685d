//! Stores the matrix of each learner: guesses and measured results.

use app::matrix::Guess;
use domain::guard::{Guard, guard_name};
use engine::error::LabError;
use serde_json::Value;
use sqlx::postgres::{PgArguments, PgRow};
use sqlx::query::Query;
use sqlx::{Postgres, Row};

use super::Control;

/// Identifies a cell of the matrix, or a lane of a race.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct CellKey {
    /// A fault's name, or the id of the run that is raced.
    pub script: String,
    pub strategy: String,
    pub guard: Option<Guard>,
    /// Always false if the script does not follow the Retry switch.
    pub retry: bool,
}

impl CellKey {
    pub(super) fn read(row: &PgRow) -> sqlx::Result<CellKey> {
        Ok(CellKey {
            script: row.try_get("script")?,
            strategy: row.try_get("strategy")?,
            guard: row.try_get::<&str, _>("guard")?.parse().ok(),
            retry: row.try_get("retry")?,
        })
    }

    /// A statement whose first five parameters are the learner and this key.
    pub(crate) fn query(&self, learner: &str, sql: &'static str) -> Query<'static, Postgres, PgArguments> {
        sqlx::query(sql)
            .bind(learner)
            .bind(&self.script)
            .bind(&self.strategy)
            .bind(guard_name(self.guard))
            .bind(self.retry)
    }
}

/// The latest result of a cell.
#[derive(Clone, Debug, PartialEq)]
pub struct MeasuredRow {
    /// A [`Coverage`](domain::matrix::Coverage) variant, in kebab-case.
    pub coverage: String,
    /// Why the result is inconclusive.
    pub why: Option<String>,
    /// The run's [`Figures`](domain::matrix::Figures), as JSON.
    pub figures: Option<Value>,
    /// The id of the stored run.
    pub run: Option<String>,
    /// A hash of the scenario that was run, used to detect outdated results. `None` if it is not known.
    pub script_hash: Option<String>,
}

from_row!(MeasuredRow: coverage, why, figures, run, script_hash);

/// A run that the learner has played in the lesson.
pub struct LessonRun {
    pub id: String,
    pub tag: String,
    pub verdict: Value,
    /// The version of the judge that computed the verdict.
    pub judge: i32,
}

from_row!(LessonRun: id, tag, verdict, judge);

impl Control {
    /// Stores a guess, replacing the previous one. Returns false and changes nothing if the cell has a result.
    pub async fn save_guess(&self, learner: &str, key: &CellKey, guess: Guess) -> Result<bool, LabError> {
        let query = key.query(
            learner,
            "with seen as (insert into learners (id) values ($1) on conflict (id) do update set seen_at = now()) \
             insert into predictions (learner, fault, strategy, guard, retry, covered, outcome) \
             select $1, $2, $3, $4, $5, $6, $7 where not exists ( \
                 select from measured where (learner, script, strategy, guard, retry) = ($1, $2, $3, $4, $5) \
                                        and coverage <> 'inconclusive') \
             on conflict (learner, fault, strategy, guard, retry) do update \
             set covered = excluded.covered, outcome = excluded.outcome, said_at = excluded.said_at",
        );
        let query = query.bind(guess.expects_one_payment()).bind(guess.outcome().map(|outcome| outcome.name()));
        Ok(query.execute(self.pool()).await?.rows_affected() > 0)
    }

    pub async fn guesses(&self, learner: &str) -> Result<Vec<(CellKey, Guess)>, LabError> {
        let read = |row: PgRow| {
            let outcome = row.try_get::<Option<&str>, _>("outcome")?.and_then(Guess::named);
            Ok((CellKey::read(&row)?, outcome.unwrap_or(Guess::Covered(row.try_get("covered")?))))
        };
        let query = sqlx::query("select fault as script, * from predictions where learner = $1");
        Ok(query.bind(learner).try_map(read).fetch_all(self.pool()).await?)
    }

    /// Stores a result, replacing the previous one.
    pub async fn save_measured(&self, learner: &str, key: &CellKey, row: &MeasuredRow) -> Result<(), LabError> {
        let query = key.query(
            learner,
            "with seen as (insert into learners (id) values ($1) on conflict (id) do update set seen_at = now()) \
             insert into measured (learner, script, strategy, guard, retry, coverage, why, figures, run, script_hash) \
             values ($1, $2, $3, $4, $5, $6, $7, $8, $9, $10) \
             on conflict (learner, script, strategy, guard, retry) do update \
             set coverage = excluded.coverage, why = excluded.why, figures = excluded.figures, run = excluded.run, \
                 script_hash = excluded.script_hash, measured_at = excluded.measured_at",
        );
        let query = query.bind(&row.coverage).bind(&row.why).bind(&row.figures).bind(&row.run).bind(&row.script_hash);
        query.execute(self.pool()).await?;
        Ok(())
    }

    pub async fn measured(&self, learner: &str) -> Result<Vec<(CellKey, MeasuredRow)>, LabError> {
        let read = |row: PgRow| Ok((CellKey::read(&row)?, sqlx::FromRow::from_row(&row)?));
        let query = sqlx::query("select * from measured where learner = $1");
        Ok(query.bind(learner).try_map(read).fetch_all(self.pool()).await?)
    }

    /// The runs behind the learner's results in the lesson, which are those that were watched to their end.
    pub async fn lesson_runs(&self, learner: &str) -> Result<Vec<LessonRun>, LabError> {
        let query = sqlx::query_as(
            "select id, tag, verdict, judge from runs where tag is not null and id in ( \
                 select jsonb_path_query(value, '$.*.run') #>> '{}' from progress \
                 where learner = $1 and key like 'lesson/%/results') \
             order by ended_at",
        );
        Ok(query.bind(learner).fetch_all(self.pool()).await?)
    }
}
