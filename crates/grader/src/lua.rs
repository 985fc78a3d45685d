//! Grades the learner's Redis scripts.

use course::homework::lua::LuaExercise;
use course::homework::test_case::TestCase;
use course::homework::{Graded, Mistake, lua_error};
use domain::event::Event;
use engine::error::LabError;
use engine::lab::Lab;
use engine::stores::programs::InstalledProgram;

use super::case_error::CaseError;
use super::case_log::CaseLog;
use super::graded::{Stopwatch, grade_outcome, with_grading_timeout};
use super::play_cases::{CaseOutcome, CasePlayer, play_all, play_until_on_time};
use super::play_lua::{SubmittedScripts, play};
use super::sandbox::redis::RedisSandbox;
use super::{GraderState, GradingProgress};

/// Runs the learner's scripts through all test cases.
pub(super) async fn grade(
    lab: &Lab,
    redis: &InstalledProgram,
    lua_exercise: &LuaExercise,
    submission: &str,
    progress: &GradingProgress,
) -> Result<Graded, LabError> {
    let test_cases = match SubmittedScripts::of(lua_exercise, submission) {
        Ok(scripts) => (lua_exercise.test_cases)(scripts.len()),
        Err(mistake) => return Ok(Graded::YourError(mistake)),
    };
    let stopwatch = Stopwatch::default();
    let mut sandbox = RedisSandbox::open(lab, redis).await?;
    let mut player = LuaPlayer { sandbox: &mut sandbox, lua_exercise, submission, stopwatch: &stopwatch };
    let graded = with_grading_timeout(&stopwatch, play_all(&mut player, test_cases, progress)).await;
    sandbox.close().await;
    if let Ok(Graded::Passed { case_count, .. }) = graded {
        lab.extension::<GraderState>().passed_scripts.add(lua_exercise.exercise, submission, case_count);
    }
    match graded {
        Ok(Graded::Failed(mut failure)) => {
            failure.why.extend(lua_error::pitfall(submission).map(|hint| format!(" {hint}")));
            Ok(Graded::Failed(failure))
        }
        Ok(graded) => Ok(graded),
        Err(test_case) => blame_for_crash(lab, redis, lua_exercise, submission, &test_case).await,
    }
}

/// Grades the learner's scripts on one test case. Also returns the event log if they pass.
pub(super) async fn grade_test_case(
    lab: &Lab,
    redis: &InstalledProgram,
    lua_exercise: &LuaExercise,
    submission: &str,
    test_case: TestCase,
) -> Result<(Graded, Vec<Event>), LabError> {
    let mut sandbox = RedisSandbox::open(lab, redis).await?;
    let mut player = LuaPlayer { sandbox: &mut sandbox, lua_exercise, submission, stopwatch: &Stopwatch::default() };
    let (outcome, case_log) = play_until_on_time(&mut player, &test_case).await;
    sandbox.close().await;
    if outcome.is_ok() {
        return Ok((Graded::passed(1), case_log.finish()));
    }
    Ok(match grade_outcome(outcome, test_case, case_log) {
        Ok(graded) => (graded.unwrap_or(Graded::passed(1)), Vec::new()),
        Err(test_case) => (blame_for_crash(lab, redis, lua_exercise, submission, &test_case).await?, Vec::new()),
    })
}

struct LuaPlayer<'a> {
    sandbox: &'a mut RedisSandbox,
    lua_exercise: &'a LuaExercise,
    submission: &'a str,
    stopwatch: &'a Stopwatch,
}

impl CasePlayer for LuaPlayer<'_> {
    async fn prepare(&mut self, test_case: TestCase) -> Result<TestCase, String> {
        Ok(test_case)
    }

    async fn play_submission(&mut self, test_case: &TestCase) -> CaseOutcome {
        play_once(self.sandbox, self.lua_exercise, self.submission, test_case, self.stopwatch).await
    }

    async fn play_model_answer(&mut self, test_case: &TestCase) -> CaseOutcome {
        play_once(self.sandbox, self.lua_exercise, self.lua_exercise.exercise.model, test_case, &Stopwatch::default())
            .await
    }
}

async fn play_once(
    sandbox: &mut RedisSandbox,
    lua_exercise: &LuaExercise,
    submission: &str,
    test_case: &TestCase,
    stopwatch: &Stopwatch,
) -> CaseOutcome {
    let mut case_log = CaseLog::new(lua_exercise.exercise, test_case, &lua_exercise.settings, submission, stopwatch);
    let outcome = match SubmittedScripts::of(lua_exercise, submission) {
        Ok(scripts) => {
            play(sandbox, lua_exercise, &scripts, test_case, &mut *(lua_exercise.judge)(), &mut case_log).await
        }
        Err(mistake) => Err(CaseError::Mistake(mistake)),
    };
    (outcome, case_log)
}

/// Decides whether the learner's script crashed Redis. The script is blamed if it crashes a fresh server too, and the
/// reference solution does not.
async fn blame_for_crash(
    lab: &Lab,
    redis: &InstalledProgram,
    lua_exercise: &LuaExercise,
    submission: &str,
    test_case: &TestCase,
) -> Result<Graded, LabError> {
    let play_in_new_sandbox = async |submission| {
        let mut sandbox = RedisSandbox::open(lab, redis).await?;
        let (outcome, _) = play_once(&mut sandbox, lua_exercise, submission, test_case, &Stopwatch::default()).await;
        sandbox.close().await;
        Ok::<_, LabError>(outcome)
    };
    if !matches!(play_in_new_sandbox(submission).await?, Err(CaseError::Crashed)) {
        return Ok(Graded::LabFailed { why: "the sandbox's Redis ended, but not because of your script".to_owned() });
    }
    Ok(match play_in_new_sandbox(lua_exercise.exercise.model).await? {
        Ok(()) | Err(CaseError::MissedTimingWindow) => Graded::YourError(Mistake {
            message: "your script crashed the Redis server".to_owned(),
            test_case: Some(test_case.name.clone()),
            ..Mistake::default()
        }),
        Err(_) => Graded::LabFailed { why: "the sandbox's Redis crashes even with the model answer".to_owned() },
    })
}
