//! Turns each cause that was seen into a finding, with a short scenario that shows it reliably if there is one.
//!
//! No cause is dropped. If no replay repeats it, it is still a finding where the order of events proves it, and is
//! otherwise reported as unconfirmed.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use domain::action::Action;
use engine::run::runner::RunOutcome;
use futures_util::future::join_all;
use lock_rules::history::shrink::{self, Shrinker};
use lock_rules::transcript::FaultKind;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::failing_run::{BreachCause, FailingRun, RunScript};
use super::tester::{PlayedRun, Tester};
use super::{LockTestPhase, LockTestResults, Replays, RunSource};

/// How often a scenario is replayed, and in how many of these tries a reliable one shows its breach.
const REPLAY_COUNT: usize = 4;
const MIN_RELIABLE_REPLAYS: usize = 3;
/// For how long new rounds of shrinking are begun.
const SHRINK_TIME_BUDGET: Duration = Duration::from_secs(60);
/// The most scripts in one round of shrinking.
const MAX_SCRIPTS_PER_ROUND: usize = 10;
/// How long a search runs alone between two rounds of confirming.
const ROUND_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Confirmer {
    /// The best scenario of each cause that has been replayed.
    replayed: BTreeMap<BreachCause, Replayed>,
    /// How many failing runs each cause had when it was last replayed. A cause that was not reproduced is replayed
    /// again once it has more.
    runs_at_last_round: BTreeMap<BreachCause, usize>,
}

/// A run with a breach, and what the replays of its steps showed.
struct Replayed {
    failing_run: FailingRun,
    replays: Replays,
}

impl Replayed {
    fn was_reproduced(&self) -> bool {
        self.replays.reproduced > 0
    }

    fn is_finding(&self) -> bool {
        self.was_reproduced() || self.failing_run.breach.is_proved()
    }

    fn strength(&self) -> (usize, bool) {
        (self.replays.reproduced, self.is_finding())
    }
}

impl Confirmer {
    /// The causes that are due for a replay.
    fn due_causes(&self, tester: &Tester<'_>) -> BTreeMap<BreachCause, Vec<FailingRun>> {
        let mut due = tester.failing_runs.lock().clone();
        due.retain(|cause, failing_runs_of_cause| {
            !self.replayed.get(cause).is_some_and(Replayed::was_reproduced)
                && self.runs_at_last_round.get(cause) != Some(&failing_runs_of_cause.len())
        });
        due
    }

    /// Replays every cause that is due, also one that only a replay shows.
    pub async fn confirm_all(&mut self, tester: &Tester<'_>) {
        let mut shrink_budget = SHRINK_TIME_BUDGET;
        while !tester.cancel.is_cancelled() && !self.due_causes(tester).is_empty() {
            tester.report(LockTestPhase::Confirming);
            self.confirm_due_causes(tester, shrink_budget).await;
            // What a replay shows is short already, and shrinking it would bring up yet more symptoms of the same bug.
            shrink_budget = Duration::ZERO;
        }
    }

    /// Works beside a long search until that `is_over`, so that an interruption finds most causes confirmed.
    pub async fn confirm_during_search(&mut self, tester: &Tester<'_>, is_over: &CancellationToken) {
        while is_over.run_until_cancelled(sleep(ROUND_INTERVAL)).await.is_some() {
            self.confirm_due_causes(tester, SHRINK_TIME_BUDGET).await;
        }
    }

    async fn confirm_due_causes(&mut self, tester: &Tester<'_>, shrink_budget: Duration) {
        let due = self.due_causes(tester);
        self.runs_at_last_round
            .extend(due.iter().map(|(cause, failing_runs_of_cause)| (*cause, failing_runs_of_cause.len())));
        let scripts_per_round = (tester.jobs / due.len().max(1)).clamp(1, MAX_SCRIPTS_PER_ROUND);
        let confirmations = due.into_iter().map(|(cause, failing_runs_of_cause)| {
            CauseConfirmation { tester, cause, scripts_per_round, shrink_budget }.confirm(failing_runs_of_cause)
        });
        let repeats = join_all(confirmations).await;
        self.replayed.extend(repeats.into_iter().flatten().map(|best| (best.failing_run.breach.cause(), best)));
    }

    pub fn conclude(mut self, tester: &Tester<'_>) -> LockTestResults {
        let failing_runs = std::mem::take(&mut *tester.failing_runs.lock());
        let mut results = std::mem::take(&mut *tester.results.lock());
        for (cause, failing_runs_of_cause) in failing_runs {
            let untried = failing_runs_of_cause
                .into_iter()
                .map(|failing_run| Replayed { failing_run, replays: Replays::default() });
            let Some(best) = strongest(self.replayed.remove(&cause).into_iter().chain(untried)) else { continue };
            let list = if best.is_finding() { &mut results.findings } else { &mut results.unconfirmed };
            let scenario = tester.scenario(&best.failing_run.run_script);
            list.push(best.failing_run.into_finding(scenario, best.replays));
        }
        // In a log, a restart looks like any other kill.
        if let Some(kills) = results.faults.get_mut(&FaultKind::Kill) {
            *kills = kills.saturating_sub(results.restarts);
        }
        results.faults.retain(|_, count| *count > 0);
        LockTestResults { interrupted: tester.cancel.is_cancelled(), ..results }
    }
}

