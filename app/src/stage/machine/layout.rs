//! Places a machine in the room that there is. All lengths are in the units of the drawing, which are pixels unless a
//! large room enlarges it.
//!
//! The *main path* is the states that follow each other if all goes well, and the *exit states* are the others. A
//! *marker* is a replica's badge inside its current state. `room` is the available width and height, and a `pitch` is
//! the distance from the start of one column or row to the next.

use std::collections::BTreeSet;

use domain::strategy::label_in_words;

use super::chart::{Chart, ChartArrow, ChartLabel, ChartState, Point, TEXT_LINE_HEIGHT, width_of, wrap_text};
use super::{LabelledTransition, MachineDefinition};

pub(super) const MARKER_HEIGHT: i32 = 24;
/// The height of a line of markers, and that of a large state with one such line.
const MARKER_LINE_HEIGHT: i32 = MARKER_HEIGHT + 2;
const MIN_STATE_HEIGHT: i32 = MARKER_LINE_HEIGHT + 2;
/// What the name takes of a large state, if it stands beside the markers and if it stands above them.
const NAME_INSETS: [Point; 2] = [(84, 0), (6, 18)];
/// In a narrower room, the main path of a large machine runs downwards.
const MIN_HORIZONTAL_WIDTH: i32 = 760;
/// The room for labels between the columns of a vertical chart, and between its rows.
const LABEL_GAPS: Point = (158, 24);
const SMALL_STATE_HEIGHT: i32 = 22;
/// From this height on, a small machine has its exit states, its labels and its marker.
pub(super) const TALL_HEIGHT: i32 = 64;
/// In a whole machine, the distance between two states, and that between two parallel lines.
const WHOLE_GAP: i32 = 10;
const LANE_PITCH: i32 = 6;

/// Arranges the markers of a large state in a grid. `count` is how many should fit.
#[derive(Clone, Copy)]
pub(super) struct MarkerGrid {
    pub count: i32,
    pub marker_width: i32,
}

impl MarkerGrid {
    /// The inset of the name, and the columns and lines of markers, in a state of this size.
    fn dimensions(self, (width, height): Point) -> (Point, Point) {
        let grids = NAME_INSETS.map(|(left, top)| {
            ((left, top), ((width - left - 2) / (self.marker_width + 2), (height - top - 2) / MARKER_LINE_HEIGHT))
        });
        let [capacity_beside, capacity_above] = grids.map(|(_, (columns, lines))| columns * lines);
        let needs_name_above = capacity_beside < self.count.min(capacity_above);
        grids[usize::from(needs_name_above)]
    }

    /// The least height that fits all markers, but no more than `max_height` unless two markers need that.
    fn height(self, width: i32, max_height: i32) -> i32 {
        let is_enough = |height: &i32| {
            let (_, (columns, lines)) = self.dimensions((width, *height));
            columns * lines >= if *height >= max_height { 2 } else { self.count.max(2) }
        };
        (MIN_STATE_HEIGHT..max_height.max(4 * MARKER_LINE_HEIGHT)).find(is_enough).unwrap_or(max_height)
    }

    /// The centre of each of this many markers. There are fewer if they do not all fit.
    pub(super) fn positions(self, state: &ChartState, markers: usize) -> Vec<Point> {
        let ((left, top), (columns, lines)) = self.dimensions(state.size);
        let columns = columns.max(1);
        let count = (markers as i32).min(columns * lines);
        let used_lines = (count + columns - 1) / columns;
        let x = state.corner.0 + left + self.marker_width / 2;
        let y = state.corner.1 + (top + state.size.1 - (used_lines - 1) * MARKER_LINE_HEIGHT) / 2;
        (0..count)
            .map(|position| {
                (x + position % columns * (self.marker_width + 2), y + position / columns * MARKER_LINE_HEIGHT)
            })
            .collect()
    }

    fn state(self, name: &'static str, corner: Point, size: Point) -> ChartState {
        let ((_, top), _) = self.dimensions(size);
        let y = corner.1 + if top > 0 { 16 } else { size.1 / 2 + 5 };
        ChartState { name, corner, size, label: ChartLabel::new(name, "start", (corner.0 + 9, y), size.0) }
    }
}

