//! Turns each cause that was seen into a finding, with a short scenario that shows it reliably if there is one.
//!
//! No cause is dropped. If no replay repeats it, it is still a finding where the order of events proves it, and is
//! otherwise reported as unconfirmed.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use domain::action::Action;
use engine::run::runner::Outcome;
use futures_util::future::join_all;
use lock_rules::history::shrink::{self, Shrinker};
use lock_rules::transcript::FaultKind;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::sighting::{Cause, Origin, Sighting};
use super::tester::{Played, Tester};
use super::{Phase, Replays, Source, Tested};

/// How often a scenario is replayed, and in how many of these tries a reliable one shows its breach.
const TRIES: usize = 4;
const RELIABLE: usize = 3;
/// For how long new rounds of shrinking are begun.
const SHRINK_LIMIT: Duration = Duration::from_secs(60);
/// The most scripts in one round of shrinking.
const SHRINK_WIDTH: usize = 10;
/// How long a search runs alone between two turns of confirming.
const TURN_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Confirmer {
    /// The best scenario of each cause that has had a turn.
    replayed: BTreeMap<Cause, Replayed>,
    /// How many sightings each cause had at its latest turn. One that did not repeat gets another turn if it has more.
    turns: BTreeMap<Cause, usize>,
}

/// A run with a breach, and what the replays of its steps showed.
struct Replayed {
    sighting: Sighting,
    replays: Replays,
}

impl Replayed {
    fn has_repeated(&self) -> bool {
        self.replays.reproduced > 0
    }

    fn is_finding(&self) -> bool {
        self.has_repeated() || self.sighting.breach.is_proved()
    }

    fn strength(&self) -> (usize, bool) {
        (self.replays.reproduced, self.is_finding())
    }
}

impl Confirmer {
    /// The causes that are due for a turn.
    fn open(&self, tester: &Tester<'_>) -> BTreeMap<Cause, Vec<Sighting>> {
        let mut open = tester.sightings.lock().clone();
        open.retain(|cause, alike| {
            !self.replayed.get(cause).is_some_and(Replayed::has_repeated) && self.turns.get(cause) != Some(&alike.len())
        });
        open
    }

    /// Gives every cause its turn, also one that only a replay shows.
    pub async fn catch_up(&mut self, tester: &Tester<'_>) {
        let mut shrink_limit = SHRINK_LIMIT;
        while !tester.cancel.is_cancelled() && !self.open(tester).is_empty() {
            tester.report(Phase::Confirming);
            self.take_turn(tester, shrink_limit).await;
            // What a replay shows is short already, and shrinking it would bring up yet more faces of the same bug.
            shrink_limit = Duration::ZERO;
        }
    }

    /// Works beside a long search until that `is_over`, so that an interruption finds most causes confirmed.
    pub async fn accompany(&mut self, tester: &Tester<'_>, is_over: &CancellationToken) {
        while is_over.run_until_cancelled(sleep(TURN_INTERVAL)).await.is_some() {
            self.take_turn(tester, SHRINK_LIMIT).await;
        }
    }

    async fn take_turn(&mut self, tester: &Tester<'_>, shrink_limit: Duration) {
        let open = self.open(tester);
        self.turns.extend(open.iter().map(|(cause, alike)| (*cause, alike.len())));
        let width = (tester.jobs / open.len().max(1)).clamp(1, SHRINK_WIDTH);
        let cases = open.into_iter().map(|(cause, alike)| Case { tester, cause, width, shrink_limit }.repeat(alike));
        let repeats = join_all(cases).await;
        self.replayed.extend(repeats.into_iter().flatten().map(|best| (best.sighting.breach.cause(), best)));
    }

    pub fn conclude(mut self, tester: &Tester<'_>) -> Tested {
        let sightings = std::mem::take(&mut *tester.sightings.lock());
        let mut tested = std::mem::take(&mut *tester.tested.lock());
        for (cause, alike) in sightings {
            let untried = alike.into_iter().map(|sighting| Replayed { sighting, replays: Replays::default() });
            let Some(best) = strongest(self.replayed.remove(&cause).into_iter().chain(untried)) else { continue };
            let list = if best.is_finding() { &mut tested.findings } else { &mut tested.unconfirmed };
            let scenario = tester.scenario(&best.sighting.origin);
            list.push(best.sighting.into_finding(scenario, best.replays));
        }
        // In a log, a restart looks like any other kill.
        if let Some(kills) = tested.faults.get_mut(&FaultKind::Kill) {
            *kills = kills.saturating_sub(tested.restarts);
        }
        tested.faults.retain(|_, count| *count > 0);
        Tested { interrupted: tester.cancel.is_cancelled(), ..tested }
    }
}

/// The work on one cause.
struct Case<'a> {
    tester: &'a Tester<'a>,
    cause: Cause,
    /// How many scripts a round of shrinking has.
    width: usize,
    shrink_limit: Duration,
}

