//! Draws the top row of the timeline: due slots, faults, and set-up changes.

use std::fmt::Write;

use super::{MarkWriter, text_width};
use crate::run::state::track::CauseKind;
use crate::ui::html::escaped;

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
        // The text of a cut that has no room for it. The next label takes it along, because no lane shows a cut.
        let mut unlabelled_cut = None;
        for (i, (x, cause)) in seen.iter().enumerate() {
            let next = seen.get(i + 1).map_or(f64::INFINITY, |(next, _)| *next);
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
            if next - x >= 15.0 {
                _ = write!(
                    svg,
                    r##"<svg x="{:.1}" y="23" width="12" height="12" viewBox="0 0 16 16" class="ic-in ic-2"><use href="#i-{icon}"/></svg>"##,
                    x + 3.0
                );
            }
            let fits = |label: &String| next - x >= text_width(label) + 22.0;
            let joined = unlabelled_cut.take().map(|cut| format!("{cut}, then {text}"));
            if let Some(label) = joined.iter().chain([&text]).find(|label| fits(label)) {
                _ = write!(svg, r#"<text x="{:.1}" y="33" class="t">{}</text>"#, x + 18.0, escaped(label));
            } else if matches!(cause.kind, CauseKind::Cut) {
                unlabelled_cut = Some(&cause.text);
            }
            _ = write!(svg, "<title>{}</title>", escaped(&text));
            self.add(1, format!("c{}", cause.seq), svg);
        }
    }
}