pub(super) fn large(machine: &MachineDefinition, room: Point, grid: MarkerGrid) -> Chart {
    if room.0 >= MIN_HORIZONTAL_WIDTH {
        horizontal_chart(machine, zoomed(room, (900, 220)), grid)
    } else {
        vertical_chart(machine, (room.0.max(340), room.1.max(400)), grid)
    }
}

/// Shrinks a room that is larger than `usual_size`, so that the drawing is enlarged up to a point.
pub(super) fn zoomed((width, height): Point, usual_size: Point) -> Point {
    let percent = (100 * width / usual_size.0).min(100 * height / usual_size.1).clamp(100, 130);
    (100 * width / percent, 100 * height / percent)
}

/// The main path runs from left to right, with its labels above it. The exit states lie below.
fn horizontal_chart(machine: &MachineDefinition, room: Point, grid: MarkerGrid) -> Chart {
    let count = machine.main_path.len() as i32;
    let gap = (room.0 / count / 5).min(56);
    let pitch = (room.0 + gap) / count;
    let (exit_arrows, main_arrows): (Vec<LabelledTransition>, Vec<LabelledTransition>) =
        machine.arrows.iter().partition(|(from, _, to)| machine.exits.contains(from) || machine.exits.contains(to));
    let label_widths = (pitch - 8, pitch - 44);
    let labels_height = |arrows: &[LabelledTransition], width, margin| {
        arrows
            .iter()
            .map(|(_, label, _)| wrap_text(label, width).len() as i32 * TEXT_LINE_HEIGHT + margin)
            .max()
            .unwrap_or(0)
    };
    let main_labels_height = labels_height(&main_arrows, label_widths.0, 2);
    let exit_labels_height = labels_height(&exit_arrows, label_widths.1, 8);

    // Where each arrow to or from an exit state meets the main path. Of two at one state, the first has its label on
    // the left.
    let main_path_column =
        |(from, _, to): &LabelledTransition| machine.main_path.iter().position(|state| state == from || state == to);
    let port = |exit_arrow: &LabelledTransition| {
        let left = main_path_column(exit_arrow).unwrap_or(0) as i32 * pitch;
        let mut siblings: Vec<_> =
            exit_arrows.iter().filter(|other| main_path_column(other) == main_path_column(exit_arrow)).collect();
        siblings.sort_by_key(|(from, ..)| machine.main_path.contains(from));
        match siblings[..] {
            [first, _] if first == exit_arrow => (left + 12, "end"),
            [_, _] => (left + 46, "start"),
            _ => (left + 22, "start"),
        }
    };
    // The name, left edge and right edge of each exit state. They are placed from right to left, so that none overlap.
    let mut exit_spans: Vec<(&'static str, i32, i32)> = Vec::new();
    for (index, exit) in machine.exits.iter().enumerate().rev() {
        let its_arrows = exit_arrows.iter().filter(|(from, _, to)| from == exit || to == exit);
        let left = its_arrows.map(|exit_arrow| port(exit_arrow).0).min().unwrap_or(0) - 14;
        let right = exit_spans.last().map_or((left + pitch + gap).min(room.0), |(_, next, _)| next - 8);
        exit_spans.push((
            exit,
            if index == 0 && grid.count > 3 { 0 } else { left.min(right - pitch + 8).max(0) },
            right,
        ));
    }

    let free_height = room.1 - main_labels_height - exit_labels_height;
    let mut height = grid.height(pitch - gap, free_height - if exit_spans.is_empty() { 0 } else { MIN_STATE_HEIGHT });
    let mut exit_height =
        exit_spans.iter().map(|(_, left, right)| grid.height(right - left, free_height - height)).max().unwrap_or(0);
    let padding = ((free_height - height - exit_height) / 2).clamp(0, 14);
    height += padding;
    exit_height += if exit_spans.is_empty() { 0 } else { padding };
    let top = main_labels_height + (free_height - height - exit_height).max(0) / 2;
    let (bottom, exit_top) = (top + height, top + height + exit_labels_height);

    let main_path = (0..)
        .zip(&machine.main_path)
        .map(|(column, name)| grid.state(name, (column * pitch, top), (pitch - gap, height)));
    let exits =
        exit_spans.iter().map(|&(name, left, right)| grid.state(name, (left, exit_top), (right - left, exit_height)));
    let main_arrows = (1..).zip(&main_arrows).map(|(column, &(from, text, to))| {
        let (x, y) = (column * pitch, top + (height / 2).min(20));
        let mut label = ChartLabel::new(text, "middle", (x - gap / 2, top - 5), label_widths.0);
        label.at.1 -= (label.lines.len() as i32 - 1) * TEXT_LINE_HEIGHT;
        ChartArrow { from, to, points: vec![(x - gap, y), (x, y)], label }
    });
    let exit_arrows = exit_arrows.iter().map(|exit_arrow @ &(from, text, to)| {
        let (x, anchor) = port(exit_arrow);
        let label = ChartLabel::new(
            text,
            anchor,
            (x + if anchor == "end" { -7 } else { 7 }, bottom + TEXT_LINE_HEIGHT),
            label_widths.1,
        );
        let ends = if machine.exits.contains(&to) { [bottom, exit_top] } else { [exit_top, bottom] };
        ChartArrow { from, to, points: ends.map(|y| (x, y)).into(), label }
    });
    let size = (room.0, room.1.max(exit_top + exit_height));
    Chart { size, states: main_path.chain(exits).collect(), arrows: main_arrows.chain(exit_arrows).collect() }
}

/// The main path runs down the first column, and the second has the exit states.
fn vertical_chart(machine: &MachineDefinition, room: Point, grid: MarkerGrid) -> Chart {
    let width = (room.0 - LABEL_GAPS.0) / 2;
    let rows = machine.main_path.len() as i32;
    let pitch = ((room.1 + LABEL_GAPS.1) / rows).max(grid.height(width, 0) + LABEL_GAPS.1);
    let size = (room.0, room.1.max(rows * pitch - LABEL_GAPS.1));
    let source_rows = |exit: &'static str| {
        let sources = machine.arrows.iter().filter(move |(.., to)| *to == exit);
        sources.filter_map(|(from, ..)| Some(machine.main_path.iter().position(|state| state == from)? as i32))
    };
    let mut states = Vec::new();
    let mut free_row = 0;
    for exit in &machine.exits {
        // An exit state that several states lead to stands beside all of them.
        let first = source_rows(exit).min().unwrap_or(0).max(free_row);
        free_row = source_rows(exit).fold(first, i32::max) + 1;
        states.push(grid.state(
            exit,
            (size.0 - width, first * pitch),
            (width, (free_row - first) * pitch - LABEL_GAPS.1),
        ));
    }
    let exits = states.clone();
    for (row, name) in (0..).zip(&machine.main_path) {
        let is_shared = exits.iter().any(|exit| (exit.corner.1..exit.bottom_right().1).contains(&(row * pitch)));
        states.push(grid.state(name, (0, row * pitch), (if is_shared { width } else { size.0 }, pitch - LABEL_GAPS.1)));
    }
    Chart::with_arrows(size, states, machine, |from, text, to, is_two_way| {
        let (right, bottom) = from.bottom_right();
        let label_between_columns = |y: i32| ChartLabel::new(text, "middle", (size.0 / 2, y), LABEL_GAPS.0 - 4);
        if from.corner.0 == to.corner.0 {
            (
                vec![(28, bottom), (28, to.corner.1)],
                ChartLabel::new(text, "start", (38, bottom + LABEL_GAPS.1 / 2 + 4), size.0),
            )
        } else if to.corner.0 == 0 {
            let y = to.centre().1 + 10;
            (vec![(from.corner.0, y), (to.bottom_right().0, y)], label_between_columns(y + 13))
        } else if to.corner.1 > bottom {
            let y = to.centre().1;
            (
                vec![(right, bottom - 6), (right + 8, bottom - 6), (right + 8, y), (to.corner.0, y)],
                label_between_columns(y - 4),
            )
        } else {
            let y = from.centre().1 - if is_two_way { 10 } else { 0 };
            (vec![(right, y), (to.corner.0, y)], label_between_columns(y - 4))
        }
    })
}

