//! Grades exercise `own-lock`. A submission is the name of a lock that was registered on the command line. Submitted
//! text is never executed as a command.

use std::sync::Arc;

use course::homework::own_lock::FAULTS;
use course::homework::{Failure, Graded};
use domain::event::RunKind;
use domain::matrix::Coverage;
use engine::lab::Lab;
use engine::own::{self, OwnError, OwnLock};
use engine::protocol::adapter::AdapterProgram;
use engine::run::export::judged;
use futures_util::future::join_all;
use testers::lock_test::{self, LockFinding, LockTestResults, Options, RunSource, TestError};
use testers::matrix::cell::Cell;
use testers::matrix::faults;
use testers::matrix::trial::TrialResult;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::GradingProgress;

const CONCURRENT_RUNS: usize = 3;
/// The number of the test case that covers both faults in which a store restarts.
const STORE_RESTART_CASE: u32 = 8;
/// The test case that plays `aegis lock test`.
const PROMISES_CASE: &str = "9";
const PROMISES_TITLE: &str = "The lock’s own promises";

pub(super) async fn grade(lab: &Lab, text: &str, progress: &GradingProgress) -> Graded {
    if !lab.has_private_stores() {
        return Graded::LabFailed { why: OwnError::SharedStores.to_string() };
    }
    let name = text.trim().to_ascii_lowercase();
    let registered_locks = own::all(lab);
    let Some(lock) = registered_locks.iter().find(|lock| lock.name == name.trim_start_matches("own/")) else {
        let names: Vec<_> = registered_locks.iter().map(|lock| lock.name.as_str()).collect();
        if names.is_empty() {
            let why = "The lab was started without a lock of your own. Start it again with: aegis serve --lock \
                mine='python3 my_lock.py'";
            return Graded::LabFailed { why: why.to_owned() };
        }
        let names = names.join(", ");
        return Graded::mistake(format!("the answer must be just the name of one of your own locks: {names}"));
    };
    grade_program(lab, &lock.name, &lock.program, progress).await
}

pub async fn grade_program(lab: &Lab, name: &str, program: &AdapterProgram, progress: &GradingProgress) -> Graded {
    progress.set_total(2 + FAULTS.len());
    let lock = match progress.track("0", "the protocol", own::load(lab, name, program)).await {
        Ok(lock) if lock.problems.is_empty() => lock,
        Ok(lock) => return Graded::Failed(Box::new(protocol_failure(&lock.problems))),
        Err(OwnError::Adapter { mistake, .. }) => return Graded::mistake(mistake),
        Err(error) => return Graded::LabFailed { why: error.to_string() },
    };
    let permits = Semaphore::new(CONCURRENT_RUNS);
    let fault_tests = FAULTS.into_iter().filter_map(faults::find).zip(1..).map(|(fault, number): (_, u32)| {
        // The exercise page lists the two store restart faults as one test, so give them the same number.
        let (lock, permits, number) = (&lock, &permits, number.min(STORE_RESTART_CASE));
        async move {
            let _permit = permits.acquire().await;
            progress.track(&number.to_string(), fault.title, Box::pin(test_under_fault(lab, lock, fault, number))).await
        }
    });
    let survived_fault_count = match join_all(fault_tests).await.into_iter().sum::<Result<u32, _>>() {
        Ok(survived_fault_count) => survived_fault_count,
        Err(graded) => return *graded,
    };
    // This case comes last and alone, because it plays many runs at once.
    let cancel = CancellationToken::new();
    // How many histories fit into a budget depends on the machine, and a grade must not.
    let options = Options { only: Some(RunSource::Strike), ..Options::default() };
    let test = Box::pin(lock_test::test(lab, &lock, &options, &|_| {}, &cancel));
    match progress.track(PROMISES_CASE, PROMISES_TITLE, test).await {
        Ok(results) => lock_test_failure(results).unwrap_or_else(|| Graded::passed(2 + survived_fault_count)),
        Err(error @ TestError::LeaseTooLong(_)) => Graded::mistake(error.to_string()),
        Err(error) => Graded::LabFailed { why: error.to_string() },
    }
}

