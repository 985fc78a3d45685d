//! Grades exercise `redlock` with property checks, so that a busy machine cannot change the result.
//!
//! If a submission fails and a scenario can demonstrate why, that scenario runs on five real Redis nodes. Its event log
//! is attached to the result. A passing submission is also checked against a real run in which a replica pauses while
//! acquiring the lock.

use std::sync::Arc;

use course::homework::redlock::{self, Formulas, NODE_DEAD, NODES_SLOW, PAUSED_WHILE_ACQUIRING};
use course::homework::{Failure, Graded};
use domain::event::{CommandName, Event, Kind, Param, Reply, RunKind};
use domain::judge::Verdict;
use engine::lab::Lab;
use engine::run::runner::{Finished, RunOutcome, run};
use scenario::{FileProblem, Scenario};

use super::graded::last_move_seq;
use super::{GradingProgress, commented, grade_on_blocking_thread};

/// The maximum number of times that a scenario is run to get the expected result.
const MAX_TRIES: usize = 3;
/// The lease duration in this exercise's scenarios.
const LEASE_MS: u64 = 1500;
/// Caps the per-node request timeout that the learner chose, for runs on real Redis nodes. A longer timeout would only
/// make the run slower.
const MAX_NODE_TIMEOUT_MS: u64 = 5000;

pub(super) async fn grade(lab: &Lab, text: &str, progress: &GradingProgress) -> Graded {
    let graded = grade_on_blocking_thread(redlock::grade, text).await;
    let Ok(formulas) = Formulas::read(text) else { return graded };
    progress.set_total(1);
    progress.track("real", "a run on five real nodes", Box::pin(confirm_with_real_run(lab, graded, &formulas))).await
}

/// Runs the learner's formulas on real Redis nodes, and adds the outcome to `graded`, the result of the property
/// checks.
async fn confirm_with_real_run(lab: &Lab, graded: Graded, formulas: &Formulas) -> Graded {
    match graded {
        Graded::Failed(failure) => Graded::Failed(Box::new(attach_real_run(lab, *failure, formulas).await)),
        Graded::Passed { case_count, score, details, .. } => match check_against_pause(lab, formulas).await {
            Ok(summary) => {
                let details = details.map(|details| format!("{details} {summary}"));
                Graded::Passed { case_count: case_count + 1, score, details, nights: Vec::new() }
            }
            Err(failure) => Graded::Failed(failure),
        },
        other => other,
    }
}

/// Attaches a real run that demonstrates the failure, if a matching scenario exists.
async fn attach_real_run(lab: &Lab, failure: Failure, formulas: &Formulas) -> Failure {
    let is_slot_missed = |verdict: &Verdict| !verdict.missed_slots.is_empty();
    let has_overlap = |verdict: &Verdict| verdict.overlaps.iter().any(|found| found.certain);
    let trusts_expired_keys = || matches!(formulas.is_acquired(5, LEASE_MS as i64, LEASE_MS as i64 + 1), Ok(true));
    let (file, strategy, shows_result): (_, _, &(dyn Fn(&Verdict) -> bool + Sync)) = match failure.test_case.as_str() {
        "one node dead" => (NODE_DEAD, "redlock", &is_slot_missed),
        "slow nodes" => (NODES_SLOW, "redlock", &is_slot_missed),
        // The submission ignores the time spent acquiring the lock. Run a Redlock variant with the same bug.
        "validity" | "acquired" if trusts_expired_keys() => {
            (PAUSED_WHILE_ACQUIRING, "redlock/elapsed-unchecked", &has_overlap)
        }
        _ => return failure,
    };
    let timeout_ms = u64::try_from(formulas.node_timeout_ms).unwrap_or(1).clamp(1, MAX_NODE_TIMEOUT_MS);
    // A real run may not reproduce the failure, because the property check assumes the worst case.
    let Some((scenario, finished)) = run_until_shown(lab, file, strategy, timeout_ms, shows_result).await else {
        return failure;
    };
    let overlap = finished.verdict.overlaps.iter().find(|found| found.certain);
    let overlap_event = overlap.and_then(|found| found.events.last().copied());
    let at = overlap_event.unwrap_or_else(|| last_move_seq(&finished.events));
    let evidence = finished.events.iter().map(Arc::as_ref).cloned().collect();
    Failure { steps: format!("{}\n{}", commented(&failure.steps), scenario.to_toml()), evidence, at, ..failure }
}

