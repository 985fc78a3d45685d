//! Grades the learner's Redis scripts for exercise `release`. Runs the test schedules in order until one fails.

use locks::event::Event;
use locks::homework::release::{ENVIRONMENT, EXERCISE, reason, schedules};
use locks::homework::schedule::Schedule;
use locks::homework::{Graded, Mistake};

use super::evidence::Evidence;
use super::graded::{Watch, result_of, within_limit};
use super::play_lua::{Scripts, play};
use super::release::Model;
use super::sandbox::redis::{Sandbox, Workshop};
use super::stop::Stop;
use crate::error::LabError;
use crate::lab::Lab;

/// Runs the learner's scripts through all test schedules.
pub(super) async fn grade(lab: &Lab, workshop: &Workshop, text: &str) -> Result<Graded, LabError> {
    let scripts = match Scripts::read(text) {
        Ok(scripts) => scripts,
        Err(mistake) => return Ok(Graded::YourError(mistake)),
    };
    let watch = Watch::default();
    let mut sandbox = Sandbox::open(lab, workshop).await?;
    let graded = within_limit(&watch, play_all(&mut sandbox, &scripts, text, &watch)).await;
    sandbox.close().await;
    match graded {
        Ok(graded) => Ok(graded),
        Err(schedule) => blame_for_crash(lab, workshop, &schedule).await,
    }
}

/// Grades the learner's scripts on one test schedule. Also returns the event log if they pass.
pub(super) async fn grade_schedule(
    lab: &Lab,
    workshop: &Workshop,
    text: &str,
    schedule: Schedule,
) -> Result<(Graded, Vec<Event>), LabError> {
    let scripts = match Scripts::read(text) {
        Ok(scripts) => scripts,
        Err(mistake) => return Ok((Graded::YourError(mistake), Vec::new())),
    };
    let mut sandbox = Sandbox::open(lab, workshop).await?;
    let (played, evidence) = play_once(&mut sandbox, &scripts, text, &schedule, &Watch::default()).await;
    sandbox.close().await;
    if played.is_ok() {
        return Ok((Graded::passed(1), evidence.finish()));
    }
    Ok(match result_of(played, schedule, evidence, reason) {
        Ok(graded) => (graded.unwrap_or(Graded::passed(1)), Vec::new()),
        Err(schedule) => (blame_for_crash(lab, workshop, &schedule).await?, Vec::new()),
    })
}

/// Runs the test schedules until one fails. If Redis crashes, returns the current schedule as `Err`.
async fn play_all(sandbox: &mut Sandbox, scripts: &Scripts, text: &str, watch: &Watch) -> Result<Graded, Schedule> {
    let schedules = schedules(scripts.len());
    let count = schedules.len() as u32;
    for schedule in schedules {
        let (played, evidence) = play_once(sandbox, scripts, text, &schedule, watch).await;
        if let Some(graded) = result_of(played, schedule, evidence, reason)? {
            return Ok(graded);
        }
    }
    Ok(Graded::passed(count))
}

async fn play_once(
    sandbox: &mut Sandbox,
    scripts: &Scripts,
    text: &str,
    schedule: &Schedule,
    watch: &Watch,
) -> (Result<(), Stop>, Evidence) {
    let mut evidence = Evidence::new(&EXERCISE, schedule, &ENVIRONMENT, text, watch);
    let played = play(sandbox, scripts, &schedule.steps, &mut Model::default(), &mut evidence).await;
    (played, evidence)
}

/// Decides whether the learner's script crashed Redis. The script is blamed if the reference solution passes the same
/// test schedule on a fresh server.
async fn blame_for_crash(lab: &Lab, workshop: &Workshop, schedule: &Schedule) -> Result<Graded, LabError> {
    let mut sandbox = Sandbox::open(lab, workshop).await?;
    let (model, watch) = (Scripts::one(EXERCISE.model), Watch::default());
    let (played, _) = play_once(&mut sandbox, &model, EXERCISE.model, schedule, &watch).await;
    sandbox.close().await;
    Ok(match played {
        Ok(()) => Graded::YourError(Mistake {
            message: "your script crashed the Redis server".to_owned(),
            schedule: Some(schedule.name.clone()),
            ..Mistake::default()
        }),
        Err(_) => Graded::LabFailed { why: "the sandbox's Redis crashes even with the model answer".to_owned() },
    })
}
