//! Turns each cause that was seen into a finding, with a short scenario that shows it reliably if there is one.
//!
//! No cause is dropped. If no replay repeats it, it is still a finding where the order of events proves it, and is
//! otherwise reported as unconfirmed.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use domain::action::Action;
use futures_util::future::join_all;
use lock_rules::history::shrink::{self, Shrinker};
use lock_rules::transcript::FaultKind;
use tokio::time::sleep;
use tokio_util::sync::CancellationToken;

use super::sighting::{Cause, Origin, Sighting};
use super::tester::Tester;
use super::{Finding, Phase, Tested};

/// A scenario is reliable if it shows its breach in this many replays, out of twice as many.
const REPLAYS: usize = 2;
/// For how long new rounds of shrinking are begun.
const SHRINK_LIMIT: Duration = Duration::from_secs(60);
/// The most scripts in one round of shrinking.
const SHRINK_WIDTH: usize = 10;
/// How long a search runs alone between two turns of confirming.
const TURN_INTERVAL: Duration = Duration::from_secs(60);

#[derive(Default)]
pub(super) struct Confirmer {
    /// A replay of each cause that has shown again.
    repeats: BTreeMap<Cause, Sighting>,
    /// How many sightings each cause had at its latest turn. One that did not repeat gets another turn if it has more.
    turns: BTreeMap<Cause, usize>,
}

impl Confirmer {
    /// The causes that are due for a turn.
    fn open(&self, tester: &Tester<'_>) -> BTreeMap<Cause, Vec<Sighting>> {
        let mut open = tester.sightings().clone();
        open.retain(|cause, alike| !self.repeats.contains_key(cause) && self.turns.get(cause) != Some(&alike.len()));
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
        self.repeats.extend(repeats.into_iter().flatten().map(|repeat| (repeat.breach.cause(), repeat)));
    }

    pub fn conclude(mut self, tester: &Tester<'_>) -> Tested {
        let finding = |sighting: Sighting| {
            let scenario = tester.scenario(&sighting.origin);
            sighting.into_finding(scenario)
        };
        let sightings = std::mem::take(&mut *tester.sightings());
        let mut tested = std::mem::take(&mut *tester.tested());
        for (cause, alike) in sightings {
            if let Some(repeat) = self.repeats.remove(&cause) {
                tested.findings.push(Finding { repeated: true, ..finding(repeat) });
            } else if let Some(proof) = alike.iter().find(|sighting| sighting.breach.is_proved()) {
                tested.findings.push(finding(proof.clone()));
            } else {
                tested.unconfirmed.extend(alike.into_iter().next().map(finding));
            }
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
    /// A replay that has shown the cause again: if possible, one of a reliable scenario.
    async fn repeat(self, candidates: Vec<Sighting>) -> Option<Sighting> {
        let mut unreliable = None;
        for candidate in candidates {
            if let Origin::Histories(histories) = &candidate.origin {
                match self.reopen(&until_breach(histories, &candidate)).await {
                    Some(repeat) => return Some(self.shrink(repeat).await),
                    None => continue,
                }
            }
            let mut shown = self.replay(&candidate.origin).await;
            if shown.len() >= REPLAYS {
                return shown.pop();
            }
            unreliable = unreliable.or(shown.pop());
        }
        unreliable
    }

    /// Repeats the last history of a session on new processes, with as few of the earlier ones as it needs.
    async fn reopen(&self, histories: &[Vec<Action>]) -> Option<Sighting> {
        // Most breaches need only one of the two quickest openings.
        for openings in shrink::openings(histories).chunks(2) {
            let mut origins = Vec::new();
            for opening in openings {
                origins.extend(vec![Origin::Histories(opening.clone()); REPLAYS]);
            }
            if let Some(repeat) = self.play_all(origins).await.into_iter().flatten().next() {
                return Some(repeat);
            }
        }
        None
    }

    async fn shrink(&self, whole: Sighting) -> Sighting {
        let Origin::Histories(histories) = &whole.origin else { return whole };
        let mut shrinker = Shrinker::new(histories);
        let mut stages = Vec::new();
        let began = Instant::now();
        while began.elapsed() < self.shrink_limit && !self.tester.cancel.is_cancelled() {
            let scripts = shrinker.propose(self.width);
            if scripts.is_empty() {
                break;
            }
            let origins = scripts.into_iter().map(|steps| Origin::Histories(vec![steps])).collect();
            let mut shown = self.play_all(origins).await;
            let showed: Vec<bool> = shown.iter().map(Option::is_some).collect();
            stages.extend(shrinker.learn(&showed).and_then(|best| shown.swap_remove(best)));
        }
        // A cut may have worked only by luck, so go back to the shortest script that is reliable.
        while let Some(stage) = stages.pop() {
            if self.replay(&stage.origin).await.len() >= REPLAYS || self.tester.cancel.is_cancelled() {
                return stage;
            }
            stages.truncate(stages.len().div_ceil(2));
        }
        whole
    }

    /// The replays that show the cause.
    async fn replay(&self, origin: &Origin) -> Vec<Sighting> {
        let mut shown = Vec::new();
        for _ in 0..2 {
            if shown.len() < REPLAYS {
                let played = self.play_all(vec![origin.clone(); REPLAYS]).await;
                shown.extend(played.into_iter().flatten());
            }
        }
        shown
    }

    async fn play_all(&self, origins: Vec<Origin>) -> Vec<Option<Sighting>> {
        let played = join_all(origins.into_iter().map(|origin| self.tester.play(origin))).await;
        let shows = |sighting: &Sighting| sighting.breach.cause() == self.cause && sighting.breach.counts();
        played.into_iter().map(|played| played.sighting.filter(shows)).collect()
    }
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
