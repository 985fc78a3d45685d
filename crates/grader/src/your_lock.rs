//! Grades exercise `your-lock`: compiles the scripts, plays the six nights, and runs each script through the test cases of
//! its own exercise. A lock that passes also plays the nights that are not graded.
//!
//! A night is one scripted run in which real replicas use the learner's lock and meet one kind of trouble, such as a
//! crash.

use course::homework::your_lock::answer::{LockAnswer, exercise_of};
use course::homework::your_lock::take_home::ADD_MARK;
use course::homework::{Failure, Graded, Mistake, lua_error};
use domain::grading::{Night, NightResult};
use domain::strategy::your_lock::Script;
use engine::error::LabError;
use engine::lab::Lab;
use engine::stores::programs::InstalledProgram;
use futures_util::future::join_all;
use tokio::sync::Semaphore;

use super::sandbox::redis::RedisSandbox;
use super::{GraderState, GradingProgress, lua, night, play_lua};

/// The number of nights of one submission that run at the same time.
const CONCURRENT_NIGHTS: usize = 2;

pub(super) async fn grade(
    lab: &Lab,
    redis: &InstalledProgram,
    text: &str,
    progress: &GradingProgress,
) -> Result<Graded, LabError> {
    let lock = match LockAnswer::read(text) {
        Ok(lock) => lock,
        Err(mistake) => return Ok(Graded::YourError(mistake)),
    };
    let sandbox = RedisSandbox::open(lab, redis).await?;
    let mistake = find_compile_error(&sandbox, &lock).await;
    sandbox.close().await;
    if let Some(mistake) = mistake? {
        return Ok(Graded::YourError(mistake));
    }

    let mut passed_case_count = 0;
    let mut untested_scripts = Vec::new();
    for script in Script::ALL {
        let passed_scripts = &lab.extension::<GraderState>().passed_scripts;
        match passed_scripts.passed_case_count(exercise_of(script).exercise, lock.scripts.text(script)) {
            Some(passed) => passed_case_count += passed,
            None => untested_scripts.push(script),
        }
    }
    progress.set_total(Night::GRADED.len() + untested_scripts.len());
    let mut nights = play_nights(lab, &Night::GRADED, &lock, progress).await?;
    for script in untested_scripts {
        let title = format!("the test cases of {}", script.name());
        let hidden_progress = GradingProgress::default();
        let grading = lua::grade(lab, redis, exercise_of(script), lock.scripts.text(script), &hidden_progress);
        let failure = match progress.track(script.name(), &title, Box::pin(grading)).await? {
            Graded::Passed { case_count, .. } => {
                passed_case_count += case_count;
                continue;
            }
            Graded::Failed(failure) => *failure,
            Graded::YourError(mistake) => mistake_as_failure(mistake),
            failed @ Graded::LabFailed { .. } => return Ok(failed),
        };
        let title = format!("Your {} script failed test case {}: {}", script.name(), failure.test_case, failure.title);
        let test_case = format!("{}-{}", script.name(), failure.test_case);
        return Ok(Graded::Failed(Box::new(Failure { test_case, title, nights, ..failure })));
    }
    if let Some(failure) = nights.iter().find(|night| !night.is_passed).map(|night| failed_night(night, &lock)) {
        return Ok(Graded::Failed(Box::new(Failure { nights, ..failure })));
    }
    progress.set_total(progress.get().done + Night::UNGRADED.len());
    nights.extend(play_nights(lab, &Night::UNGRADED, &lock, progress).await?);
    Ok(Graded::Passed { case_count: passed_case_count, score: None, details: None, nights })
}

async fn find_compile_error(sandbox: &RedisSandbox, lock: &LockAnswer) -> Result<Option<Mistake>, LabError> {
    for script in Script::ALL {
        let text = lock.scripts.text(script);
        if let Some(error_message) = sandbox.compile(text).await.map_err(LabError::Lab)? {
            let mistake = lua_error::explain_compile_error(play_lua::mistake_from_redis_error(&error_message, 1), text);
            return Ok(Some(mistake.explain_typography(text).in_script(script)));
        }
    }
    Ok(None)
}

async fn play_nights(
    lab: &Lab,
    nights: &[Night],
    lock: &LockAnswer,
    progress: &GradingProgress,
) -> Result<Vec<NightResult>, LabError> {
    let permits = &Semaphore::new(CONCURRENT_NIGHTS);
    let nights = nights.iter().copied().map(|night| async move {
        let _permit = permits.acquire().await;
        progress.track(&night_case_name(night), night.title(), Box::pin(night::play(lab, night, lock, progress))).await
    });
    join_all(nights).await.into_iter().collect()
}

fn night_case_name(night: Night) -> String {
    format!("night-{}", night.id())
}

/// Converts a script's error to a failure, so that it is reported beside the results of the nights, which have run by
/// now.
fn mistake_as_failure(mistake: Mistake) -> Failure {
    Failure {
        test_case: mistake.test_case.unwrap_or_default(),
        title: mistake.line.map_or_else(|| "an error".to_owned(), |line| format!("an error in line {line}")),
        reason: "error in a script".to_owned(),
        why: mistake.message,
        expected: "The script returns an integer.".to_owned(),
        observed: "The replica got none.".to_owned(),
        ..Failure::default()
    }
}

fn failed_night(NightResult { night, finding, payments, .. }: &NightResult, lock: &LockAnswer) -> Failure {
    let remedy = if *payments > 1 && lock.waits_without_mark() { format!(" {ADD_MARK}") } else { String::new() };
    Failure {
        test_case: night_case_name(*night),
        title: night.title().to_owned(),
        reason: format!("night {}", night.number()),
        why: format!("Your scripts pass their test cases, but your lock first failed in night {}.", night.number()),
        expected: format!("Each tick must be paid exactly once. {}", night.rule()),
        observed: format!("{finding}{remedy}"),
        ..Failure::default()
    }
}
