//! Plays the runs of "Try your own lock times". Learners with the same script share a run, and the latest runs stay in
//! memory. None is stored, because anybody can ask for any number of different ones.
//!
//! Each tab of a learner waits for one set of runs. Newer values cancel the runs that nobody else waits for.

use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use app::lesson::times::compose::{self, TimesRequest, WaitFor};
use app::lesson::times::data::{TimesPage, TimesRunStatus};
use course::lesson::times::{Findings, RunPlan};
use domain::event::{Event, RunKind};
use engine::run::runner::{RunOutcome, run_cancellable};
use film::timeline::{TickIndex, Timeline};
use parking_lot::Mutex;
use scenario::Scenario;
use tokio::sync::watch;
use tokio_util::sync::CancellationToken;

use super::Tutor;
use crate::fair_queue::FairQueue;
use crate::live::starts_at_once;

/// One learner's runs play side by side even on a small machine.
const MIN_PERMITS: usize = 4;
/// No more runs may wait or play. That is four for each of 64 learners.
const MAX_UNFINISHED_RUNS: usize = 256;
/// A further tab takes the place of the one that has asked least recently.
const MAX_TABS_PER_LEARNER: usize = 4;
const MAX_CACHED_RUNS: usize = 256;
/// How long a request waits for runs to end. The page then asks again.
const WAIT_TIMEOUT: Duration = Duration::from_secs(10);
const TOO_SLOW_MESSAGE: &str = "This machine was too busy to follow your times, so the run says nothing about them.";

#[derive(Clone)]
pub struct LockTimes(Arc<LockTimesState>);

#[derive(Debug, thiserror::Error)]
#[error("Too many runs are waiting. Try again in a minute.")]
pub struct TooManyRuns;

struct LockTimesState {
    tutor: Tutor,
    permits: FairQueue,
    runs: Mutex<TimesRuns>,
    run_ended: watch::Sender<()>,
}

/// What a run has shown, or why it shows nothing.
type TimesRunOutcome = Result<(Findings, Timeline), String>;

#[derive(Default)]
struct TimesRuns {
    unfinished: Vec<UnfinishedRun>,
    /// The oldest first.
    ended: VecDeque<(Scenario, TimesRunOutcome)>,
    /// What each tab waits for, the oldest request first.
    awaited: Vec<(Tab, Vec<Scenario>)>,
}

#[derive(Clone, PartialEq, Eq)]
struct Tab {
    learner: String,
    /// `None` until the page's program has been loaded.
    id: Option<u64>,
}

struct UnfinishedRun {
    scenario: Scenario,
    cancel: CancellationToken,
}

impl LockTimes {
    pub fn new(tutor: Tutor) -> LockTimes {
        let permits = FairQueue::new(starts_at_once().max(MIN_PERMITS));
        LockTimes(Arc::new(LockTimesState {
            tutor,
            permits,
            runs: Mutex::default(),
            run_ended: watch::Sender::new(()),
        }))
    }

    /// Starts the request's runs, and waits for as many of them as it asks for.
    pub async fn page(&self, learner: &str, request: &TimesRequest) -> Result<TimesPage, TooManyRuns> {
        let plans = request.plans();
        let scenarios: Vec<Scenario> = plans.iter().map(RunPlan::scenario).collect();
        let mut run_ended = self.0.run_ended.subscribe();
        let required_count = match request.wait_for {
            WaitFor::Nothing => 0,
            WaitFor::Count(count) => count.min(plans.len()),
            WaitFor::All => plans.len(),
        };
        self.request_runs(&Tab { learner: learner.to_owned(), id: request.tab }, &plans, &scenarios, request.wait_for)?;
        let enough_ended = run_ended.wait_for(|()| {
            let runs = self.0.runs.lock();
            scenarios.iter().filter(|scenario| runs.outcome_of(scenario).is_some()).count() >= required_count
        });
        self.0.tutor.0.shutdown.run_until_cancelled(tokio::time::timeout(WAIT_TIMEOUT, enough_ended)).await;
        let runs = self.0.runs.lock();
        let status = |(plan, scenario)| match runs.outcome_of(scenario).cloned() {
            None => TimesRunStatus::Running,
            Some(Err(why)) => TimesRunStatus::Inconclusive(why),
            Some(Ok((findings, timeline))) => TimesRunStatus::Measured(compose::measured(plan, findings, timeline)),
        };
        Ok(request.page(plans.iter().zip(&scenarios).map(status).collect()))
    }

