//! Finds room for the words of one lane, so that no label covers another. A label stands in the lane if it fits there.
//! Otherwise it moves to a row beside the lane, with a line to its place.
//!
//! The server cannot measure text, so widths are estimated, with a little to spare.

use std::ops::Range;

use super::Sign;

/// The width of a point without its words, in pixels.
pub(super) const SYMBOL: f32 = 14.0;
/// The space on each side of a label's words.
const PADDING: f32 = 5.0;
/// A lane has at most this many rows of labels beside it.
const MAX_ROWS: usize = 8;

#[derive(Clone, Debug, PartialEq)]
pub struct Label {
    pub sign: Sign,
    pub text: String,
    /// The place that it names. The label begins `offset` pixels to the right of that.
    pub x: f32,
    pub offset: f32,
    pub width: f32,
    /// The middle of the text.
    pub y: f32,
    pub place: Place,
    /// The replica whose colour it stands on.
    pub replica: Option<String>,
    /// The event that it names.
    pub seq: u64,
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Place {
    InLane,
    /// Beside the lane. A line leads to this height, unless a bar of its own shows what it names.
    Beside(Option<f32>),
}

#[derive(Clone, Copy, Debug, PartialEq)]
pub enum Side {
    Left,
    Right,
}

/// A point or a bar that asks for a label.
#[derive(Clone, Debug)]
pub(super) struct Request {
    pub sign: Sign,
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
pub(super) struct Spot {
    pub text: String,
    pub x: f32,
    pub left: f32,
    pub width: f32,
    /// The row beside the lane, counted from the lane. `None` within the lane.
    pub beside: Option<usize>,
}

pub(super) struct Placed {
    /// One for each request.
    pub spots: Vec<Option<Spot>>,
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

impl Label {
    /// Where its text is anchored, if not in its middle. The width is an estimate, and plain words should stay close to
    /// what they name.
    pub fn edge(&self) -> Option<(Side, f32)> {
        match self.sign {
            sign if is_pill(sign) || matches!(sign, Sign::Overlap | Sign::Unlocked) => None,
            _ if self.offset < -PADDING - 0.5 => Some((Side::Right, self.offset + self.width - PADDING)),
            _ => Some((Side::Left, self.offset + PADDING)),
        }
    }
}

/// Whether the label takes the place of the point's symbol.
pub(super) fn is_pill(sign: Sign) -> bool {
    matches!(
        sign,
        Sign::Paid | Sign::PaidAgain | Sign::Refused | Sign::Crash | Sign::Breach | Sign::Unpaid | Sign::Move
    )
}

/// How far from its place the label of a point or bar begins.
fn indent(sign: Sign) -> f32 {
    match sign {
        Sign::Pause => SYMBOL + 2.0,
        Sign::Tick | Sign::Expiry | Sign::Release | Sign::ClockSet | Sign::Loss => 2.0,
        _ if sign.is_bar() || is_pill(sign) => 0.0,
        _ => SYMBOL,
    }
}

/// The room that an item with these words needs in its lane.
pub(super) fn room_for(sign: Sign, words: &str) -> f32 {
    indent(sign) + text_width(words) + 2.0 * PADDING + 2.0
}

/// The stretches of one row that are taken.
#[derive(Clone, Default)]
struct Row(Vec<Range<f32>>);

impl Row {
    fn is_free(&self, x: &Range<f32>) -> bool {
        self.0.iter().all(|taken| taken.end <= x.start + 0.01 || x.end <= taken.start + 0.01)
    }
}

struct Lane<'a> {
    requests: &'a [Request],
    width: f32,
    rows: Vec<Row>,
    beside: Vec<Row>,
}

pub(super) fn place(requests: &[Request], width: f32) -> Placed {
    let rows = vec![Row::default(); requests.iter().map(|request| request.row + 1).max().unwrap_or(0)];
    let mut lane = Lane { requests, width, rows, beside: Vec::new() };
    let mut order: Vec<usize> = (0..requests.len()).collect();
    order.sort_by_key(|index| rank(&requests[*index]));
    let mut spots: Vec<Option<Spot>> = vec![None; requests.len()];
    let mut has_symbol = vec![true; requests.len()];
    for &index in &order {
        let Request { sign, x, row, .. } = &requests[index];
        if *sign == Sign::Renewal {
            let symbol = x.start - SYMBOL / 2.0..x.start + SYMBOL / 2.0;
            has_symbol[index] = lane.rows[*row].is_free(&symbol);
            lane.rows[*row].0.extend(has_symbol[index].then_some(symbol));
        } else if !requests[index].stays_beside {
            spots[index] = lane.within(index, is_named(requests, &spots, index));
        }
    }
    let mut missing = 0;
    for index in order {
        let request = &requests[index];
        let has_own_bar = request.sign == Sign::Fault;
        let is_needed = spots[index].is_none() && !request.is_optional && !request.words.is_empty();
        if is_needed && (has_own_bar || !is_named(requests, &spots, index)) {
            spots[index] = lane.beside(request);
            missing += usize::from(spots[index].is_none());
        }
    }
    Placed { spots, has_symbol, rows_beside: lane.beside.len(), missing }
}

/// The order in which requests choose their room.
fn rank(request: &Request) -> u8 {
    match request.sign {
        Sign::Renewal => 6,
        Sign::Tick if request.stays_beside => 1,
        Sign::Release | Sign::Tick | Sign::Down => 5,
        Sign::Overlap => 4,
        Sign::Job | Sign::Retry | Sign::Hold => 3,
        Sign::Fault => 0,
        sign if sign.is_bar() => 2,
        _ => 1,
    }
}

/// Whether something of the same kind has a label with the same words in this lane.
fn is_named(requests: &[Request], spots: &[Option<Spot>], index: usize) -> bool {
    let own = &requests[index];
    requests
        .iter()
        .zip(spots)
        .any(|(other, spot)| spot.is_some() && (other.sign, &other.words) == (own.sign, &own.words))
}

impl Lane<'_> {
    /// Whether a label would hide the symbol of another point, or the beginning of another bar.
    fn hides(&self, index: usize, label: &Range<f32>) -> bool {
        let own = &self.requests[index];
        let mut others = self.requests.iter().enumerate().filter(|(at, other)| *at != index && other.row == own.row);
        others.any(|(at, other)| {
            let taken = match other.sign {
                _ if other.stays_beside => return false,
                Sign::Renewal | Sign::Release | Sign::Down => return false,
                // These lie on top of a job.
                Sign::Pause | Sign::Unlocked if own.sign.is_job() => other.x.clone(),
                _ if other.sign.is_bar() && (at < index || own.sign.is_bar()) => return false,
                Sign::Tick | Sign::Expiry | Sign::ClockSet | Sign::Loss => other.x.start..other.x.start + 1.0,
                _ => other.x.start..other.x.start + SYMBOL,
            };
            taken.start + 0.5 < label.end && label.start + 0.5 < taken.end
        })
    }

