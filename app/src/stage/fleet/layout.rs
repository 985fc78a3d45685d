//! Spreads a machine over the stage, and gives each marker a seat inside its state. All lengths are in the units of
//! the drawing, which are pixels unless it is scaled.

use super::machine::Machine;
use crate::stage::chart::{Arrow, Chart, Label, Point, State};

pub(super) const MARKER_HEIGHT: i32 = 24;
/// Around the lines of markers. Within a line, they stand half as far apart.
const SPACE: i32 = 4;
const LINE: i32 = MARKER_HEIGHT + SPACE;
const NAME_WIDTH: i32 = 94;
const NAME_HEIGHT: i32 = 20;
/// A state that is narrower has its name above its markers.
const MIN_INLINE_WIDTH: i32 = 220;
const MIN_WIDTH: i32 = 350;
/// The room for labels between the columns, and the least and most between the rows.
const COLUMN_GAP: i32 = 158;
const ROW_GAP: (i32, i32) = (22, 40);
/// The height of a state that has two arrows on its side.
const TWO_ARROWS_HEIGHT: i32 = 48;
const MAX_PADDING: i32 = 22;

#[derive(Clone, Debug, PartialEq)]
pub(super) struct Layout {
    pub chart: Chart,
    /// It exceeds the room only if the machine would not fit with one line of markers in each state.
    pub size: Point,
    marker_width: i32,
}

#[derive(Clone, Copy)]
struct Row {
    width: i32,
    top: i32,
    height: i32,
}

impl Layout {
    pub(super) fn new(machine: &Machine, room: Point, replicas: usize, marker_width: i32) -> Layout {
        let width = room.0.max(MIN_WIDTH);
        let mut layout = Layout { chart: Chart::default(), size: (width, room.1), marker_width };
        let rows = layout.rows(machine, replicas as i32);
        layout.size.1 = rows.last().map_or(0, |row| row.top + row.height).max(room.1);
        for &(name, (column, row)) in &machine.states {
            let first = rows[if column == 0 { row } else { first_row_of_exit(machine, name, row) } as usize];
            let last = rows[row as usize];
            let corner = (column * (width - last.width), first.top);
            let size = (last.width, last.top + last.height - first.top);
            let name_y = if size.0 < MIN_INLINE_WIDTH { 17 } else { size.1 / 2 + 5 };
            layout.chart.states.push(State {
                name,
                corner,
                size,
                name_at: Label::From((corner.0 + 9, corner.1 + name_y)),
            });
        }
        layout.chart.arrows = machine
            .arrows
            .iter()
            .filter_map(|&(from, label, to)| {
                let is_two_way = machine.arrows.iter().any(|other| (other.2, other.0) == (from, to));
                Some(arrow(layout.chart.state(from)?, label, layout.chart.state(to)?, is_two_way))
            })
            .collect();
        layout
    }

    /// Spare height first goes to more lines of markers, then to the gaps, and then to the states.
    fn rows(&self, machine: &Machine, replicas: i32) -> Vec<Row> {
        let count = machine.rows();
        let mut rows: Vec<Row> = (0..count).map(|row| self.smallest_row(machine, row)).collect();
        let mut spare = self.size.1 - rows.iter().map(|row| row.height).sum::<i32>() - (count - 1) * ROW_GAP.0;
        let seats = |row: &Row| self.grid((row.width, row.height));
        let is_full = |row: &&mut Row| seats(row).0 * seats(row).1 < replicas;
        while let Some(row) = rows[..machine.crowded_rows as usize]
            .iter_mut()
            .rev()
            .filter(is_full)
            .min_by_key(|row| seats(row).0 * seats(row).1)
        {
            let height = height_for(row.width, seats(row).1 + 1);
            if height - row.height > spare {
                break;
            }
            spare -= height - row.height;
            row.height = height;
        }
        let gap = (ROW_GAP.0 + spare / (2 * count - 1)).clamp(ROW_GAP.0, ROW_GAP.1);
        spare -= (gap - ROW_GAP.0) * (count - 1);
        let padding = (spare / count).clamp(0, MAX_PADDING);
        let mut top = (spare - padding * count).max(0) / 2;
        for row in &mut rows {
            row.top = top;
            row.height += padding;
            top += row.height + gap;
        }
        rows
    }

    fn smallest_row(&self, machine: &Machine, row: i32) -> Row {
        let cells = machine.arrows.iter().filter_map(|(from, _, to)| machine.cell(from).zip(machine.cell(to)));
        let sideways = cells.filter(|(from, to)| from.0 != to.0 && [from, to].contains(&&(0, row))).count();
        let is_shared = sideways > 0 || machine.states.iter().any(|(_, cell)| *cell == (1, row));
        let all = self.size.0;
        let width = if is_shared { (all - COLUMN_GAP) / 2 } else { all };
        Row { width, top: 0, height: height_for(width, 1).max(if sideways > 1 { TWO_ARROWS_HEIGHT } else { 0 }) }
    }