/// Replays and shrinks the failing runs of one cause.
struct CauseConfirmation<'a> {
    tester: &'a Tester<'a>,
    cause: BreachCause,
    scripts_per_round: usize,
    shrink_budget: Duration,
}

impl CauseConfirmation<'_> {
    /// The first candidate with a reliable scenario, or else the best of them.
    async fn confirm(self, candidates: Vec<FailingRun>) -> Option<Replayed> {
        let mut tried = Vec::new();
        for candidate in candidates {
            let replayed = match &candidate.run_script {
                RunScript::Strike(_) => self.replay(candidate.run_script.clone(), &candidate).await,
                RunScript::Histories(histories) => {
                    self.replay_session(&until_breach(histories, &candidate), &candidate).await
                }
            };
            // Replaying a further session would take long.
            let needed = if candidate.source() == RunSource::History { 1 } else { MIN_RELIABLE_REPLAYS };
            let is_enough = replayed.replays.reproduced >= needed;
            tried.push(replayed);
            if is_enough {
                break;
            }
        }
        Some(self.shrink(strongest(tried)?).await)
    }

    /// Repeats the last history of a session on new processes, with as few of the earlier ones as it needs.
    async fn replay_session(&self, histories: &[Vec<Action>], original_run: &FailingRun) -> Replayed {
        let mut replays = Replays::default();
        // Most breaches need only one of the two quickest starting points. The last is the whole session.
        for starting_points in shrink::starting_points(histories).chunks(2) {
            let tried = join_all(
                starting_points
                    .iter()
                    .map(|starting_point| self.replay(RunScript::Histories(starting_point.clone()), original_run)),
            )
            .await;
            replays = tried.last().map_or(replays, |last| last.replays);
            if let Some(best) = strongest(tried)
                && best.was_reproduced()
            {
                return best;
            }
        }
        Replayed { failing_run: original_run.clone(), replays }
    }

    async fn shrink(&self, unshrunk: Replayed) -> Replayed {
        let RunScript::Histories(histories) = &unshrunk.failing_run.run_script else { return unshrunk };
        if !unshrunk.was_reproduced() {
            return unshrunk;
        }
        let mut shrinker = Shrinker::new(histories);
        let mut shrunk_runs = Vec::new();
        let began = Instant::now();
        while began.elapsed() < self.shrink_budget && !self.tester.cancel.is_cancelled() {
            let scripts = shrinker.propose(self.scripts_per_round);
            if scripts.is_empty() {
                break;
            }
            let played =
                join_all(scripts.into_iter().map(|steps| self.tester.play(RunScript::Histories(vec![steps])))).await;
            let mut reproductions: Vec<_> =
                played.into_iter().map(|played| self.failing_run_of_cause(played)).collect();
            let showed_breach: Vec<bool> = reproductions.iter().map(Option::is_some).collect();
            shrunk_runs
                .extend(shrinker.record_results(&showed_breach).and_then(|best| reproductions.swap_remove(best)));
        }
        // A cut may have worked only by luck, so go back to the shortest script that is about as reliable as the whole.
        while let Some(shrunk_run) = shrunk_runs.pop() {
            let replayed = self.replay(shrunk_run.run_script.clone(), &shrunk_run).await;
            if replayed.replays.reproduced >= unshrunk.replays.reproduced.min(MIN_RELIABLE_REPLAYS) {
                return replayed;
            }
            if replayed.replays.tries == 0 {
                // The test was stopped, so the script has been played only while shrinking.
                return Replayed { failing_run: shrunk_run, replays: Replays { tries: 1, reproduced: 1 } };
            }
            shrunk_runs.truncate(shrunk_runs.len().div_ceil(2));
        }
        unshrunk
    }

    /// Plays `run_script` several times. The result has a replay that shows the cause, or else `original_run`.
    async fn replay(&self, run_script: RunScript, original_run: &FailingRun) -> Replayed {
        let mut played = join_all((0..REPLAY_COUNT).map(|_| self.tester.play(run_script.clone()))).await;
        played.retain(|played| played.outcome != RunOutcome::Interrupted);
        let tries = played.len();
        let mut reproductions: Vec<FailingRun> =
            played.into_iter().filter_map(|played| self.failing_run_of_cause(played)).collect();
        let replays = Replays { tries, reproduced: reproductions.len() };
        Replayed { failing_run: reproductions.pop().unwrap_or_else(|| original_run.clone()), replays }
    }

    fn failing_run_of_cause(&self, played: PlayedRun) -> Option<FailingRun> {
        played
            .failing_run
            .filter(|failing_run| failing_run.breach.cause() == self.cause && failing_run.breach.is_conclusive())
    }
}

/// Of equally strong ones, the first.
fn strongest(all: impl IntoIterator<Item = Replayed>) -> Option<Replayed> {
    all.into_iter().min_by_key(|replayed| Reverse(replayed.strength()))
}

/// The histories of a failing run, without the steps after its breach.
fn until_breach(histories: &[Vec<Action>], failing_run: &FailingRun) -> Vec<Vec<Action>> {
    let events: Vec<_> = failing_run.events.iter().map(Arc::as_ref).collect();
    let mut steps_left = shrink::steps_until(&events, &failing_run.breach).unwrap_or(usize::MAX);
    let needed = |history: &Vec<Action>| {
        let count = history.len().min(steps_left);
        steps_left -= count;
        (count > 0).then(|| history[..count].to_vec())
    };
    histories.iter().map_while(needed).collect()
}
