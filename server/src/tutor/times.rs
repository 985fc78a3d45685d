//! Plays the runs of "Try your own lock times". Learners with the same script share a run. None is stored, because anybody
//! can ask for any number of different ones.

use std::sync::Arc;
use std::time::Duration;

use app::lesson::times::compose::{self, TimesRequest, WaitFor};
use app::lesson::times::data::{TimesPage, TimesRunStatus};
use course::lesson::times::{Findings, RunPlan};
use domain::event::{Event, RunKind};
use engine::run::runner::{RunOutcome, run_cancellable};
use film::timeline::{TickIndex, Timeline};
use scenario::Scenario;
use tokio_util::sync::CancellationToken;

use super::Tutor;
use super::shared_runs::{SharedOutcome, SharedRuns, Tab, TooManyRuns};
use crate::live::starts_at_once;

/// One learner's runs play side by side even on a small machine.
const MIN_PERMITS: usize = 4;
/// How long a request waits for runs to end. The page then asks again.
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);
const TOO_SLOW_MESSAGE: &str = "This machine was too busy to follow your times, so the run says nothing about them.";

type TimesResult = (Findings, Timeline);

#[derive(Clone)]
pub struct LockTimes {
    tutor: Tutor,
    shared: SharedRuns<Scenario, TimesResult>,
}

impl LockTimes {
    pub fn new(tutor: Tutor) -> LockTimes {
        LockTimes { shared: SharedRuns::new(tutor.clone(), starts_at_once().max(MIN_PERMITS)), tutor }
    }

    /// Starts the request's runs, and waits for as many of them as it asks for.
    pub async fn page(&self, learner: &str, request: &TimesRequest) -> Result<TimesPage, TooManyRuns> {
        let plans = request.plans();
        let scenarios: Vec<Scenario> = plans.iter().map(RunPlan::scenario).collect();
        let required_count = match request.wait_for {
            WaitFor::Nothing => 0,
            WaitFor::Count(count) => count.min(plans.len()),
            WaitFor::All => plans.len(),
        };

        // Sending the form again repeats the runs that were inconclusive.
        if !matches!(request.wait_for, WaitFor::Count(_)) {
            self.shared.forget_inconclusive(learner, &scenarios);
        }
        let mut changes = self.shared.changes();
        let tab = Tab { learner: learner.to_owned(), id: request.tab };
        self.shared
            .request(&tab, &scenarios, |index, cancel| play(self.tutor.clone(), plans[index].clone(), cancel))?;

        let ended_count = || scenarios.iter().filter(|scenario| self.shared.has_ended(learner, scenario)).count();
        let enough_ended = changes.wait_for(|()| ended_count() >= required_count);
        self.tutor.0.shutdown.run_until_cancelled(tokio::time::timeout(WAIT_TIMEOUT, enough_ended)).await;

        let status = |(plan, scenario)| match self.shared.outcome(learner, scenario) {
            None => TimesRunStatus::Running,
            Some(Err(why)) => TimesRunStatus::Inconclusive(why),
            Some(Ok((findings, timeline))) => TimesRunStatus::Measured(compose::measured(plan, findings, timeline)),
        };
        Ok(request.page(plans.iter().zip(&scenarios).map(status).collect()))
    }
}

async fn play(tutor: Tutor, plan: RunPlan, cancel: CancellationToken) -> SharedOutcome<TimesResult> {
    let outcome = Box::pin(play_once(&tutor, &plan, &cancel)).await;
    if outcome.is_ok() || cancel.is_cancelled() {
        return outcome;
    }

    Box::pin(play_once(&tutor, &plan, &cancel)).await
}

async fn play_once(tutor: &Tutor, plan: &RunPlan, cancel: &CancellationToken) -> SharedOutcome<TimesResult> {
    let tag = RunKind::Lesson.tag(format!("times/{}", plan.case.name()));
    let finished = run_cancellable(&tutor.0.lab, &plan.scenario(), Some(tag), cancel).await;
    match finished.outcome {
        RunOutcome::Held | RunOutcome::Failed => {}
        RunOutcome::Interrupted => return Err("The run was interrupted.".to_owned()),
        RunOutcome::BadScenario(why)
        | RunOutcome::Inconclusive(why)
        | RunOutcome::NotApplicable(why)
        | RunOutcome::LabFailed(why) => return Err(format!("The run could not be finished: {why}.")),
    }
    let log: Vec<Event> = finished.events.into_iter().map(Arc::unwrap_or_clone).collect();
    let findings = plan.findings(&log, &finished.verdict).ok_or(TOO_SLOW_MESSAGE)?;
    let draw = move || {
        let index = film::LogIndex::of(&log);
        let job = &finished.verdict.ticks.first()?.slot.schedule;
        let window = TickIndex::of(&log, &index).around(job, 0, finished.verdict.ticks.len());
        window.timeline(&log, &index, &finished.verdict.ticks)
    };
    let drawn = tokio::task::spawn_blocking(draw).await.ok().flatten();
    Ok((findings, drawn.ok_or("The run’s timeline could not be drawn.")?.0))
}
