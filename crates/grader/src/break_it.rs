//! Grades exercise `break`, in which the learner submits a sequence of actions (moves) that makes a lock fail. Each
//! part of the exercise runs as a scenario, and the run's verdict shows whether the lock failed.

use std::sync::Arc;

use course::homework::break_it::QUESTION_RUN;
use course::homework::break_it::moves::{BreakAnswer, BreakPart, ReasonOption};
use course::homework::{Failure, Graded, Mistake};
use domain::event::{EffectAnswer, Event, Kind, RunKind};
use domain::judge::Verdict;
use engine::lab::Lab;
use engine::run::runner::{Finished, RunOutcome, run};
use futures_util::future::join_all;
use scenario::{FileProblem, Scenario};

use super::GradingProgress;
use super::graded::last_move_seq;

/// Plays the learner's moves, and the run that the question is about.
pub(super) async fn grade(lab: &Lab, text: &str, progress: &GradingProgress) -> Graded {
    let BreakAnswer { parts, because } = match BreakAnswer::read(text) {
        Ok(answer) => answer,
        Err(mistake) => return Graded::YourError(mistake),
    };
    let question_scenario = match Scenario::parse(QUESTION_RUN) {
        Ok(scenario) => scenario,
        Err(problems) => {
            return Graded::LabFailed { why: FileProblem::render_all(&problems, "the question's scenario") };
        }
    };
    let case_count = parts.len() + 1;
    progress.set_total(case_count);
    let part_runs = join_all(parts.iter().map(|(part, scenario, _)| run_part(lab, scenario, part.name, progress)));
    let (part_runs, question_run) = tokio::join!(part_runs, run_part(lab, &question_scenario, "part3", progress));
    let missed_goals =
        parts.iter().zip(part_runs).filter_map(|((part, scenario, _), run)| check_part_goal(part, scenario, run));
    if let Some(graded) =
        Graded::of_unpassed(missed_goals.chain(check_chosen_reason(because, &question_scenario, question_run)))
    {
        return graded;
    }
    let mut score = 0;
    let mut details = Vec::new();
    for (part, _, move_count) in &parts {
        score += move_count;
        details.push(format!("{} in {move_count} moves (the fewest known: {})", lock_title(part), part.fewest_moves));
    }
    details.push(format!("under the database lease, {}", because.explanation));
    Graded::Passed {
        case_count: case_count as u32,
        score: u32::try_from(score).ok(),
        details: Some(details.join("; ")),
        nights: Vec::new(),
    }
}

/// Returns `None` if the bank rejected the former holder for the reason that the learner chose.
fn check_chosen_reason(reason: ReasonOption, question_scenario: &Scenario, finished: Finished) -> Option<Graded> {
    let Finished { outcome, verdict, events, .. } = finished;
    if !matches!(outcome, RunOutcome::Held | RunOutcome::Failed) {
        return Some(Graded::LabFailed { why: explain_missing_verdict(&outcome) });
    }
    if count_stale_effects(&verdict) > 0 {
        let why = "the bank's check accepted a former holder's payment. This is a bug in the lab, not in your answer";
        return Some(Graded::LabFailed { why: why.to_owned() });
    }
    if reason.is_right {
        return None;
    }
    Some(Graded::Failed(Box::new(Failure {
        test_case: "3".to_owned(),
        title: "the database lease, with a bank that checks the fencing token".to_owned(),
        reason: "another reason".to_owned(),
        why: format!(
            "The bank rejected the former holder's payment, but not for the reason you chose. Your answer is wrong \
             because {}",
            reason.explanation
        ),
        expected: "Your answer names the reason why the bank rejects replica A's payment.".to_owned(),
        observed: format!("You chose: “{}” Open the run to see the bank's reply to replica A.", reason.text),
        steps: question_scenario.to_toml(),
        at: last_rejected_effect(&events),
        evidence: clone_events(&events),
        ..Failure::default()
    })))
}

async fn run_part(lab: &Lab, scenario: &Scenario, part: &str, progress: &GradingProgress) -> Finished {
    let running = Box::pin(run(lab, scenario, Some(RunKind::Homework.tag(format!("break/{part}")))));
    progress.track(part.trim_start_matches("part"), &scenario.title, running).await
}

