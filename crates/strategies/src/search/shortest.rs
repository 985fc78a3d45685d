//! A breadth-first search for the counterexample with the fewest moves. Ties go to the one with the fewest faults.

use std::collections::BTreeSet;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher};

use domain::harm::Harm;

use super::moves::MoveGenerator;
use super::scope::{MAX_MOVES, SearchError, SearchScope};
use super::script::{Counterexample, ScriptMove};
use super::state::SearchState;
use crate::contract::Strategy;
use crate::model::ModelVisitor;
use crate::model::command::ModelCommand;
use crate::model::rules::ModelRules;
use crate::model::world::{NAMES, Observations};
use crate::registry::dispatch_model;

#[derive(Clone, Debug)]
pub struct SearchResult {
    pub counterexample: Option<Counterexample>,
    /// The number of different states that were checked.
    pub states: usize,
    /// The search depth that was completed. No counterexample has this many moves or fewer.
    pub safe_moves: usize,
    /// Whether the caller stopped the search before it reached its maximum depth.
    pub was_stopped: bool,
}

/// Finds the shortest counterexample for `harm`. Calls `must_stop` regularly with the number of states visited, so that
/// the caller can limit time and memory.
pub fn search(scope: &SearchScope, harm: Harm, must_stop: &dyn Fn(usize) -> bool) -> Result<SearchResult, SearchError> {
    dispatch_model(scope.info.name, Search { scope, harm, must_stop }).ok_or(SearchError::NoModel)
}

struct Search<'a> {
    scope: &'a SearchScope,
    harm: Harm,
    must_stop: &'a dyn Fn(usize) -> bool,
}

impl ModelVisitor for Search<'_> {
    type Out = SearchResult;

    fn visit<S: Strategy<Op: ModelCommand>>(self) -> SearchResult {
        let Search { scope, harm, must_stop } = self;
        let strategies = NAMES.map(|host| S::new(&scope.setup, scope.variant.map(|variant| variant.name), host));
        let rules = ModelRules { strategies: &strategies, setup: &scope.setup, reachable_nodes: [&[], &[]] };
        let generator = MoveGenerator { rules, scope };
        // To save memory, keep full states only for the current depth, and only hashes of earlier states.
        let (mut seen_hashes, hasher) = (BTreeSet::new(), BuildHasherDefault::<DefaultHasher>::default());
        let mut frontier = vec![(Vec::<ScriptMove>::new(), SearchState::new(&generator.rules))];
        for safe_moves in 0..MAX_MOVES {
            let mut shortest: Option<(usize, Vec<ScriptMove>)> = None;
            for (path, before) in std::mem::take(&mut frontier) {
                if must_stop(seen_hashes.len()) {
                    let counterexample = shortest.map(|(_, path)| Counterexample::new(scope, harm, &path));
                    return SearchResult { counterexample, states: seen_hashes.len(), safe_moves, was_stopped: true };
                }
                for (next_move, mut state) in generator.possible_moves(&before) {
                    // Clear the recorded observations before hashing. They do not affect later moves, but would make
                    // equivalent states look different.
                    state.world.observed = Observations::default();
                    if !seen_hashes.insert(hasher.hash_one(&state)) {
                        continue;
                    }
                    let path = [&path[..], &[next_move]].concat();
                    if shortest.as_ref().is_none_or(|(faults, _)| state.fault_count() < *faults)
                        && let Some(proof) = generator.moves_to_prove(&state, harm)
                    {
                        shortest = Some((state.fault_count(), [path, proof].concat()));
                    } else {
                        frontier.push((path, state));
                    }
                }
            }
            if let Some((_, path)) = shortest {
                return SearchResult {
                    counterexample: Some(Counterexample::new(scope, harm, &path)),
                    states: seen_hashes.len(),
                    safe_moves,
                    was_stopped: false,
                };
            }
        }
        SearchResult { counterexample: None, states: seen_hashes.len(), safe_moves: MAX_MOVES, was_stopped: false }
    }
}

impl SearchResult {
    /// Summarizes the result for the user. The result holds for the model only, not for real stores.
    pub fn summary(&self) -> String {
        let SearchResult { states, safe_moves, .. } = self;
        match (&self.counterexample, self.was_stopped) {
            (Some(_), _) => "The shortest way in the model:".to_owned(),
            (None, false) => format!(
                "The model checker could not cause this failure in up to {safe_moves} moves ({states} states \
                 checked)."
            ),
            (None, true) => format!(
                "The search reached its limit of time or memory after {states} states. It could not \
                 cause this failure in up to {safe_moves} moves; longer sequences were not checked."
            ),
        }
    }
}
