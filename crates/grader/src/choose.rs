//! Grades exercise `choose`, in which the learner picks a lock set-up for each use case ("story"). Runs the story's
//! scenarios with that set-up, and checks the verdicts against the story's requirements. A set-up that needs an
//! unavailable store fails without a run.

use std::sync::Arc;

use course::homework::choose::choices::{LockChoice, read};
use course::homework::choose::stories::{STORIES, Story};
use course::homework::{Failure, Graded, Mistake};
use domain::event::{CommandName, Event, Kind, RunKind};
use domain::ids::Endpoint;
use domain::machine::LockState;
use domain::strategy;
use engine::lab::Lab;
use engine::run::runner::{Finished, RunOutcome, run};
use engine::sleep::SleepWatch;
use scenario::{FileProblem, Scenario};

use super::graded::last_move_seq;
use super::last_choices::StoryResult;
use super::{GraderState, GradingProgress};

// The kinds of failure that a stalled machine can also cause. A run that fails in one of these ways is repeated.
const REASON_MISSED_TICK: &str = "missed";
const REASON_LOST_LOCK: &str = "lost the lock";
const REASON_SLOW_TAKEOVER: &str = "takeover";

/// The log of each scenario of a story that has passed, or why it did not pass.
pub type StoryLogs = Result<Vec<Vec<Arc<Event>>>, Box<Graded>>;

/// A requirement that the learner's chosen lock set-up failed to meet.
struct UnmetRequirement {
    /// A short identifier for the kind of failure. These identifiers must stay stable.
    reason: &'static str,
    /// An explanation for the learner.
    why: &'static str,
    expected: String,
    observed: String,
    /// The sequence number of the event that shows the violation, or 0 if no scenario was run.
    at: u64,
}

/// Tests the learner's lock set-up for every use case in `STORIES`, and reports all that fail. The runs mostly wait for
/// leases to expire, so all stories play side by side.
pub(super) async fn grade(lab: &Lab, text: &str, progress: &GradingProgress) -> Graded {
    let choices = match read(text) {
        Ok(choices) => choices,
        Err(mistake) => return Graded::YourError(mistake),
    };
    progress.set_total(STORIES.len());
    let last_choices = &lab.extension::<GraderState>().last_choices;
    let stories = STORIES.iter().zip(&choices).enumerate().map(|(index, (story, choice))| {
        let number = index + 1;
        let cached_result =
            progress.learner().and_then(|learner| last_choices.reusable_result(learner, &choices, index));
        let result = async move {
            match cached_result {
                Some(result) => result,
                None => {
                    let logs = Box::pin(play_story(lab, number, story, choice)).await;
                    with_stored_run(logs.map(|logs| u32::try_from(logs.len()).unwrap_or(u32::MAX)), progress).await
                }
            }
        };
        async move { progress.track(&number.to_string(), story.title, result).await }
    });
    let sleeps = SleepWatch::start();
    let results = futures_util::future::join_all(stories).await;
    if let Some(learner) = progress.learner()
        && !sleeps.has_slept()
    {
        last_choices.remember(learner, &choices, &results);
    }
    let passed_scenario_count = results.iter().flatten().sum();
    if let Some(graded) = Graded::of_unpassed(results.into_iter().filter_map(Result::err).map(|graded| *graded)) {
        return graded;
    }
    let details = choices.iter().zip(1..).map(|(choice, number)| format!("{number}: {}", choice.summary()));
    Graded::Passed {
        case_count: passed_scenario_count,
        score: None,
        details: Some(details.collect::<Vec<_>>().join("; ")),
        nights: Vec::new(),
    }
}

/// Replaces the log of a failure with its stored run, where runs are stored.
async fn with_stored_run(result: StoryResult, progress: &GradingProgress) -> StoryResult {
    let Err(graded) = result else { return result };
    let log = match &*graded {
        Graded::Failed(failure) if !failure.evidence.is_empty() => failure.evidence.iter().cloned().map(Arc::new),
        _ => return Err(graded),
    };
    Err(match progress.save_run(log.collect()).await {
        Ok(None) => graded,
        Ok(run) => Box::new(graded.stored_as(run)),
        Err(error) => Box::new(Graded::LabFailed { why: error.to_string() }),
    })
}