/// Runs a scenario, and retries until it has the expected result. Returns `None` if all tries fail. Retries are needed
/// because a busy machine can spoil a run, for example by letting a replica read a late reply before its timeout fires.
async fn run_until_shown(
    lab: &Lab,
    file: &str,
    strategy: &str,
    timeout_ms: u64,
    shows_result: &(dyn Fn(&Verdict) -> bool + Sync),
) -> Option<(Scenario, Finished)> {
    let mut scenario = match Scenario::parse(file) {
        Ok(scenario) => scenario,
        Err(problems) => {
            tracing::error!(
                problems = FileProblem::render_all(&problems, "the scenario"),
                "a built-in scenario of the exercise is invalid"
            );
            return None;
        }
    };
    scenario.setup.strategy = strategy.into();
    if scenario.setup.replica.is_empty() {
        scenario.setup.lease_ms = LEASE_MS;
        scenario.setup.node_timeout_ms = timeout_ms;
    }
    for _ in 0..MAX_TRIES {
        let finished = run(lab, &scenario, Some(RunKind::Homework.tag("redlock"))).await;
        match &finished.outcome {
            RunOutcome::Held | RunOutcome::Failed if shows_result(&finished.verdict) => {
                return Some((scenario, finished));
            }
            RunOutcome::Held | RunOutcome::Failed | RunOutcome::Inconclusive(_) => {}
            _ => return None,
        }
    }
    None
}

/// Runs a scenario in which acquiring the lock takes longer than the lease. Then evaluates the submission with that
/// run's node votes and elapsed time. Returns a summary for the learner.
async fn check_against_pause(lab: &Lab, formulas: &Formulas) -> Result<String, Box<Failure>> {
    let not_played = "An extra test, which pauses a replica while it acquires the lock on real nodes, did not finish.";
    let Some((scenario, finished)) =
        run_until_shown(lab, PAUSED_WHILE_ACQUIRING, "redlock", MAX_NODE_TIMEOUT_MS, &|_| true).await
    else {
        return Ok(not_played.to_owned());
    };
    let Some((granted_nodes, elapsed_ms)) = first_acquire_round(&finished.events) else {
        return Ok(not_played.to_owned());
    };
    let measurements = format!(
        "{granted_nodes} of 5 real nodes granted the lock, but the replica was paused, so acquiring it took \
            {elapsed_ms} ms"
    );
    if matches!(formulas.is_acquired(granted_nodes, LEASE_MS as i64, elapsed_ms), Ok(true)) {
        return Err(Box::new(Failure {
            test_case: "paused".to_owned(),
            title: scenario.title.clone(),
            reason: "grant without validity".to_owned(),
            why: "The lock counts as acquired although its lease has expired.".to_owned(),
            expected: "Acquiring fails, because the keys have expired and another replica got the lock.".to_owned(),
            observed: format!("{measurements}. The lease is only {LEASE_MS} ms, yet your answer accepts the lock."),
            steps: scenario.to_toml(),
            at: last_move_seq(&finished.events),
            evidence: finished.events.iter().map(Arc::as_ref).cloned().collect(),
            ..Failure::default()
        }));
    }
    Ok(format!("{measurements}. Your answer correctly treats the lock as not acquired."))
}

/// Returns how many nodes granted the lock on replica A's first try, and that try's duration in milliseconds.
fn first_acquire_round(events: &[Arc<Event>]) -> Option<(i64, i64)> {
    let events_of_a = || events.iter().filter(|event| event.replica() == Some("A"));
    let is_acquire =
        |event: &&Arc<Event>| matches!(&event.kind, Kind::Sent { command, .. } if command.name == CommandName::Acquire);
    let began_us = events_of_a().find(is_acquire)?.at_us;
    let (mut granted, mut answered_us) = (0, began_us);
    for event in events_of_a() {
        match &event.kind {
            Kind::Answered { name, reply, .. } if *name == CommandName::Acquire => {
                granted += i64::from(matches!(reply, Reply::Redis(param) if *param != Param::Null));
                answered_us = event.at_us;
            }
            _ => {}
        }
    }
    (granted > 0).then_some((granted, i64::try_from((answered_us - began_us) / 1000).ok()?))
}
