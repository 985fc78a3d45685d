//! Plays the runs of `aegis lock test`. The crate `promises` plans and judges them. This module plays many at once,
//! repeats those for which the machine was too slow, and reproduces each finding before it is reported.

use std::collections::BTreeMap;
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use futures_util::future::join_all;
use locks::event::Event;
use locks::promise::Promise;
use promises::judge::{self, Breach};
use promises::plan::{self, LEASE_MS, LongLease, MAX_LEASE_MS, Trial};
use promises::transcript::Transcript;
use scenario::Scenario;
use tokio::sync::Semaphore;
use tokio_util::sync::CancellationToken;

use crate::lab::Lab;
use crate::own::OwnLock;
use crate::run::runner::{Outcome, run_paced};
use crate::text::shortened;

/// How many runs are played at once for each core. A run mostly sleeps.
const RUNS_PER_CORE: usize = 10;
/// How often a run is tried. Each try has a quarter as many runs beside it as the one before.
const TRIES: u32 = 3;
/// A finding must show again in this many replays, out of twice as many.
const REPLAYS: usize = 2;
/// How many of the runs that show one cause are replayed before the cause is given up.
const CANDIDATES: usize = 3;
/// A run with a longer title than this, plus an ellipsis, could not be imported.
const MAX_TITLE: usize = 199;

#[derive(Debug, thiserror::Error)]
pub enum TestError {
    #[error(
        "the lock cannot be tested, because the adapter reports a lease of {} ms when it is asked for {LEASE_MS} ms. Pass \
         lease_ms on to the library; the test can wait for leases of up to {MAX_LEASE_MS} ms",
        .0.lease_ms
    )]
    LongLease(LongLease),
    #[error("the lock cannot be tested, because a run without faults did not work: {0}")]
    Rehearsal(String),
    #[error("the lab failed: {0}")]
    Lab(String),
    #[error("interrupted before the test had finished, so there is no result")]
    Interrupted,
}

#[derive(Debug, Default)]
pub struct Tested {
    pub findings: Vec<Finding>,
    /// What could not be decided, and why.
    pub inconclusive: Vec<String>,
    /// How many different runs were planned.
    pub runs: usize,
    /// How many of them never sent the request that their fault was aimed at.
    pub missed: usize,
}

#[derive(Debug)]
pub struct Finding {
    pub promise: Promise,
    pub sentence: String,
    pub remedy: String,
    /// The requests and answers around the bug.
    pub excerpt: Vec<String>,
    /// The regression test.
    pub scenario: Scenario,
    pub events: Vec<Arc<Event>>,
    /// The event that shows the bug.
    pub at: u64,
}

/// Gets the numbers of finished and of known runs whenever one of them changes.
pub type Progress<'a> = &'a (dyn Fn(u64, u64) + Sync);

#[derive(Clone)]
struct Run<'a> {
    trial: &'a Trial,
    scenario: Scenario,
}

/// A run that counts.
struct Played {
    transcript: Transcript,
    breach: Option<Breach>,
    /// The log, if there is a breach.
    events: Vec<Arc<Event>>,
}

/// Why a run does not count.
#[derive(Clone)]
enum Void {
    /// The library did not send the request that the fault was aimed at.
    Missed,
    Inconclusive(String),
}

type Results = Vec<Result<Played, Void>>;

struct Tester<'a> {
    lab: &'a Lab,
    lock: &'a OwnLock,
    jobs: usize,
    /// Starting a run takes the CPU, so only a few start at once. Otherwise they would delay those under way.
    starts: Semaphore,
    progress: Progress<'a>,
    known: AtomicU64,
    finished: AtomicU64,
    cancel: &'a CancellationToken,
}