/// Runs the scenarios of one use case.
pub(super) async fn play_story(lab: &Lab, number: usize, story: &Story, choice: &LockChoice) -> StoryLogs {
    if let Some(violation) = missing_store(story, choice) {
        return Err(failed_story(number, story, choice, String::new(), violation, &[]));
    }

    let mut logs = Vec::new();
    for file in story.scenarios {
        let scenario = scenario_with_choice(file, choice).map_err(|why| Box::new(Graded::LabFailed { why }))?;
        let play = || Box::pin(run(lab, &scenario, Some(RunKind::Homework.tag(format!("choose/{number}")))));
        let mut finished = play().await;
        // A stalled machine can make a good lock look stuck or slow, so confirm the result with a second run.
        let may_be_due_to_stall = unmet_requirement(story, &finished).is_some_and(|unmet| match unmet.reason {
            REASON_SLOW_TAKEOVER => !lease_rules_out_takeover(story, choice),
            reason => matches!(reason, REASON_MISSED_TICK | REASON_LOST_LOCK),
        });
        if may_be_due_to_stall || matches!(finished.outcome, RunOutcome::Inconclusive(_)) {
            finished = play().await;
        }
        match &finished.outcome {
            RunOutcome::Held | RunOutcome::Failed => {}
            RunOutcome::Inconclusive(what) | RunOutcome::NotApplicable(what) => {
                let violation = UnmetRequirement {
                    reason: "nobody came",
                    why: "The scenario could not continue, because a replica never reached an expected state.",
                    expected: "The scenario runs to completion.".to_owned(),
                    observed: as_sentence(what),
                    at: last_move_seq(&finished.events),
                };
                return Err(failed_story(number, story, choice, scenario.to_toml(), violation, &finished.events));
            }
            RunOutcome::BadScenario(message) => {
                let message = format!("story {number}: {message}");
                return Err(Box::new(Graded::YourError(Mistake { message, ..Mistake::default() })));
            }
            RunOutcome::LabFailed(why) => return Err(Box::new(Graded::LabFailed { why: why.clone() })),
            RunOutcome::Interrupted => {
                return Err(Box::new(Graded::LabFailed { why: "the lab was stopped".to_owned() }));
            }
        }
        if let Some(violation) = unmet_requirement(story, &finished) {
            return Err(failed_story(number, story, choice, scenario.to_toml(), violation, &finished.events));
        }
        logs.push(finished.events);
    }
    Ok(logs)
}

/// Whether the lease is so far above the story's limit that no second run could take over in time.
fn lease_rules_out_takeover(story: &Story, choice: &LockChoice) -> bool {
    let has_lease = strategy::info(&choice.strategy.strategy).is_some_and(|info| info.has_lease);
    has_lease && story.max_takeover_ms.is_some_and(|max_ms| choice.lease_ms >= 2 * max_ms)
}

/// Parses a scenario file and applies the learner's strategy, guard, lease and renewal setting.
fn scenario_with_choice(file: &str, choice: &LockChoice) -> Result<Scenario, String> {
    let mut scenario = Scenario::parse(file).map_err(|problems| FileProblem::render_all(&problems, "the scenario"))?;
    scenario.setup.strategy = choice.strategy.clone();
    scenario.setup.guard = choice.guard.into_iter().collect();
    scenario.setup.lease_ms = choice.lease_ms;
    scenario.setup.renew = choice.renew;
    Ok(scenario)
}

