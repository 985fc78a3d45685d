//! Lock times that suit a job: a minimum between the latest timer and the next tick, and a lease between the slowest run
//! and the next tick. Where no fixed lease fits between those two, the lease is renewed.

use super::duration::words;
use super::{DAY, HOUR, MINUTE, SECOND, SHORTEST_RENEWED_MS, Times, slightly_less_than, ticks};

/// A lock that ends this long before the next tick leaves room for a first tick that is a moment late.
const MIN_GAP_BEFORE_TICK_MS: u64 = 2 * SECOND;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suggestion {
    pub times: Times,
    /// Code stands between backticks.
    pub reasons: Vec<String>,
    /// If the lease is renewed: the fixed one that would cover the slowest run, for comparison.
    pub fixed: Option<Times>,
}

impl Suggestion {
    /// Reads only the job's four times.
    pub fn for_job(job: Times) -> Suggestion {
        let (at_least_ms, at_least_reason) = suggest_at_least(&job);
        let max_fixed_lease_ms = slightly_less_than(job.period_ms).max(at_least_ms);
        let at_most_ms = rounded_up(3 * job.slowest_ms).max(at_least_ms).min(max_fixed_lease_ms).min(DAY);
        let fixed = Times { at_least_ms, at_most_ms, is_renewed: false, ..job };
        if job.slowest_ms < max_fixed_lease_ms {
            return Suggestion {
                times: fixed,
                reasons: vec![at_least_reason, explain_fixed_lease(&fixed)],
                fixed: None,
            };
        }
        // With twice the minimum, no renewed run ends before the minimum does.
        let at_most_ms = (2 * at_least_ms).max(MINUTE.min(max_fixed_lease_ms)).clamp(SHORTEST_RENEWED_MS, DAY);
        let times = Times { at_most_ms, is_renewed: true, ..fixed };
        let fixed = Times { at_most_ms: rounded_up(job.slowest_ms * 3 / 2).max(at_least_ms).min(DAY), ..fixed };
        Suggestion { times, reasons: vec![at_least_reason, explain_renewed_lease(&times, &fixed)], fixed: Some(fixed) }
    }
}

/// Returns a value for `lockAtLeastFor` in milliseconds, and the reason for it.
fn suggest_at_least(job: &Times) -> (u64, String) {
    let late = words(job.late_ms);
    let halfway_ms = job.late_ms.midpoint(job.period_ms) / SECOND * SECOND;
    let ms = rounded_up(2 * job.late_ms).min(halfway_ms).min(job.period_ms - MIN_GAP_BEFORE_TICK_MS).min(DAY);
    let reason = if ms > job.late_ms {
        format!(
            "`lockAtLeastFor` is {}, which outlasts a timer that is {late} late and still ends before the next tick.",
            words(ms)
        )
    } else if ms == DAY {
        format!(
            "`lockAtLeastFor` would have to be longer than {late}, but the lab supports at most one day. With a cron \
             schedule, timers are only seconds apart."
        )
    } else {
        format!(
            "No `lockAtLeastFor` outlasts a timer that is {late} late and safely ends before the next tick. With a cron schedule, timers are much closer together."
        )
    };
    (ms, reason)
}

fn explain_fixed_lease(times: &Times) -> String {
    let [at_most, slowest] = [times.at_most_ms, times.slowest_ms].map(words);
    if times.at_most_ms <= times.slowest_ms {
        return format!(
            "`lockAtMostFor` should be well above your slowest run of {slowest}, but the lab supports at most one \
             day."
        );
    }
    let mut reason = format!(
        "`lockAtMostFor` is {at_most}, which covers your slowest run of {slowest}, and frees the lock before the next tick \
         after a crash."
    );
    if times.at_most_ms < 2 * times.slowest_ms {
        reason += match times.at_most_ms {
            DAY => " The lab supports at most one day, but you should leave a bigger margin.",
            _ => " That leaves little margin, so renew the lock if a run could ever be slower.",
        };
    }
    reason
}

fn explain_renewed_lease(times: &Times, fixed: &Times) -> String {
    let [at_most, slowest, period, fixed_lease] =
        [times.at_most_ms, times.slowest_ms, times.period_ms, fixed.at_most_ms].map(words);
    let mut reason = format!(
        "No fixed lease suits both your slowest run and a crash: it would have to be well above {slowest}, and below the \
         period of {period}."
    );
    let ticks_lost_in_crash = fixed.at_most_ms / times.period_ms;
    if ticks_lost_in_crash > 0 {
        reason +=
            &format!(" With a fixed lease of {fixed_lease}, a crash costs {}.", ticks(ticks_lost_in_crash, "more "));
    }
    reason += &format!(
        " A renewed lease of {at_most} lasts as long as the run does, and ends at most {at_most} after a crash."
    );
    if times.at_most_ms + MIN_GAP_BEFORE_TICK_MS > times.period_ms {
        reason += match times.at_most_ms {
            SHORTEST_RENEWED_MS => " ShedLock can’t renew a shorter lease",
            _ => " With less than twice the minimum, ShedLock could free the lock early",
        };
        reason += ", so a crash still costs more than its own tick.";
    }
    if times.slowest_ms + MIN_GAP_BEFORE_TICK_MS > times.period_ms {
        reason += " A tick that comes during a run is skipped, because the runs would overlap otherwise.";
    }
    reason
}

/// The next value that somebody would write into an annotation.
fn rounded_up(ms: u64) -> u64 {
    let steps = [(3 * HOUR, HOUR), (HOUR, 30 * MINUTE), (10 * MINUTE, 5 * MINUTE), (MINUTE, MINUTE), (0, 5 * SECOND)];
    ms.next_multiple_of(steps.into_iter().find(|(from_ms, _)| ms >= *from_ms).map_or(SECOND, |(_, step_ms)| step_ms))
}
