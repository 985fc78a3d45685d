//! Grades exercise `break`, in which the learner submits a sequence of actions (moves) that makes a lock fail. Each
//! part of the exercise runs as a scenario, and the run's verdict shows whether the lock failed.

use std::sync::Arc;

use course::homework::break_it::EXERCISE;
use course::homework::break_it::moves::{BreakAnswer, PARTS, Part};
use course::homework::{Failure, Graded, Mistake};
use domain::event::{EffectAnswer, Event, Kind, RunKind};
use domain::guard::Guard;
use domain::judge::Verdict;
use engine::lab::Lab;
use engine::run::runner::{Finished, Outcome, run};
use scenario::Scenario;

use super::Progress;
use super::graded::last_move;

/// Grades all three parts of the exercise. Parts 1 and 2 are run as scenarios. Part 3 asks why a guard would prevent
/// the failure in part 1, so its model answer is run with the guard.
pub(super) async fn grade(lab: &Lab, text: &str, progress: &Progress) -> Graded {
    let (answer, guarded) = match BreakAnswer::read(text).and_then(|answer| Ok((answer, with_guard()?))) {
        Ok(read) => read,
        Err(mistake) => return Graded::YourError(mistake),
    };
    progress.set_total(PARTS.len() + 1);
    let (played, guarded_run) = tokio::join!(play_both(lab, &answer, progress), play(lab, &guarded, "part3", progress));
    let (mut score, mut details) = (0, Vec::new());
    for ((part, (scenario, moves)), finished) in PARTS.iter().zip(&answer.parts).zip(played) {
        if let Some(graded) = missed_goal(part, scenario, finished) {
            return graded;
        }
        score += moves;
        details.push(format!("{} in {moves} moves (the fewest known: {})", lock_title(part), part.fewest_moves));
    }
    let Finished { outcome, verdict, events, .. } = guarded_run;
    match &outcome {
        Outcome::Held | Outcome::Failed if stale_effects(&verdict) == 0 => {}
        Outcome::Held | Outcome::Failed => {
            return Graded::LabFailed {
                why: "the bank's check `current-epoch` accepted a former holder's payment. This is a bug in the lab, \
                    not in your answer"
                    .to_owned(),
            };
        }
        other => return Graded::LabFailed { why: cause(other) },
    }
    let reason = &answer.because;
    if !reason.is_right {
        return Graded::Failed(Box::new(Failure {
            schedule: "3".to_owned(),
            title: "part 1 again, with a bank that checks the fencing token".to_owned(),
            reason: "another reason".to_owned(),
            why: format!(
                "The bank rejected the former holder's payment, but not for the reason you chose. Your answer is \
                 wrong because {}",
                reason.explanation
            ),
            expected: "Your answer names the reason why the bank rejects replica A's payment.".to_owned(),
            observed: format!("You chose: “{}” Open the run to see the bank's reply to replica A.", reason.text),
            steps: guarded.to_toml(),
            at: last_rejected_effect(&events),
            evidence: cloned(&events),
            run: None,
            later: None,
        }));
    }
    details.push(format!("part 3: {}", reason.explanation));
    Graded::Passed { schedules: 3, score: u32::try_from(score).ok(), details: Some(details.join("; ")) }
}

/// Runs the scenarios for parts 1 and 2 of the exercise concurrently.
async fn play_both(lab: &Lab, answer: &BreakAnswer, progress: &Progress) -> [Finished; 2] {
    let part = |index: usize| play(lab, &answer.parts[index].0, PARTS[index].name, progress);
    let (first, second) = tokio::join!(part(0), part(1));
    [first, second]
}

async fn play(lab: &Lab, scenario: &Scenario, part: &str, progress: &Progress) -> Finished {
    let played = Box::pin(run(lab, scenario, Some(RunKind::Homework.tag(format!("break/{part}")))));
    progress.track(part.trim_start_matches("part"), &scenario.title, played).await
}

/// Returns the model answer's scenario from part 1, with the guard `current-epoch` enabled. Single steps from the stage
/// would not fit, because a replica needs more of them to get a fencing token.
fn with_guard() -> Result<Scenario, Mistake> {
    let (mut scenario, _) = BreakAnswer::read(EXERCISE.model)?.parts.swap_remove(0);
    scenario.name = "homework-break-part3".to_owned();
    scenario.title = "Break it: part 1 again, with a bank that checks the fencing token".to_owned();
    scenario.setup.guard = vec![Guard::CurrentEpoch];
    scenario.expect = scenario::Expect::default();
    Ok(scenario)
}

/// Returns `None` if the learner's scenario reached the goal of `part`, and otherwise the grading result.
fn missed_goal(part: &Part, scenario: &Scenario, finished: Finished) -> Option<Graded> {
    let Finished { outcome, verdict, events, .. } = finished;
    let failed = |(reason, why): (&str, &str), observed: String| {
        Graded::Failed(Box::new(Failure {
            schedule: part.name["part".len()..].to_owned(),
            title: format!("your moves, under {}", lock_title(part)),
            reason: reason.to_owned(),
            why: why.to_owned(),
            expected: "The tick is paid twice. One payment is from a former holder: it arrives after another replica \
                got the lock."
                .to_owned(),
            observed,
            steps: scenario.to_toml(),
            at: last_move(&events),
            evidence: cloned(&events),
            run: None,
            later: None,
        }))
    };
    match outcome {
        Outcome::Held => None,
        Outcome::Failed => {
            let reason = match verdict.most_effects() {
                0 | 1 => ("one effect", "The tick was paid at most once."),
                _ => (
                    "nothing stale",
                    "The bank accepted two payments for the tick, but neither came from a former holder.",
                ),
            };
            Some(failed(reason, observed(&verdict)))
        }
        // A scenario step could not finish. For example, it waited for a replica that never got a quorum.
        Outcome::Inconclusive(what) | Outcome::NotApplicable(what) => Some(failed(
            ("a move did not end", "One of your moves could not be completed."),
            format!("{what}. {}", observed(&verdict)),
        )),
        Outcome::BadScenario(message) => {
            Some(Graded::YourError(Mistake { message, schedule: Some(part.name.to_owned()), ..Mistake::default() }))
        }
        other => Some(Graded::LabFailed { why: cause(&other) }),
    }
}

/// Counts the job's effects (payments) that provably arrived after another replica had acquired the lock.
fn stale_effects(verdict: &Verdict) -> usize {
    verdict.stale_effects.iter().filter(|found| found.certain).count()
}

fn observed(verdict: &Verdict) -> String {
    format!(
        "Payments that the bank accepted for the tick: {}. From a former holder: {}. Outcomes by replica: {}.",
        verdict.most_effects(),
        stale_effects(verdict),
        outcomes(verdict)
    )
}

fn outcomes(verdict: &Verdict) -> String {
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

fn lock_title(part: &Part) -> String {
    film::lock_title(&part.strategy.into())
}

fn cloned(events: &[Arc<Event>]) -> Vec<Event> {
    events.iter().map(|event| (**event).clone()).collect()
}

/// Explains why a run ended without a pass or fail result.
fn cause(outcome: &Outcome) -> String {
    match outcome {
        Outcome::LabFailed(why)
        | Outcome::Inconclusive(why)
        | Outcome::NotApplicable(why)
        | Outcome::BadScenario(why) => why.clone(),
        Outcome::Interrupted => "the lab was stopped".to_owned(),
        Outcome::Held | Outcome::Failed => "a run ended unexpectedly".to_owned(),
    }
}