    fn request_runs(
        &self,
        tab: &Tab,
        plans: &[RunPlan],
        scenarios: &[Scenario],
        wait_for: WaitFor,
    ) -> Result<(), TooManyRuns> {
        let mut runs = self.0.runs.lock();
        // Sending the form again repeats the runs that were inconclusive.
        if !matches!(wait_for, WaitFor::Count(_)) {
            runs.ended.retain(|(scenario, outcome)| outcome.is_ok() || !scenarios.contains(scenario));
        }
        for index in runs.set_awaited(tab, scenarios)? {
            let cancel = self.0.tutor.0.shutdown.child_token();
            runs.unfinished.push(UnfinishedRun { scenario: scenarios[index].clone(), cancel: cancel.clone() });
            self.0.tutor.0.tasks.spawn(self.0.clone().play(tab.learner.clone(), plans[index].clone(), cancel));
        }
        Ok(())
    }
}

impl TimesRuns {
    fn outcome_of(&self, scenario: &Scenario) -> Option<&TimesRunOutcome> {
        self.ended.iter().find(|(other, _)| other == scenario).map(|(_, outcome)| outcome)
    }

    /// Replaces what the tab waits for. Returns the indices of the scenarios that have to be started.
    fn set_awaited(&mut self, tab: &Tab, scenarios: &[Scenario]) -> Result<Vec<usize>, TooManyRuns> {
        // A tab that has been loaded takes over from its first request, which had no id.
        let is_replaced = |other: &Tab, others_scenarios: &[Scenario]| {
            other == tab || (other.learner == tab.learner && other.id.is_none() && others_scenarios == scenarios)
        };
        self.awaited.retain(|(other, others_scenarios)| !is_replaced(other, others_scenarios));

        let own: Vec<usize> = (0..self.awaited.len()).filter(|at| self.awaited[*at].0.learner == tab.learner).collect();
        if own.len() >= MAX_TABS_PER_LEARNER {
            self.awaited.remove(own[0]);
        }
        self.awaited.push((tab.clone(), scenarios.to_vec()));

        let awaited = &self.awaited;
        let is_unwanted =
            |run: &mut UnfinishedRun| !awaited.iter().any(|(_, scenarios)| scenarios.contains(&run.scenario));
        self.unfinished.extract_if(.., is_unwanted).for_each(|run| run.cancel.cancel());
        let is_new = |index: &usize| {
            let scenario = &scenarios[*index];
            self.outcome_of(scenario).is_none() && !self.unfinished.iter().any(|run| run.scenario == *scenario)
        };
        let new_indices: Vec<usize> = (0..scenarios.len()).filter(is_new).collect();
        let is_full = self.unfinished.len() + new_indices.len() > MAX_UNFINISHED_RUNS;
        if is_full || scenarios.iter().all(|scenario| self.outcome_of(scenario).is_some()) {
            self.awaited.pop();
        }
        if is_full { Err(TooManyRuns) } else { Ok(new_indices) }
    }

    fn record_outcome(&mut self, scenario: Scenario, outcome: TimesRunOutcome) {
        self.unfinished.retain(|run| run.scenario != scenario);
        let unfinished = &self.unfinished;
        self.awaited.retain(|(_, scenarios)| unfinished.iter().any(|run| scenarios.contains(&run.scenario)));
        self.ended.push_back((scenario, outcome));
        if self.ended.len() > MAX_CACHED_RUNS {
            self.ended.pop_front();
        }
    }
}

impl LockTimesState {
    async fn play(self: Arc<Self>, learner: String, plan: RunPlan, cancel: CancellationToken) {
        let Some(_permit) = cancel.run_until_cancelled(self.permits.take(&learner)).await else { return };
        let mut outcome = Box::pin(self.play_once(&plan, &cancel)).await;
        if outcome.is_err() && !cancel.is_cancelled() {
            outcome = Box::pin(self.play_once(&plan, &cancel)).await;
        }
        let mut runs = self.runs.lock();
        if !cancel.is_cancelled() {
            runs.record_outcome(plan.scenario(), outcome);
        }
        drop(runs);
        self.run_ended.send_replace(());
    }

