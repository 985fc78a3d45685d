//! Some steps must run in a certain part of a second, to catch statements that round times.
//!
//! Postgres' clock cannot be stopped, so a busy machine can miss that window. A judge reports only definite violations,
//! so a miss never fails a right statement. But it can let a wrong one pass, so such a pass does not count.

use std::ops::Range;

use super::sql::QueryResult;
use super::test_case::CaseStep;
use super::trace::with_note;

const TENTH_SECOND_US: i64 = 100_000;
/// The part of a second in which the steps must run. A time in it is rounded down to seconds, and the time 600 ms
/// later is still in the same second.
const WINDOW_US: Range<i64> = TENTH_SECOND_US..4 * TENTH_SECOND_US;
/// The number of steps that the window has room for.
const MAX_STEPS: usize = 4;

/// Waits until the clock is just past a multiple of 100 ms, in the first half of a second. Statements that round
/// timestamps to seconds or tenths of a second then behave the same in every run.
pub fn align_to_tenth() -> CaseStep {
    const SQL: &str = "select pg_sleep((case when at < 0.1 then 0.102 when at < 0.2 then 0.202 when at < 0.3 then \
                       0.302 else 1.102 end - at)::float8) from (select mod(extract(second from \
                       clock_timestamp())::numeric, 1) as at) as clock";
    CaseStep::Sql(with_note(SQL, "waits until the clock is just past a tenth of a second"))
}

/// The steps of a test case that must run within `WINDOW_US`, and the times at which they ran.
pub struct TimingWindow {
    /// The index of the step [`align_to_tenth`], and of the steps that must follow it promptly.
    pub steps: Range<usize>,
    alignment_ended_us: i64,
    /// When each statement of these steps was sent and answered.
    statement_spans_us: Vec<(i64, i64)>,
}

impl TimingWindow {
    pub fn of(steps: &[CaseStep]) -> TimingWindow {
        let align = align_to_tenth();
        let in_window = steps.iter().rposition(|step| *step == align).map_or(0..0, |first| {
            let runs_without_waiting = |step: &&CaseStep| matches!(step, CaseStep::Sql(_) | CaseStep::Submit(..));
            first..first + steps[first..].iter().take(1 + MAX_STEPS).take_while(runs_without_waiting).count()
        });
        TimingWindow { steps: in_window, alignment_ended_us: 0, statement_spans_us: Vec::new() }
    }

    /// Records the step with this index.
    pub fn record_step(&mut self, index: usize, ended_us: i64, reply: Option<&QueryResult>) {
        if index == self.steps.start {
            self.alignment_ended_us = ended_us;
        }
        let reply = reply.filter(|_| self.steps.contains(&index));
        self.statement_spans_us.extend(reply.map(|reply| (reply.sent_us, reply.answered_us)));
    }

    /// Whether a statement that rounds times may have gone unnoticed.
    pub fn is_missed(&self) -> bool {
        let Some((_, ended_us)) = self.statement_spans_us.last() else { return false };
        let second_start_us = self.alignment_ended_us - self.alignment_ended_us % (10 * TENTH_SECOND_US);
        let is_within_window =
            [self.alignment_ended_us, *ended_us].iter().all(|us| WINDOW_US.contains(&(us - second_start_us)));
        // A time that was rounded to a tenth of a second looks right if the statement was running at that time. Judges
        // allow another millisecond on either side.
        let is_between_tenths =
            |(from_us, to_us): &(i64, i64)| (from_us - 1001) / TENTH_SECOND_US == (to_us + 1000) / TENTH_SECOND_US;
        !is_within_window || !self.statement_spans_us.iter().any(is_between_tenths)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn submit() -> CaseStep {
        CaseStep::Submit("A", Vec::new())
    }

    #[test]
    fn the_window_is_missed_if_rounding_could_go_unnoticed() {
        for (aligned_ms, statements_ms, is_missed) in [
            (103, [(105, 110), (112, 120)], false),
            (103, [(150, 250), (310, 390)], false),
            (103, [(150, 250), (260, 350)], true),
            (303, [(305, 310), (390, 410)], true),
            (103, [(1105, 1110), (1112, 1120)], true),
            (50, [(105, 110), (112, 120)], true),
        ] {
            let mut window = TimingWindow::of(&[align_to_tenth(), submit(), submit()]);
            window.record_step(0, aligned_ms * 1000, None);
            for (index, (sent_ms, answered_ms)) in (1..).zip(statements_ms) {
                let reply =
                    QueryResult { sent_us: sent_ms * 1000, answered_us: answered_ms * 1000, ..QueryResult::default() };
                window.record_step(index, reply.answered_us, Some(&reply));
            }
            assert_eq!(window.is_missed(), is_missed, "{aligned_ms}, {statements_ms:?}");
        }
    }

    #[test]
    fn the_window_ends_at_a_step_that_waits() {
        assert_eq!(
            TimingWindow::of(&[submit(), align_to_tenth(), submit(), CaseStep::Wait(900), submit()]).steps,
            1..3
        );
        assert!(TimingWindow::of(&[submit()]).steps.is_empty());
    }
}
