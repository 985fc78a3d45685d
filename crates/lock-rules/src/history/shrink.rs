//! Leaves out the steps that a breach does not need. A try takes seconds of real time but little CPU, so the shrinker
//! proposes several at once: first removals on their own, and then those that worked, together.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet, VecDeque};

use domain::action::{Action, Request, Wait};
use domain::event::{Event, Kind};

use super::tidy::tidy;
use crate::judge::{self, Breach};
use crate::script::{SHORT_WAIT_MS, replica_of};
use crate::transcript::Transcript;

/// The indices of steps that are left out together.
type Removal = BTreeSet<usize>;

const MIN_SLICE_STEPS: usize = 6;

/// How many steps of a run had to be played before its log showed `breach`.
pub fn steps_until(events: &[&Event], breach: &Breach) -> Option<usize> {
    let is_same_breach = |other: Breach| other.cause() == breach.cause() && other.certainty == breach.certainty;
    for (index, event) in events.iter().enumerate() {
        let Kind::StepEnded { step, .. } = event.kind else { continue };
        if event.seq < breach.seq {
            continue;
        }
        let transcript = Transcript::of(events[..=index].iter().copied());
        if judge::first_breach(&transcript).is_some_and(is_same_breach) {
            return Some(step as usize);
        }
    }
    None
}

/// The parts of a session from which shrinking may start, the quickest first. All end with its last history.
pub fn starting_points(histories: &[Vec<Action>]) -> Vec<Vec<Vec<Action>>> {
    let Some((last, earlier)) = histories.split_last() else { return Vec::new() };
    let last_histories = |count: usize| histories[histories.len().saturating_sub(count)..].to_vec();
    let mut starting_points = Vec::new();
    for starting_point in [
        last_histories(1),
        vec![first_uses(earlier), last.clone()],
        last_histories(2),
        last_histories(4),
        histories.to_vec(),
    ] {
        if !starting_point[0].is_empty() && !starting_points.contains(&starting_point) {
            starting_points.push(starting_point);
        }
    }
    starting_points
}

/// One use of each lock by each process that has asked for it. Often, a breach needs no more of the earlier histories
/// than the connections, scripts and rows that this leaves.
fn first_uses(histories: &[Vec<Action>]) -> Vec<Action> {
    let mut seen = BTreeSet::new();
    let mut steps = Vec::new();
    for step in histories.iter().flatten() {
        if let Action::Call(call) = step
            && matches!(call.request, Request::Acquire { .. })
            && seen.insert((&call.replica, &call.lock))
        {
            let step = |request| Action::Call(domain::action::Call { request, background: false, ..call.clone() });
            steps.extend([call.request, Request::Release].map(step));
        }
    }
    steps
}

/// Searches for a shorter script with the same breach. The caller alternates between `propose` and `record_results`.
pub struct Shrinker {
    steps: Vec<Action>,
    removed: Removal,
    /// The removals that have not been proposed yet, the largest first.
    untried_removals: VecDeque<Removal>,
    /// Removals that have worked on their own, but not yet together with `removed`.
    promising_removals: Vec<Removal>,
    proposed_removals: Vec<Removal>,
}

impl Shrinker {
    /// Starts from histories that show the breach.
    pub fn new(histories: &[Vec<Action>]) -> Shrinker {
        let steps = histories.concat();
        let mut removals = earlier_history_removals(histories);
        removals.extend(removals_by_key(&steps, replica_of));
        removals.extend(removals_by_key(
            &steps,
            |step| if let Action::Call(call) = step { Some(&call.lock) } else { None },
        ));
        removals.extend(slice_removals(&steps));
        removals.extend((0..steps.len()).filter_map(|index| step_with_dependents(&steps, index)));
        removals.sort_by_key(|removal| Reverse(removal.len()));
        Shrinker {
            steps,
            removed: Removal::new(),
            untried_removals: removals.into(),
            promising_removals: Vec::new(),
            proposed_removals: Vec::new(),
        }
    }

