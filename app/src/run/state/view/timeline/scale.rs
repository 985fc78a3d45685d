//! Converts times to x positions. The scale is linear, but long idle gaps collapse to a fixed width. Positions are
//! measured from the oldest retained event, so new events do not move them.

use std::collections::BTreeMap;

/// The width to which a long idle period is collapsed, in pixels.
pub const GAP: f64 = 44.0;
/// Padding before a busy period, in pixels. The padding after it is larger, to leave room for the last label.
const PADDING_BEFORE: f64 = 26.0;
const PADDING_AFTER: f64 = 92.0;

/// A segment of the time axis: a period with activity, or the collapsed idle time between two such periods.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct Segment {
    pub from_us: u64,
    /// The segment's end time. Positions of times after the last segment are extrapolated, unless that segment is a
    /// gap.
    pub to_us: u64,
    /// The x position of the segment's start, in pixels.
    pub x: f64,
    /// The x position of the segment's end, in pixels.
    pub x_to: f64,
    /// Whether this segment is idle time, which is collapsed to a fixed width.
    pub gap: bool,
}

#[derive(Clone, Debug, PartialEq)]
pub struct Scale {
    /// The segments of the time axis, in chronological order. Never empty.
    pub segments: Vec<Segment>,
    per_us: f64,
}

impl Scale {
    /// Create a scale that covers the `busy` periods up to `now_us`. The periods need not be sorted. Idle gaps wider
    /// than `max_gap` pixels are collapsed.
    pub fn new(busy: &[(u64, u64)], origin_us: u64, now_us: u64, px_per_s: f64, max_gap: f64) -> Scale {
        let per_us = px_per_s / 1e6;
        let before = (PADDING_BEFORE / per_us) as u64;
        let after = (PADDING_AFTER / per_us) as u64;
        // Pad each busy period on both sides, then merge the periods that are close together.
        let mut starts: BTreeMap<u64, u64> = BTreeMap::new();
        for (from, to) in busy {
            let from = from.saturating_sub(before).max(origin_us);
            // An ongoing period ends at the page's current time, which may be earlier than the period's start. Make
            // sure that the end is not before the start.
            let to = to.saturating_add(after).max(from);
            let end = starts.entry(from).or_default();
            *end = (*end).max(to);
        }
        let mut joined: Vec<(u64, u64)> = Vec::new();
        for (from, to) in starts {
            match joined.last_mut() {
                Some(last) if (from.saturating_sub(last.1)) as f64 * per_us <= max_gap.max(GAP) => {
                    last.1 = last.1.max(to);
                }
                _ => joined.push((from, to)),
            }
        }
        if joined.is_empty() {
            joined.push((origin_us, origin_us));
        }
        let mut segments = Vec::with_capacity(joined.len() * 2);
        let mut x = 0.0;
        let mut last_to: Option<u64> = None;
        for (from, to) in joined {
            if let Some(last) = last_to {
                segments.push(Segment { from_us: last, to_us: from, x, x_to: x + GAP, gap: true });
                x += GAP;
            }
            let width = (to - from) as f64 * per_us;
            segments.push(Segment { from_us: from, to_us: to, x, x_to: x + width, gap: false });
            x += width;
            last_to = Some(to);
        }
        // Also collapse the idle time after the last event, once it is wider than `max_gap`.
        if let Some(last) = last_to
            && now_us > last
        {
            let width = (now_us - last) as f64 * per_us;
            let gap = width > max_gap.max(GAP);
            let x_to = if gap { x + GAP } else { x + width };
            segments.push(Segment { from_us: last, to_us: now_us, x, x_to, gap });
        }
        Scale { segments, per_us }
    }

    /// Convert a time to an x position.
    pub fn x(&self, at_us: u64) -> f64 {
        let i = self.segments.partition_point(|segment| segment.to_us < at_us).min(self.segments.len() - 1);
        let segment = &self.segments[i];
        if segment.gap {
            let part = at_us.saturating_sub(segment.from_us) as f64 / (segment.to_us - segment.from_us).max(1) as f64;
            segment.x + part.min(1.0) * (segment.x_to - segment.x)
        } else {
            segment.x + (at_us as f64 - segment.from_us as f64) * self.per_us
        }
    }

    /// Convert an x position to a time.
    pub fn at(&self, x: f64) -> u64 {
        let i = self.segments.partition_point(|segment| segment.x_to < x).min(self.segments.len() - 1);
        let segment = &self.segments[i];
        let at = if segment.gap {
            let part = ((x - segment.x) / (segment.x_to - segment.x)).clamp(0.0, 1.0);
            segment.from_us as f64 + part * (segment.to_us - segment.from_us) as f64
        } else {
            segment.from_us as f64 + (x - segment.x) / self.per_us
        };
        at.max(0.0) as u64
    }

    /// The interval between axis ticks, in microseconds. It is 1, 2 or 5 times a power of ten, chosen so that ticks are
    /// at least 60 pixels apart.
    pub fn tick_us(&self) -> u64 {
        let min_us = 60.0 / self.per_us;
        let mut step = 1000;
        loop {
            for factor in [1, 2, 5] {
                if (step * factor) as f64 >= min_us {
                    return step * factor;
                }
            }
            step *= 10;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: u64 = 1_000_000;

    fn scale(now_us: u64) -> Scale {
        Scale::new(&[(S, 2 * S), (12 * S, 13 * S)], 0, now_us, 300.0, 130.0)
    }

    #[test]
    fn only_long_gaps_are_shortened() {
        let scale = scale(13 * S);
        assert_eq!(scale.segments.iter().filter(|segment| segment.gap).count(), 1);
        assert!(scale.x(12 * S) - scale.x(2 * S) < 200.0);
        let near = Scale::new(&[(S, 2 * S), (S * 5 / 2, 3 * S)], 0, 3 * S, 300.0, 130.0);
        assert!(near.segments.iter().all(|segment| !segment.gap));
        assert!((near.x(3 * S) - near.x(2 * S) - 300.0).abs() < 0.01, "linear outside gaps");
    }

    #[test]
    fn period_that_ends_before_its_start_takes_no_space() {
        let scale = Scale::new(&[(5 * S, S)], 0, S, 420.0, 130.0);
        assert!(scale.segments.iter().all(|segment| segment.x_to >= segment.x && segment.x_to < 1000.0), "{scale:?}");
    }

    #[test]
    fn position_converts_back_to_the_same_time() {
        let scale = scale(14 * S);
        for at in [S, S + 250_000, 2 * S, 5 * S, 12 * S, 13 * S, 13 * S + 400_000] {
            let back = scale.at(scale.x(at));
            assert!(back.abs_diff(at) < 2000, "{at} came back as {back}");
        }
    }

    #[test]
    fn positions_do_not_change_while_time_passes() {
        let (early, late) = (scale(13 * S), scale(40 * S));
        for at in [S, 2 * S, 12 * S, 13 * S] {
            assert_eq!(early.x(at), late.x(at));
        }
        assert!(late.x(40 * S) - late.x(13 * S) < 200.0, "the time since the last event is shortened");
    }

    #[test]
    fn positions_never_decrease() {
        let scale = scale(20 * S);
        let places: Vec<f64> = (0..200).map(|i| scale.x(i * 100_000)).collect();
        assert!(places.is_sorted());
    }

    #[test]
    fn empty_run_has_a_scale() {
        let scale = Scale::new(&[], 7 * S, 7 * S, 300.0, 130.0);
        assert_eq!(scale.x(7 * S), 0.0);
        assert_eq!(scale.at(0.0), 7 * S);
    }
}