/// All states in one row, or in one column if the row would be wider than `width`. The arrows have no labels.
pub(super) fn whole(machine: &MachineDefinition, width: i32, grid: MarkerGrid) -> Chart {
    let row = whole_in_line(machine, grid, true);
    if row.size.0 <= width { row } else { whole_in_line(machine, grid, false) }
}

/// An arrow that does not lead to the next state takes a lane: on one side of the states if it leads forward, and on the
/// other if it leads back. Arrows to the same state share their lane. Points are first along the line, then across it.
fn whole_in_line(machine: &MachineDefinition, grid: MarkerGrid, is_row: bool) -> Chart {
    let turn = |(along, across): Point| if is_row { (along, across) } else { (across, along) };
    let index = |name: &str| machine.main_path.iter().position(|state| *state == name).unwrap_or(0);
    let detours = machine.arrows.iter().map(|(from, _, to)| (index(from), index(to)));
    let (ahead, back): (BTreeSet<_>, BTreeSet<_>) =
        detours.filter(|(from, to)| *to != from + 1).partition(|(from, to)| from < to);

    // The nearer a lane's state, the nearer the lane is to the states.
    let lanes_ahead = Vec::from_iter(BTreeSet::from_iter(ahead.iter().map(|(_, to)| *to)));
    let lanes_back = Vec::from_iter(BTreeSet::from_iter(back.iter().map(|(_, to)| *to)).into_iter().rev());
    let lane_distance = |lane: usize| LANE_PITCH * (lane as i32 + 2);
    let markers_width = 2 * (grid.marker_width + 2) + 8;
    let near = lane_distance(lanes_ahead.len());
    let far = near + if is_row { NAME_INSETS[1].1 + MIN_STATE_HEIGHT } else { NAME_INSETS[0].0 + 2 * markers_width };

    let mut states = Vec::new();
    let mut along = 1;
    for name in &machine.main_path {
        let words = label_in_words(name);
        let length = if is_row { markers_width.max(width_of(&words) + 10) } else { MIN_STATE_HEIGHT + LANE_PITCH };
        let mut state = grid.state(name, turn((along, near)), turn((length, far - near)));
        state.label.lines = vec![words];
        states.push(state);
        along += length + WHOLE_GAP;
    }

    let size = turn((along - WHOLE_GAP + 1, far + lane_distance(lanes_back.len())));
    Chart::with_arrows(size, states, machine, |from, _, to, _| {
        let (start, end, target) = (turn(from.corner).0, turn(to.corner).0, index(to.name));
        let points = if target == index(from.name) + 1 {
            vec![(end - WHOLE_GAP, (near + far) / 2), (end, (near + far) / 2)]
        } else {
            let (detours, lanes, edge, side) =
                if end > start { (&ahead, &lanes_ahead, near, -1) } else { (&back, &lanes_back, far, 1) };
            let lane = edge + side * lane_distance(lanes.iter().position(|state| *state == target).unwrap_or(0));

            // Arrows arrive at the beginning of a state, and leave it side by side behind that.
            let earlier = detours.iter().filter(|detour| detour.0 == index(from.name) && detour.1 > target).count();
            let exit = start + if is_row { 24 } else { 15 } + 4 * earlier as i32;
            let entry = end + 9;
            vec![(exit, edge), (exit, lane - side * 3), (exit - side * 3, lane), (entry, lane), (entry, edge)]
        };
        (points.into_iter().map(turn).collect(), ChartLabel::default())
    })
}