    /// Up to `max_scripts` shorter scripts to play. There are none when shrinking is over.
    pub fn propose(&mut self, max_scripts: usize) -> Vec<Vec<Action>> {
        self.proposed_removals.clear();
        let mut combined_removal = Removal::new();
        for removal in self.promising_removals.iter().take(max_scripts) {
            combined_removal.extend(removal);
            self.proposed_removals.push(combined_removal.clone());
        }
        let mut scripts: Vec<_> = self.proposed_removals.iter().map(|removal| self.script_without(removal)).collect();
        let best = self.script_without(&Removal::new());
        while self.promising_removals.is_empty()
            && scripts.len() < max_scripts
            && let Some(removal) = self.untried_removals.pop_front()
        {
            let script = self.script_without(&removal);
            if script != best && !scripts.contains(&script) && script.iter().any(|step| matches!(step, Action::Call(_)))
            {
                scripts.push(script);
                self.proposed_removals.push(removal);
            }
        }
        scripts
    }

    /// Takes note of which proposals showed the breach, and returns the index of the one that is now the best.
    pub fn record_results(&mut self, showed_breach: &[bool]) -> Option<usize> {
        let mut successful_indices = (0..showed_breach.len()).filter(|index| showed_breach[*index]);
        let best = if self.promising_removals.is_empty() {
            let best = successful_indices.next();
            self.promising_removals = successful_indices.map(|index| self.proposed_removals[index].clone()).collect();
            best
        } else {
            let best = successful_indices.next_back();
            // The removal after the best does not go with those before it.
            self.promising_removals.drain(..best.map_or(1, |index| index + 2).min(showed_breach.len()));
            best
        };
        self.removed.extend(&self.proposed_removals[best?]);
        self.promising_removals.retain(|removal| !removal.is_subset(&self.removed));
        best
    }

    fn script_without(&self, removal: &Removal) -> Vec<Action> {
        let kept = (0..self.steps.len()).filter(|index| !removal.contains(index) && !self.removed.contains(index));
        tidy(kept.map(|index| &self.steps[index]))
    }
}

/// The histories before the last: each alone, and in blocks of two, four, and so on.
fn earlier_history_removals(histories: &[Vec<Action>]) -> Vec<Removal> {
    let count = histories.len().saturating_sub(1);
    let first_step_of = |history: usize| histories[..history.min(count)].iter().map(Vec::len).sum::<usize>();
    let sizes = (0..).map(|power| 1 << power).take_while(|size| *size <= count);
    let blocks_of_size =
        |size| (0..count).step_by(size).map(move |first| (first_step_of(first)..first_step_of(first + size)).collect());
    sizes.flat_map(blocks_of_size).collect()
}

/// Each half, quarter and eighth of a long script. Step by step, it would not get short in the time that shrinking has.
fn slice_removals(steps: &[Action]) -> Vec<Removal> {
    let mut removals = Vec::new();
    for parts in [2, 4, 8] {
        let length = steps.len().div_ceil(parts);
        if length < MIN_SLICE_STEPS {
            break;
        }
        for first in (0..steps.len()).step_by(length) {
            let slice = first..steps.len().min(first + length);
            removals.push(slice.filter_map(|index| step_with_dependents(steps, index)).flatten().collect());
        }
    }
    removals
}

fn removals_by_key<'a, K: Ord>(steps: &'a [Action], key: impl Fn(&'a Action) -> Option<K>) -> Vec<Removal> {
    let mut groups: BTreeMap<K, Removal> = BTreeMap::new();
    for (index, step) in steps.iter().enumerate() {
        if let Some(key) = key(step) {
            groups.entry(key).or_default().insert(index);
        }
    }
    groups.into_values().collect()
}

/// The step at `index` with those that belong to it, or `None` if it must not go alone. Short waits stay, because
/// without them a script would show its breach only by luck.
fn step_with_dependents(steps: &[Action], index: usize) -> Option<Removal> {
    let later = (index + 1..steps.len()).filter(|other| replica_of(&steps[*other]) == replica_of(&steps[index]));
    let mut removal = Removal::from([index]);
    match &steps[index] {
        Action::Call(call) if matches!(call.request, Request::Acquire { .. }) => {
            let calls = later.filter_map(|other| match &steps[other] {
                Action::Call(next) if next.lock == call.lock => Some((other, next.request)),
                _ => None,
            });
            let until_next_acquire = calls.take_while(|(_, request)| !matches!(request, Request::Acquire { .. }));
            removal.extend(until_next_acquire.map(|(other, _)| other));
        }
        Action::Wait(Wait::Ms(ms)) if *ms > 2 * SHORT_WAIT_MS => {}
        Action::Wait(_) | Action::LetGo { .. } | Action::Heal { .. } | Action::Start(_) => return None,
        _ => {}
    }
    Some(removal)
}
