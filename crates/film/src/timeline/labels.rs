//! Finds room for the words of one lane, so that no label covers another. A label stands in the lane if it fits there.
//! Otherwise it moves to a row beside the lane, with a line to its place.
//!
//! The server cannot measure text, so widths are estimated, with a little to spare.

use std::ops::Range;

use super::MarkKind;

/// The width of a point without its words, in pixels.
pub(super) const SYMBOL_WIDTH: f32 = 14.0;
/// The space on each side of a label's words.
const PADDING: f32 = 5.0;
/// A lane has at most this many rows of labels beside it.
const MAX_SIDE_ROWS: usize = 8;

#[derive(Clone, Debug, PartialEq)]
pub struct TimelineLabel {
    pub kind: MarkKind,
    pub text: String,
    /// The place that it names. The label begins `offset` pixels to the right of that.
    pub x: f32,
    pub offset: f32,
    pub width: f32,
    /// The middle of the text.
    pub y: f32,
    pub place: LabelPlacement,
    /// The replica whose colour it stands on.
    pub replica: Option<String>,
    /// The event that it names.
    pub seq: u64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum LabelPlacement {
    InLane,
    /// Beside the lane. A line leads to this height, unless a bar of its own shows what it names.
    Beside(Option<f32>),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum TextAnchor {
    Left,
    Right,
}

/// A point or a bar that asks for a label.
#[derive(Clone, Debug)]
pub(super) struct LabelRequest {
    pub kind: MarkKind,
    pub words: Vec<String>,
    pub x: Range<f32>,
    /// The row within the lane. A lane has several if its bars overlap.
    pub row: usize,
    /// Whether it may go without a label, because its shape says enough.
    pub is_optional: bool,
    /// Whether its label never stands in the lane.
    pub stays_beside: bool,
}

/// Where a request has got its label, before the rows have their heights.
#[derive(Clone, Debug)]
pub(super) struct LabelPosition {
    pub text: String,
    pub x: f32,
    pub left: f32,
    pub width: f32,
    /// The row beside the lane, counted from the lane. `None` within the lane.
    pub beside: Option<usize>,
}

pub(super) struct PlacedLabels {
    /// One for each request.
    pub positions: Vec<Option<LabelPosition>>,
    /// For each request, whether its symbol has room. A renewal gives way to everything else.
    pub has_symbol: Vec<bool>,
    pub rows_beside: usize,
    /// How many labels have found no room at all.
    pub missing: usize,
}

pub fn text_width(text: &str) -> f32 {
    let width = |letter| match letter {
        ' ' | 'i' | 'j' | 'l' | 'I' | '.' | ',' | ':' | '’' => 3.7,
        'f' | 'r' | 't' | '-' | '(' | ')' => 5.2,
        'c' | 's' | 'z' | '“' | '”' => 6.2,
        'a'..='l' | 'n'..='v' | 'x' | 'y' | '0'..='9' | '×' | '–' | '_' => 7.4,
        'A'..='L' | 'N'..='V' | 'X'..='Z' => 8.9,
        _ => 12.0,
    };
    text.chars().map(width).sum()
}

impl TimelineLabel {
    /// Where its text is anchored, if not in its middle. The width is an estimate, and plain words should stay close to
    /// what they name.
    pub fn edge(&self) -> Option<(TextAnchor, f32)> {
        match self.kind {
            kind if is_pill(kind) || matches!(kind, MarkKind::Overlap | MarkKind::Unlocked) => None,
            _ if self.offset < -PADDING - 0.5 => Some((TextAnchor::Right, self.offset + self.width - PADDING)),
            _ => Some((TextAnchor::Left, self.offset + PADDING)),
        }
    }
}

/// Whether the label takes the place of the point's symbol.
pub(super) fn is_pill(kind: MarkKind) -> bool {
    matches!(
        kind,
        MarkKind::Paid
            | MarkKind::PaidAgain
            | MarkKind::Refused
            | MarkKind::Stopped
            | MarkKind::Crash
            | MarkKind::Breach
            | MarkKind::Unpaid
            | MarkKind::Move
    )
}

/// How far from its place the label of a point or bar begins.
fn label_indent(kind: MarkKind) -> f32 {
    match kind {
        MarkKind::Pause => SYMBOL_WIDTH + 2.0,
        MarkKind::Tick | MarkKind::Expiry | MarkKind::Release | MarkKind::ClockSet | MarkKind::Loss => 2.0,
        _ if kind.is_bar() || is_pill(kind) => 0.0,
        _ => SYMBOL_WIDTH,
    }
}

/// The room that an item with these words needs in its lane.
pub(super) fn width_for(kind: MarkKind, words: &str) -> f32 {
    label_indent(kind) + text_width(words) + 2.0 * PADDING + 2.0
}

/// The stretches of one row that are taken.
#[derive(Clone, Default)]
struct LabelRow(Vec<Range<f32>>);

impl LabelRow {
    fn is_free(&self, x: &Range<f32>) -> bool {
        self.0.iter().all(|taken| taken.end <= x.start + 0.01 || x.end <= taken.start + 0.01)
    }
}

struct LabelPlacer<'a> {
    requests: &'a [LabelRequest],
    width: f32,
    rows: Vec<LabelRow>,
    beside: Vec<LabelRow>,
}

/// Places the labels of one lane in two passes: first inside the lane, and then the remaining ones beside it.
pub(super) fn place(requests: &[LabelRequest], width: f32) -> PlacedLabels {
    let rows = vec![LabelRow::default(); requests.iter().map(|request| request.row + 1).max().unwrap_or(0)];
    let mut placer = LabelPlacer { requests, width, rows, beside: Vec::new() };
    let mut order: Vec<usize> = (0..requests.len()).collect();
    order.sort_by_key(|index| placement_priority(&requests[*index]));
    let mut positions: Vec<Option<LabelPosition>> = vec![None; requests.len()];
    let mut has_symbol = vec![true; requests.len()];
    for &index in &order {
        let LabelRequest { kind, x, row, .. } = &requests[index];
        if *kind == MarkKind::Renewal {
            let symbol = x.start - SYMBOL_WIDTH / 2.0..x.start + SYMBOL_WIDTH / 2.0;
            has_symbol[index] = placer.rows[*row].is_free(&symbol);
            placer.rows[*row].0.extend(has_symbol[index].then_some(symbol));
        } else if !requests[index].stays_beside {
            positions[index] = placer.place_in_lane(index, has_same_label(requests, &positions, index));
        }
    }
    let mut missing_count = 0;
    for index in order {
        let request = &requests[index];
        let has_own_bar = request.kind == MarkKind::Fault;
        let is_needed = positions[index].is_none() && !request.is_optional && !request.words.is_empty();
        if is_needed && (has_own_bar || !has_same_label(requests, &positions, index)) {
            positions[index] = placer.place_beside_lane(request);
            missing_count += usize::from(positions[index].is_none());
        }
    }
    PlacedLabels { positions, has_symbol, rows_beside: placer.beside.len(), missing: missing_count }
}

/// The order in which requests choose their room.
fn placement_priority(request: &LabelRequest) -> u8 {
    match request.kind {
        MarkKind::Renewal => 6,
        MarkKind::Tick if request.stays_beside => 1,
        MarkKind::Release | MarkKind::Tick | MarkKind::Down => 5,
        MarkKind::Overlap => 4,
        MarkKind::Job | MarkKind::Retry | MarkKind::Hold => 3,
        MarkKind::Fault => 0,
        kind if kind.is_bar() => 2,
        _ => 1,
    }
}

/// Whether something of the same kind has a label with the same words in this lane.
fn has_same_label(requests: &[LabelRequest], positions: &[Option<LabelPosition>], index: usize) -> bool {
    let own = &requests[index];
    requests
        .iter()
        .zip(positions)
        .any(|(other, placement)| placement.is_some() && (other.kind, &other.words) == (own.kind, &own.words))
}

impl LabelPlacer<'_> {
    /// Whether a label would hide the symbol of another point, or the beginning of another bar.
    fn would_hide_other(&self, index: usize, label: &Range<f32>) -> bool {
        let request = &self.requests[index];
        let mut others = self
            .requests
            .iter()
            .enumerate()
            .filter(|(other_index, other)| *other_index != index && other.row == request.row);
        others.any(|(other_index, other)| {
            let taken = match other.kind {
                _ if other.stays_beside => return false,
                MarkKind::Renewal | MarkKind::Release | MarkKind::Down => return false,
                // These lie on top of a job.
                MarkKind::Pause | MarkKind::Unlocked if request.kind.is_job() => other.x.clone(),
                _ if other.kind.is_bar() && (other_index < index || request.kind.is_bar()) => return false,
                MarkKind::Tick | MarkKind::Expiry | MarkKind::ClockSet | MarkKind::Loss => {
                    other.x.start..other.x.start + 1.0
                }
                _ => other.x.start..other.x.start + SYMBOL_WIDTH,
            };
            taken.start + 0.5 < label.end && label.start + 0.5 < taken.end
        })
    }

