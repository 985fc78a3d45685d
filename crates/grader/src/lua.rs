//! Grades the learner's Redis scripts.

use course::homework::lua::LuaExercise;
use course::homework::test_case::TestCase;
use course::homework::{Graded, Mistake, lua_error};
use domain::event::Event;
use engine::error::LabError;
use engine::lab::Lab;

use super::case_error::CaseError;
use super::case_log::CaseLog;
use super::graded::{Stopwatch, result_of, within_limit};
use super::play_cases::{CaseOutcome, CasePlayer, play_all, play_until_on_time};
use super::play_lua::{SubmittedScripts, play};
use super::sandbox::redis::{RedisSandbox, SandboxFactory};
use super::{GraderState, GradingProgress};

/// Runs the learner's scripts through all test cases.
pub(super) async fn grade(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &LuaExercise,
    text: &str,
    progress: &GradingProgress,
) -> Result<Graded, LabError> {
    let test_cases = match SubmittedScripts::of(task, text) {
        Ok(scripts) => (task.test_cases)(scripts.len()),
        Err(mistake) => return Ok(Graded::YourError(mistake)),
    };
    let watch = Stopwatch::default();
    let mut sandbox = RedisSandbox::open(lab, factory).await?;
    let mut player = LuaPlayer { sandbox: &mut sandbox, task, text, watch: &watch };
    let graded = within_limit(&watch, play_all(&mut player, test_cases, progress)).await;
    sandbox.close().await;
    if let Ok(Graded::Passed { case_count, .. }) = graded {
        lab.extension::<GraderState>().passed_scripts.add(task.exercise, text, case_count);
    }
    match graded {
        Ok(Graded::Failed(mut failure)) => {
            failure.why.extend(lua_error::pitfall(text).map(|hint| format!(" {hint}")));
            Ok(Graded::Failed(failure))
        }
        Ok(graded) => Ok(graded),
        Err(test_case) => blame_for_crash(lab, factory, task, text, &test_case).await,
    }
}

/// Grades the learner's scripts on one test case. Also returns the event log if they pass.
pub(super) async fn grade_test_case(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &LuaExercise,
    text: &str,
    test_case: TestCase,
) -> Result<(Graded, Vec<Event>), LabError> {
    let mut sandbox = RedisSandbox::open(lab, factory).await?;
    let mut player = LuaPlayer { sandbox: &mut sandbox, task, text, watch: &Stopwatch::default() };
    let (played, case_log) = play_until_on_time(&mut player, &test_case).await;
    sandbox.close().await;
    if played.is_ok() {
        return Ok((Graded::passed(1), case_log.finish()));
    }
    Ok(match result_of(played, test_case, case_log) {
        Ok(graded) => (graded.unwrap_or(Graded::passed(1)), Vec::new()),
        Err(test_case) => (blame_for_crash(lab, factory, task, text, &test_case).await?, Vec::new()),
    })
}

struct LuaPlayer<'a> {
    sandbox: &'a mut RedisSandbox,
    task: &'a LuaExercise,
    text: &'a str,
    watch: &'a Stopwatch,
}

impl CasePlayer for LuaPlayer<'_> {
    async fn prepare(&mut self, test_case: TestCase) -> Result<TestCase, String> {
        Ok(test_case)
    }

    async fn play_submission(&mut self, test_case: &TestCase) -> CaseOutcome {
        play_once(self.sandbox, self.task, self.text, test_case, self.watch).await
    }

    async fn play_model_answer(&mut self, test_case: &TestCase) -> CaseOutcome {
        play_once(self.sandbox, self.task, self.task.exercise.model, test_case, &Stopwatch::default()).await
    }
}

async fn play_once(
    sandbox: &mut RedisSandbox,
    task: &LuaExercise,
    text: &str,
    test_case: &TestCase,
    watch: &Stopwatch,
) -> CaseOutcome {
    let mut case_log = CaseLog::new(task.exercise, test_case, &task.settings, text, watch);
    let played = match SubmittedScripts::of(task, text) {
        Ok(scripts) => play(sandbox, task, &scripts, test_case, &mut *(task.judge)(), &mut case_log).await,
        Err(mistake) => Err(CaseError::Mistake(mistake)),
    };
    (played, case_log)
}

/// Decides whether the learner's script crashed Redis. The script is blamed if it crashes a fresh server too, and the
/// reference solution does not.
async fn blame_for_crash(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &LuaExercise,
    text: &str,
    test_case: &TestCase,
) -> Result<Graded, LabError> {
    let play_in_new_sandbox = async |text| {
        let mut sandbox = RedisSandbox::open(lab, factory).await?;
        let (played, _) = play_once(&mut sandbox, task, text, test_case, &Stopwatch::default()).await;
        sandbox.close().await;
        Ok::<_, LabError>(played)
    };
    if !matches!(play_in_new_sandbox(text).await?, Err(CaseError::Crashed)) {
        return Ok(Graded::LabFailed { why: "the sandbox's Redis ended, but not because of your script".to_owned() });
    }
    Ok(match play_in_new_sandbox(task.exercise.model).await? {
        Ok(()) | Err(CaseError::Late) => Graded::YourError(Mistake {
            message: "your script crashed the Redis server".to_owned(),
            test_case: Some(test_case.name.clone()),
            ..Mistake::default()
        }),
        Err(_) => Graded::LabFailed { why: "the sandbox's Redis crashes even with the model answer".to_owned() },
    })
}
