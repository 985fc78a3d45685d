//! Plays the scripted runs of the lock test, many at once: first the baseline runs, which have no faults, and then the
//! runs with strikes. An inconclusive run is tried again, with fewer other runs beside it.

use engine::run::runner::RunOutcome;
use futures_util::{StreamExt, stream};
use lock_rules::plan::{self, ScriptedRun};
use lock_rules::transcript::Transcript;

use super::failing_run::RunScript;
use super::tester::{PlayedRun, Tester};
use super::{LockTestPhase, TestError};

/// How often a run is tried at most.
const MAX_TRIES: u32 = 3;
/// If a strike misses its request this often, the library sends that request only now and then.
const MAX_TRIES_AFTER_MISS: u32 = 2;

/// Why a run says nothing about the lock.
#[derive(Debug, thiserror::Error)]
enum Inconclusive {
    #[error("it was not played to its end")]
    NotPlayed,
    #[error("the fault missed its request")]
    StrikeMissed,
    #[error("the machine was too slow; try again with a smaller --jobs")]
    MachineTooSlow,
    #[error("{0}")]
    RunFailed(String),
}

/// Plays the baseline runs, and returns their transcripts. They show which store requests the strikes can aim at.
pub(super) async fn play_baseline(tester: &Tester<'_>) -> Result<Vec<Transcript>, TestError> {
    let outcomes = play_with_retries(tester, &plan::baseline_runs(), |_, _| LockTestPhase::Baseline).await;
    outcomes.into_iter().collect::<Result<_, _>>().map_err(|why| TestError::BaselineFailed(why.to_string()))
}

/// Plays the runs with strikes, and counts them in the test's results. The tester itself keeps the breaches.
pub(super) async fn play(tester: &Tester<'_>, runs: &[ScriptedRun]) {
    let outcomes = play_with_retries(tester, runs, |finished, known| LockTestPhase::Strikes { finished, known }).await;
    let mut results = tester.results.lock();
    for (run, outcome) in runs.iter().zip(outcomes) {
        match outcome {
            Ok(transcript) => results.conditions.extend(run.condition_in(&transcript)),
            Err(Inconclusive::NotPlayed) => continue,
            Err(Inconclusive::StrikeMissed) => results.missed += 1,
            Err(why) => results.inconclusive.push(format!("{}: {why}", run.title())),
        }
        results.strikes += usize::from(run.aims_at_a_request());
    }
}

/// Plays each run until it is conclusive or has no try left, and returns the outcomes in the order of `runs`.
///
/// `progress` turns the number of finished tries, and of all tries known so far, into the phase to report.
async fn play_with_retries(
    tester: &Tester<'_>,
    runs: &[ScriptedRun],
    progress: fn(u64, u64) -> LockTestPhase,
) -> Vec<Result<Transcript, Inconclusive>> {
    let mut outcomes: Vec<_> = runs.iter().map(|_| Err(Inconclusive::NotPlayed)).collect();
    let mut finished = tester.results.lock().runs as u64;
    for tries_so_far in 0..MAX_TRIES {
        let pending: Vec<usize> = (0..runs.len()).filter(|index| needs_try(&outcomes[*index], tries_so_far)).collect();
        let known = finished + pending.len() as u64;
        // Each round plays a quarter as many runs at once as the one before, in case the machine was overloaded.
        let runs_at_once = (tester.jobs / 4_usize.pow(tries_so_far)).max(1);
        let play_one = |index: usize| async move { (index, tester.play(RunScript::Strike(runs[index].clone())).await) };
        let mut playing = stream::iter(pending).map(play_one).buffer_unordered(runs_at_once);
        while let Some((index, played)) = playing.next().await {
            if played.outcome != RunOutcome::Interrupted {
                tester.add_to_totals(&played.transcript);
                outcomes[index] = conclusive_transcript(&runs[index], played);
                finished += 1;
                tester.report(progress(finished, known));
            }
        }
    }
    let played_runs = outcomes.iter().filter(|outcome| !matches!(outcome, Err(Inconclusive::NotPlayed))).count();
    tester.results.lock().runs += played_runs;
    outcomes
}

fn needs_try(outcome: &Result<Transcript, Inconclusive>, tries_so_far: u32) -> bool {
    match outcome {
        Ok(_) => false,
        Err(Inconclusive::StrikeMissed) => tries_so_far < MAX_TRIES_AFTER_MISS,
        Err(_) => true,
    }
}

/// Returns the transcript if the run says something about the lock. A run with a conclusive breach does, even if its
/// strike has missed or the machine was slow at another time.
fn conclusive_transcript(run: &ScriptedRun, played: PlayedRun) -> Result<Transcript, Inconclusive> {
    let PlayedRun { outcome, transcript, failing_run } = played;
    let shows_breach = failing_run.is_some_and(|failing_run| failing_run.breach.is_conclusive());
    match outcome {
        RunOutcome::Interrupted => Err(Inconclusive::NotPlayed),
        RunOutcome::BadScenario(why) | RunOutcome::NotApplicable(why) | RunOutcome::LabFailed(why) => {
            Err(Inconclusive::RunFailed(why))
        }
        _ if shows_breach => Ok(transcript),
        _ if transcript.was_too_slow() => Err(Inconclusive::MachineTooSlow),
        _ if run.has_missed(&transcript) => Err(Inconclusive::StrikeMissed),
        RunOutcome::Inconclusive(why) => Err(Inconclusive::RunFailed(why)),
        RunOutcome::Held | RunOutcome::Failed => Ok(transcript),
    }
}