    /// Places a label inside the lane, with the longest words that fit. A repeated point takes its shortest words,
    /// because the first one has said the rest.
    fn place_in_lane(&mut self, index: usize, is_repeat: bool) -> Option<LabelPosition> {
        let LabelRequest { kind, words, x, row, .. } = &self.requests[index];
        let first_wording = if is_repeat && !kind.is_bar() { words.len().saturating_sub(1) } else { 0 };
        for text in &words[first_wording..] {
            let width = text_width(text) + 2.0 * PADDING;
            let mut candidate_lefts = vec![x.start + label_indent(*kind)];
            if matches!(kind, MarkKind::Expiry | MarkKind::Loss) {
                candidate_lefts.insert(usize::from(*kind == MarkKind::Loss), x.start - width - 2.0);
            }
            let end = if kind.is_bar() { x.end.min(self.width) } else { self.width };
            // The words of an end may lie on the bar that it ends, but must leave room for the holder's name.
            let bar = self.requests[..index].iter().rfind(|bar| bar.kind == MarkKind::Hold && bar.row == *row);
            let holder_name_end =
                bar.map(|bar| bar.x.start + bar.words.last().map_or(0.0, |name| width_for(bar.kind, name)));
            for left in candidate_lefts {
                let label = left..left + width;
                let start = if left < x.start { holder_name_end.unwrap_or(0.0) } else { 0.0 };
                if start <= left
                    && label.end <= end + 0.5
                    && self.rows[*row].is_free(&label)
                    && !self.would_hide_other(index, &label)
                {
                    self.rows[*row].0.push(label);
                    return Some(LabelPosition { text: text.clone(), x: x.start, left, width, beside: None });
                }
            }
        }
        None
    }