    /// The columns and lines of seats in a state of this size.
    fn grid(&self, (width, height): Point) -> Point {
        let (left, top) = inset(width);
        (((width - left - SPACE) / (self.marker_width + SPACE / 2)).max(1), (height - top - SPACE) / LINE)
    }

    /// The centres of the seats for so many markers. There are fewer if they do not all fit.
    pub(super) fn seats(&self, state: &State, markers: usize) -> Vec<Point> {
        let (columns, lines) = self.grid(state.size);
        let count = (markers as i32).min(columns * lines);
        let (left, top) = inset(state.size.0);
        let used_lines = (count + columns - 1) / columns;
        let x = state.corner.0 + left + self.marker_width / 2;
        let y = state.corner.1 + (top + state.size.1 - (used_lines - 1) * LINE) / 2;
        (0..count)
            .map(|seat| (x + seat % columns * (self.marker_width + SPACE / 2), y + seat / columns * LINE))
            .collect()
    }
}

/// What the name takes of a state of this width, on the left and at the top.
fn inset(width: i32) -> Point {
    if width < MIN_INLINE_WIDTH { (2 * SPACE, NAME_HEIGHT) } else { (NAME_WIDTH, 0) }
}

fn height_for(width: i32, lines: i32) -> i32 {
    inset(width).1 + lines * LINE + SPACE
}

/// A way out that several states lead to stands beside all of them.
fn first_row_of_exit(machine: &Machine, exit: &str, row: i32) -> i32 {
    let sources = machine.arrows.iter().filter(|(.., to)| *to == exit).filter_map(|(from, ..)| machine.cell(from));
    let rows: Vec<i32> = sources.map(|(_, row)| row).collect();
    if rows.len() > 1 { rows.into_iter().fold(row, i32::min) } else { row }
}

fn arrow(from: &State, label: &'static str, to: &State, is_two_way: bool) -> Arrow {
    let middle = |state: &State| state.corner.1 + state.size.1 / 2;
    let bottom = from.corner.1 + from.size.1;
    let left = from.size.0;
    let right = from.corner.0.max(to.corner.0);
    let centred = |y: i32| Label::Centred((left.midpoint(right), y));
    let (points, label_at) = if right == 0 {
        (vec![(28, bottom), (28, to.corner.1)], Label::From((38, bottom.midpoint(to.corner.1) + 4)))
    } else if to.corner.0 == 0 {
        let y = middle(to) + 10;
        (vec![(right, y), (left, y)], centred(y + 14))
    } else if to.corner.1 > bottom {
        let y = middle(to);
        (vec![(left, bottom - 12), (left + 14, bottom - 12), (left + 14, y), (right, y)], centred(y - 5))
    } else {
        let y = middle(from) - if is_two_way { 12 } else { 0 };
        (vec![(left, y), (right, y)], centred(y - 5))
    };
    Arrow { from: from.name, to: to.name, points, label, label_at }
}

#[cfg(test)]
mod tests {
    use domain::setup::Setup;
    use film::{Frame, Scenery};

    use super::*;

    fn machines() -> impl Iterator<Item = Machine> {
        let setups = domain::strategy::ALL.iter().map(|info| Setup { strategy: info.name.into(), ..Setup::default() });
        setups.map(|setup| Machine::of(&Scenery::of(&setup), &Frame::default()))
    }

    #[test]
    fn states_stay_apart_and_hold_their_markers_in_any_room() {
        let rooms = (0..1300).step_by(70).flat_map(|width| (0..700).step_by(83).map(move |height| (width, height)));
        for (machine, room) in rooms.flat_map(|room| machines().map(move |machine| (machine, room))) {
            for (replicas, marker_width) in [(2, 24), (24, 24), (50, 38)] {
                let layout = Layout::new(&machine, room, replicas, marker_width);
                let end = |state: &State| (state.corner.0 + state.size.0, state.corner.1 + state.size.1);
                let is_before = |one: &State, other: &State| end(one).0 < other.corner.0 || end(one).1 < other.corner.1;
                for (index, state) in layout.chart.states.iter().enumerate() {
                    assert!(end(state).0 <= layout.size.0 && end(state).1 <= layout.size.1, "{layout:?}");
                    assert!(
                        layout.chart.states[..index]
                            .iter()
                            .all(|other| is_before(other, state) || is_before(state, other)),
                        "{layout:?}"
                    );
                    let seats = layout.seats(state, replicas);
                    assert!(seats.len() >= 2, "there is room for the selected replica and a count in {state:?}");
                    assert!(
                        seats
                            .iter()
                            .all(|(x, y)| x + marker_width / 2 < end(state).0 && y + MARKER_HEIGHT / 2 < end(state).1),
                        "{state:?}"
                    );
                }
            }
        }
    }

    #[test]
    fn twelve_replicas_can_stay_out_together_in_a_low_window() {
        for machine in machines() {
            let layout = Layout::new(&machine, (980, 332), 12, 24);
            let exit = layout.chart.states.iter().find(|state| state.corner.0 > 0).unwrap_or(&layout.chart.states[1]);
            assert_eq!(layout.seats(exit, 12).len(), 12, "{layout:?}");
        }
    }
}
