//! Grades the learner's SQL statement. Runs the exercise's test schedules in order until one fails.

use course::homework::aim::Aim;
use course::homework::schedule::Schedule;
use course::homework::sql::SqlExercise;
use course::homework::{Graded, Mistake};
use domain::event::Event;
use engine::error::LabError;
use engine::lab::Lab;

use super::Progress;
use super::evidence::Evidence;
use super::graded::{Stopwatch, result_of, within_limit};
use super::play_sql::play;
use super::sandbox::postgres::{Sandbox, SandboxFactory};
use super::series::{Played, Player, play_all};
use super::stop::Stop;

/// How often a test case is run to meet the moment that it aims at. Each try takes about a second.
const MAX_TRIES: u32 = 20;

/// Runs the learner's statement through all test schedules of the exercise.
pub async fn grade(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &SqlExercise,
    text: &str,
    progress: &Progress,
) -> Result<Graded, LabError> {
    let watch = Stopwatch::default();
    let mut sandbox = Sandbox::open(lab, factory, task.tables.schema).await?;
    let mut player = SqlPlayer { sandbox: &mut sandbox, task, text, watch: &watch };
    let graded = within_limit(&watch, play_all(&mut player, (task.schedules)(), task.reason, progress)).await;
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
    task: &SqlExercise,
    text: &str,
    schedule: Schedule,
) -> Result<(Graded, Vec<Event>), LabError> {
    let mut sandbox = Sandbox::open(lab, factory, task.tables.schema).await?;
    let (played, evidence) = play_promptly(&mut sandbox, task, text, &schedule, &Stopwatch::default()).await;
    sandbox.close().await;
    if played.is_ok() {
        return Ok((Graded::passed(1), evidence.finish()));
    }
    Ok(match result_of(played, schedule, evidence, task.reason) {
        Ok(graded) => (graded.unwrap_or(Graded::passed(1)), Vec::new()),
        Err(schedule) => (blame_for_crash(lab, factory, task, &schedule).await?, Vec::new()),
    })
}

struct SqlPlayer<'a> {
    sandbox: &'a mut Sandbox,
    task: &'a SqlExercise,
    text: &'a str,
    watch: &'a Stopwatch,
}

impl Player for SqlPlayer<'_> {
    async fn play_submission(&mut self, schedule: &Schedule) -> Played {
        play_promptly(self.sandbox, self.task, self.text, schedule, self.watch).await
    }

    async fn play_model_answer(&mut self, schedule: &Schedule) -> Played {
        play_promptly(self.sandbox, self.task, self.task.exercise.model, schedule, &Stopwatch::default()).await
    }
}

/// Runs a test schedule. Repeats it if the statement passed, but not at the moment that the schedule aims at. If that
/// moment is never met, there is no verdict.
async fn play_promptly(
    sandbox: &mut Sandbox,
    task: &SqlExercise,
    text: &str,
    schedule: &Schedule,
    watch: &Stopwatch,
) -> Played {
    let mut tries = 1;
    loop {
        let mut evidence = Evidence::new(task.exercise, schedule, &task.environment, text, watch);
        let mut model = (task.judge)();
        let played = play(sandbox, &task.tables, text, &schedule.steps, &mut *model, &mut evidence).await;
        if !played.as_ref().is_ok_and(Aim::is_missed) {
            return (played.map(drop), evidence);
        }
        if tries == MAX_TRIES {
            let why = format!(
                "the machine is too busy, or your statement too slow: test case {} must run within 0.3 s, and was late \
                 {MAX_TRIES} times",
                schedule.name
            );
            return (Err(Stop::Lab(why)), evidence);
        }
        tries += 1;
    }
}

/// Decides whether the learner's statement crashed Postgres or closed its sessions. The statement is blamed if the
/// reference solution passes the same test schedule on a fresh server.
async fn blame_for_crash(
    lab: &Lab,
    factory: &SandboxFactory,
    task: &SqlExercise,
    schedule: &Schedule,
) -> Result<Graded, LabError> {
    let mut sandbox = Sandbox::open(lab, factory, task.tables.schema).await?;
    let (played, _) = play_promptly(&mut sandbox, task, task.exercise.model, schedule, &Stopwatch::default()).await;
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