/// Returns `None` if the learner's scenario reached the goal of `part`, and otherwise the grading result.
fn check_part_goal(part: &BreakPart, scenario: &Scenario, finished: Finished) -> Option<Graded> {
    let Finished { outcome, verdict, events, .. } = finished;
    let failed = |(reason, why): (&str, &str), observed: String| {
        Graded::Failed(Box::new(Failure {
            test_case: part.case().to_owned(),
            title: format!("your moves, under {}", lock_title(part)),
            reason: reason.to_owned(),
            why: why.to_owned(),
            expected: "The tick is paid twice. One payment is from a former holder: it arrives after another replica \
                got the lock."
                .to_owned(),
            observed,
            steps: scenario.to_toml(),
            at: last_move_seq(&events),
            evidence: clone_events(&events),
            ..Failure::default()
        }))
    };
    match outcome {
        RunOutcome::Held => None,
        RunOutcome::Failed => {
            let reason = match verdict.most_effects() {
                0 | 1 => ("one effect", "The tick was paid at most once."),
                _ => (
                    "nothing stale",
                    "The bank accepted two payments for the tick, but neither came from a former holder.",
                ),
            };
            Some(failed(reason, describe_verdict(&verdict)))
        }
        // A scenario step could not finish. For example, it waited for a replica that never got a quorum.
        RunOutcome::Inconclusive(what) | RunOutcome::NotApplicable(what) => Some(failed(
            ("a move did not end", "One of your moves could not be completed."),
            format!("{what}. {}", describe_verdict(&verdict)),
        )),
        RunOutcome::BadScenario(message) => {
            Some(Graded::YourError(Mistake { message, test_case: Some(part.name.to_owned()), ..Mistake::default() }))
        }
        other => Some(Graded::LabFailed { why: explain_missing_verdict(&other) }),
    }
}

/// Counts the job's effects (payments) that provably arrived after another replica had acquired the lock.
fn count_stale_effects(verdict: &Verdict) -> usize {
    verdict.stale_effects.iter().filter(|found| found.certain).count()
}

fn describe_verdict(verdict: &Verdict) -> String {
    format!(
        "Payments that the bank accepted for the tick: {}. From a former holder: {}. Outcomes by replica: {}.",
        verdict.most_effects(),
        count_stale_effects(verdict),
        describe_outcomes(verdict)
    )
}

fn describe_outcomes(verdict: &Verdict) -> String {
    let by_replica = verdict.outcomes.iter().map(|(replica, outcomes)| {
        let words: Vec<String> = outcomes.iter().map(|outcome| format!("{outcome:?}").to_lowercase()).collect();
        format!("{replica} {}", words.join(", "))
    });
    by_replica.collect::<Vec<_>>().join("; ")
}

/// Returns the sequence number of the last event in which the bank rejected a payment, or 0 if there is none.
fn last_rejected_effect(events: &[Arc<Event>]) -> u64 {
    let is_rejected =
        |event: &&Arc<Event>| matches!(&event.kind, Kind::EffectSettled { answer: EffectAnswer::Rejected(_), .. });
    events.iter().rev().find(is_rejected).map_or(0, |event| event.seq)
}

fn lock_title(part: &BreakPart) -> String {
    film::lock_title(&part.strategy.into())
}

fn clone_events(events: &[Arc<Event>]) -> Vec<Event> {
    events.iter().map(|event| (**event).clone()).collect()
}

/// Explains why a run ended without a pass or fail result.
fn explain_missing_verdict(outcome: &RunOutcome) -> String {
    match outcome {
        RunOutcome::LabFailed(why)
        | RunOutcome::Inconclusive(why)
        | RunOutcome::NotApplicable(why)
        | RunOutcome::BadScenario(why) => why.clone(),
        RunOutcome::Interrupted => "the lab was stopped".to_owned(),
        RunOutcome::Held | RunOutcome::Failed => "a run ended unexpectedly".to_owned(),
    }
}
