//! Draws the shapes ("marks") on the timeline. A bar shows that a replica believes it holds the lock. The bar is solid
//! if the store agrees, and hatched if not. A block shows the holder according to the store. A diamond shows an effect.

use super::{Lanes, Scale, ShownSchedules};
use crate::run::state::RunState;

mod causes;
mod judge;
mod message;
mod replica;
mod sink;
mod store;

pub(super) use message::message;
pub(super) use replica::{section_words, wait_words};

/// One shape on the timeline. It is redrawn only if its `id` or `svg` changes.
#[derive(Clone, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
pub struct Mark {
    /// Drawing order: higher layers cover lower ones. The stripes of overlapping critical sections are at the bottom.
    pub layer: u8,
    /// Identifies the event or period that this shape represents.
    pub id: String,
    /// The shape's SVG markup.
    pub svg: String,
}

/// Approximate width of a label, in pixels.
pub(super) fn text_width(text: &str) -> f64 {
    text.chars().count() as f64 * 6.1
}

/// The x positions of a bar's label. The label repeats at a fixed distance, so it stays visible on a long bar.
fn repeated_positions(from: f64, to: f64, window: (f64, f64)) -> impl Iterator<Item = f64> {
    const LABEL_SPACING: f64 = 560.0;
    let first = ((window.0 - from) / LABEL_SPACING).floor().max(0.0);
    let places = (0..16).map(move |i| from + (first + f64::from(i)) * LABEL_SPACING);
    places.take_while(move |x| *x <= to.min(window.1))
}

struct MarkWriter<'a> {
    run: &'a RunState,
    shown: &'a ShownSchedules,
    scale: &'a Scale,
    lanes: &'a Lanes,
    window: (f64, f64),
    now_us: u64,
    marks: Vec<Mark>,
}

/// Draw all shapes in the timeline's visible range. Ongoing periods extend beyond `now_us`, and the caller clips them
/// at that time.
pub fn marks(
    run: &RunState,
    shown: &ShownSchedules,
    scale: &Scale,
    lanes: &Lanes,
    window: (f64, f64),
    now_us: u64,
) -> Vec<Mark> {
    let mut writer = MarkWriter { run, shown, scale, lanes, window, now_us, marks: Vec::new() };
    writer.causes();
    writer.overlap_periods();
    writer.sections();
    writer.downtimes();
    writer.waits();
    writer.unanswered();
    writer.holds();
    writer.messages();
    writer.effects();
    writer.marks.sort();
    writer.marks
}

impl MarkWriter<'_> {
    /// Convert a time span to `(left x, right x, is ongoing)`. `None` if the span is outside the visible range.
    fn visible_span(&self, span: (u64, Option<u64>)) -> Option<(f64, f64, bool)> {
        let from = self.scale.x(span.0);
        // Draw an ongoing span beyond the visible range and rely on clipping, so that its SVG does not change as time
        // passes.
        let to = span.1.map_or(self.window.1 + 400.0, |until| self.scale.x(until));
        (to >= self.window.0 && from <= self.window.1).then_some((from, to.max(from + 3.0), span.1.is_none()))
    }

    fn add(&mut self, layer: u8, id: String, svg: String) {
        self.marks.push(Mark { layer, id, svg });
    }

    /// Vertical position and height of a bar in a replica's lane.
    fn bar(&self, replica: &str, schedule: &str) -> Option<(f64, f64)> {
        let lane = self.lanes.of(replica)?;
        let row = self.shown.row(schedule)?;
        Some(if self.shown.is_all() { (lane + 2.0 + row as f64 * 10.0, 8.0) } else { (lane + 3.0, 15.0) })
    }
}
