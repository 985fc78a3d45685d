//! A run needs whole seconds, and ticks that are at least ten seconds apart. This fits any other times to that.

use super::{SECOND, Times};

const SHORTEST_PLAYED_PERIOD_MS: u64 = 10 * SECOND;

impl Times {
    /// The times that a run plays in the place of these, and by what they were multiplied.
    pub(super) fn scaled_for_run(&self) -> (Times, u64) {
        let is_faithful =
            |(times, _): &(Times, u64)| times.period_ms >= SHORTEST_PLAYED_PERIOD_MS && times.order() == self.order();
        let rounded = [1, 10, 100].map(|factor| (self.scaled(factor), factor));

        // The greatest factor turns each millisecond into a second, so it rounds nothing.
        rounded.into_iter().find(is_faithful).unwrap_or_else(|| (self.scaled(SECOND), SECOND))
    }

    /// Multiplies all times, and rounds them up to whole seconds.
    fn scaled(&self, factor: u64) -> Times {
        let [period_ms, usual_ms, slowest_ms, late_ms, at_least_ms, at_most_ms] =
            self.all_ms().map(|ms| (ms * factor).next_multiple_of(SECOND));
        let late_ms = late_ms.min(period_ms - SECOND);
        Times { period_ms, usual_ms, slowest_ms, late_ms, at_least_ms, at_most_ms, is_renewed: self.is_renewed }
    }

    /// The comparisons on which the results of the runs depend.
    fn order(&self) -> impl PartialEq {
        let Times { period_ms, usual_ms, slowest_ms, late_ms, at_least_ms, at_most_ms, .. } = *self;
        let with_lock = [usual_ms, slowest_ms, late_ms]
            .map(|ms| [ms.cmp(&at_least_ms), ms.cmp(&at_most_ms), (2 * ms).cmp(&at_most_ms)]);
        let periods =
            [usual_ms, slowest_ms, at_least_ms, at_most_ms].map(|ms| [ms / period_ms, (late_ms + ms) / period_ms]);
        (with_lock, periods)
    }
}