/// The machine on a card. A low room has one row, which ends in the exit state that `path` has taken. A narrow one
/// shows the states around the current one.
pub(super) fn small(machine: &MachineDefinition, room: Point, path: &[&'static str]) -> Chart {
    let is_tall = room.1 >= TALL_HEIGHT;
    let width = |name: &&str| width_of(name) + 9;
    let spare_width = |row: &[&str]| room.0 - row.iter().map(width).sum::<i32>() - 8 * (row.len() as i32 - 1);
    let mut row = machine.main_path.clone();
    let mut second_row = if is_tall { machine.exits.clone() } else { Vec::new() };
    if second_row.len() > 1 && spare_width(&row) < 0 {
        second_row.splice(1..1, row.pop());
    }
    if let [.., before, current] = path
        && !is_tall
        && machine.exits.contains(current)
    {
        row.truncate(row.iter().position(|state| state == before).map_or(row.len() - 1, |index| index + 1));
        row.push(current);
    }
    // Drop states from either end until the row fits, and keep the current one.
    while spare_width(&row) < 0 && row.len() > 1 {
        let can_drop_first = row
            .iter()
            .position(|state| Some(state) == path.last())
            .is_some_and(|current| current >= 2.min(row.len() - 1));
        row.remove(if can_drop_first { 0 } else { row.len() - 1 });
    }

    let gaps = (row.len() as i32 - 1).max(1);
    let gap = (8 + spare_width(&row) / gaps).min(if is_tall { 84 } else { 28 });
    let margin = (spare_width(&row) - (gap - 8) * gaps) / 2;
    let top = (room.1 - if second_row.is_empty() { SMALL_STATE_HEIGHT } else { TALL_HEIGHT }) / 2;
    let mut states = Vec::new();
    let rows = [
        (&row, margin, top, gap),
        (&second_row, spare_width(&second_row) - margin, top + TALL_HEIGHT - SMALL_STATE_HEIGHT, 8),
    ];
    for (names, mut x, y, gap) in rows {
        for name in names {
            let label = ChartLabel::new(name, "middle", (x + width(name) / 2, y + 15), room.0);
            states.push(ChartState { name, corner: (x, y), size: (width(name), SMALL_STATE_HEIGHT), label });
            x += width(name) + gap;
        }
    }
    Chart::with_arrows(room, states, machine, |from, text, to, is_two_way| {
        let ((x, y), (right, bottom)) = (from.centre(), from.bottom_right());
        let label = |at| ChartLabel::new(if is_tall && width_of(text) < gap { text } else { "" }, "middle", at, room.0);
        if from == to {
            let points = vec![(x - 8, bottom), (x - 8, bottom + 9), (x + 8, bottom + 9), (x + 8, bottom)];
            (points.into_iter().filter(|_| is_tall).collect(), label((x, bottom + 20)))
        } else if to.corner.1 > bottom {
            // The further left an arrow leads, the further left and the higher it turns.
            let lane = ((x - to.centre().0) / 40).clamp(-1, 2);
            let (start, level) = (x + 8 - 10 * lane, bottom + 14 - 4 * lane.abs());
            let end = if (to.corner.0 + 8..to.bottom_right().0 - 8).contains(&start) { start } else { to.centre().0 };
            (vec![(start, bottom), (start, level), (end, level), (end, to.corner.1)], ChartLabel::default())
        } else if to.corner.0 > x {
            let y = y - if is_two_way { 4 } else { 0 };
            (vec![(right, y), (to.corner.0, y)], label((right + gap / 2, y - 6)))
        } else {
            (vec![(from.corner.0, y + 4), (to.bottom_right().0, y + 4)], label((to.bottom_right().0 + gap / 2, y + 18)))
        }
    })
}

#[cfg(test)]
mod tests {
    use domain::setup::Setup;
    use film::{Frame, StageConfig};

    use super::*;

    fn machines() -> impl Iterator<Item = MachineDefinition> {
        let setups = domain::strategy::ALL.iter().map(|info| Setup { strategy: info.name.into(), ..Setup::default() });
        setups
            .map(|setup| StageConfig::of(&setup))
            .map(|config| MachineDefinition::of_replicas(config.outline(), &config, &Frame::default()))
    }

    fn assert_apart(chart: &Chart) {
        let is_before = |one: &ChartState, other: &ChartState| {
            one.bottom_right().0 < other.corner.0 || one.bottom_right().1 < other.corner.1
        };
        for (index, state) in chart.states.iter().enumerate() {
            assert!(
                state.corner.0 >= 0 && state.bottom_right().0 <= chart.size.0 && state.bottom_right().1 <= chart.size.1,
                "{chart:?}"
            );
            let is_apart = |other: &ChartState| is_before(other, state) || is_before(state, other);
            assert!(chart.states[..index].iter().all(is_apart), "{chart:?}");
        }
    }

    #[test]
    fn large_states_stay_apart_and_hold_their_markers_in_any_room() {
        let rooms = (0..1300).step_by(70).flat_map(|width| (0..700).step_by(83).map(move |height| (width, height)));
        for (machine, room) in rooms.flat_map(|room| machines().map(move |machine| (machine, room))) {
            for (count, marker_width) in [(2, 24), (24, 24), (50, 38), (4, 45), (24, 59)] {
                let grid = MarkerGrid { count, marker_width };
                let chart = large(&machine, room, grid);
                assert_apart(&chart);
                assert_eq!(chart.arrows.len(), machine.arrows.len());
                for state in &chart.states {
                    let positions = grid.positions(state, count as usize);
                    assert!(positions.len() >= 2, "there is room for the selected replica and a count in {state:?}");
                    let is_within = |(x, y): &Point| {
                        x + marker_width / 2 < state.bottom_right().0 && y + MARKER_HEIGHT / 2 < state.bottom_right().1
                    };
                    assert!(positions.iter().all(is_within), "{state:?}");
                }
            }
        }
    }

    #[test]
    fn a_whole_machine_has_all_transitions_and_fits_a_laptop_in_a_row_and_a_phone_in_a_column() {
        let grid = MarkerGrid { count: 2, marker_width: 23 };
        for (info, room) in domain::strategy::ALL.iter().flat_map(|info| [(info, (1290, 180)), (info, (340, 800))]) {
            let chart = whole(&MachineDefinition::of_strategy(info), room.0, grid);

            assert_apart(&chart);
            assert!(chart.size.0 <= room.0 && chart.size.1 <= room.1, "{}: {:?}", info.name, chart.size);
            assert!(chart.states.iter().all(|state| grid.positions(state, 2).len() == 2), "{chart:?}");
            assert_eq!(chart.arrows.len(), info.transitions.len(), "{}", info.name);
            for arrow in &chart.arrows {
                for (name, point) in [(arrow.from, arrow.points.first()), (arrow.to, arrow.points.last())] {
                    let (state, (x, y)) = (chart.state(name).unwrap(), point.unwrap());
                    let ((left, top), (right, bottom)) = (state.corner, state.bottom_right());
                    assert!((left..=right).contains(x) && (top..=bottom).contains(y), "{}: {arrow:?}", info.name);
                }
            }
        }
    }

    #[test]
    fn twelve_replicas_can_skip_together_in_a_low_window() {
        let grid = MarkerGrid { count: 12, marker_width: 24 };
        for machine in machines() {
            let chart = large(&machine, (900, 220), grid);
            let state = chart.state("Skipped").or(chart.state("Running")).unwrap();
            assert_eq!((grid.positions(state, 12).len(), chart.size), (12, (900, 220)), "{chart:?}");
        }
    }

    #[test]
    fn a_small_machine_shows_the_current_state_in_any_room() {
        let task = MachineDefinition::of_replicas(None, &StageConfig::of(&Setup::by_hand()), &Frame::default());
        for machine in [task, MachineDefinition::of_claim(), MachineDefinition::of_lock(true, true)] {
            for room in (120..480).step_by(30).map(|width| (width, 24)).chain([(334, 64), (420, 200)]) {
                for (from, _, to) in &machine.arrows {
                    let chart = small(&machine, room, &[from, to]);
                    assert_apart(&chart);
                    assert!(chart.state(to).is_some(), "{to} in {room:?}");
                }
            }
        }
    }
}