    /// Places a label in the nearest row beside the lane in which any of its words fit.
    fn place_beside_lane(&mut self, request: &LabelRequest) -> Option<LabelPosition> {
        let x =
            if request.kind == MarkKind::Overlap { request.x.start.midpoint(request.x.end) } else { request.x.start };
        for row in 0..MAX_SIDE_ROWS {
            for text in &request.words {
                let width = text_width(text) + 2.0 * PADDING;
                let mut candidate_lefts = vec![x - PADDING, x + PADDING - width];
                if request.kind == MarkKind::Overlap {
                    candidate_lefts.insert(0, x - width / 2.0);
                } else if matches!(request.kind, MarkKind::Tick | MarkKind::Unpaid) {
                    // What the tick brings needs the room behind it.
                    candidate_lefts = vec![x - width, x];
                }
                for left in candidate_lefts.into_iter().filter(|_| width <= self.width + PADDING) {
                    let left = left.min(self.width - width).max(-PADDING);
                    // A fault's bar lies in the same row as its words.
                    let end =
                        if request.kind == MarkKind::Fault { request.x.end.max(left + width) } else { left + width };
                    if self.beside.get(row).is_none_or(|taken| taken.is_free(&(left..end))) {
                        self.beside.resize(self.beside.len().max(row + 1), LabelRow::default());
                        self.beside[row].0.push(left..end);
                        return Some(LabelPosition { text: text.clone(), x, left, width, beside: Some(row) });
                    }
                }
            }
        }
        None
    }
}
