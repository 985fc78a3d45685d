//! Converts the outcome of a test case to a grading result, and enforces the time limit for grading.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Duration;

use course::homework::reason::{Reason, Violation};
use course::homework::test_case::TestCase;
use course::homework::{Failure, Graded, Mistake};
use domain::event::{Event, Kind};
use tokio::time::timeout;

use super::case_error::CaseError;
use super::case_log::CaseLog;

/// The time limit for grading one submission across all test cases. The reference solution needs a few seconds.
const GRADING_TIMEOUT: Duration = Duration::from_secs(90);
/// A grading timeout is blamed on the learner's code if that code ran for at least this percentage of
/// [`GRADING_TIMEOUT`]. Otherwise it is blamed on a busy machine.
const SLOW_CODE_MIN_PERCENT: u64 = 70;

/// A stopwatch for the total running time of the learner's code across all test cases, in microseconds.
#[derive(Clone, Debug, Default)]
pub struct Stopwatch(Arc<AtomicU64>);

impl Stopwatch {
    pub fn add(&self, us: u64) {
        self.0.fetch_add(us, Ordering::Relaxed);
    }
}

/// Converts the outcome of one test case to a grading result. `Ok(None)` means that it passed. If the store crashed,
/// the test case is returned as `Err`.
pub fn grade_outcome(
    outcome: Result<(), CaseError>,
    test_case: TestCase,
    case_log: CaseLog,
) -> Result<Option<Graded>, TestCase> {
    match outcome {
        Ok(()) => Ok(None),
        Err(CaseError::Violated(violation)) => {
            let reason = violation.rule.reason(test_case.condition, case_log.answer());
            Ok(Some(failure_result(test_case, reason, violation, case_log)))
        }
        Err(CaseError::Mistake(mistake)) => {
            Ok(Some(Graded::YourError(Mistake { test_case: Some(test_case.name), ..mistake })))
        }
        Err(CaseError::MissedTimingWindow) => {
            let why = format!(
                "the machine is too busy, or your code too slow: test case {} depends on fractions of a second, and \
                 ran too late on every try",
                test_case.name
            );
            Ok(Some(Graded::LabFailed { why }))
        }
        Err(CaseError::Crashed) => Err(test_case),
        Err(CaseError::Lab(why)) => Ok(Some(Graded::LabFailed { why })),
    }
}

fn failure_result(test_case: TestCase, (reason, why): Reason, violation: Violation, case_log: CaseLog) -> Graded {
    let steps = case_log.steps_as_file();
    let (at, evidence) = case_log.finish_violated(why);
    Graded::Failed(Box::new(Failure {
        test_case: test_case.name,
        title: test_case.title,
        reason: reason.to_owned(),
        why: why.to_owned(),
        expected: violation.expected,
        observed: violation.observed,
        steps,
        evidence,
        at,
        ..Failure::default()
    }))
}

/// Runs `grading` with a timeout of [`GRADING_TIMEOUT`]. A timeout caused by a busy machine is reported as an internal
/// error.
pub async fn with_grading_timeout<E>(
    stopwatch: &Stopwatch,
    grading: impl Future<Output = Result<Graded, E>>,
) -> Result<Graded, E> {
    timeout(GRADING_TIMEOUT, grading).await.unwrap_or_else(|_| Ok(timeout_result(stopwatch.0.load(Ordering::Relaxed))))
}

/// Returns the result for a submission that hit [`GRADING_TIMEOUT`]. `ran_us` is how long the learner's code ran.
fn timeout_result(ran_us: u64) -> Graded {
    let limit = GRADING_TIMEOUT.as_secs();
    if ran_us < GRADING_TIMEOUT.as_micros() as u64 * SLOW_CODE_MIN_PERCENT / 100 {
        let why = format!("the machine is too busy: grading did not finish within {limit} s");
        return Graded::LabFailed { why };
    }
    Graded::YourError(Mistake {
        message: format!("your code is too slow: all test cases together took more than {limit} s"),
        still_running: Some("your code, which had not finished all test cases".to_owned()),
        ..Mistake::default()
    })
}

/// The event that ends a run's last step. After it, the log only shows how the lab shuts its replicas down.
pub fn last_move_seq(events: &[Arc<Event>]) -> u64 {
    events.iter().rfind(|event| matches!(event.kind, Kind::StepEnded { .. })).map_or(0, |event| event.seq)
}

/// Turns each line of `text` into a TOML comment.
pub fn commented(text: &str) -> String {
    text.lines().map(|line| format!("# {line}\n")).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_timeout_on_a_busy_machine_is_not_the_learners_error() {
        assert_eq!(timeout_result(1_000_000).name(), "lab_failed");
        assert_eq!(timeout_result(80_000_000).name(), "your_error");
    }
}
