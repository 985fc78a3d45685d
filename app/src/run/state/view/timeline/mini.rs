//! The overview strip of the whole run: the critical sections of all replicas, and the overlaps.

use std::fmt::Write;

use super::{ShownSchedules, overlap_periods, sections};
use crate::run::state::RunState;
use crate::ui::hue;

/// The width of the overview strip, in SVG units.
const WIDTH: f64 = 1000.0;
const HEIGHT: f64 = 21.0;

/// Render the overview strip of the run. Returns its SVG, its start time and its end time.
pub fn mini(run: &RunState, shown: &ShownSchedules, now_us: u64) -> (String, u64, u64) {
    let first = run.track.sections.first().map_or(run.origin_us, |section| section.span.0.min(now_us));
    let from = if run.track.sections.len() < 300 { run.origin_us } else { first };
    let whole = now_us.saturating_sub(from).max(1) as f64;
    let x = |us: u64| us.saturating_sub(from) as f64 / whole * WIDTH;
    let names: Vec<&String> = run.replicas.keys().collect();
    let step = ((HEIGHT - 2.0) / names.len().max(1) as f64).min(6.0);
    let mut svg = String::new();
    for section in sections(run, shown) {
        let Some(lane) = names.iter().position(|name| **name == section.attempt.replica) else { continue };
        let (a, b) = (x(section.span.0), x(section.span.1.unwrap_or(now_us)));
        _ = write!(
            svg,
            r#"<rect x="{a:.1}" y="{:.1}" width="{:.1}" height="{:.1}" class="f-{}"/>"#,
            1.5 + lane as f64 * step,
            (b - a).max(1.2),
            (step - 1.0).max(1.0),
            hue(&section.attempt.replica)
        );
    }
    for overlap in overlap_periods(run, shown) {
        let (a, b) = (x(overlap.from_us), x(overlap.until_us.unwrap_or(now_us)));
        _ = write!(
            svg,
            r#"<rect x="{a:.1}" y="0" width="{:.1}" height="{HEIGHT}" class="viol-mini"/>"#,
            (b - a).max(1.2)
        );
    }
    (svg, from, now_us)
}
