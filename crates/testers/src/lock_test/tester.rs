//! What the phases of a test share: the limits on runs, the counts for the report, and every breach that was seen.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::num::NonZeroUsize;
use std::sync::Arc;

use domain::event::Event;
use engine::lab::Lab;
use engine::own::OwnLock;
use engine::run::runner::{RunOutcome, run_paced};
use lock_rules::history;
use lock_rules::judge;
use lock_rules::transcript::Transcript;
use lock_rules::warning;
use parking_lot::Mutex;
use scenario::Scenario;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::failing_run::{BreachCause, FailingRun, RunScript, with_scenario_heading};
use super::{LockTestPhase, LockTestProgress, LockTestResults, Options, RunSource, WarningRun};

/// How many runs are played at once for each core. A run mostly sleeps.
const RUNS_PER_CORE: usize = 10;
const MAX_RUNS_PER_CAUSE_AND_SOURCE: usize = 3;
const MAX_WARNINGS_PER_KIND: usize = 3;

pub(super) struct Tester<'a> {
    pub lab: &'a Lab,
    pub lock: &'a OwnLock,
    pub options: &'a Options,
    pub cancel: &'a CancellationToken,
    pub jobs: usize,
    /// Starting a run takes the CPU, so only a few start at once. Otherwise they would delay those under way.
    pub start_permits: Semaphore,
    run_permits: Semaphore,
    progress: &'a (dyn Fn(LockTestProgress) + Sync),
    /// The latest progress that was reported.
    last_progress: Mutex<LockTestProgress>,
    pub results: Mutex<LockTestResults>,
    /// The runs that have shown each cause, the most telling first.
    pub failing_runs: Mutex<BTreeMap<BreachCause, Vec<FailingRun>>>,
}

pub(super) struct PlayedRun {
    pub outcome: RunOutcome,
    pub transcript: Transcript,
    pub failing_run: Option<FailingRun>,
}

impl<'a> Tester<'a> {
    pub fn new(
        lab: &'a Lab,
        lock: &'a OwnLock,
        options: &'a Options,
        progress: &'a (dyn Fn(LockTestProgress) + Sync),
        cancel: &'a CancellationToken,
    ) -> Tester<'a> {
        let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
        let jobs = options.jobs.map_or(cores * RUNS_PER_CORE, NonZeroUsize::get);
        Tester {
            lab,
            lock,
            options,
            cancel,
            jobs,
            start_permits: Semaphore::new(cores),
            run_permits: Semaphore::new(jobs),
            progress,
            last_progress: Mutex::new(LockTestProgress::START),
            results: Mutex::default(),
            failing_runs: Mutex::default(),
        }
    }

    pub fn report(&self, phase: LockTestPhase) {
        self.update_progress(|progress| progress.phase = phase);
    }

    fn update_progress(&self, change: impl FnOnce(&mut LockTestProgress)) {
        let mut last_progress = self.last_progress.lock();
        change(&mut last_progress);
        (self.progress)(last_progress.clone());
    }

    pub fn scenario(&self, run_script: &RunScript) -> Scenario {
        match run_script {
            RunScript::Strike(scripted_run) => scripted_run.scenario(self.lock.strategy(), &[]),
            RunScript::Histories(histories) => history::scenario(self.lock.strategy(), histories.concat()),
        }
    }

    /// Plays a run on new processes, and judges it.
    pub async fn play(&self, run_script: RunScript) -> PlayedRun {
        let _permit = self.run_permits.acquire().await;
        let scenario = self.scenario(&run_script);
        let finished = Box::pin(run_paced(self.lab, &scenario, None, self.cancel, Some(&self.start_permits))).await;
        let transcript = Transcript::of(finished.events.iter().map(Arc::as_ref));
        tracing::debug!(title = scenario.title, outcome = ?finished.outcome, slow = transcript.was_too_slow());
        let failing_run = self.judge(run_script, &transcript, finished.events);
        PlayedRun { outcome: finished.outcome, transcript, failing_run }
    }

    /// Keeps the warnings and the breach of a run, however that run has ended, unless the lab itself has failed in it.
    pub fn judge(&self, run_script: RunScript, transcript: &Transcript, events: Vec<Arc<Event>>) -> Option<FailingRun> {
        if engine::run::lab_failure::find(events.iter().map(Arc::as_ref)).is_some() {
            return None;
        }
        self.keep_warnings(&run_script, transcript, &events);
        let failing_run = FailingRun { breach: judge::first_breach(transcript)?, run_script, events };
        tracing::debug!(source = ?failing_run.source(), breach = ?failing_run.breach, "{}", failing_run.breach.sentence(transcript));
        let mut failing_runs = self.failing_runs.lock();
        let runs_of_cause = failing_runs.entry(failing_run.breach.cause()).or_default();
        if runs_of_cause.is_empty() {
            let promise = failing_run.breach.symptom.promise().name();
            let sentence = failing_run.run_script.sentence(&failing_run.breach, transcript);
            self.update_progress(|progress| progress.breaches.push(format!("{promise}: {sentence}")));
        }
        self.keep_best_runs(runs_of_cause, &failing_run);
        Some(failing_run)
    }

    /// Adds `failing_run` to the runs of its cause, and drops a run if there are now too many from its source.
    fn keep_best_runs(&self, runs: &mut Vec<FailingRun>, failing_run: &FailingRun) {
        runs.push(failing_run.clone());
        let preferred = self.options.only.unwrap_or(RunSource::Strike);
        runs.sort_by_cached_key(|other| (other.source() != preferred, other.rank()));
        let mut same_source = (0..runs.len()).filter(|index| runs[*index].source() == failing_run.source());
        if let Some(surplus) = same_source.nth(MAX_RUNS_PER_CAUSE_AND_SOURCE) {
            // The only proof must stay.
            let is_first_proof = runs.iter().position(|other| other.breach.is_proved()) == Some(surplus);
            runs.remove(if is_first_proof { surplus - 1 } else { surplus });
        }
    }

    fn keep_warnings(&self, run_script: &RunScript, transcript: &Transcript, events: &[Arc<Event>]) {
        for warning in warning::all(transcript) {
            let kept = &mut self.results.lock().warnings;
            let is_new = kept.iter().all(|old| old.warning.topic != warning.topic);
            let similar = kept.iter().filter(|old| discriminant(&old.warning.topic) == discriminant(&warning.topic));
            if is_new && similar.count() < MAX_WARNINGS_PER_KIND {
                let scenario = self.scenario(run_script);
                let events = with_scenario_heading(events.to_vec(), &scenario);
                kept.push(WarningRun { warning, scenario, events });
            }
        }
    }

    /// Adds a run to what the report says was tried.
    pub fn add_to_totals(&self, transcript: &Transcript) {
        let mut results = self.results.lock();
        results.calls += transcript.call_count();
        results.names = results.names.max(history::name_count(transcript));
        for fault in transcript.injected_fault_kinds() {
            *results.faults.entry(fault).or_default() += 1;
        }
    }
}
