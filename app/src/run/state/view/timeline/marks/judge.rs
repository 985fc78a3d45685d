//! Draws overlapping critical sections on the timeline. Each overlap gets stripes between the lanes of its replicas, a
//! faint band below them, and a label in the bottom row.

use std::fmt::Write;

use super::super::{Overlap, overlap_periods, schedule_of};
use super::{MarkWriter, repeated_positions, text_width};
use crate::ui::html::escaped;
use crate::ui::words;

/// An overlap of critical sections, with its position on the timeline. `open` is `true` while it is ongoing.
struct PlacedOverlap {
    overlap: Overlap,
    from: f64,
    to: f64,
    open: bool,
}

impl MarkWriter<'_> {
    pub(super) fn overlap_periods(&mut self) {
        let placed: Vec<PlacedOverlap> = overlap_periods(self.run, self.shown)
            .into_iter()
            .filter_map(|overlap| {
                let (from, to, open) = self.visible_span((overlap.from_us, overlap.until_us))?;
                Some(PlacedOverlap { overlap, from, to, open })
            })
            .collect();
        placed.iter().for_each(|one| self.stripes(one));
        // Place labels from newest to oldest. If space runs out, older overlaps get only stripes and a tooltip.
        let mut free_to = f64::INFINITY;
        for (nth, one) in placed.iter().enumerate().rev() {
            let taken_to = placed[..nth].iter().map(|older| older.to).fold(f64::NEG_INFINITY, f64::max);
            free_to = self.label(one, (taken_to, free_to)).unwrap_or(one.from).min(one.from);
        }
    }

    fn stripes(&mut self, PlacedOverlap { overlap, from, to, .. }: &PlacedOverlap) {
        let (top, bottom) = self.overlap_lanes(overlap);
        let w = to - from;
        let judge = self.lanes.judge;
        let mut svg = format!(
            r#"<rect x="{from:.1}" y="40" width="{w:.1}" height="{:.1}" class="viol-band"/><rect x="{from:.1}" y="{top:.1}" width="{w:.1}" height="{:.1}" fill="url(#vi)" opacity=".38"/><path d="M{from:.1} 40V{:.1}" class="viol-edge"/>"#,
            judge - 40.0,
            bottom - top,
            self.lanes.height,
        );
        let y = judge + 3.0;
        _ = write!(
            svg,
            r#"<rect x="{from:.1}" y="{y:.1}" width="{w:.1}" height="16" class="viol-f"/><rect x="{from:.1}" y="{y:.1}" width="{w:.1}" height="16" fill="url(#vi)"/><rect x="{:.1}" y="{:.2}" width="{:.1}" height="14.5" class="viol-e"/>"#,
            from + 0.75,
            y + 0.75,
            (w - 1.5).max(1.0)
        );
        _ = write!(
            svg,
            "<title>{}{} of {}</title>",
            escaped(&self.shown.prefix(schedule_of(&overlap.lock))),
            escaped(&self.duration_text(overlap)),
            escaped(&overlap.replicas.join(", "))
        );
        self.add(0, format!("v{}", overlap.seq), svg);
    }

    fn duration_text(&self, overlap: &Overlap) -> String {
        let until = overlap.until_us.unwrap_or(self.now_us);
        format!("both running {}", words::ms(until.saturating_sub(overlap.from_us)))
    }

    /// Draw an overlap's label inside its stripes, or else to their left or right. The label must fit between the
    /// neighbouring overlaps, from `taken_to` to `free_to`. Returns the label's left edge, or `None` if there is no
    /// room.
    fn label(&mut self, placed: &PlacedOverlap, (taken_to, free_to): (f64, f64)) -> Option<f64> {
        let PlacedOverlap { overlap, from, to, open } = placed;
        let (from, to, open, w) = (*from, *to, *open, to - from);
        // Put the label of an ongoing overlap at the overlap's start. Omit the duration, because updating it would
        // force a redraw on every frame.
        let text = if open { format!("{} running", overlap.replicas.len()) } else { self.duration_text(overlap) };
        let chip = text_width(&text) + 28.0;
        let left = from - chip - 4.0;
        let places: Vec<f64> = if open || w > 700.0 {
            let end = if open { self.scale.x(self.now_us) } else { to };
            repeated_positions(from + 4.0, (end - chip).max(from + 4.0), self.window).collect()
        } else if w >= chip + 18.0 {
            vec![from + (w - chip) / 2.0]
        } else if left >= self.window.0.max(taken_to) {
            vec![left]
        } else if to + 8.0 + chip <= free_to {
            vec![to + 4.0]
        } else {
            return None;
        };
        let y = self.lanes.judge + 3.0;
        let mut svg = String::new();
        for x in &places {
            _ = write!(
                svg,
                r##"<rect x="{x:.1}" y="{y:.1}" width="{chip:.1}" height="16" class="viol-solid"/><svg x="{:.1}" y="{:.1}" width="12" height="12" viewBox="0 0 16 16" class="ic-in ic-bad"><use href="#i-oct"/></svg><text x="{:.1}" y="{:.1}" class="t viol-ink">{}</text>"##,
                x + 5.0,
                y + 2.0,
                x + 21.0,
                y + 12.0,
                escaped(&text)
            );
        }
        self.add(6, format!("w{}", overlap.seq), svg);
        places.first().copied()
    }

    fn overlap_lanes(&self, overlap: &Overlap) -> (f64, f64) {
        let lanes = overlap.replicas.iter().filter_map(|name| self.lanes.of(name));
        let (top, bottom) = lanes.fold((f64::INFINITY, 0.0_f64), |(top, bottom), y| (top.min(y), bottom.max(y)));
        if top.is_finite() { (top, bottom + self.lanes.replica_height - 12.0) } else { (40.0, 40.0) }
    }
}
