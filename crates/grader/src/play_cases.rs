//! Runs an exercise's test cases in order until one fails. Reduces a failed series to the steps that cause
//! the failure.

use std::collections::BTreeSet;
use std::time::Duration;

use course::homework::Graded;
use course::homework::reason::Reason;
use course::homework::test_case::{CaseStep, TestCase};
use tokio::time::Instant;

use super::GradingProgress;
use super::case_error::CaseError;
use super::case_log::CaseLog;
use super::from_file::check_order;
use super::graded::grade_outcome;

/// The time limit for shrinking a failing test case. After that, the shortest one found so far is reported.
const REDUCE_TIMEOUT: Duration = Duration::from_secs(20);

/// A failing test case that is not random is shown whole if it has at most this many steps.
const MAX_UNREDUCED_STEPS: usize = 10;

/// How often a test case is run to hit its timing window. Each try takes up to a second.
const MAX_TRIES: u32 = 20;

/// How a test case ended, and its event log.
pub(super) type CaseOutcome = (Result<(), CaseError>, CaseLog);

/// Runs test cases in one sandbox. Each test case starts with an empty store.
pub(super) trait CasePlayer: Send {
    /// Adapts a test case to the submission before it is played. The error says why that has failed.
    fn prepare(&mut self, test_case: TestCase) -> impl Future<Output = Result<TestCase, String>> + Send;
    fn play_submission(&mut self, test_case: &TestCase) -> impl Future<Output = CaseOutcome> + Send;
    fn play_model_answer(&mut self, test_case: &TestCase) -> impl Future<Output = CaseOutcome> + Send;
}

/// Runs the test cases until one fails. If the store crashes, returns the current test case as `Err`.
pub(super) async fn play_all(
    player: &mut impl CasePlayer,
    test_cases: Vec<TestCase>,

    progress: &GradingProgress,
) -> Result<Graded, TestCase> {
    let case_count = test_cases.len();
    progress.set_total(case_count);
    for test_case in test_cases {
        let (name, title) = (test_case.name.clone(), test_case.title.clone());
        let (mut test_case, mut outcome) =
            match progress.track(&name, &title, prepare_and_play(player, test_case)).await {
                Ok(prepared) => prepared,
                Err(why) => return Ok(Graded::LabFailed { why }),
            };
        if let (Err(CaseError::Violated(violation)), case_log) = &outcome
            && test_case.condition.is_series()
            && (test_case.is_random() || case_log.steps_begun() > MAX_UNREDUCED_STEPS)
        {
            let reason = violation.rule.reason(test_case.condition, case_log.answer());
            progress.start_reducing();
            test_case.steps.truncate(case_log.steps_begun());
            if let Some(reduced) = reduce(player, &test_case, reason).await {
                (test_case, outcome) = reduced;
            }
        }
        if let Some(graded) = grade_outcome(outcome.0, test_case, outcome.1)? {
            return Ok(graded);
        }
    }
    Ok(Graded::passed(case_count as u32))
}

pub(super) async fn prepare_and_play(
    player: &mut impl CasePlayer,
    test_case: TestCase,
) -> Result<(TestCase, CaseOutcome), String> {
    let test_case = player.prepare(test_case).await?;
    let outcome = play_until_on_time(player, &test_case).await;
    Ok((test_case, outcome))
}

/// Runs a test case, and repeats it while it is too late to give a verdict.
pub(super) async fn play_until_on_time(player: &mut impl CasePlayer, test_case: &TestCase) -> CaseOutcome {
    for _ in 1..MAX_TRIES {
        let outcome = player.play_submission(test_case).await;
        if !matches!(outcome.0, Err(CaseError::MissedTimingWindow)) {
            return outcome;
        }
    }
    player.play_submission(test_case).await
}

/// Shrinks a failing test case: removes steps as long as the submission fails for this `reason`. Returns `None` if no
/// step can be removed.
async fn reduce(player: &mut impl CasePlayer, original: &TestCase, reason: Reason) -> Option<(TestCase, CaseOutcome)> {
    let deadline = Instant::now() + REDUCE_TIMEOUT;
    let (mut steps, mut shortest) = (original.steps.clone(), None);
    // Cycle through the steps repeatedly, because removing one step can make another step unnecessary.
    let (mut index, mut tries_left) = (0, steps.len());
    while tries_left > 0 && Instant::now() < deadline {
        index = (index + steps.len() - 1) % steps.len();
        tries_left -= 1;
        let Some(fewer_steps) = without_step(&steps, index) else { continue };
        let title = format!("{}, reduced from {} steps to {}", original.title, original.steps.len(), fewer_steps.len());
        let candidate = TestCase::new(original.name.clone(), title, fewer_steps).with_condition(original.condition);
        let outcome = player.play_submission(&candidate).await;
        match &outcome.0 {
            Err(CaseError::Violated(violation))
                if violation.rule.reason(original.condition, outcome.1.answer()) == reason =>
            {
                steps.clone_from(&candidate.steps);
                tries_left = steps.len();
                shortest = Some((candidate, outcome));
            }
            Err(CaseError::Crashed | CaseError::Lab(_)) => return None,
            _ => {}
        }
    }
    // Use the reduced test case only if the reference solution passes it. Removing steps can make it unsolvable.
    let (test_case, outcome) = shortest?;
    player.play_model_answer(&test_case).await.0.is_ok().then_some((test_case, outcome))
}

/// Removes the step at `index`, and the later steps that depend on it, such as the commit of a removed `begin`. Returns
/// `None` if the step can only be removed together with an earlier one.
fn without_step(steps: &[CaseStep], index: usize) -> Option<Vec<CaseStep>> {
    if matches!(
        steps[index],
        CaseStep::Commit(_)
            | CaseStep::Rollback(_)
            | CaseStep::ReadReply(_)
            | CaseStep::WaitUntilDoneOrBlocked(_)
            | CaseStep::OpenGate(_)
    ) {
        return None;
    }
    let (mut sessions_awaiting_reply, mut open_transactions) = (BTreeSet::new(), BTreeSet::new());
    let mut remaining_steps = steps.to_vec();
    remaining_steps.remove(index);
    remaining_steps.retain(|step| match step {
        CaseStep::Begin(session) => open_transactions.insert(*session),
        CaseStep::Commit(session) | CaseStep::Rollback(session) => open_transactions.remove(session),
        _ => check_order(step, &mut sessions_awaiting_reply).is_ok(),
    });
    Some(remaining_steps)
}