/// Returns a violation if the learner's set-up needs a store that is unavailable in this use case.
fn missing_store(story: &Story, choice: &LockChoice) -> Option<UnmetRequirement> {
    let info = strategy::info(&choice.strategy.strategy)?;
    let violation = |why, expected: &str, observed: String| {
        Some(UnmetRequirement { reason: "not there", why, expected: expected.to_owned(), observed, at: 0 })
    };
    let lock_title = film::lock_title(&choice.strategy);
    let needed_redis_nodes = info.uses.iter().filter(|endpoint| matches!(endpoint, Endpoint::Redis(_))).count();
    if !story.has_postgres && info.uses.contains(&Endpoint::Postgres) {
        let observed = format!("“{lock_title}” keeps its lock in Postgres.");
        return violation("This story's system has no Postgres.", "A lock in Redis.", observed);
    }
    if let Some(guard) = choice.guard.filter(|guard| !story.has_postgres && guard.needs_epoch()) {
        let guard_title = film::guard_title(Some(guard));
        let observed = format!("The bank's check “{guard_title}” needs fencing tokens, which only Postgres generates.");
        return violation(
            "This story's system has no Postgres.",
            "A check that works without fencing tokens, or none.",
            observed,
        );
    }
    if story.redis_nodes == 0 && needed_redis_nodes > 0 {
        let observed = format!("“{lock_title}” keeps its lock in Redis.");
        return violation("This story's system has no Redis.", "A lock in Postgres.", observed);
    }
    if needed_redis_nodes > story.redis_nodes {
        let observed = format!(
            "{lock_title} needs {needed_redis_nodes} independent nodes, and the story has {}.",
            story.redis_nodes
        );
        return violation(
            "This story's system has too few Redis nodes.",
            "A lock that works with the story's nodes.",
            observed,
        );
    }
    None
}

/// Returns the first requirement of the use case that the run violated.
fn unmet_requirement(story: &Story, finished: &Finished) -> Option<UnmetRequirement> {
    let Finished { verdict, events, .. } = finished;
    let end_seq = last_move_seq(events);
    let violation = |reason, why, expected: &str, observed: String, at| {
        Some(UnmetRequirement { reason, why, expected: expected.to_owned(), observed, at })
    };
    if story.forbids_overlaps
        && let Some(overlap) = verdict.overlaps.iter().find(|found| found.certain)
    {
        let at = overlap.events.last().copied().unwrap_or(end_seq);
        let why = "Two replicas ran the job at the same time.";
        return violation("overlap", why, "Only one replica runs the job at a time.", as_sentence(&overlap.text), at);
    }
    if story.forbids_lost_locks
        && let Some((at, after_ms)) = find_lock_lost_during_job(events)
    {
        let why = "The store took the lock from A while A was still working, so B can run the job at the same time.";
        let observed = format!("A lost the lock {} into its job.", film::rounded_span(after_ms));
        return violation(REASON_LOST_LOCK, why, "A holds the lock until its job ends.", observed, at);
    }
    if story.forbids_duplicates
        && let Some(stale) = verdict.stale_effects.iter().find(|found| found.certain)
    {
        let at = stale.events.last().copied().unwrap_or(end_seq);
        let why = "The bank accepted a former holder's payment.";
        return violation(
            "stale effect",
            why,
            "The bank accepts no payment from a former holder.",
            as_sentence(&stale.text),
            at,
        );
    }
    if story.forbids_duplicates && verdict.most_effects() > 1 {
        let observed = format!("The bank accepted {} payments for one tick.", verdict.most_effects());
        let why = "A tick was paid twice.";
        return violation("two effects", why, "Each tick is paid once.", observed, end_seq);
    }
    if story.needs_concurrent_slots && !verdict.missed_slots.is_empty() {
        let expected = "Three replicas work in parallel and finish all 60 ticks within 2 s.";
        let observed = "B could not start the next tick while A was working. Without parallelism, 60 ticks of 50 ms \
            take at least 3 s.";
        return violation(
            "too slow",
            "Your lock lets only one job run at a time, but the jobs must run in parallel.",
            expected,
            observed.to_owned(),
            end_seq,
        );
    }
    if story.needs_every_slot && !verdict.missed_slots.is_empty() {
        let observed = "The bank has no payment for one of the ticks.".to_owned();
        return violation(REASON_MISSED_TICK, "A tick was never paid.", "Every tick is paid.", observed, end_seq);
    }
    if let Some(max_ms) = story.max_takeover_ms {
        let limit = format!("Another replica gets the lock within {max_ms} ms.");
        for takeover in &verdict.takeover_ms {
            let observed = match takeover {
                Some(ms) if *ms <= max_ms => continue,
                Some(ms) => format!("Another replica got the lock only after {ms} ms."),
                None => "Replica B was still without the lock when it gave up waiting.".to_owned(),
            };
            let why = if takeover.is_none()
                && finished.scenario.setup.strategy.strategy == strategy::pg_claim::INFO.name
            {
                "A had marked its claim as being sent when it stopped. Nobody knows whether that payment has arrived, \
                 so the optimistic claim never gives this tick to another replica, however short the lease is."
            } else {
                "The takeover took too long."
            };
            return violation(REASON_SLOW_TAKEOVER, why, &limit, observed, end_seq);
        }
    }
    if let Some(max) = story.max_redis_commands {
        let count = count_redis_commands(events);
        if count > max {
            let limit = format!("At most {max} commands to Redis per tick.");
            let observed = format!("A sent {count} commands for its tick.");
            return violation("load", "The lock needs too many commands.", &limit, observed, end_seq);
        }
    }
    None
}

