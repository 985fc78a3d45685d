//! Turns a transition table into a graph. Every attempt begins and ends in the first state. That state is drawn twice,
//! as start and as end, so that transitions to the end point forward.
//!
//! The spine is the longest path from start to end that repeats no state. It represents a complete attempt. Each state
//! of the spine has its own column. The other states go beside the spine, close to their neighbours.

use super::TransitionRow;

/// The lookup key of the end state. It cannot collide with the name of a real state.
pub(super) const END: &str = ".";
/// The step limit for the longest-path search. Every existing strategy stays far below it.
const MAX_SEARCH_STEPS: u32 = 2_000_000;

/// A transition. `from` and `to` are indices into [`Graph::states`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Edge {
    pub from: usize,
    pub to: usize,
    pub on: &'static str,
}

/// A state's position in the diagram.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct GridPosition {
    pub column: usize,
    /// Whether the state is on the spine, the longest path from start to end.
    pub spine: bool,
}

#[derive(Clone, Debug)]
pub(super) struct Graph {
    /// The state names in order of appearance. The initial state is repeated as the last entry, to serve as the end.
    pub states: Vec<&'static str>,
    pub edges: Vec<Edge>,
    pub grid_positions: Vec<GridPosition>,
}

impl Graph {
    /// Builds the graph of a transition table. An empty table gives an empty graph.
    pub fn new(rows: &[TransitionRow]) -> Graph {
        let mut states: Vec<&'static str> = Vec::new();
        for name in rows.iter().flat_map(|(from, _, to)| [*from, *to]) {
            if !states.contains(&name) {
                states.push(name);
            }
        }
        let end = states.len();
        let number = |name: &str| states.iter().position(|state| *state == name).unwrap_or(end);
        let edge = |(from, on, to): &TransitionRow| {
            let to = number(to);
            Edge { from: number(from), to: if to == 0 { end } else { to }, on }
        };
        let edges: Vec<Edge> = rows.iter().map(edge).collect();
        if let Some(first) = states.first().copied() {
            states.push(first);
        }
        let grid_positions = grid_positions(&edges, states.len());
        Graph { states, edges, grid_positions }
    }

    /// The index of the end state.
    pub fn end(&self) -> usize {
        self.states.len().saturating_sub(1)
    }

    /// The state's name, or [`END`] for the end state.
    pub fn key(&self, state: usize) -> &'static str {
        if state == self.end() { END } else { self.states[state] }
    }

    pub fn columns(&self) -> usize {
        self.grid_positions.iter().map(|grid_position| grid_position.column + 1).max().unwrap_or(0)
    }
}

fn grid_positions(edges: &[Edge], states: usize) -> Vec<GridPosition> {
    let Some(end) = states.checked_sub(1) else { return Vec::new() };
    let spine = LongestPathSearch::new(edges, end).longest();
    let mut columns: Vec<Option<usize>> = vec![None; states];
    for (column, state) in spine.iter().enumerate() {
        columns[*state] = Some(column);
    }
    let mut taken: Vec<usize> = Vec::new();
    for state in (0..states).filter(|state| !spine.contains(state)) {
        // Place the state near its neighbours. Ignore the end state, because almost every state leads to it.
        let neighbours = edges.iter().filter_map(|edge| match (edge.from == state, edge.to == state) {
            (true, false) => Some(edge.to),
            (false, true) => Some(edge.from),
            _ => None,
        });
        let mut near: Vec<usize> = neighbours.filter(|other| *other != end).filter_map(|n| columns[n]).collect();
        near.sort_unstable();
        let middle = near.get(near.len() / 2).copied().unwrap_or(1);
        // Pick the nearest column that still has room beside the main path.
        let free = (0..states).flat_map(|by| [middle + by, middle.saturating_sub(by)]).find(|c| !taken.contains(c));
        let column = free.unwrap_or(middle);
        taken.push(column);
        columns[state] = Some(column);
    }
    let grid_position = |(state, column): (usize, Option<usize>)| GridPosition {
        column: column.unwrap_or(0),
        spine: spine.contains(&state),
    };
    columns.into_iter().enumerate().map(grid_position).collect()
}

/// A depth-first search for the longest path. Ties go to the path with the fewest backward transitions, then to table
/// order.
struct LongestPathSearch<'a> {
    edges: &'a [Edge],
    end: usize,
    path: Vec<usize>,
    best: Vec<usize>,
    left: u32,
}

impl LongestPathSearch<'_> {
    fn new(edges: &[Edge], end: usize) -> LongestPathSearch<'_> {
        LongestPathSearch { edges, end, path: vec![0], best: Vec::new(), left: MAX_SEARCH_STEPS }
    }

    fn longest(mut self) -> Vec<usize> {
        self.extend_path();
        self.best
    }

    /// Counts the transitions that point backward along the path `path`.
    fn back(&self, path: &[usize]) -> usize {
        let at = |state: usize| path.iter().position(|other| *other == state);
        self.edges.iter().filter(|edge| at(edge.from).zip(at(edge.to)).is_some_and(|(from, to)| from > to)).count()
    }

    fn extend_path(&mut self) {
        let Some(at) = self.path.last().copied() else { return };
        self.left = self.left.saturating_sub(1);
        if at == self.end {
            let better = (self.path.len(), std::cmp::Reverse(self.back(&self.path)));
            if better > (self.best.len(), std::cmp::Reverse(self.back(&self.best))) {
                self.best.clone_from(&self.path);
            }
            return;
        }
        for edge in self.edges.iter().filter(|edge| edge.from == at) {
            if self.left > 0 && !self.path.contains(&edge.to) {
                self.path.push(edge.to);
                self.extend_path();
                self.path.pop();
            }
        }
    }
}
