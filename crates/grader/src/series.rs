//! Runs an exercise's test schedules in order until one fails. Reduces a failed series to the steps that cause
//! the failure.

use std::collections::BTreeSet;
use std::time::Duration;

use course::homework::Graded;
use course::homework::reason::Reason;
use course::homework::schedule::{CaseStep, Schedule};
use tokio::time::Instant;

use super::Progress;
use super::evidence::Evidence;
use super::from_file::check_order;
use super::graded::result_of;
use super::stop::Stop;

/// The time limit for shrinking a failing test schedule. After that, the shortest one found so far is reported.
const REDUCE_LIMIT: Duration = Duration::from_secs(20);

/// A named test case with no more steps than this is shown whole.
const SHORT_STEPS: usize = 10;

/// How often a test case is run to meet the moment that it aims at. Each try takes up to a second.
const MAX_TRIES: u32 = 20;

pub(super) type Played = (Result<(), Stop>, Evidence);

/// Runs test schedules in one sandbox. Each schedule starts with an empty store.
pub(super) trait Player: Send {
    /// Lets a test case aim at the submission before it is played. The error says why that has failed.
    fn prepare(&mut self, schedule: Schedule) -> impl Future<Output = Result<Schedule, String>> + Send;
    fn play_submission(&mut self, schedule: &Schedule) -> impl Future<Output = Played> + Send;
    fn play_model_answer(&mut self, schedule: &Schedule) -> impl Future<Output = Played> + Send;
}

/// Runs the test schedules until one fails. If the store crashes, returns the current schedule as `Err`.
pub(super) async fn play_all(
    player: &mut impl Player,
    schedules: Vec<Schedule>,

    progress: &Progress,
) -> Result<Graded, Schedule> {
    let count = schedules.len();
    progress.set_total(count);
    for schedule in schedules {
        let (name, title) = (schedule.name.clone(), schedule.title.clone());
        let (mut schedule, mut played) = match progress.track(&name, &title, prepare_and_play(player, schedule)).await {
            Ok(both) => both,
            Err(why) => return Ok(Graded::LabFailed { why }),
        };
        if let (Err(Stop::Violated(violation)), evidence) = &played
            && schedule.condition.is_series()
            && (schedule.is_random() || evidence.steps_begun() > SHORT_STEPS)
        {
            let reason = violation.rule.reason(schedule.condition, evidence.answer());
            progress.start_reducing();
            schedule.steps.truncate(evidence.steps_begun());
            if let Some(reduced) = reduce(player, &schedule, reason).await {
                (schedule, played) = reduced;
            }
        }
        if let Some(graded) = result_of(played.0, schedule, played.1)? {
            return Ok(graded);
        }
    }
    Ok(Graded::passed(count as u32))
}

pub(super) async fn prepare_and_play(
    player: &mut impl Player,
    schedule: Schedule,
) -> Result<(Schedule, Played), String> {
    let schedule = player.prepare(schedule).await?;
    let played = play_promptly(player, &schedule).await;
    Ok((schedule, played))
}

/// Runs a test schedule, and repeats it while it is too late to give a verdict.
pub(super) async fn play_promptly(player: &mut impl Player, schedule: &Schedule) -> Played {
    for _ in 1..MAX_TRIES {
        let played = player.play_submission(schedule).await;
        if !matches!(played.0, Err(Stop::Late)) {
            return played;
        }
    }
    player.play_submission(schedule).await
}

/// Shrinks a failing test schedule: removes steps as long as the submission fails for this `reason`. Returns `None` if no
/// step can be removed.
async fn reduce(player: &mut impl Player, original: &Schedule, reason: Reason) -> Option<(Schedule, Played)> {
    let deadline = Instant::now() + REDUCE_LIMIT;
    let (mut steps, mut shortest) = (original.steps.clone(), None);
    // Cycle through the steps repeatedly, because removing one step can make another step unnecessary.
    let (mut index, mut tries_left) = (0, steps.len());
    while tries_left > 0 && Instant::now() < deadline {
        index = (index + steps.len() - 1) % steps.len();
        tries_left -= 1;
        let Some(fewer) = without(&steps, index) else { continue };
        let title = format!("{}, reduced from {} steps to {}", original.title, original.steps.len(), fewer.len());
        let candidate = Schedule::new(original.name.clone(), title, fewer).under(original.condition);
        let played = player.play_submission(&candidate).await;
        match &played.0 {
            Err(Stop::Violated(violation))
                if violation.rule.reason(original.condition, played.1.answer()) == reason =>
            {
                steps.clone_from(&candidate.steps);
                tries_left = steps.len();
                shortest = Some((candidate, played));
            }
            Err(Stop::Crashed | Stop::Lab(_)) => return None,
            _ => {}
        }
    }
    // Use the reduced schedule only if the reference solution passes it. Removing steps can make it unsolvable.
    let (schedule, played) = shortest?;
    player.play_model_answer(&schedule).await.0.is_ok().then_some((schedule, played))
}

/// Removes the step at `index`, and the later steps that depend on it, such as the commit of a removed `begin`. Returns
/// `None` if the step can only be removed together with an earlier one.
fn without(steps: &[CaseStep], index: usize) -> Option<Vec<CaseStep>> {
    if matches!(
        steps[index],
        CaseStep::Commit(_) | CaseStep::Rollback(_) | CaseStep::Answer(_) | CaseStep::Settle(_) | CaseStep::Pass(_)
    ) {
        return None;
    }
    let (mut waiting, mut transactions) = (BTreeSet::new(), BTreeSet::new());
    let mut rest = steps.to_vec();
    rest.remove(index);
    rest.retain(|step| match step {
        CaseStep::Begin(by) => transactions.insert(*by),
        CaseStep::Commit(by) | CaseStep::Rollback(by) => transactions.remove(by),
        _ => check_order(step, &mut waiting).is_ok(),
    });
    Some(rest)
}
