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
    pub is_on_spine: bool,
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
        let index_of = |name: &str| states.iter().position(|state| *state == name).unwrap_or(end);
        let edge = |(from, on, to): &TransitionRow| {
            let to = index_of(to);
            Edge { from: index_of(from), to: if to == 0 { end } else { to }, on }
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

fn grid_positions(edges: &[Edge], state_count: usize) -> Vec<GridPosition> {
    let Some(end) = state_count.checked_sub(1) else { return Vec::new() };
    let spine = LongestPathSearch::new(edges, end).longest();
    let mut columns: Vec<Option<usize>> = vec![None; state_count];
    for (column, state) in spine.iter().enumerate() {
        columns[*state] = Some(column);
    }
    let mut used_columns: Vec<usize> = Vec::new();
    for state in (0..state_count).filter(|state| !spine.contains(state)) {
        // Place the state near its neighbours. Ignore the end state, because almost every state leads to it.
        let neighbours = edges.iter().filter_map(|edge| match (edge.from == state, edge.to == state) {
            (true, false) => Some(edge.to),
            (false, true) => Some(edge.from),
            _ => None,
        });
        let mut neighbour_columns: Vec<usize> =
            neighbours.filter(|other| *other != end).filter_map(|neighbour| columns[neighbour]).collect();
        neighbour_columns.sort_unstable();
        let median_column = neighbour_columns.get(neighbour_columns.len() / 2).copied().unwrap_or(1);
        // Pick the nearest column that still has room beside the main path.
        let free_column = (0..state_count)
            .flat_map(|distance| [median_column + distance, median_column.saturating_sub(distance)])
            .find(|column| !used_columns.contains(column));
        let column = free_column.unwrap_or(median_column);
        used_columns.push(column);
        columns[state] = Some(column);
    }
    let grid_position = |(state, column): (usize, Option<usize>)| GridPosition {
        column: column.unwrap_or(0),
        is_on_spine: spine.contains(&state),
    };
    columns.into_iter().enumerate().map(grid_position).collect()
}

/// A depth-first search for the longest path. Ties go to the path with the fewest backward transitions, then to table
/// order.
struct LongestPathSearch<'a> {
    edges: &'a [Edge],
    end: usize,
    path: Vec<usize>,
    longest_path: Vec<usize>,
    steps_left: u32,
}

impl LongestPathSearch<'_> {
    fn new(edges: &[Edge], end: usize) -> LongestPathSearch<'_> {
        LongestPathSearch { edges, end, path: vec![0], longest_path: Vec::new(), steps_left: MAX_SEARCH_STEPS }
    }

    fn longest(mut self) -> Vec<usize> {
        self.extend_path();
        self.longest_path
    }

    /// Counts the transitions that point backward along the path `path`.
    fn count_backward_edges(&self, path: &[usize]) -> usize {
        let position_of = |state: usize| path.iter().position(|other| *other == state);
        self.edges
            .iter()
            .filter(|edge| position_of(edge.from).zip(position_of(edge.to)).is_some_and(|(from, to)| from > to))
            .count()
    }

    fn extend_path(&mut self) {
        let Some(current_state) = self.path.last().copied() else { return };
        self.steps_left = self.steps_left.saturating_sub(1);
        if current_state == self.end {
            let score = (self.path.len(), std::cmp::Reverse(self.count_backward_edges(&self.path)));
            if score > (self.longest_path.len(), std::cmp::Reverse(self.count_backward_edges(&self.longest_path))) {
                self.longest_path.clone_from(&self.path);
            }
            return;
        }
        for edge in self.edges.iter().filter(|edge| edge.from == current_state) {
            if self.steps_left > 0 && !self.path.contains(&edge.to) {
                self.path.push(edge.to);
                self.extend_path();
                self.path.pop();
            }
        }
    }
}
