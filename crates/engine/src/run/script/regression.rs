//! Turns the main incident of a run into a regression test. The test is run once on real stores, and is returned only
//! if it reproduces the incident. The results of this trial run become the test's expectations.

use std::sync::Arc;
use std::time::Duration;

use domain::action::Action;
use domain::event::{EffectAnswer, Event, Kind, in_force};
use domain::judge::{Finding, Judge, Verdict};
use domain::setup::Setup;
use scenario::{Bound, Expect, FileProblem, Scenario, Step};
use tokio_util::sync::CancellationToken;

use super::incident::{self, IncidentAttempt, RecordedIncident, findings};
use super::{gated, of_log};
use crate::lab::Lab;
use crate::run::runner::{Finished, RunOutcome, run_cancellable};

/// How many times the generated test may be run. A retry is allowed, because a short lease can expire too early on a
/// busy machine.
const MAX_TRIES: usize = 2;
const MAX_NAME_CHARS: usize = 60;

const HEADER: &str = "# [expect] states what happened in the lab, including any harm.\n\
                      # To test a fix, change [setup], and write the results that you want into [expect].\n";

pub struct RegressionTest {
    /// The scenario's name, which is also a valid file name.
    pub name: String,
    pub toml: String,
}

#[derive(Debug, thiserror::Error)]
pub enum RegressionError {
    #[error("This job has not run with the current lock and bank's check. Play a tick to its end first.")]
    NoIncident,
    #[error(
        "The lab could not reproduce this incident: {0}. You can still copy the run's steps from the Scenario tab, \
         but without an `[expect]` table."
    )]
    NotRepeated(ReplayError),
}