pub async fn test(
    lab: &Lab,
    lock: &OwnLock,
    jobs: Option<NonZeroUsize>,
    progress: Progress<'_>,
    cancel: &CancellationToken,
) -> Result<Tested, TestError> {
    let cores = std::thread::available_parallelism().map_or(1, NonZeroUsize::get);
    let tester = Tester {
        lab,
        lock,
        jobs: jobs.map_or(cores * RUNS_PER_CORE, NonZeroUsize::get),
        starts: Semaphore::new(cores),
        progress,
        known: AtomicU64::new(0),
        finished: AtomicU64::new(0),
        cancel,
    };
    tester.test().await
}

impl Tester<'_> {
    async fn test(&self) -> Result<Tested, TestError> {
        let mut trials = plan::rehearsals().to_vec();
        let mut results = self.play_trials(&trials).await?;
        let transcript = |index: usize| match &results[index] {
            Ok(played) => Ok(&played.transcript),
            Err(void) => Err(TestError::Rehearsal(void.why().to_owned())),
        };
        let rehearsed = [transcript(0)?, transcript(1)?, transcript(2)?, transcript(3)?];
        let strikes = plan::strikes(&self.lock.profile, rehearsed).map_err(TestError::LongLease)?;
        results.extend(self.play_trials(&strikes).await?);
        trials.extend(strikes);

        let mut tested = Tested { runs: trials.len(), ..Tested::default() };
        let mut causes: BTreeMap<_, Vec<(&Trial, Breach)>> = BTreeMap::new();
        for (trial, result) in trials.iter().zip(results) {
            match result {
                Ok(Played { breach: Some(breach), .. }) => {
                    causes.entry(breach.cause()).or_default().push((trial, breach))
                }
                Ok(_) => {}
                Err(Void::Missed) => tested.missed += 1,
                Err(Void::Inconclusive(why)) => tested.inconclusive.push(format!("{}: {why}", trial.title())),
            }
        }
        for confirmed in join_all(causes.into_values().map(|candidates| self.confirm(candidates))).await {
            match confirmed? {
                Confirmed::Finding(finding) => tested.findings.push(*finding),
                Confirmed::Unsure(text) => tested.inconclusive.push(text),
                Confirmed::Nothing => {}
            }
        }
        Ok(tested)
    }

    /// Replays the best of the runs that show one cause, until one of them shows it reliably.
    async fn confirm(&self, mut candidates: Vec<(&Trial, Breach)>) -> Result<Confirmed, TestError> {
        candidates.sort_by_cached_key(|(trial, breach)| trial.rank(breach));
        let mut unsure = None;
        for (trial, breach) in candidates.into_iter().take(CANDIDATES) {
            let replays = vec![Run { trial, scenario: self.regression_test(trial, &breach) }; REPLAYS];
            let mut shown = Vec::new();
            let mut has_void = false;
            for _ in 0..2 {
                for result in self.play_all(&replays, REPLAYS.min(self.jobs)).await? {
                    has_void |= matches!(result, Err(Void::Inconclusive(_)));
                    let is_same = |played: &Played| played.breach.as_ref().map(Breach::cause) == Some(breach.cause());
                    shown.extend(result.ok().filter(is_same));
                }
                if shown.len() >= REPLAYS
                    && let Some(finding) = finding(&replays[0], shown.swap_remove(0))
                {
                    return Ok(Confirmed::Finding(Box::new(finding)));
                }
            }
            if has_void || !shown.is_empty() {
                unsure.get_or_insert_with(|| format!("Seen, but not reproduced reliably: {}", trial.sentence(&breach)));
            }
        }
        Ok(unsure.map_or(Confirmed::Nothing, Confirmed::Unsure))
    }

    /// The scenario of a finding. Its title is what the page says about the run.
    fn regression_test(&self, trial: &Trial, breach: &Breach) -> Scenario {
        let promise = breach.symptom.promise();
        Scenario {
            name: format!("{}-{}", promise.name(), breach.part.name()),
            title: shortened(trial.sentence(breach).replace('`', "").trim_end_matches('.'), MAX_TITLE),
            ..trial.scenario(self.lock.strategy(), &[promise])
        }
    }

    async fn play_trials(&self, trials: &[Trial]) -> Result<Results, TestError> {
        let run = |trial| Run { trial, scenario: trial.scenario(self.lock.strategy(), &[]) };
        let runs: Vec<Run> = trials.iter().map(run).collect();
        self.play_all(&runs, self.jobs).await
    }

    /// Plays the runs, and repeats those that do not count with fewer runs beside them.
    async fn play_all(&self, runs: &[Run<'_>], jobs: usize) -> Result<Results, TestError> {
        let mut results: Results = runs.iter().map(|_| Err(Void::Missed)).collect();
        for round in 0..TRIES {
            let running = Semaphore::new((jobs >> (2 * round)).max(1));
            // A request that was missed twice is one that the library sends only now and then.
            let is_open = |result: &Result<Played, Void>| match result {
                Ok(_) => false,
                Err(Void::Missed) => round < 2,
                Err(Void::Inconclusive(_)) => true,
            };
            let open: Vec<_> = runs.iter().zip(&mut results).filter(|(_, result)| is_open(result)).collect();
            self.known.fetch_add(open.len() as u64, Ordering::Relaxed);
            self.report_progress();
            let mut plays = Vec::new();
            for (run, result) in open {
                plays.push(Box::pin(self.play_into(run, result, &running)));
            }
            join_all(plays).await.into_iter().collect::<Result<(), _>>()?;
        }
        Ok(results)
    }

    async fn play_into(
        &self,
        run: &Run<'_>,
        result: &mut Result<Played, Void>,
        running: &Semaphore,
    ) -> Result<(), TestError> {
        let _permit = running.acquire().await;
        *result = self.play(run).await?;
        self.finished.fetch_add(1, Ordering::Relaxed);
        self.report_progress();
        Ok(())
    }

    async fn play(&self, Run { trial, scenario }: &Run<'_>) -> Result<Result<Played, Void>, TestError> {
        let finished = run_paced(self.lab, scenario, None, self.cancel, Some(&self.starts)).await;
        let transcript = Transcript::of(finished.events.iter().map(Arc::as_ref));
        let breach = judge::first_breach(&transcript);
        let is_missed = trial.aims_at_a_request() && !transcript.has_held_message() && breach.is_none();
        tracing::debug!(title = trial.title(), outcome = ?finished.outcome, ?breach, slow = transcript.was_too_slow());
        Ok(match finished.outcome {
            Outcome::Interrupted => return Err(TestError::Interrupted),
            Outcome::BadScenario(why) | Outcome::NotApplicable(why) => return Err(TestError::Lab(why)),
            Outcome::LabFailed(why) => Err(Void::Inconclusive(why)),
            _ if transcript.was_too_slow() => {
                Err(Void::Inconclusive("the machine was too slow; try again with a smaller --jobs".to_owned()))
            }
            _ if is_missed => Err(Void::Missed),
            Outcome::Inconclusive(why) => Err(Void::Inconclusive(why)),
            Outcome::Held | Outcome::Failed => {
                let events = if breach.is_some() { finished.events } else { Vec::new() };
                Ok(Played { transcript, breach, events })
            }
        })
    }

    fn report_progress(&self) {
        (self.progress)(self.finished.load(Ordering::Relaxed), self.known.load(Ordering::Relaxed));
    }
}

fn finding(Run { trial, scenario }: &Run<'_>, played: Played) -> Option<Finding> {
    let breach = played.breach?;
    Some(Finding {
        promise: breach.symptom.promise(),
        sentence: trial.sentence(&breach),
        remedy: trial.remedy(&breach),
        excerpt: breach.excerpt(&played.transcript),
        scenario: scenario.clone(),
        events: played.events,
        at: breach.seq,
    })
}

enum Confirmed {
    Finding(Box<Finding>),
    Unsure(String),
    /// No replay showed it, so the first run was disturbed by something else.
    Nothing,
}

impl Void {
    fn why(&self) -> &str {
        match self {
            Void::Missed => "the fault missed its request",
            Void::Inconclusive(why) => why,
        }
    }
}
