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
use super::graded::{Stopwatch, result_of, within_limit};
use super::play_cases::{CaseOutcome, CasePlayer, play_all, prepare_and_play};
use super::play_sql::play;
use super::sandbox::postgres::{PostgresSandbox, SandboxFactory};

/// Runs the learner's statement through all test cases of the exercise.
pub async fn grade(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &SqlExercise,
    text: &str,
    progress: &GradingProgress,
) -> Result<Graded, LabError> {
    let watch = Stopwatch::default();
    let mut sandbox = PostgresSandbox::open(lab, factory, task.tables.schema).await?;
    let mut player = SqlPlayer { sandbox: &mut sandbox, task, text, watch: &watch };
    let graded = within_limit(&watch, play_all(&mut player, (task.test_cases)(), progress)).await;
    sandbox.close().await;
    match graded {
        Ok(graded) => Ok(graded),
        Err(test_case) => blame_for_crash(lab, factory, task, text, &test_case).await,
    }
}

/// Grades the learner's statement on one test case. Also returns the event log if the statement passes.
pub async fn grade_test_case(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &SqlExercise,
    text: &str,
    test_case: TestCase,
) -> Result<(Graded, Vec<Event>), LabError> {
    let mut sandbox = PostgresSandbox::open(lab, factory, task.tables.schema).await?;
    let mut player = SqlPlayer { sandbox: &mut sandbox, task, text, watch: &Stopwatch::default() };
    let played = prepare_and_play(&mut player, test_case).await;
    sandbox.close().await;
    let (test_case, (played, case_log)) = played.map_err(LabError::Lab)?;
    if played.is_ok() {
        return Ok((Graded::passed(1), case_log.finish()));
    }
    Ok(match result_of(played, test_case, case_log) {
        Ok(graded) => (graded.unwrap_or(Graded::passed(1)), Vec::new()),
        Err(test_case) => (blame_for_crash(lab, factory, task, text, &test_case).await?, Vec::new()),
    })
}

struct SqlPlayer<'a> {
    sandbox: &'a mut PostgresSandbox,
    task: &'a SqlExercise,
    text: &'a str,
    watch: &'a Stopwatch,
}

impl CasePlayer for SqlPlayer<'_> {
    async fn prepare(&mut self, test_case: TestCase) -> Result<TestCase, String> {
        key_search::insert_colliding_invoices(self.sandbox, self.text, test_case).await
    }

    async fn play_submission(&mut self, test_case: &TestCase) -> CaseOutcome {
        play_once(self.sandbox, self.task, self.text, test_case, self.watch).await
    }

    async fn play_model_answer(&mut self, test_case: &TestCase) -> CaseOutcome {
        play_once(self.sandbox, self.task, self.task.exercise.model, test_case, &Stopwatch::default()).await
    }
}

async fn play_once(
    sandbox: &mut PostgresSandbox,
    task: &SqlExercise,
    text: &str,
    test_case: &TestCase,
    watch: &Stopwatch,
) -> CaseOutcome {
    let mut case_log = CaseLog::new(task.exercise, test_case, &task.settings, text, watch);
    let played = play(sandbox, &task.tables, text, &test_case.steps, &mut *(task.judge)(), &mut case_log).await;
    (played, case_log)
}

/// Decides whether the learner's statement crashed Postgres or closed its sessions. The statement is blamed if it does
/// so on a fresh server too, and the reference solution does not.
async fn blame_for_crash(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &SqlExercise,
    text: &str,
    test_case: &TestCase,
) -> Result<Graded, LabError> {
    let play_in_new_sandbox = async |text| {
        let mut sandbox = PostgresSandbox::open(lab, factory, task.tables.schema).await?;
        let (played, _) = play_once(&mut sandbox, task, text, test_case, &Stopwatch::default()).await;
        sandbox.close().await;
        Ok::<_, LabError>(played)
    };
    if !matches!(play_in_new_sandbox(text).await?, Err(CaseError::Crashed)) {
        return Ok(Graded::LabFailed {
            why: "the sandbox's Postgres ended, but not because of your statement".to_owned(),
        });
    }
    Ok(match play_in_new_sandbox(task.exercise.model).await? {
        Ok(()) | Err(CaseError::Late) => Graded::YourError(Mistake {
            message: "your statement closed its connection or crashed Postgres".to_owned(),
            test_case: Some(test_case.name.clone()),
            ..Mistake::default()
        }),
        Err(stop) => {
            Graded::LabFailed { why: format!("the sandbox's Postgres fails even with the model answer: {stop:?}") }
        }
    })
}
