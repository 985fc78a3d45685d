//! What the phases of a test share: the limits on runs, the counts for the report, and every breach that was seen.

use std::collections::BTreeMap;
use std::mem::discriminant;
use std::num::NonZeroUsize;
use std::sync::Arc;

use domain::event::Event;
use engine::lab::Lab;
use engine::own::OwnLock;
use engine::run::runner::{Outcome, run_paced};
use lock_rules::history;
use lock_rules::judge;
use lock_rules::transcript::Transcript;
use lock_rules::warning;
use parking_lot::Mutex;
use scenario::Scenario;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use super::sighting::{Cause, Origin, Sighting, labelled};
use super::{Options, Phase, Progress, Source, Tested, Warned};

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
    progress: &'a (dyn Fn(Progress) + Sync),
    /// The latest progress that was reported.
    shown: Mutex<Progress>,
    pub tested: Mutex<Tested>,
    /// The runs that have shown each cause, the most telling first.
    pub sightings: Mutex<BTreeMap<Cause, Vec<Sighting>>>,
}

pub(super) struct Played {
    pub outcome: Outcome,
    pub transcript: Transcript,
    pub sighting: Option<Sighting>,
}

impl<'a> Tester<'a> {
    pub fn new(
        lab: &'a Lab,
        lock: &'a OwnLock,
        options: &'a Options,
        progress: &'a (dyn Fn(Progress) + Sync),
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
            shown: Mutex::new(Progress::START),
            tested: Mutex::default(),
            sightings: Mutex::default(),
        }
    }

    pub fn report(&self, phase: Phase) {
        self.show(|progress| progress.phase = phase);
    }

    fn show(&self, change: impl FnOnce(&mut Progress)) {
        let mut shown = self.shown.lock();
        change(&mut shown);
        (self.progress)(shown.clone());
    }

    pub fn scenario(&self, origin: &Origin) -> Scenario {
        match origin {
            Origin::Strike(scripted_run) => scripted_run.scenario(self.lock.strategy(), &[]),
            Origin::Histories(histories) => history::scenario(self.lock.strategy(), histories.concat()),
        }
    }

    /// Plays a run on new processes, and judges it.
    pub async fn play(&self, origin: Origin) -> Played {
        let _permit = self.running.acquire().await;
        let scenario = self.scenario(&origin);
        let finished = Box::pin(run_paced(self.lab, &scenario, None, self.cancel, Some(&self.starts))).await;
        let transcript = Transcript::of(finished.events.iter().map(Arc::as_ref));
        tracing::debug!(title = scenario.title, outcome = ?finished.outcome, slow = transcript.was_too_slow());
        let sighting = self.judge(origin, &transcript, finished.events);
        Played { outcome: finished.outcome, transcript, sighting }
    }

    /// Keeps the warnings and the breach of a run, however that run has ended, unless the lab itself has failed in it.
    pub fn judge(&self, origin: Origin, transcript: &Transcript, events: Vec<Arc<Event>>) -> Option<Sighting> {
        if engine::run::lab_failure::find(events.iter().map(Arc::as_ref)).is_some() {
            return None;
        }
        self.keep_warnings(&origin, transcript, &events);
        let sighting = Sighting { breach: judge::first_breach(transcript)?, origin, events };
        tracing::debug!(source = ?sighting.source(), breach = ?sighting.breach, "{}", sighting.breach.sentence(transcript));
        let mut sightings = self.sightings.lock();
        let alike = sightings.entry(sighting.breach.cause()).or_default();
        if alike.is_empty() {
            let promise = sighting.breach.symptom.promise().name();
            let sentence = sighting.origin.sentence(&sighting.breach, transcript);
            self.show(|progress| progress.breaches.push(format!("{promise}: {sentence}")));
        }
        alike.push(sighting.clone());
        let preferred = self.options.only.unwrap_or(Source::Strike);
        alike.sort_by_cached_key(|other| (other.source() != preferred, other.rank()));
        let mut of_source = (0..alike.len()).filter(|index| alike[*index].source() == sighting.source());
        if let Some(surplus) = of_source.nth(CANDIDATES) {
            // The only proof must stay.
            let is_first_proof = alike.iter().position(|other| other.breach.is_proved()) == Some(surplus);
            alike.remove(surplus - usize::from(is_first_proof));
        }
        Some(sighting)
    }

    fn keep_warnings(&self, origin: &Origin, transcript: &Transcript, events: &[Arc<Event>]) {
        for warning in warning::all(transcript) {
            let kept = &mut self.tested.lock().warnings;
            let is_new = kept.iter().all(|old| old.warning.topic != warning.topic);
            let alike = kept.iter().filter(|old| discriminant(&old.warning.topic) == discriminant(&warning.topic));
            if is_new && alike.count() < WARNINGS {
                let scenario = self.scenario(origin);
                let events = labelled(events.to_vec(), &scenario);
                kept.push(Warned { warning, scenario, events });
            }
        }
    }

    /// Adds a run to what the report says was tried.
    pub fn count(&self, transcript: &Transcript) {
        let mut tested = self.tested.lock();
        tested.calls += transcript.call_count();
        tested.names = tested.names.max(history::name_count(transcript));
        for fault in transcript.injected_fault_kinds() {
            *tested.faults.entry(fault).or_default() += 1;
        }
    }
}
