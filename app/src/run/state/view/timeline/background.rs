//! Draws the background of the timeline: axis, ticks, lanes and collapsed idle gaps. Also draws future events, to the
//! right of the playhead: the lease's expiry, delayed effects, and the full path of the selected message.

use std::fmt::Write;

use super::marks::message;
use super::{Lanes, Scale, ShownSchedules, schedule_of};
use crate::run::state::RunState;
use crate::run::state::view::epoch_words;
use crate::run::state::wire::WireRow;
use crate::ui::html::escaped;
use crate::ui::{hue, words};

/// Half the width of a tick's label, in pixels.
const HALF_LABEL_WIDTH: f64 = 20.0;

/// Draw the timeline's background for the visible range: the axis, the lanes and the collapsed idle periods.
pub fn background(run: &RunState, scale: &Scale, lanes: &Lanes, window: (f64, f64)) -> String {
    let mut svg = String::new();
    let (left, right) = window;
    let height = lanes.height;
    let tick = scale.tick_us();
    for (i, segment) in scale.segments.iter().enumerate() {
        let is_open = i + 1 == scale.segments.len() && !segment.gap;
        let x_to = if is_open { right.max(segment.x_to) } else { segment.x_to };
        if x_to < left || segment.x > right {
            continue;
        }
        if segment.gap {
            gap(&mut svg, segment.x, height, words::about(segment.to_us - segment.from_us));
            continue;
        }
        let since = |us: u64| us.saturating_sub(run.origin_us);
        let until = since(scale.at(x_to));
        // Start from the first visible tick.
        let from = since(scale.at(left.max(segment.x)).max(segment.from_us));
        let mut at = from.div_ceil(tick) * tick;
        let mut first = true;
        while at <= until {
            let x = scale.x(at + run.origin_us);
            // Omit the tick's label if it would extend into a collapsed idle gap.
            let inside = (x > segment.x + HALF_LABEL_WIDTH || i == 0) && (x < x_to - HALF_LABEL_WIDTH || is_open);
            if !inside {
                _ = write!(svg, r#"<path d="M{x:.1} 14V{height}" class="axl"/>"#);
            } else {
                let unit = if first { " s" } else { "" };
                _ = write!(
                    svg,
                    r#"<path d="M{x:.1} 14V{height}" class="axl"/><text x="{x:.1}" y="11" class="ax" text-anchor="middle">{}{unit}</text>"#,
                    tick_words(at, tick)
                );
                first = false;
            }
            at += tick;
        }
    }
    let mut line = |y: f64| _ = write!(svg, r#"<path d="M{left:.0} {y:.1}H{right:.0}" class="lane-l"/>"#);
    line(18.0 - 0.5);
    for (_, y) in &lanes.replicas {
        line(y - 0.5);
    }
    for y in [lanes.store, lanes.sink, lanes.judge] {
        line(y - 0.5);
    }
    let middle = lanes.store + lanes.store_height / 2.0;
    if run.uses_store() && run.strategy().is_none_or(|info| info.lock_at != domain::strategy::LockAt::Hidden) {
        _ = write!(svg, r#"<path d="M{left:.0} {middle:.1}H{right:.0}" class="lk-free"/>"#);
    }
    svg
}

fn tick_words(at: u64, tick: u64) -> String {
    match tick {
        0..10_000 => format!("{}.{:03}", at / 1_000_000, at % 1_000_000 / 1000),
        10_000..100_000 => format!("{}.{:02}", at / 1_000_000, at % 1_000_000 / 10_000),
        100_000..1_000_000 => format!("{}.{}", at / 1_000_000, at % 1_000_000 / 100_000),
        _ => (at / 1_000_000).to_string(),
    }
}

fn gap(svg: &mut String, x: f64, height: f64, length: String) {
    let right = x + super::scale::GAP;
    let middle = x + super::scale::GAP / 2.0;
    let half = height / 2.0;
    _ = write!(
        svg,
        r#"<rect x="{x:.1}" y="0" width="{}" height="{height}" class="gapband"/><path d="M{x:.1} 0v16l4 3-8 4 8 4-4 3V{height}M{right:.1} 0v16l4 3-8 4 8 4-4 3V{height}" class="gapedge"/><text x="{middle:.1}" y="{half:.1}" dy="3.5" class="t t-s" text-anchor="middle" transform="rotate(-90 {middle:.1} {half:.1})">{length} idle</text>"#,
        super::scale::GAP
    );
}

/// Draw upcoming events to the right of the playhead: the expiry of the lease, and the arrival of delayed effects. Also
/// draw the full round trip of `picked`, the request at the playhead.
pub fn scheduled(
    run: &RunState,
    shown: &ShownSchedules,
    scale: &Scale,
    lanes: &Lanes,
    now_us: u64,
    picked: Option<&WireRow>,
) -> String {
    let mut svg = picked.and_then(|row| message(row, scale, lanes)).unwrap_or_default();
    if shown.is_all() {
        return svg;
    }
    for flight in &run.track.flights {
        let due = flight.sent_us + flight.delay_ms * 1000;
        let is_expected = !flight.settled && due > now_us;
        let Some(lane) = lanes.of(&flight.attempt.replica).filter(|_| is_expected) else {
            continue;
        };
        let (from, to, y) = (scale.x(flight.sent_us), scale.x(due), lanes.sink + 14.0);
        let hue = hue(&flight.attempt.replica);
        _ = write!(
            svg,
            r#"<path d="M{from:.1} {:.1}L{to:.1} {y:.1}" class="msg s-{hue}"/><path d="M{to:.1} {:.1}l6.5 6.5-6.5 6.5-6.5-6.5z" class="ghost s-{hue}"/><text x="{:.1}" y="{:.1}" class="t t-halo">{}{}, +{}</text>"#,
            lane + 20.0,
            y - 6.5,
            to + 11.0,
            y + 4.0,
            escaped(&flight.attempt.replica),
            epoch_words(flight.epoch),
            words::ms(due - now_us)
        );
    }
    let open =
        run.track.holds.iter().rev().find(|hold| hold.span.1.is_none() && shown.row(schedule_of(&hold.lock)).is_some());
    if let Some(expires) = open.and_then(|hold| hold.expires_us).filter(|expires| *expires > now_us) {
        let (from, to) = (scale.x(now_us), scale.x(expires));
        let (top, bottom) = (lanes.store + 6.5, lanes.store + 21.5);
        _ = write!(
            svg,
            r#"<path d="M{from:.1} {top}H{to:.1}V{bottom}H{from:.1}" class="lk-ghost"/><title>lease end, by the store’s clock</title>"#
        );
    }
    svg
}
