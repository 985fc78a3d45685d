//! Draws requests and replies as dotted lines across the timeline's lanes. Only delayed messages and the selected
//! message are drawn. The `sink` module draws the paths of effects.

use std::fmt::Write;

use super::super::{Lanes, Scale, schedule_of};
use super::MarkWriter;
use crate::run::state::wire::WireRow;
use crate::ui::html::escaped;
use crate::ui::{hue, words};

/// A message that a link delayed for at least this long is drawn even if it is not selected.
const LATE_US: u64 = 50_000;

impl MarkWriter<'_> {
    pub(super) fn messages(&mut self) {
        let run = self.run;
        let late = |row: &&WireRow| row.command.is_some() && row.kept_us >= LATE_US;
        for row in run.wire.rows.iter().filter(late) {
            if self.shown.row(schedule_of(&row.about)).is_some()
                && let Some(svg) = message(row, self.scale, self.lanes)
            {
                self.add(4, format!("m{}", row.seq), svg);
            }
        }
    }
}

/// Draw the part of a request's round trip that the log shows so far.
pub(in super::super) fn message(row: &WireRow, scale: &Scale, lanes: &Lanes) -> Option<String> {
    let top = lanes.of(&row.replica)? + lanes.replica_height - 12.0;
    let bottom = if row.command.is_some() { lanes.store + 5.0 } else { lanes.sink + 14.0 };
    let hue = hue(&row.replica);
    let back = row.answer.as_ref().map(|(_, took)| row.at_us + took);
    let from = scale.x(row.at_us);
    let mut svg = format!(r#"<circle cx="{from:.1}" cy="{top:.1}" r="2.2" class="f-{hue}"/>"#);
    let arrived_us = row.passed_us.or(back)?;
    let at = scale.x(arrived_us);
    _ = write!(svg, r#"<path d="M{from:.1} {top:.1}L{at:.1} {bottom:.1}" class="msg s-{hue}"/>"#);
    if let Some(back) = back.filter(|back| *back > arrived_us) {
        let back = scale.x(back);
        _ = write!(
            svg,
            r#"<path d="M{at:.1} {bottom:.1}L{back:.1} {top:.1}" class="msg s-{hue}"/><circle cx="{back:.1}" cy="{top:.1}" r="2.2" class="hollow s-{hue}"/>"#
        );
    }
    _ = write!(
        svg,
        "<title>{} from {} to {}, delayed {} by its link</title>",
        escaped(&row.name),
        escaped(&row.replica),
        row.to,
        words::short(row.kept_us)
    );
    Some(svg)
}