    /// A repeated point takes its shortest words, because the first one has said the rest.
    fn within(&mut self, index: usize, is_repeat: bool) -> Option<Spot> {
        let Request { sign, words, x, row, .. } = &self.requests[index];
        let skipped = if is_repeat && !sign.is_bar() { words.len().saturating_sub(1) } else { 0 };
        for text in &words[skipped..] {
            let width = text_width(text) + 2.0 * PADDING;
            let mut lefts = vec![x.start + indent(*sign)];
            if matches!(sign, Sign::Expiry | Sign::Loss) {
                lefts.insert(usize::from(*sign == Sign::Loss), x.start - width - 2.0);
            }
            let end = if sign.is_bar() { x.end.min(self.width) } else { self.width };
            // The words of an end may lie on the bar that it ends, but must leave room for the holder's name.
            let bar = self.requests[..index].iter().rfind(|bar| bar.sign == Sign::Hold && bar.row == *row);
            let first_words =
                bar.map(|bar| bar.x.start + bar.words.last().map_or(0.0, |name| room_for(bar.sign, name)));
            for left in lefts {
                let label = left..left + width;
                let start = if left < x.start { first_words.unwrap_or(0.0) } else { 0.0 };
                if start <= left
                    && label.end <= end + 0.5
                    && self.rows[*row].is_free(&label)
                    && !self.hides(index, &label)
                {
                    self.rows[*row].0.push(label);
                    return Some(Spot { text: text.clone(), x: x.start, left, width, beside: None });
                }
            }
        }
        None
    }

    /// Takes the nearest row in which any of the words fit.
    fn beside(&mut self, request: &Request) -> Option<Spot> {
        let x = if request.sign == Sign::Overlap { request.x.start.midpoint(request.x.end) } else { request.x.start };
        for row in 0..MAX_ROWS {
            for text in &request.words {
                let width = text_width(text) + 2.0 * PADDING;
                let mut lefts = vec![x - PADDING, x + PADDING - width];
                if request.sign == Sign::Overlap {
                    lefts.insert(0, x - width / 2.0);
                } else if matches!(request.sign, Sign::Tick | Sign::Unpaid) {
                    // What the tick brings needs the room behind it.
                    lefts = vec![x - width, x];
                }
                for left in lefts.into_iter().filter(|_| width <= self.width + PADDING) {
                    let left = left.min(self.width - width).max(-PADDING);
                    // A fault's bar lies in the same row as its words.
                    let end = if request.sign == Sign::Fault { request.x.end.max(left + width) } else { left + width };
                    if self.beside.get(row).is_none_or(|taken| taken.is_free(&(left..end))) {
                        self.beside.resize(self.beside.len().max(row + 1), Row::default());
                        self.beside[row].0.push(left..end);
                        return Some(Spot { text: text.clone(), x, left, width, beside: Some(row) });
                    }
                }
            }
        }
        None
    }
}
