//! Draws the top row of the timeline: due slots, faults, and set-up changes.

use std::fmt::Write;

use super::{MarkWriter, text_width};
use crate::run::state::track::CauseKind;
use crate::ui::html::escaped;

const ICON_WIDTH: f64 = 15.0;

/// The room for the label of a cause. `places` has the x of each cause, and whether it is a cut. No lane shows a cut,
/// so its label takes the room of the causes that follow it at once.
fn room(places: &[(f64, bool)], index: usize) -> f64 {
    let gives_way = |index: &usize| {
        let (x, is_cut) = places[*index];
        let mut close = places[..*index].iter().rev().take_while(|(before, _)| x - before < ICON_WIDTH);
        !is_cut && close.any(|(_, is_cut)| *is_cut)
    };
    if gives_way(&index) {
        return 0.0;
    }
    let next = (index + 1..places.len()).find(|next| !gives_way(next));
    next.map_or(f64::INFINITY, |next| places[next].0 - places[index].0)
}

impl MarkWriter<'_> {
    pub(super) fn causes(&mut self) {
        let seen: Vec<_> = self
            .run
            .track
            .causes
            .iter()
            .filter(|cause| cause.schedule.as_deref().is_none_or(|schedule| self.shown.row(schedule).is_some()))
            .map(|cause| (self.scale.x(cause.at_us), cause))
            .filter(|(x, _)| *x >= self.window.0 - 160.0 && *x <= self.window.1)
            .collect();
        let places: Vec<_> = seen.iter().map(|(x, cause)| (*x, matches!(cause.kind, CauseKind::Cut))).collect();
        for (i, (x, cause)) in seen.iter().enumerate() {
            let room = room(&places, i);
            let (text, icon) = match cause.kind {
                CauseKind::Slot => (format!("tick {}", cause.text), "clock"),
                CauseKind::Set => (cause.text.clone(), "sliders"),
                CauseKind::Pause => (cause.text.clone(), "pause"),
                CauseKind::Go => (cause.text.clone(), "play"),
                CauseKind::Kill => (cause.text.clone(), "kill"),
                CauseKind::Cut => (cause.text.clone(), "cut"),
                CauseKind::Delay => (cause.text.clone(), "clock"),
                CauseKind::Hold => (cause.text.clone(), "hand"),
                CauseKind::Other => (cause.text.clone(), "sliders"),
            };
            let mut svg = format!(r#"<path d="M{x:.1} 18V40" class="cause"/>"#);
            if room >= ICON_WIDTH {
                _ = write!(
                    svg,
                    r##"<svg x="{:.1}" y="23" width="12" height="12" viewBox="0 0 16 16" class="ic-in ic-2"><use href="#i-{icon}"/></svg>"##,
                    x + 3.0
                );
            }
            if room >= text_width(&text) + 22.0 {
                _ = write!(svg, r#"<text x="{:.1}" y="33" class="t">{}</text>"#, x + 18.0, escaped(&text));
            }
            _ = write!(svg, "<title>{}</title>", escaped(&text));
            self.add(1, format!("c{}", cause.seq), svg);
        }
    }
}

#[cfg(test)]
mod tests {
    #[test]
    fn a_cut_keeps_its_label_if_another_cause_follows_at_once() {
        let places = [(0.0, false), (40.0, true), (42.0, false), (200.0, false)];
        assert_eq!([0, 1, 2, 3].map(|index| super::room(&places, index)), [40.0, 160.0, 0.0, f64::INFINITY]);
    }
}
