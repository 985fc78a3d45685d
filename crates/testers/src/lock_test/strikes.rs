//! Plays the scripted runs, many at once, and repeats those that missed or for which the machine was too slow.

use engine::run::runner::Outcome;
use futures_util::{StreamExt, stream};
use lock_rules::plan::{self, ScriptedRun};
use lock_rules::transcript::Transcript;

use super::failing_run::RunScript;
use super::tester::{PlayedRun, Tester};
use super::{LockTestPhase, TestError};

/// How often a run is tried. Each try has a quarter as many runs beside it as the one before.
const TRIES: u32 = 3;

/// Why a run does not count.
#[derive(Debug, thiserror::Error)]
enum InconclusiveRun {
    #[error("it was not played to its end")]
    Unplayed,
    #[error("the fault missed its request")]
    Missed,
    #[error("the machine was too slow; try again with a smaller --jobs")]
    Slow,
    #[error("{0}")]
    Failed(String),
}

/// Plays the healthy runs, and returns their transcripts.
pub(super) async fn play_baseline(tester: &Tester<'_>) -> Result<Vec<Transcript>, TestError> {
    let results = play_all(tester, &plan::baseline_runs(), |_, _| LockTestPhase::Baseline).await;
    results.into_iter().collect::<Result<_, _>>().map_err(|void| TestError::BaselineFailed(void.to_string()))
}

pub(super) async fn play(tester: &Tester<'_>, scripted_runs: &[ScriptedRun]) {
    let results = play_all(tester, scripted_runs, |finished, known| LockTestPhase::Strikes { finished, known }).await;
    let mut results = tester.results.lock();
    for (scripted_run, result) in scripted_runs.iter().zip(results) {
        match result {
            Err(InconclusiveRun::Unplayed) => continue,
            Ok(transcript) => results.conditions.extend(scripted_run.condition_in(&transcript)),
            Err(InconclusiveRun::Missed) => results.missed += 1,
            Err(void) => results.inconclusive.push(format!("{}: {void}", scripted_run.title())),
        }
        results.strikes += usize::from(scripted_run.aims_at_a_request());
    }
}

/// `phase` gets the numbers of finished and of known runs, and returns the progress to report.
async fn play_all(
    tester: &Tester<'_>,
    scripted_runs: &[ScriptedRun],
    phase: fn(u64, u64) -> LockTestPhase,
) -> Vec<Result<Transcript, InconclusiveRun>> {
    let mut results: Vec<_> = scripted_runs.iter().map(|_| Err(InconclusiveRun::Unplayed)).collect();
    let mut finished = tester.results.lock().runs as u64;
    for round in 0..TRIES {
        let is_open = |index: &usize| match results[*index] {
            Ok(_) => false,
            // A request that was missed twice is one that the library sends only now and then.
            Err(InconclusiveRun::Missed) => round < 2,
            Err(_) => true,
        };
        let open: Vec<usize> = (0..scripted_runs.len()).filter(is_open).collect();
        let known = finished + open.len() as u64;
        let play =
            |index: usize| async move { (index, tester.play(RunScript::Strike(scripted_runs[index].clone())).await) };
        let mut plays = stream::iter(open).map(play).buffer_unordered((tester.jobs >> (2 * round)).max(1));
        while let Some((index, played)) = plays.next().await {
            if played.outcome != Outcome::Interrupted {
                tester.count(&played.transcript);
                results[index] = result(&scripted_runs[index], played);
                finished += 1;
                tester.report(phase(finished, known));
            }
        }
    }
    tester.results.lock().runs +=
        results.iter().filter(|result| !matches!(result, Err(InconclusiveRun::Unplayed))).count();
    results
}

fn result(
    scripted_run: &ScriptedRun,
    PlayedRun { outcome, transcript, failing_run }: PlayedRun,
) -> Result<Transcript, InconclusiveRun> {
    match outcome {
        Outcome::Interrupted => Err(InconclusiveRun::Unplayed),
        Outcome::BadScenario(why) | Outcome::NotApplicable(why) | Outcome::LabFailed(why) => {
            Err(InconclusiveRun::Failed(why))
        }
        _ if failing_run.is_some_and(|failing_run| failing_run.breach.is_conclusive()) => Ok(transcript),
        _ if transcript.was_too_slow() => Err(InconclusiveRun::Slow),
        _ if scripted_run.has_missed(&transcript) => Err(InconclusiveRun::Missed),
        Outcome::Inconclusive(why) => Err(InconclusiveRun::Failed(why)),
        Outcome::Held | Outcome::Failed => Ok(transcript),
    }
}
