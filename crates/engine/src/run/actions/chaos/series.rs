//! Generates a pseudo-random sequence of moves: resume a replica from a gate, wait, or inject a fault. The same
//! seed and parameters give the same sequence on every machine.

use std::time::Duration;

use domain::action::{Action, Direction, LinkSet, NodeAction, PostgresAction};
use domain::ids::Endpoint;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

#[derive(Clone, Debug)]
pub(super) struct ChaosState {
    /// The replicas, which are all running.
    pub(super) replicas: Vec<String>,
    /// Whether the lab owns the store processes, and can therefore pause or kill them.
    pub(super) owns_store_processes: bool,
}

#[derive(Clone, Debug, PartialEq)]
#[allow(clippy::large_enum_variant, reason = "a series has few steps")]
pub(super) enum ChaosStep {
    /// Resume this replica from the gate at which it waits.
    Pass(String),
    Wait(Duration),
    /// Inject `fault`. `undo` is the action that ends it, or `None` if the fault ends by itself.
    Begin {
        fault: Action,
        undo: Option<Action>,
    },
    Undo(Action),
}

/// How many faults may be in force at the same time.
const MAX_ACTIVE_FAULTS: usize = 2;
/// The maximum number of times that a replica is resumed from a gate before the next fault is chosen.
const MAX_MOVES_BETWEEN_FAULTS: u64 = 4;
/// The longest random wait in the sequence.
const MAX_WAIT_MS: u64 = 40;

/// Generates a sequence of moves that injects `faults` random faults and also ends each of them. The moves between the
/// faults are waits, or resume a replica from its gate.
pub(super) fn draw_series(seed: u64, faults: u64, state: &ChaosState) -> Vec<ChaosStep> {
    let mut random = StdRng::seed_from_u64(seed);
    let mut series = Vec::new();
    // The target of each active fault, and the action that ends the fault.
    let mut pending_undos: Vec<(ChaosTarget, Action)> = Vec::new();
    let mut injected_count = 0;
    while injected_count < faults {
        add_moves(&mut random, state, &mut series);
        if pending_undos.len() == MAX_ACTIVE_FAULTS || (!pending_undos.is_empty() && random.random_bool(0.4)) {
            let (_, undo) = pending_undos.remove(random.random_range(0..pending_undos.len()));
            series.push(ChaosStep::Undo(undo));
            continue;
        }
        let Some((target, fault, undo)) = draw_fault(&mut random, state) else { return series };
        // If the target already has a fault, draw again.
        if pending_undos.iter().any(|(other, _)| *other == target) {
            continue;
        }
        injected_count += 1;
        pending_undos.extend(undo.clone().map(|undo| (target, undo)));
        series.push(ChaosStep::Begin { fault, undo });
    }
    add_moves(&mut random, state, &mut series);
    series.extend(pending_undos.into_iter().map(|(_, undo)| ChaosStep::Undo(undo)));
    series
}

fn add_moves(random: &mut StdRng, state: &ChaosState, series: &mut Vec<ChaosStep>) {
    for _ in 0..random.random_range(1..=MAX_MOVES_BETWEEN_FAULTS) {
        if let Some(name) = state.replicas.choose(random) {
            series.push(ChaosStep::Pass(name.clone()));
        }
        series.push(ChaosStep::Wait(Duration::from_millis(random.random_range(0..=MAX_WAIT_MS))));
    }
}

#[derive(Clone, Debug, PartialEq)]
enum ChaosTarget {
    Replica(String),
    Store(Endpoint),
}

/// Picks a random fault. Returns its target, the action that injects it, and the action that ends it, if one is needed.
fn draw_fault(random: &mut StdRng, state: &ChaosState) -> Option<(ChaosTarget, Action, Option<Action>)> {
    let name = state.replicas.choose(random)?.clone();
    let endpoint = *[Endpoint::Postgres, Endpoint::Redis(1), Endpoint::Bank].choose(random)?;
    let links = LinkSet { replica: vec![name.clone()], endpoint: vec![endpoint] };
    let node = Endpoint::Redis(random.random_range(1..=Endpoint::REDIS_NODES));
    let ms = random.random_range(1..=60);
    let names = vec![name.clone()];
    let replica_target = ChaosTarget::Replica(name);
    let kind_count = if state.owns_store_processes { 9 } else { 6 };
    Some(match random.random_range(0..kind_count) {
        0 => (replica_target, Action::Pause(names.clone()), Some(Action::Resume(names))),
        1 => (replica_target, Action::Kill(names.clone()), Some(Action::Start(names))),
        2 => (replica_target, Action::Cut(links.clone()), Some(Action::Heal { links, drop: random.random_bool(0.5) })),
        3 => {
            let undo = Action::Delay { links: links.clone(), ms: 0, jitter_ms: 0 };
            (replica_target, Action::Delay { links, ms, jitter_ms: ms }, Some(undo))
        }
        4 => {
            let what = if random.random_bool(0.5) { Direction::Request } else { Direction::Reply };
            let hold = Action::Hold { links: links.clone(), what, nth: None };
            (replica_target, hold, Some(Action::LetGo { links, what: Some(what) }))
        }
        5 => {
            let shift = |shift_ms| Action::Clock { replica: names.clone(), shift_ms };
            (replica_target, shift(random.random_range(-5_000..=5_000)), Some(shift(0)))
        }
        6 => {
            let undo = Action::Node(NodeAction::Start(node));
            (ChaosTarget::Store(node), Action::Node(NodeAction::Kill(node)), Some(undo))
        }
        7 => {
            let undo = Action::Node(NodeAction::Resume(node));
            (ChaosTarget::Store(node), Action::Node(NodeAction::Pause(node)), Some(undo))
        }
        _ => (ChaosTarget::Store(Endpoint::Postgres), Action::Postgres(PostgresAction::Restart), None),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn state() -> ChaosState {
        ChaosState { replicas: vec!["A".to_owned(), "B".to_owned()], owns_store_processes: true }
    }

    fn faults(series: &[ChaosStep]) -> usize {
        series.iter().filter(|one| matches!(one, ChaosStep::Begin { .. })).count()
    }

    #[test]
    fn the_same_seed_makes_the_same_series() {
        assert_eq!(draw_series(7, 20, &state()), draw_series(7, 20, &state()));
        assert_ne!(draw_series(7, 20, &state()), draw_series(8, 20, &state()));
    }

    #[test]
    fn a_series_has_the_number_of_faults_and_ends_each_once() {
        for seed in 0..50 {
            let series = draw_series(seed, 12, &state());
            assert_eq!(faults(&series), 12);
            let mut pending_undos: Vec<Action> = Vec::new();
            for one in series {
                match one {
                    ChaosStep::Begin { undo, .. } => pending_undos.extend(undo),
                    ChaosStep::Undo(undo) => {
                        let at = pending_undos.iter().position(|other| *other == undo).expect("the fault had begun");
                        pending_undos.remove(at);
                    }
                    ChaosStep::Pass(_) | ChaosStep::Wait(_) => assert!(pending_undos.len() <= MAX_ACTIVE_FAULTS),
                }
            }
            assert_eq!(pending_undos, [], "seed {seed}");
        }
    }

    #[test]
    fn shared_stores_are_not_disturbed() {
        let state = ChaosState { owns_store_processes: false, ..state() };
        let store =
            |one: &ChaosStep| matches!(one, ChaosStep::Begin { fault: Action::Node(_) | Action::Postgres(_), .. });
        assert!(!draw_series(3, 200, &state).iter().any(store));
    }
}
