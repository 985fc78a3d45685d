//! Draws the jobs' side effects on the timeline, one diamond each. The diamond is filled if the effect was accepted,
//! and slashed if it was rejected. A ring around it means that the slot already had an accepted effect.

use std::fmt::Write;

use domain::event::EffectAnswer;

use super::super::last_of_slot;
use super::{MarkWriter, text_width};
use crate::ui::html::escaped;
use crate::ui::{hue, words};

impl MarkWriter<'_> {
    pub(super) fn effects(&mut self) {
        let run = self.run;
        let last = last_of_slot(run);
        let y = self.lanes.sink + 14.0;
        let effects: Vec<_> =
            run.track.effects.iter().filter(|effect| self.shown.row(&effect.slot.schedule).is_some()).collect();
        let mut free = f64::NEG_INFINITY;
        for (i, effect) in effects.iter().enumerate() {
            let exact = self.scale.x(effect.at_us);
            if exact < self.window.0 - 160.0 || exact > self.window.1 {
                continue;
            }
            // Shift a diamond to the right if it would cover the previous one. Its tooltip and the table give the exact
            // time.
            let x = exact.max(free);
            let hue = hue(&effect.attempt.replica);
            let mut svg = String::new();
            let stale = run.is_stale(effect.seq);
            let flew = effect.sent_us.map_or(0, |sent| effect.at_us.saturating_sub(sent));
            if let (Some(sent), Some(lane)) = (effect.sent_us, self.lanes.of(&effect.attempt.replica))
                && (stale || flew > 250_000)
            {
                let from = self.scale.x(sent);
                let top = lane + 20.0;
                _ = write!(
                    svg,
                    r#"<path d="M{from:.1} {top:.1}L{x:.1} {y:.1}" class="msg s-{hue}"/><circle cx="{from:.1}" cy="{top:.1}" r="2.2" class="f-{hue}"/>"#
                );
            }
            let accepted = effect.answer == EffectAnswer::Accepted;
            let diamond = format!("M{x:.1} {:.1}l6.5 6.5-6.5 6.5-6.5-6.5z", y - 6.5);
            if accepted {
                _ = write!(svg, r#"<path d="{diamond}" class="f-{hue}"/><path d="{diamond}" class="edge s-{hue}"/>"#);
            } else {
                _ = write!(
                    svg,
                    r#"<path d="{diamond}" class="hollow s-{hue}"/><path d="M{:.1} {:.1}l6.4-6.4" class="open s-{hue}"/>"#,
                    x - 3.2,
                    y + 3.2
                );
            }
            let is_duplicate = accepted && effect.nth > 1;
            free = x + if is_duplicate { 21.0 } else { 18.0 };
            if is_duplicate {
                _ = write!(svg, r#"<circle cx="{x:.1}" cy="{y:.1}" r="9.5" class="twice"/>"#);
            }
            let is_last = last.get(&effect.slot) == Some(&effect.seq);
            let label = match (&effect.answer, is_duplicate, stale) {
                (EffectAnswer::Rejected(_) | EffectAnswer::GuardUnreachable(_), ..) => words::answer(&effect.answer),
                (_, true, true) => format!("{}×, by a former holder", effect.nth),
                (_, true, false) => format!("{}×", effect.nth),
                (_, false, true) => "by a former holder".to_owned(),
                _ => "accepted".to_owned(),
            };
            let room = effects.get(i + 1).map_or(f64::INFINITY, |next| self.scale.x(next.at_us) - x);
            // The picture ends at the playhead, so the count alone stands in for a label that would be cut there.
            let is_cut = x + 13.0 + text_width(&label) > self.scale.x(self.now_us);
            let text = if is_duplicate && is_cut { format!("{}×", effect.nth) } else { label.clone() };
            if room > text_width(&text) + 30.0 && (is_last || !accepted || is_duplicate || stale) {
                let class = if is_duplicate || stale { "t t-bad t-halo" } else { "t t-halo" };
                _ = write!(
                    svg,
                    r#"<text x="{:.1}" y="{:.1}" class="{class}">{}</text>"#,
                    x + 13.0,
                    y + 4.0,
                    escaped(&text)
                );
            }
            _ = write!(
                svg,
                "<title>{}{}: {} from {}, tick {}</title>",
                escaped(&self.shown.prefix(&effect.slot.schedule)),
                run.setup.sink,
                escaped(&label),
                escaped(&effect.attempt.replica),
                words::clock(effect.slot.fire_ms)
            );
            self.add(5, format!("e{}", effect.seq), svg);
        }
    }
}