fn as_sentence(finding: &str) -> String {
    let mut sentence = format!("{finding}.");
    sentence.get_mut(..1).into_iter().for_each(str::make_ascii_uppercase);
    sentence
}

/// Finds the first event that shows the store without the first holder's lock while that holder still works. Returns
/// the event's sequence number, and how many milliseconds the holder had worked by then.
fn find_lock_lost_during_job(events: &[Arc<Event>]) -> Option<(u64, u64)> {
    let (began_us, holder) = events.iter().find_map(|event| match &event.kind {
        Kind::Entered { attempt, .. } => Some((event.at_us, attempt)),
        _ => None,
    })?;
    let work_ended =
        events.iter().find(|event| matches!(&event.kind, Kind::WorkEnded { attempt, .. } if attempt == holder))?;
    let mut events_during_job = events
        .iter()
        .filter(|event| event.at_us > began_us && event.until_us.unwrap_or(event.at_us) < work_ended.at_us);
    let loss = events_during_job.find(|event| match &event.kind {
        Kind::StoreSays { state, owner, .. } => {
            *state != LockState::Held || owner.as_ref().is_some_and(|owner| owner != holder)
        }
        _ => false,
    })?;
    Some((loss.seq, (loss.at_us - began_us) / 1000))
}

/// Counts the commands that replica A sent to Redis for a complete attempt. Returns 0 if a fault kept A from releasing
/// the lock.
fn count_redis_commands(events: &[Arc<Event>]) -> usize {
    let command_name = |event: &Arc<Event>| match &event.kind {
        Kind::Sent { attempt: Some(attempt), command, .. }
            if attempt.replica == "A" && command.to != Endpoint::Postgres =>
        {
            Some(command.name.clone())
        }
        _ => None,
    };
    let sent: Vec<_> = events.iter().filter_map(command_name).collect();
    if sent.iter().any(|name| *name == CommandName::Release) { sent.len() } else { 0 }
}

fn failed_story(
    number: usize,
    story: &Story,
    choice: &LockChoice,
    steps: String,
    violation: UnmetRequirement,
    events: &[Arc<Event>],
) -> Box<Graded> {
    let UnmetRequirement { reason, why, expected, observed, at } = violation;
    Box::new(Graded::Failed(Box::new(Failure {
        test_case: number.to_string(),
        title: format!("{}, with {}", story.title, choice.summary()),
        reason: reason.to_owned(),
        why: why.to_owned(),
        expected,
        observed,
        steps,
        evidence: events.iter().map(|event| (**event).clone()).collect(),
        at,
        ..Failure::default()
    })))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_takeover_is_played_again_unless_the_lease_explains_it() {
        let story = STORIES.iter().find(|story| story.max_takeover_ms == Some(3000)).unwrap();
        let model = read(course::homework::choose::EXERCISE.model).unwrap()[0].clone();

        for (strategy, lease_ms, is_ruled_out) in
            [("pg-lease", 30_000, true), ("pg-lease", 3100, false), ("pg-row-lock", 30_000, false)]
        {
            let choice = LockChoice { strategy: strategy.into(), lease_ms, ..model.clone() };
            assert_eq!(lease_rules_out_takeover(story, &choice), is_ruled_out, "{strategy} with {lease_ms} ms");
        }
    }
}