    async fn play_once(&self, plan: &RunPlan, cancel: &CancellationToken) -> TimesRunOutcome {
        let tag = RunKind::Lesson.tag(format!("times/{}", plan.case.name()));
        let finished = run_cancellable(&self.tutor.0.lab, &plan.scenario(), Some(tag), cancel).await;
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
}

#[cfg(test)]
mod tests {
    use course::lesson::times::{Times, TimesCase};

    use super::*;

    /// The four scenarios of a lease of so many minutes.
    fn scenarios(minutes: u64) -> Vec<Scenario> {
        let times = Times { at_least_ms: 0, at_most_ms: minutes * 60_000, ..Times::default() };
        TimesCase::ALL.map(|case| RunPlan::new(case, times).scenario()).into()
    }

    /// Returns the tokens of the runs that it starts. A learner's further tabs are named like `ann 2`.
    fn request_runs(runs: &mut TimesRuns, learner: &str, minutes: u64) -> Result<Vec<CancellationToken>, TooManyRuns> {
        let (learner, id) = learner.split_once(' ').unwrap_or((learner, "1"));
        let tab = Tab { learner: learner.to_owned(), id: id.parse().ok() };
        let scenarios = scenarios(minutes);
        let start =
            |index: usize| UnfinishedRun { scenario: scenarios[index].clone(), cancel: CancellationToken::new() };
        let started: Vec<UnfinishedRun> = runs.set_awaited(&tab, &scenarios)?.into_iter().map(start).collect();
        let tokens = started.iter().map(|run| run.cancel.clone()).collect();
        runs.unfinished.extend(started);
        Ok(tokens)
    }

    #[test]
    fn newer_values_cancel_the_runs_that_nobody_else_waits_for() {
        let mut runs = TimesRuns::default();
        let first = request_runs(&mut runs, "ann", 1).unwrap();
        assert!(request_runs(&mut runs, "bob", 1).unwrap().is_empty(), "they share the runs");
        let second = request_runs(&mut runs, "ann", 2).unwrap();
        assert!(!first.iter().any(CancellationToken::is_cancelled));
        request_runs(&mut runs, "bob", 2).unwrap();
        assert!(first.iter().all(CancellationToken::is_cancelled));
        assert!(!second.iter().any(CancellationToken::is_cancelled));
        assert_eq!(runs.unfinished.len(), 4);
    }

    #[test]
    fn a_few_tabs_of_one_learner_do_not_cancel_each_other() {
        let mut runs = TimesRuns::default();
        let first = request_runs(&mut runs, "ann 1", 1).unwrap();
        for tab in 2..=MAX_TABS_PER_LEARNER as u64 {
            request_runs(&mut runs, &format!("ann {tab}"), tab).unwrap();
        }
        assert!(!first.iter().any(CancellationToken::is_cancelled));

        request_runs(&mut runs, "ann 9", 9).unwrap();
        assert!(first.iter().all(CancellationToken::is_cancelled));
    }

    #[test]
    fn too_many_learners_are_refused_until_runs_end_and_no_state_is_left() {
        let mut runs = TimesRuns::default();
        let crowd = (MAX_UNFINISHED_RUNS / TimesCase::ALL.len()) as u64;
        for learner in 1..=crowd {
            request_runs(&mut runs, &learner.to_string(), learner).unwrap();
        }
        assert!(request_runs(&mut runs, "another", crowd + 1).is_err());
        assert!(request_runs(&mut runs, "sharer", 1).is_ok());
        for minutes in 1..=crowd + 1 {
            scenarios(minutes).into_iter().for_each(|scenario| runs.record_outcome(scenario, Err(String::new())));
        }
        assert_eq!((runs.unfinished.len(), runs.awaited.len(), runs.ended.len()), (0, 0, MAX_CACHED_RUNS));
        assert_eq!(request_runs(&mut runs, "another", 1).unwrap().len(), 4, "the oldest runs have been forgotten");
    }
}
