//! Replays a homework test case from a scenario file, for `aegis run`. Uses the same sandbox and checks as grading,
//! and reports the result like any other run.

use std::sync::Arc;

use course::homework::lua::MAX_SCRIPTS;
use course::homework::test_case::TestCase;
use course::homework::{Exercise, Graded, Mistake, exercise};
use domain::event::Event;
use engine::error::LabError;
use engine::lab::Lab;
use engine::run::export::judged;
use engine::run::runner::{Finished, RunOutcome, not_started, run_cancellable};
use engine::sleep::{SLEPT_MESSAGE, repeat_until_awake};
use futures_util::future::{BoxFuture, FutureExt};
use scenario::{ExpectationResult, Scenario};
use tokio_util::sync::CancellationToken;

use super::from_file::{self, ExerciseSteps};
use super::{GraderState, GradingProgress, decode, find_lua_exercise, find_sql_exercise, lua, sql};

/// Runs any scenario. Homework scenarios run in a grading sandbox, and all others on the lab's regular stores.
pub fn run_scenario<'a>(
    lab: &'a Lab,
    scenario: &'a Scenario,
    tag: Option<String>,
    cancel: &'a CancellationToken,
) -> BoxFuture<'a, Finished> {
    let Some(homework) = &scenario.homework else { return run_cancellable(lab, scenario, tag, cancel).boxed() };
    async move {
        let played = cancel.run_until_cancelled(replay(lab, scenario, homework)).await;
        played.unwrap_or_else(|| not_started(scenario, RunOutcome::Interrupted))
    }
    .boxed()
}

async fn replay(lab: &Lab, scenario: &Scenario, homework: &scenario::Homework) -> Finished {
    let (outcome, checks, events) = match read_test_case(scenario, homework) {
        Ok((exercise, test_case)) => match grade_test_case(lab, exercise, &homework.answer, test_case).await {
            Ok((graded, log)) => to_run_outcome(exercise, graded, log),
            Err(error) => (RunOutcome::LabFailed(error.to_string()), Vec::new(), Vec::new()),
        },
        Err(problem) => (RunOutcome::BadScenario(problem), Vec::new(), Vec::new()),
    };
    let events: Vec<_> = events.into_iter().map(Arc::new).collect();
    Finished { scenario: scenario.clone(), outcome, verdict: judged(&events), checks, events }
}

/// Extracts the exercise and test case from a homework scenario. The error explains why the scenario is invalid.
fn read_test_case(scenario: &Scenario, homework: &scenario::Homework) -> Result<(&'static Exercise, TestCase), String> {
    let exercise = exercise(&homework.exercise).ok_or("there is no such exercise")?;
    decode(exercise, homework.answer.as_bytes()).map_err(|mistake| mistake.message)?;
    let (settings, test_cases) = match find_sql_exercise(exercise) {
        Some(task) => (&task.settings, (task.test_cases)()),
        None => {
            let lua = find_lua_exercise(exercise).map_err(|error| error.to_string())?;
            (&lua.settings, (lua.test_cases)(MAX_SCRIPTS))
        }
    };
    let steps = from_file::parse_steps(scenario, &ExerciseSteps { settings, test_cases: &test_cases })?;
    let condition = test_cases.iter().find(|known| known.name == homework.schedule).map(|known| known.condition);
    Ok((
        exercise,
        TestCase::new(&homework.schedule, &scenario.title, steps).with_condition(condition.unwrap_or_default()),
    ))
}

/// Runs an answer through one test case. Returns the event log, or why the answer did not run.
pub async fn play_case(
    lab: &Lab,
    exercise: &'static Exercise,
    answer: &str,
    case: TestCase,
) -> Result<Result<Vec<Event>, Mistake>, LabError> {
    let answer = &*match decode(exercise, answer.as_bytes()) {
        Ok(answer) => answer,
        Err(mistake) => return Ok(Err(mistake)),
    };
    match grade_test_case(lab, exercise, answer, case).await? {
        (Graded::Passed { .. }, log) => Ok(Ok(log)),
        (Graded::Failed(failure), _) => Ok(Ok(failure.evidence)),
        (Graded::YourError(mistake), _) => Ok(Err(mistake.explain_typography(answer))),
        (Graded::LabFailed { why }, _) => Err(LabError::Lab(why)),
    }
}

/// Grades a submission on one test case. Returns the grade and, if the submission passes, the event log.
async fn grade_test_case(
    lab: &Lab,
    exercise: &'static Exercise,
    answer: &str,
    test_case: TestCase,
) -> Result<(Graded, Vec<Event>), LabError> {
    let state = lab.extension::<GraderState>();
    let _turn = state.queues.for_language(exercise.language).wait_for_turn(&GradingProgress::default()).await?;

    let play = || async {
        let test_case = test_case.clone();
        match find_sql_exercise(exercise) {
            Some(task) => sql::grade_test_case(lab, state.postgres(lab).await?, task, answer, test_case).await,
            None => {
                lua::grade_test_case(lab, state.redis().await?, find_lua_exercise(exercise)?, answer, test_case).await
            }
        }
    };
    repeat_until_awake(play).await.unwrap_or_else(|_| Err(LabError::Lab(SLEPT_MESSAGE.to_owned())))
}

fn to_run_outcome(
    exercise: &Exercise,
    graded: Graded,
    log: Vec<Event>,
) -> (RunOutcome, Vec<ExpectationResult>, Vec<Event>) {
    let rules = format!("the rules of {:?}", exercise.title);
    match graded {
        Graded::Passed { .. } => {
            let (expected, observed) = ("no rule is broken".to_owned(), "no rule was broken".to_owned());
            let held =
                ExpectationResult { what: rules, expected, observed, holds: true, undecided: false, first_event: None };
            (RunOutcome::Held, vec![held], log)
        }
        Graded::Failed(failure) => {
            let broken = ExpectationResult {
                what: failure.headline().to_owned(),
                expected: failure.expected,
                observed: failure.observed,
                holds: false,
                undecided: false,
                first_event: Some(failure.at),
            };
            (RunOutcome::Failed, vec![broken], failure.evidence)
        }
        Graded::YourError(mistake) => {
            let place = mistake.line.map_or(String::new(), |line| format!(" in line {line}"));
            (RunOutcome::BadScenario(format!("an error in the answer{place}: {}", mistake.message)), Vec::new(), log)
        }
        Graded::LabFailed { why } => (RunOutcome::LabFailed(why), Vec::new(), log),
    }
}
