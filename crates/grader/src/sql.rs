//! Grades the learner's SQL statement. Runs the exercise's test cases in order until one fails.

mod key_search;

use course::homework::sql::SqlExercise;
use course::homework::test_case::TestCase;
use course::homework::{Graded, Mistake};
use domain::event::Event;
use engine::error::LabError;
use engine::lab::Lab;

use super::GradingProgress;
use super::case_error::CaseError;
use super::case_log::CaseLog;
use super::graded::{Stopwatch, grade_outcome, with_grading_timeout};
use super::play_cases::{CaseOutcome, CasePlayer, play_all, prepare_and_play};
use super::play_sql::play;
use super::sandbox::postgres::{PostgresSandbox, SandboxFactory};

/// Runs the learner's statement through all test cases of the exercise.
pub async fn grade(
    lab: &Lab,
    factory: &SandboxFactory,
    sql_exercise: &SqlExercise,
    submission: &str,
    progress: &GradingProgress,
) -> Result<Graded, LabError> {
    let stopwatch = Stopwatch::default();
    let mut sandbox = PostgresSandbox::open(lab, factory, sql_exercise.tables.schema).await?;
    let mut player = SqlPlayer { sandbox: &mut sandbox, sql_exercise, submission, stopwatch: &stopwatch };
    let graded = with_grading_timeout(&stopwatch, play_all(&mut player, (sql_exercise.test_cases)(), progress)).await;
    sandbox.close().await;
    match graded {
        Ok(graded) => Ok(graded),
        Err(test_case) => blame_for_crash(lab, factory, sql_exercise, submission, &test_case).await,
    }
}

/// Grades the learner's statement on one test case. Also returns the event log if the statement passes.
pub async fn grade_test_case(
    lab: &Lab,
    factory: &SandboxFactory,
    sql_exercise: &SqlExercise,
    submission: &str,
    test_case: TestCase,
) -> Result<(Graded, Vec<Event>), LabError> {
    let mut sandbox = PostgresSandbox::open(lab, factory, sql_exercise.tables.schema).await?;
    let mut player = SqlPlayer { sandbox: &mut sandbox, sql_exercise, submission, stopwatch: &Stopwatch::default() };
    let prepared = prepare_and_play(&mut player, test_case).await;
    sandbox.close().await;
    let (test_case, (outcome, case_log)) = prepared.map_err(LabError::Lab)?;
    if outcome.is_ok() {
        return Ok((Graded::passed(1), case_log.finish()));
    }
    Ok(match grade_outcome(outcome, test_case, case_log) {
        Ok(graded) => (graded.unwrap_or(Graded::passed(1)), Vec::new()),
        Err(test_case) => (blame_for_crash(lab, factory, sql_exercise, submission, &test_case).await?, Vec::new()),
    })
}

struct SqlPlayer<'a> {
    sandbox: &'a mut PostgresSandbox,
    sql_exercise: &'a SqlExercise,
    submission: &'a str,
    stopwatch: &'a Stopwatch,
}

impl CasePlayer for SqlPlayer<'_> {
    async fn prepare(&mut self, test_case: TestCase) -> Result<TestCase, String> {
        key_search::insert_colliding_invoices(self.sandbox, self.submission, test_case).await
    }

    async fn play_submission(&mut self, test_case: &TestCase) -> CaseOutcome {
        play_once(self.sandbox, self.sql_exercise, self.submission, test_case, self.stopwatch).await
    }

    async fn play_model_answer(&mut self, test_case: &TestCase) -> CaseOutcome {
        play_once(self.sandbox, self.sql_exercise, self.sql_exercise.exercise.model, test_case, &Stopwatch::default())
            .await
    }
}

async fn play_once(
    sandbox: &mut PostgresSandbox,
    sql_exercise: &SqlExercise,
    submission: &str,
    test_case: &TestCase,
    stopwatch: &Stopwatch,
) -> CaseOutcome {
    let mut case_log = CaseLog::new(sql_exercise.exercise, test_case, &sql_exercise.settings, submission, stopwatch);
    let outcome =
        play(sandbox, &sql_exercise.tables, submission, &test_case.steps, &mut *(sql_exercise.judge)(), &mut case_log)
            .await;
    (outcome, case_log)
}

/// Decides whether the learner's statement crashed Postgres or closed its sessions. The statement is blamed if it does
/// so on a fresh server too, and the reference solution does not.
async fn blame_for_crash(
    lab: &Lab,
    factory: &SandboxFactory,
    sql_exercise: &SqlExercise,
    submission: &str,
    test_case: &TestCase,
) -> Result<Graded, LabError> {
    let play_in_new_sandbox = async |submission| {
        let mut sandbox = PostgresSandbox::open(lab, factory, sql_exercise.tables.schema).await?;
        let (outcome, _) = play_once(&mut sandbox, sql_exercise, submission, test_case, &Stopwatch::default()).await;
        sandbox.close().await;
        Ok::<_, LabError>(outcome)
    };
    if !matches!(play_in_new_sandbox(submission).await?, Err(CaseError::Crashed)) {
        return Ok(Graded::LabFailed {
            why: "the sandbox's Postgres ended, but not because of your statement".to_owned(),
        });
    }
    Ok(match play_in_new_sandbox(sql_exercise.exercise.model).await? {
        Ok(()) | Err(CaseError::MissedTimingWindow) => Graded::YourError(Mistake {
            message: "your statement closed its connection or crashed Postgres".to_owned(),
            test_case: Some(test_case.name.clone()),
            ..Mistake::default()
        }),
        Err(error) => {
            Graded::LabFailed { why: format!("the sandbox's Postgres fails even with the model answer: {error:?}") }
        }
    })
}
