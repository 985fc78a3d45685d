//! Plays the scripted runs, many at once, and repeats those that missed or for which the machine was too slow.

use engine::run::runner::Outcome;
use futures_util::{StreamExt, stream};
use lock_rules::plan::{self, ScriptedRun};
use lock_rules::transcript::Transcript;

use super::sighting::Origin;
use super::tester::{Played, Tester};
use super::{Phase, TestError};

/// How often a run is tried. Each try has a quarter as many runs beside it as the one before.
const TRIES: u32 = 3;

/// Why a run does not count.
#[derive(Debug, thiserror::Error)]
enum Void {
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
pub(super) async fn rehearse(tester: &Tester<'_>) -> Result<Vec<Transcript>, TestError> {
    let results = play_all(tester, &plan::baseline_runs(), |_, _| Phase::Rehearsing).await;
    results.into_iter().collect::<Result<_, _>>().map_err(|void| TestError::Rehearsal(void.to_string()))
}

pub(super) async fn play(tester: &Tester<'_>, scripted_runs: &[ScriptedRun]) {
    let results = play_all(tester, scripted_runs, |finished, known| Phase::Strikes { finished, known }).await;
    let mut tested = tester.tested.lock();
    for (scripted_run, result) in scripted_runs.iter().zip(results) {
        match result {
            Err(Void::Unplayed) => continue,
            Ok(transcript) => tested.conditions.extend(scripted_run.condition_in(&transcript)),
            Err(Void::Missed) => tested.missed += 1,
            Err(void) => tested.inconclusive.push(format!("{}: {void}", scripted_run.title())),
        }
        tested.strikes += usize::from(scripted_run.aims_at_a_request());
    }
}

/// `phase` gets the numbers of finished and of known runs, and returns the progress to report.
async fn play_all(
    tester: &Tester<'_>,
    scripted_runs: &[ScriptedRun],
    phase: fn(u64, u64) -> Phase,
) -> Vec<Result<Transcript, Void>> {
    let mut results: Vec<_> = scripted_runs.iter().map(|_| Err(Void::Unplayed)).collect();
    let mut finished = tester.tested.lock().runs as u64;
    for round in 0..TRIES {
        let is_open = |index: &usize| match results[*index] {
            Ok(_) => false,
            // A request that was missed twice is one that the library sends only now and then.
            Err(Void::Missed) => round < 2,
            Err(_) => true,
        };
        let open: Vec<usize> = (0..scripted_runs.len()).filter(is_open).collect();
        let known = finished + open.len() as u64;
        let play =
            |index: usize| async move { (index, tester.play(Origin::Strike(scripted_runs[index].clone())).await) };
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
    tester.tested.lock().runs += results.iter().filter(|result| !matches!(result, Err(Void::Unplayed))).count();
    results
}

fn result(scripted_run: &ScriptedRun, Played { outcome, transcript, sighting }: Played) -> Result<Transcript, Void> {
    match outcome {
        Outcome::Interrupted => Err(Void::Unplayed),
        Outcome::BadScenario(why) | Outcome::NotApplicable(why) | Outcome::LabFailed(why) => Err(Void::Failed(why)),
        _ if sighting.is_some_and(|sighting| sighting.breach.is_conclusive()) => Ok(transcript),
        _ if transcript.was_too_slow() => Err(Void::Slow),
        _ if scripted_run.has_missed(&transcript) => Err(Void::Missed),
        Outcome::Inconclusive(why) => Err(Void::Failed(why)),
        Outcome::Held | Outcome::Failed => Ok(transcript),
    }
}
