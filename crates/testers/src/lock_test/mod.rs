//! Plays the runs of `aegis lock test`. The crate `lock-rules` plans, generates and judges them.
//!
//! | module | content |
//! |---|---|
//! | `tester` | plays and judges one run, and keeps every breach that any run has shown |
//! | `strikes` | the scripted runs |
//! | `histories` | the sessions of generated histories |
//! | `confirm` | replays and shrinks a breach, and decides whether it is a finding |
//! | `failing_run` | a run with a breach, and the finding that it makes |

mod confirm;
mod failing_run;
mod histories;
mod strikes;
mod tester;

use std::collections::{BTreeMap, BTreeSet};
use std::num::NonZeroUsize;
use std::sync::Arc;
use std::time::Duration;

use domain::event::Event;
use domain::promise::Promise;
use engine::lab::Lab;
use engine::own::OwnLock;
use lock_rules::judge::BreachHarm;
use lock_rules::lasting::LastingCondition;
use lock_rules::plan::{self, LEASE_MS, LeaseTooLong, LockBaseline, MAX_LEASE_MS};
use lock_rules::transcript::FaultKind;
use lock_rules::warning::LockWarning;
use scenario::Scenario;
use tokio_util::sync::CancellationToken;

use self::confirm::Confirmer;
use self::tester::Tester;

pub const DEFAULT_SEED: u64 = 1;
pub const DEFAULT_BUDGET_S: u64 = 35;

#[derive(Clone, Debug)]
pub struct Options {
    /// How many runs are played at once.
    pub jobs: Option<NonZeroUsize>,
    pub seed: u64,
    /// For how long new histories are begun.
    pub budget: Duration,
    /// Leaves out the other source. The baseline runs are always played, because both sources plan their faults from
    /// them.
    pub only: Option<RunSource>,
}

impl Default for Options {
    fn default() -> Options {
        Options { jobs: None, seed: DEFAULT_SEED, budget: Duration::from_secs(DEFAULT_BUDGET_S), only: None }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RunSource {
    /// A scripted run.
    Strike,
    /// A generated history.
    History,
}

#[derive(Debug, thiserror::Error)]
pub enum TestError {
    #[error(
        "the lock cannot be tested, because the adapter reports a lease of {} ms when it is asked for {LEASE_MS} ms. Pass \
         lease_ms on to the library; the test can wait for leases of up to {MAX_LEASE_MS} ms",
        .0.lease_ms
    )]
    LeaseTooLong(LeaseTooLong),
    #[error("the lock cannot be tested, because a run without faults did not work: {0}")]
    BaselineFailed(String),
    #[error("No fault was tried, because the release does not free the lock. Fix that, and test again.")]
    NeverFreed,
}

#[derive(Debug, Default)]
pub struct LockTestResults {
    pub findings: Vec<LockFinding>,
    /// Breaches that rest on a time limit, and that no replay on a fast enough machine has repeated.
    pub unconfirmed: Vec<LockFinding>,
    pub warnings: Vec<WarningRun>,
    /// The lasting conditions that a log has shown.
    pub conditions: BTreeSet<LastingCondition>,
    /// What else could not be decided, and why.
    pub inconclusive: Vec<String>,
    /// How many different scripted runs were played.
    pub runs: usize,
    /// How many of them aimed a fault at a request.
    pub strikes: usize,
    /// How many of those never sent that request.
    pub missed: usize,
    /// How many generated histories were played.
    pub histories: usize,
    /// How many calls were judged, without those of replays.
    pub calls: usize,
    /// The most lock names in one run.
    pub names: usize,
    /// How often each fault has really hit, without replays.
    pub faults: BTreeMap<FaultKind, usize>,
    /// How often a process that kept failing was replaced between two histories.
    pub restarts: usize,
    pub interrupted: bool,
}

impl LockTestResults {
    pub fn most_strikes_missed(&self) -> bool {
        2 * self.missed > self.strikes
    }
}

#[derive(Debug)]
pub struct LockFinding {
    pub promise: Promise,
    /// The other promises that its run breaks, which usually follows from the same bug.
    pub also_broken: Vec<Promise>,
    pub harm: BreachHarm,
    pub sentence: String,
    pub remedy: Option<String>,
    /// The requests and answers around the bug.
    pub excerpt: Vec<String>,
    /// The regression test. No other finding's has the same name.
    pub scenario: Scenario,
    pub events: Vec<Arc<Event>>,
    /// The event that shows the bug.
    pub at: u64,
    pub source: RunSource,
    pub replays: Replays,
}

/// How often a scenario was played again on new processes, and how often that showed its finding.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Replays {
    pub tries: usize,
    pub reproduced: usize,
}

/// A warning, with the first run that gave it.
#[derive(Debug)]
pub struct WarningRun {
    pub warning: LockWarning,
    pub scenario: Scenario,
    pub events: Vec<Arc<Event>>,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct LockTestProgress {
    pub phase: LockTestPhase,
    /// A sentence for each cause that has been seen so far, the oldest first.
    pub breaches: Vec<String>,
}

impl LockTestProgress {
    pub const START: LockTestProgress = LockTestProgress { phase: LockTestPhase::Baseline, breaches: Vec::new() };
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LockTestPhase {
    /// The baseline runs, which have no faults, are played. They decide how many strikes there are.
    Baseline,
    Strikes {
        finished: u64,
        known: u64,
    },
    Histories {
        played: u64,
    },
    /// Breaches are shrunk and replayed.
    Confirming,
}

/// Tests a lock. After `cancel`, it returns what it has seen so far, as soon as the processes are gone.
pub async fn test(
    lab: &Lab,
    lock: &OwnLock,
    options: &Options,
    progress: &(dyn Fn(LockTestProgress) + Sync),
    cancel: &CancellationToken,
) -> Result<LockTestResults, TestError> {
    let tester = Tester::new(lab, lock, options, progress, cancel);
    let mut confirmer = Confirmer::default();
    match search(&tester, &mut confirmer).await {
        Ok(()) => {}
        Err(_) if cancel.is_cancelled() => {}
        Err(error) if tester.failing_runs.lock().is_empty() => return Err(error),
        Err(error) => tester.results.lock().inconclusive.push(error.to_string()),
    }
    confirmer.confirm_all(&tester).await;
    Ok(confirmer.conclude(&tester))
}

async fn search(tester: &Tester<'_>, confirmer: &mut Confirmer) -> Result<(), TestError> {
    let profile = &tester.lock.profile;
    let baseline_transcripts = strikes::play_baseline(tester).await;
    // Every further run would only show what follows from this bug.
    if tester.lock.never_freed.is_some() {
        return Err(TestError::NeverFreed);
    }
    let baseline_transcripts = baseline_transcripts?;
    let baseline_transcripts = std::array::from_fn(|index| &baseline_transcripts[index]);
    if tester.options.only != Some(RunSource::History) {
        strikes::play(tester, &plan::strikes(profile, baseline_transcripts).map_err(TestError::LeaseTooLong)?).await;
        confirmer.confirm_all(tester).await;
    }
    if tester.options.only != Some(RunSource::Strike) && !tester.options.budget.is_zero() {
        let baseline = LockBaseline::of(profile, baseline_transcripts).map_err(TestError::LeaseTooLong)?;
        let is_over = CancellationToken::new();
        let play = async {
            histories::play(tester, &baseline).await;
            is_over.cancel();
        };
        tokio::join!(play, confirmer.confirm_during_search(tester, &is_over));
    }
    Ok(())
}
