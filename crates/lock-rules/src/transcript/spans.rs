//! A set of times, which answers the rules' questions by binary search.

use super::NEVER;

/// A closed interval of time. Both ends belong to it, so a single moment is a span too.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TimeSpan {
    pub from_us: u64,
    pub until_us: u64,
}

/// Sorted and disjoint.
#[derive(Debug, Default)]
pub(crate) struct TimeSpans(Vec<TimeSpan>);

impl TimeSpans {
    pub const NONE: &'static TimeSpans = &TimeSpans(Vec::new());

    /// A span must not end before an earlier one begins.
    pub fn add(&mut self, mut from_us: u64, mut until_us: u64) {
        while let Some(last) = self.0.pop_if(|last| last.until_us >= from_us) {
            from_us = from_us.min(last.from_us);
            until_us = until_us.max(last.until_us);
        }
        self.0.push(TimeSpan { from_us, until_us });
    }

    /// The spans that are not over before `from_us`.
    pub fn ending_at_or_after(&self, from_us: u64) -> &[TimeSpan] {
        &self.0[self.0.partition_point(|span| span.until_us < from_us)..]
    }

    /// The spans that overlap the given time.
    pub fn overlapping(&self, from_us: u64, until_us: u64) -> &[TimeSpan] {
        let later = self.ending_at_or_after(from_us);
        &later[..later.partition_point(|span| span.from_us <= until_us)]
    }

    pub fn overlaps(&self, from_us: u64, until_us: u64) -> bool {
        !self.overlapping(from_us, until_us).is_empty()
    }

    /// The first moment of the set at or after `from_us`.
    pub fn next_us(&self, from_us: u64) -> u64 {
        self.ending_at_or_after(from_us).first().map_or(NEVER, |span| span.from_us.max(from_us))
    }

    /// The start of the first gap at or after `from_us` that is longer than `min_length_us`.
    pub fn next_gap_start_us(&self, mut from_us: u64, min_length_us: u64) -> u64 {
        for span in self.ending_at_or_after(from_us) {
            if span.from_us > from_us + min_length_us {
                break;
            }
            from_us = span.until_us;
        }
        from_us
    }
}