/// Why the test of the promises does not let the lock pass.
fn lock_test_failure(results: LockTestResults) -> Option<Graded> {
    let missed_faults_note =
        results.most_strikes_missed().then(|| "Most faults missed the request they were meant to hit.".to_owned());
    if let Some(finding) = results.findings.into_iter().next() {
        return Some(Graded::Failed(Box::new(broken_promise(finding))));
    }
    let unconfirmed =
        results.unconfirmed.iter().map(|seen| format!("Seen, but not reproduced reliably: {}", seen.sentence));
    let why = unconfirmed.chain(results.inconclusive).chain(missed_faults_note).next()?;
    Some(Graded::LabFailed { why })
}

fn broken_promise(finding: LockFinding) -> Failure {
    Failure {
        test_case: PROMISES_CASE.to_owned(),
        title: PROMISES_TITLE.to_owned(),
        reason: finding.promise.name().to_owned(),
        why: finding.remedy.unwrap_or_else(|| format!("The lock breaks the promise “{}”.", finding.promise.title())),
        expected: format!("In every run, {}.", finding.promise.meaning()),
        observed: finding.sentence,
        steps: finding.scenario.to_toml(),
        evidence: finding.events.iter().map(|event| (**event).clone()).collect(),
        at: finding.at,
        ..Failure::default()
    }
}

fn protocol_failure(problems: &[String]) -> Failure {
    Failure {
        test_case: "0".to_owned(),
        title: "The protocol, without faults".to_owned(),
        reason: "protocol".to_owned(),
        why: problems.iter().filter_map(|problem| problem.lines().next()).collect::<Vec<_>>().join(" "),
        expected: "No mistakes.".to_owned(),
        observed: format!("Mistakes: {}.", problems.len()),
        steps: problems.join("\n"),
        evidence: Vec::new(),
        at: 0,
        ..Failure::default()
    }
}

/// Tests the learner's lock under one injected fault. Returns the number of passed scenarios: 1, or 0 if the fault does
/// not apply to the lock's store.
async fn test_under_fault(
    lab: &Lab,
    lock: &Arc<OwnLock>,
    fault: &'static faults::MatrixFault,
    number: u32,
) -> Result<u32, Box<Graded>> {
    let lab_failed = |why: String| Box::new(Graded::LabFailed { why });
    let cell = Cell { own: Some(lock.clone()), ..Cell::new(fault, lock.strategy(), None) };
    let Some(mut trial) = cell.trial().map_err(|error| lab_failed(error.to_string()))? else { return Ok(0) };
    trial.tag = RunKind::Homework.tag(format!("own-lock/{number}"));
    let result = trial.run(lab, &CancellationToken::new()).await.map_err(|error| lab_failed(error.to_string()))?;
    match result.coverage {
        Coverage::Covered => Ok(1),
        Coverage::NotApplicable => Ok(0),
        Coverage::NotCovered => Err(Box::new(Graded::Failed(Box::new(fault_failure(fault, number, result))))),
        Coverage::Inconclusive => {
            Err(lab_failed(format!("{} was inconclusive: {}", fault.name, result.why.unwrap_or_default())))
        }
    }
}

fn fault_failure(
    fault: &faults::MatrixFault,
    number: u32,
    TrialResult { figures, scenario, events, .. }: TrialResult,
) -> Failure {
    let verdict = judged(&events);
    let finding = verdict.overlaps.iter().chain(&verdict.stale_effects).find(|finding| finding.certain);
    let outcome = verdict.summary().map_or("No tick ended.".to_owned(), |summary| format!("The outcome: {summary}."));
    let mut observed = vec![finding.map_or(outcome, |finding| format!("{}.", finding.text))];
    observed.extend(figures.adapter_failures);
    Failure {
        test_case: number.to_string(),
        title: fault.title.to_owned(),
        reason: fault.name.to_owned(),
        why: figures.advice.map(|advice| advice.cost).unwrap_or_default(),
        expected: "Only one replica runs the job at a time, and each tick is paid exactly once.".to_owned(),
        observed: observed.join(" "),
        steps: scenario.to_toml(),
        evidence: events.iter().map(|event| (**event).clone()).collect(),
        at: finding.and_then(|finding| finding.events.last().copied()).unwrap_or(0),
        ..Failure::default()
    }
}
