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

use super::failing_run::{BreachCause, FailingRun, RunScript, labelled};
use super::{LockTestPhase, LockTestProgress, LockTestResults, Options, RunSource, WarningRun};

/// How many runs are played at once for each core. A run mostly sleeps.
const RUNS_PER_CORE: usize = 10;
/// How many of the runs that show one cause are kept from each source.
const CANDIDATES: usize = 3;
/// How many warnings of one kind are kept.
const WARNINGS: usize = 3;

pub(super) struct Tester<'a> {
    pub lab: &'a Lab,
    pub lock: &'a OwnLock,
    pub options: &'a Options,
    pub cancel: &'a CancellationToken,
    pub jobs: usize,
    /// Starting a run takes the CPU, so only a few start at once. Otherwise they would delay those under way.
    pub starts: Semaphore,
    running: Semaphore,
    progress: &'a (dyn Fn(LockTestProgress) + Sync),
    /// The latest progress that was reported.
    shown: Mutex<LockTestProgress>,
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
            starts: Semaphore::new(cores),
            running: Semaphore::new(jobs),
            progress,
            shown: Mutex::new(LockTestProgress::START),
            results: Mutex::default(),
            failing_runs: Mutex::default(),
        }
    }

    pub fn report(&self, phase: LockTestPhase) {
        self.show(|progress| progress.phase = phase);
    }

    fn show(&self, change: impl FnOnce(&mut LockTestProgress)) {
        let mut shown = self.shown.lock();
        change(&mut shown);
        (self.progress)(shown.clone());
    }

    pub fn scenario(&self, run_script: &RunScript) -> Scenario {
        match run_script {
            RunScript::Strike(scripted_run) => scripted_run.scenario(self.lock.strategy(), &[]),
            RunScript::Histories(histories) => history::scenario(self.lock.strategy(), histories.concat()),
        }
    }

    /// Plays a run on new processes, and judges it.
    pub async fn play(&self, run_script: RunScript) -> PlayedRun {
        let _permit = self.running.acquire().await;
        let scenario = self.scenario(&run_script);
        let finished = Box::pin(run_paced(self.lab, &scenario, None, self.cancel, Some(&self.starts))).await;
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
        let similar = failing_runs.entry(failing_run.breach.cause()).or_default();
        if similar.is_empty() {
            let promise = failing_run.breach.symptom.promise().name();
            let sentence = failing_run.run_script.sentence(&failing_run.breach, transcript);
            self.show(|progress| progress.breaches.push(format!("{promise}: {sentence}")));
        }
        similar.push(failing_run.clone());
        let preferred = self.options.only.unwrap_or(RunSource::Strike);
        similar.sort_by_cached_key(|other| (other.source() != preferred, other.rank()));
        let mut of_source = (0..similar.len()).filter(|index| similar[*index].source() == failing_run.source());
        if let Some(surplus) = of_source.nth(CANDIDATES) {
            // The only proof must stay.
            let is_first_proof = similar.iter().position(|other| other.breach.is_proved()) == Some(surplus);
            similar.remove(surplus - usize::from(is_first_proof));
        }
        Some(failing_run)
    }

    fn keep_warnings(&self, run_script: &RunScript, transcript: &Transcript, events: &[Arc<Event>]) {
        for warning in warning::all(transcript) {
            let kept = &mut self.results.lock().warnings;
            let is_new = kept.iter().all(|old| old.warning.topic != warning.topic);
            let similar = kept.iter().filter(|old| discriminant(&old.warning.topic) == discriminant(&warning.topic));
            if is_new && similar.count() < WARNINGS {
                let scenario = self.scenario(run_script);
                let events = labelled(events.to_vec(), &scenario);
                kept.push(WarningRun { warning, scenario, events });
            }
        }
    }

    /// Adds a run to what the report says was tried.
    pub fn count(&self, transcript: &Transcript) {
        let mut results = self.results.lock();
        results.calls += transcript.call_count();
        results.names = results.names.max(history::name_count(transcript));
        for fault in transcript.injected_fault_kinds() {
            *results.faults.entry(fault).or_default() += 1;
        }
    }
}
