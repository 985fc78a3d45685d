//! Grades the learner's SQL statement. Runs the exercise's test schedules in order until one fails.

use std::time::Duration;

use locks::event::Event;
use locks::homework::schedule::Schedule;
use locks::homework::sql::SqlExercise;
use locks::homework::{Graded, Mistake};

use super::Progress;
use super::evidence::{Evidence, truncated};
use super::graded::{Stopwatch, result_of, within_limit};
use super::play_sql::{SqlJudge, play};
use super::sandbox::postgres::{Sandbox, SandboxFactory};
use super::series::{Played, Player, play_all};

use crate::error::LabError;
use crate::lab::Lab;

/// If a statement takes longer than this, a short test case is retried. Short test cases aim at an exact moment, such
/// as just before a lease expires. A busy machine may miss that moment and let a wrong submission pass.
const MAX_STATEMENT_TIME: Duration = Duration::from_millis(40);
const MAX_TRIES: u32 = 5;
/// A fixed test schedule with at most this many steps counts as short, and may be retried (see [`MAX_STATEMENT_TIME`]).
/// Longer schedules and random schedules do not depend on exact timing.
const MAX_SHORT_STEPS: usize = 12;

/// A SQL exercise and the reference model that submissions are checked against.
pub struct Task {
    pub sql: &'static SqlExercise,
    /// Creates a fresh reference model for one test schedule.
    pub model: fn() -> Box<dyn SqlJudge>,
}

/// Runs the learner's statement through all test schedules of the exercise.
pub async fn grade(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &Task,
    text: &str,
    progress: &Progress,
) -> Result<Graded, LabError> {
    let watch = Stopwatch::default();
    let mut sandbox = Sandbox::open(lab, factory, task.sql.tables.schema).await?;
    let mut player = SqlPlayer { sandbox: &mut sandbox, task, text, watch: &watch };
    let graded = within_limit(&watch, play_all(&mut player, (task.sql.schedules)(), task.sql.reason, progress)).await;
    sandbox.close().await;
    match graded {
        Ok(graded) => Ok(graded),
        Err(schedule) => blame_for_crash(lab, factory, task, &schedule).await,
    }
}

/// Grades the learner's statement on one test schedule. Also returns the event log if the statement passes.
pub async fn grade_schedule(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &Task,
    text: &str,
    schedule: Schedule,
) -> Result<(Graded, Vec<Event>), LabError> {
    let mut sandbox = Sandbox::open(lab, factory, task.sql.tables.schema).await?;
    let (played, evidence) = play_promptly(&mut sandbox, task, text, &schedule, &Stopwatch::default()).await;
    sandbox.close().await;
    if played.is_ok() {
        return Ok((Graded::passed(1), evidence.finish()));
    }
    Ok(match result_of(played, schedule, evidence, task.sql.reason) {
        Ok(graded) => (graded.unwrap_or(Graded::passed(1)), Vec::new()),
        Err(schedule) => (blame_for_crash(lab, factory, task, &schedule).await?, Vec::new()),
    })
}

struct SqlPlayer<'a> {
    sandbox: &'a mut Sandbox,
    task: &'a Task,
    text: &'a str,
    watch: &'a Stopwatch,
}

impl Player for SqlPlayer<'_> {
    async fn play_submission(&mut self, schedule: &Schedule) -> Played {
        play_promptly(self.sandbox, self.task, self.text, schedule, self.watch).await
    }

    async fn play_model_answer(&mut self, schedule: &Schedule) -> Played {
        play_once(self.sandbox, self.task, self.task.sql.exercise.model, schedule, &Stopwatch::default()).await
    }
}

/// Runs a test schedule, and retries if a statement took longer than [`MAX_STATEMENT_TIME`] and so may have missed the
/// moment under test.
async fn play_promptly(
    sandbox: &mut Sandbox,
    task: &Task,
    text: &str,
    schedule: &Schedule,
    watch: &Stopwatch,
) -> Played {
    let mut tries = 1;
    loop {
        let (played, evidence) = play_once(sandbox, task, text, schedule, watch).await;
        let may_have_missed =
            !schedule.is_random() && schedule.steps.len() <= MAX_SHORT_STEPS && evidence.slowest > MAX_STATEMENT_TIME;
        if played.is_err() || !may_have_missed || tries == MAX_TRIES {
            return (played, evidence);
        }
        tries += 1;
    }
}

async fn play_once(sandbox: &mut Sandbox, task: &Task, text: &str, schedule: &Schedule, watch: &Stopwatch) -> Played {
    let mut evidence = Evidence::new(task.sql.exercise, schedule, &task.sql.environment, text, watch);
    let mut model = (task.model)();
    let played = play(sandbox, &task.sql.tables, text, &schedule.steps, &mut *model, &mut evidence).await;
    (played, evidence)
}

/// Decides whether the learner's statement crashed Postgres or closed its sessions. The statement is blamed if the
/// reference solution passes the same test schedule on a fresh server.
async fn blame_for_crash(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &Task,
    schedule: &Schedule,
) -> Result<Graded, LabError> {
    let mut sandbox = Sandbox::open(lab, factory, task.sql.tables.schema).await?;
    let (played, _) = play_promptly(&mut sandbox, task, task.sql.exercise.model, schedule, &Stopwatch::default()).await;
    sandbox.close().await;
    Ok(match played {
        Ok(()) => Graded::YourError(Mistake {
            message: "your statement closed its connection or crashed Postgres".to_owned(),
            schedule: Some(schedule.name.clone()),
            ..Mistake::default()
        }),
        Err(stop) => {
            Graded::LabFailed { why: format!("the sandbox's Postgres fails even with the model answer: {stop:?}") }
        }
    })
}

/// Formats a result row for a message to the learner.
pub(super) fn row_in_words(row: &[Option<String>]) -> String {
    match row {
        [] => "a row without columns".to_owned(),
        _ => {
            let values = row.iter().map(|value| value.as_deref().map_or_else(|| "null".to_owned(), truncated));
            format!("the row ({})", values.collect::<Vec<_>>().join(", "))
        }
    }
}