impl Case<'_> {
    /// The first candidate with a reliable scenario, or else the best of them.
    async fn repeat(self, candidates: Vec<Sighting>) -> Option<Replayed> {
        let mut tried = Vec::new();
        for candidate in candidates {
            let replayed = match &candidate.origin {
                Origin::Strike(_) => self.replay(candidate.origin.clone(), &candidate).await,
                Origin::Histories(histories) => self.reopen(&until_breach(histories, &candidate), &candidate).await,
            };
            // Reopening a further session would take long.
            let needed = if candidate.source() == Source::History { 1 } else { RELIABLE };
            let is_enough = replayed.replays.reproduced >= needed;
            tried.push(replayed);
            if is_enough {
                break;
            }
        }
        Some(self.shrink(strongest(tried)?).await)
    }

    /// Repeats the last history of a session on new processes, with as few of the earlier ones as it needs.
    async fn reopen(&self, histories: &[Vec<Action>], seen: &Sighting) -> Replayed {
        let mut replays = Replays::default();
        // Most breaches need only one of the two quickest starting points. The last is the whole session.
        for starting_points in shrink::starting_points(histories).chunks(2) {
            let tried = join_all(
                starting_points
                    .iter()
                    .map(|starting_point| self.replay(Origin::Histories(starting_point.clone()), seen)),
            )
            .await;
            replays = tried.last().map_or(replays, |last| last.replays);
            if let Some(best) = strongest(tried)
                && best.has_repeated()
            {
                return best;
            }
        }
        Replayed { sighting: seen.clone(), replays }
    }

    async fn shrink(&self, whole: Replayed) -> Replayed {
        let Origin::Histories(histories) = &whole.sighting.origin else { return whole };
        if !whole.has_repeated() {
            return whole;
        }
        let mut shrinker = Shrinker::new(histories);
        let mut stages = Vec::new();
        let began = Instant::now();
        while began.elapsed() < self.shrink_limit && !self.tester.cancel.is_cancelled() {
            let scripts = shrinker.propose(self.width);
            if scripts.is_empty() {
                break;
            }
            let played =
                join_all(scripts.into_iter().map(|steps| self.tester.play(Origin::Histories(vec![steps])))).await;
            let mut shown: Vec<_> = played.into_iter().map(|played| self.shown_by(played)).collect();
            let showed: Vec<bool> = shown.iter().map(Option::is_some).collect();
            stages.extend(shrinker.record_results(&showed).and_then(|best| shown.swap_remove(best)));
        }
        // A cut may have worked only by luck, so go back to the shortest script that is about as reliable as the whole.
        while let Some(stage) = stages.pop() {
            let replayed = self.replay(stage.origin.clone(), &stage).await;
            if replayed.replays.reproduced >= whole.replays.reproduced.min(RELIABLE) {
                return replayed;
            }
            if replayed.replays.tries == 0 {
                // The test was stopped, so the script has been played only while shrinking.
                return Replayed { sighting: stage, replays: Replays { tries: 1, reproduced: 1 } };
            }
            stages.truncate(stages.len().div_ceil(2));
        }
        whole
    }

    /// Plays `origin` several times. The result has a replay that shows the cause, or else the run `seen`.
    async fn replay(&self, origin: Origin, seen: &Sighting) -> Replayed {
        let mut played = join_all((0..TRIES).map(|_| self.tester.play(origin.clone()))).await;
        played.retain(|played| played.outcome != Outcome::Interrupted);
        let tries = played.len();
        let mut shown: Vec<Sighting> = played.into_iter().filter_map(|played| self.shown_by(played)).collect();
        let replays = Replays { tries, reproduced: shown.len() };
        Replayed { sighting: shown.pop().unwrap_or_else(|| seen.clone()), replays }
    }

    fn shown_by(&self, played: Played) -> Option<Sighting> {
        played.sighting.filter(|sighting| sighting.breach.cause() == self.cause && sighting.breach.is_conclusive())
    }
}

/// Of equally strong ones, the first.
fn strongest(all: impl IntoIterator<Item = Replayed>) -> Option<Replayed> {
    all.into_iter().min_by_key(|one| Reverse(one.strength()))
}

/// The histories of a sighting, without the steps after its breach.
fn until_breach(histories: &[Vec<Action>], sighting: &Sighting) -> Vec<Vec<Action>> {
    let events: Vec<_> = sighting.events.iter().map(Arc::as_ref).collect();
    let mut left = shrink::steps_until(&events, &sighting.breach).unwrap_or(usize::MAX);
    let needed = |history: &Vec<Action>| {
        let count = history.len().min(left);
        left -= count;
        (count > 0).then(|| history[..count].to_vec())
    };
    histories.iter().map_while(needed).collect()
}