#[derive(Debug, thiserror::Error)]
pub enum ReplayError {
    #[error("its log has no beginning")]
    NoBeginning,
    #[error("it involves more than {} replicas", Setup::MAX_LIVE_REPLICAS)]
    TooManyReplicas,
    #[error("{}", .0.first().map_or("", |problem| &problem.what))]
    Invalid(Vec<FileProblem>),
    #[error("the test took too long")]
    Interrupted,
    #[error("the test takes more than {} s", .0.as_secs())]
    OverLimit(Duration),
    /// The replay ended without a verdict.
    #[error("{why}")]
    Unfinished { why: String },
    #[error("{original} in the original run, but {replay} in the replay")]
    OtherHolders { original: String, replay: String },
    #[error("the original run's {kind} did not happen in the replay")]
    NoViolation { kind: &'static str },
}

pub async fn write(
    lab: &Lab,
    events: &[Arc<Event>],
    schedule: &str,
    cancel: &CancellationToken,
) -> Result<RegressionTest, RegressionError> {
    let current = in_force(events);
    let mut incident = incident::find(current, schedule).ok_or(RegressionError::NoIncident)?;
    let (setup, steps) = match played_by_hand(events) {
        Some(played) => {
            let is_reset = |event: &Arc<Event>| matches!(event.kind, Kind::StepBegan { action: Action::Reset, .. });
            incident.attempts = incident::attempts(&current[current.iter().rposition(is_reset).unwrap_or(0)..]);
            played
        }
        None => {
            gated::extend_candidate_timeouts(&mut incident);
            (Setup { lockstep: false, ..gated::setup(&incident) }, gated::steps(&incident))
        }
    };
    let scenario = scenario(events, setup, steps).map_err(RegressionError::NotRepeated)?;
    // The time between the moves stays in the test only if the incident needs it.
    let mut without_pass_time = scenario.clone();
    without_pass_time.steps.retain(|step| !matches!(step.action, Action::PassTime { .. }));
    if without_pass_time.steps.len() < scenario.steps.len()
        && let Ok(verdict) = check(&incident, run_cancellable(lab, &without_pass_time, None, cancel).await)
        && has_outcomes_of(&verdict, events)
    {
        return Ok(to_regression_test(without_pass_time, &verdict));
    }
    let mut tries = 1;
    loop {
        let finished = run_cancellable(lab, &scenario, None, cancel).await;
        match check(&incident, finished) {
            Ok(verdict) => return Ok(to_regression_test(scenario, &verdict)),
            Err(_) if tries < MAX_TRIES => tries += 1,
            Err(why) => {
                tracing::debug!(
                    scenario = scenario.to_toml(),
                    %why,
                    "the generated test did not reproduce the incident"
                );
                return Err(RegressionError::NotRepeated(why));
            }
        }
    }
}

fn has_outcomes_of(verdict: &Verdict, events: &[Arc<Event>]) -> bool {
    let mut judge = Judge::default();
    events.iter().for_each(|event| judge.push(event));
    let outcomes = |verdict: &Verdict| verdict.ticks.iter().map(|tick| tick.outcome).collect::<Vec<_>>();
    outcomes(&judge.verdict()) == outcomes(verdict)
}

fn to_regression_test(scenario: Scenario, verdict: &Verdict) -> RegressionTest {
    let scenario = Scenario { expect: expectations(verdict), ..scenario };
    RegressionTest { toml: format!("{HEADER}{}", scenario.to_toml()), name: scenario.name }
}

/// The set-up and the moves of a run that was played with `step`. They leave nothing to chance, so they are the test.
fn played_by_hand(events: &[Arc<Event>]) -> Option<(Setup, Vec<Action>)> {
    let Scenario { setup, steps, .. } = of_log(events);
    let is_repeated = |action: &Action| {
        let drives_replicas = matches!(
            action,
            Action::Fire(_) | Action::Step { .. } | Action::StepEach { .. } | Action::Advance(_) | Action::Wait(_)
        );
        drives_replicas || matches!(action, Action::Add(_) | Action::Schedule(_)) || incident::is_move(action)
    };
    let actions: Vec<Action> = steps.into_iter().map(|step| step.action).filter(is_repeated).collect();
    actions.iter().any(|action| action.as_step().is_some()).then_some((setup, actions))
}

/// Builds the scenario that reproduces the incident. Validates it like a scenario file, because an imported log may
/// contain invalid values.
fn scenario(events: &[Arc<Event>], setup: Setup, steps: Vec<Action>) -> Result<Scenario, ReplayError> {
    let Some(Kind::Began { title, .. }) = events.first().map(|event| &event.kind) else {
        return Err(ReplayError::NoBeginning);
    };
    if setup.replicas.len() > Setup::MAX_LIVE_REPLICAS {
        return Err(ReplayError::TooManyReplicas);
    }
    let steps = steps.into_iter().map(|action| Step { span: 0..0, action }).collect();
    let scenario = Scenario { name: file_name(title), title: title.clone(), timed: false, setup, steps, ..of_log(&[]) };
    Scenario::parse(&scenario.to_toml()).map_err(ReplayError::Invalid)
}

fn file_name(title: &str) -> String {
    let start: String = title.to_ascii_lowercase().chars().take(MAX_NAME_CHARS).collect();
    let words: Vec<&str> = start.split(|c: char| !c.is_ascii_alphanumeric()).filter(|word| !word.is_empty()).collect();
    if words.is_empty() { "incident".to_owned() } else { words.join("-") }
}

/// Returns the verdict if the run reproduced the incident: the same replicas entered the critical section, the same
/// effects were accepted, and each kind of violation occurred again.
fn check(incident: &RecordedIncident, finished: Finished) -> Result<Verdict, ReplayError> {
    match finished.outcome {
        RunOutcome::Held | RunOutcome::Failed => {}
        RunOutcome::Interrupted => return Err(ReplayError::Interrupted),
        RunOutcome::BadScenario(why)
        | RunOutcome::Inconclusive(why)
        | RunOutcome::NotApplicable(why)
        | RunOutcome::LabFailed(why) => return Err(ReplayError::Unfinished { why }),
    }
    let replayed = incident::attempts(&finished.events);
    let (original_holders, replay_holders) = (holders(&incident.attempts), holders(&replayed));
    if original_holders != replay_holders {
        return Err(ReplayError::OtherHolders {
            original: describe(&original_holders),
            replay: describe(&replay_holders),
        });
    }
    let kinds = ["overlap", "payment by a former holder", "foreign release"].into_iter().zip(incident.violations);
    for ((kind, was_in_original), found) in kinds.zip(findings(&finished.verdict)) {
        if was_in_original && !found.iter().any(|finding| finding.certain) {
            return Err(ReplayError::NoViolation { kind });
        }
    }
    Ok(finished.verdict)
}

/// Formats the result of [`holders`] for the user, such as "A paid and B worked without paying".
fn describe(holders: &[(&str, bool)]) -> String {
    let describe_holder = |(replica, has_paid): &(&str, bool)| {
        format!("{replica} {}", if *has_paid { "paid" } else { "worked without paying" })
    };
    if holders.is_empty() {
        return "no replica worked".to_owned();
    }
    holders.iter().map(describe_holder).collect::<Vec<_>>().join(" and ")
}

/// For each attempt that entered the critical section, returns its replica and whether its effect was accepted.
fn holders(attempts: &[IncidentAttempt]) -> Vec<(&str, bool)> {
    let entered = attempts.iter().filter(|attempt| attempt.entered.is_some());
    let mut holders: Vec<_> = entered
        .map(|attempt| (attempt.id.replica.as_str(), matches!(attempt.settled, Some((EffectAnswer::Accepted, _)))))
        .collect();
    holders.sort_unstable();
    holders
}

fn expectations(verdict: &Verdict) -> Expect {
    let bound = |found: &[Finding]| {
        Some(Bound {
            min: found.iter().filter(|finding| finding.certain).count() as u64,
            max: Some(found.len() as u64),
        })
    };
    let [overlaps, stale_effects, foreign_releases] = findings(verdict).map(bound);
    let missed = verdict.missed_slots.len() as u64;
    Expect {
        overlaps,
        stale_effects,
        foreign_releases,
        effects_per_slot: Some(Bound::exactly(verdict.most_effects().into())),
        missed_slots: Some(Bound { min: missed, max: (!verdict.has_unlisted_slots).then_some(missed) }),
        ..Expect::default()
    }
}
