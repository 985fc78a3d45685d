//! The lock times that suit a job. The page of lock times and the guide both take them from here, for all languages.
//!
//! The minimum lies between the latest timer and the next tick. The lease is short, so that a crash costs little, and is
//! renewed if a run could outlast it.

use super::{
    Findings, HOUR, MINUTE, RunPlan, SECOND, SHORTEST_RENEWED_MS, Times, TimesCase, TimesField, slightly_less_than,
    ticks,
};
use film::span;

/// The minimum of a job that has room for it. It also covers a pause or a slow start, which nobody has measured.
const WIDE_MINIMUM_MS: u64 = 5 * MINUTE;
const DONE_MARK_ADVICE: &str =
    "A done mark covers both, because it remembers which tick is paid. The guide’s code has one.";

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Suggestion {
    pub times: Times,
    /// Code stands between backticks.
    pub reasons: Vec<String>,
    /// If the lease is renewed: the fixed one that would cover the slowest run, for comparison.
    pub fixed: Option<Times>,
}

impl Suggestion {
    /// Reads only the four times of `job`. `present` is the same job with the lock that it has now.
    pub fn new(job: Times, present: Option<Times>) -> Suggestion {
        let at_least_ms = minimum_ms(&job, present);
        let mut times = with_lease(Times { at_least_ms, ..job });

        let mut trade_off = None;
        if let Some(present) = present {
            let (losses, gains) = (losses(&present, &times), gains(&present, &times));
            if !losses.is_empty() && gains.is_empty() {
                let reason = "Your lock times stay as they are, because ours would do no better, and skip more ticks.";
                let reasons = [reason.to_owned()].into_iter().chain(no_minimum_fits(&present)).collect();
                return Suggestion { times: present, reasons, fixed: None };
            }
            if !losses.is_empty() {
                let [losses, gains] = [losses, gains].map(|parts| parts.join(", and "));
                trade_off = Some(format!("Compared with your times, {losses}. In return, {gains}."));
            }
        }

        times.at_most_ms = times.at_most_ms.min(TimesField::AtMost.max_ms());
        let fixed = times.is_renewed.then(|| fixed_lease(&times));
        let lease_reason = if times.is_renewed { explain_renewed_lease(&times) } else { explain_fixed_lease(&times) };
        let reasons = [explain_minimum(&times), lease_reason].into_iter().chain(trade_off).collect();
        Suggestion { times, reasons, fixed }
    }
}

fn minimum_ms(job: &Times, present: Option<Times>) -> u64 {
    let step_ms = job.step_ms();
    let above_late_ms = job.late_ms.next_multiple_of(step_ms) + step_ms;

    // Paying twice is the worse of the two harms.
    if !job.with_minimum(above_late_ms).minimum_passes() {
        let halfway_ms = job.late_ms.midpoint(job.period_ms) / step_ms * step_ms;
        return halfway_ms.max(above_late_ms).min(job.period_ms);
    }

    // Half the period is as far from the late timer as from the next tick.
    let half_ms = job.shortest_period_ms() / 2 / step_ms * step_ms;
    let wide_ms = rounded_down(job.period_ms / 4, step_ms).min(WIDE_MINIMUM_MS);
    let ms = rounded_up(2 * job.late_ms, step_ms).max(wide_ms).min(half_ms).max(above_late_ms);

    present.filter(Times::minimum_passes).map_or(ms, |present| ms.max(present.at_least_ms))
}

/// Gives a job with a minimum the first lease that keeps no tick out after a crash.
fn with_lease(job: Times) -> Times {
    let lease = |at_most_ms, is_renewed| Times { at_most_ms, is_renewed, ..job };
    let within_period_ms = slightly_less_than(job.period_ms).max(job.at_least_ms);
    let short_ms = (2 * job.at_least_ms).max(MINUTE).min(within_period_ms);
    if 3 * job.slowest_ms <= short_ms {
        return lease(short_ms, false);
    }

    // With twice the minimum, no renewed run ends before the minimum does.
    let shortest_renewed_ms = (2 * job.at_least_ms).max(SHORTEST_RENEWED_MS);
    let renewed = [lease(short_ms.max(shortest_renewed_ms), true), lease(shortest_renewed_ms, true)];
    if let Some(times) = renewed.into_iter().find(|times| forecast(TimesCase::Crash, times).skipped == 0) {
        return times;
    }

    let fixed = lease(rounded_up(3 * job.slowest_ms, job.step_ms()).clamp(short_ms, within_period_ms), false);
    if fixed.at_most_ms > job.slowest_ms { fixed } else { lease(shortest_renewed_ms, true) }
}

fn fixed_lease(times: &Times) -> Times {
    let step_ms = times.step_ms();
    let within_period_ms = slightly_less_than(times.period_ms);
    let at_most_ms = rounded_up(3 * times.slowest_ms, step_ms)
        .min(within_period_ms)
        .max(rounded_up(times.slowest_ms * 3 / 2, step_ms));
    Times { at_most_ms: at_most_ms.max(times.at_least_ms), is_renewed: false, ..*times }
}

fn forecast(case: TimesCase, times: &Times) -> Findings {
    RunPlan::new(case, *times).expected_findings
}

/// The runs that go worse with the new times.
fn losses(old: &Times, new: &Times) -> Vec<String> {
    let loss = |(case, run): (TimesCase, &str)| {
        let more = forecast(case, new).skipped.saturating_sub(forecast(case, old).skipped);
        (more > 0).then(|| format!("{run} keeps {} out", ticks(more, "more ")))
    };
    let runs = [
        (TimesCase::Ordinary, "a late start"),
        (TimesCase::Slowest, "your slowest run"),
        (TimesCase::Crash, "a crash"),
    ];
    runs.into_iter().filter_map(loss).collect()
}

fn gains(old: &Times, new: &Times) -> Vec<String> {
    let pays_twice = |times| forecast(TimesCase::LateTimer, times).paid_twice > 0;
    let outlasts_lock = |times: &Times| !times.is_renewed && times.slowest_ms >= times.at_most_ms;
    let gains = [
        (pays_twice(old) && !pays_twice(new), "a late timer no longer pays twice"),
        (outlasts_lock(old) && !outlasts_lock(new), "no run outlasts its lock, so none can overlap the next"),
    ];
    gains.into_iter().filter(|(holds, _)| *holds).map(|(_, text)| text.to_owned()).collect()
}

fn explain_minimum(times: &Times) -> String {
    let [at_least, late] = [times.at_least_ms, times.late_ms].map(span);
    match no_minimum_fits(times) {
        Some(reason) => format!("`lockAtLeastFor` is {at_least}, so a late start can cost the next tick. {reason}"),
        None => format!(
            "`lockAtLeastFor` is {at_least}. That outlasts a timer that is {late} late, and ends before the next tick \
             even if the late timer gets the lock."
        ),
    }
}

fn no_minimum_fits(times: &Times) -> Option<String> {
    (!times.with_minimum(minimum_ms(times, None)).minimum_passes()).then(|| {
        format!(
            "No minimum both outlasts a timer that is {} late and frees the lock for the next tick. {DONE_MARK_ADVICE}",
            span(times.late_ms)
        )
    })
}

fn explain_fixed_lease(times: &Times) -> String {
    let [at_most, slowest] = [times.at_most_ms, times.slowest_ms].map(span);
    let mut reason = format!("`lockAtMostFor` is {at_most}, which covers your slowest run of {slowest}");
    reason += match forecast(TimesCase::Crash, times).skipped {
        0 => ", and frees the lock before the next tick after a crash.",
        _ => ". It can’t be shorter than the minimum, so a crash can cost the next tick too.",
    };
    if times.at_most_ms < 2 * times.slowest_ms {
        reason += " That leaves little margin, so renew the lock if a run could ever be slower.";
    }
    reason
}

fn explain_renewed_lease(times: &Times) -> String {
    let at_most = span(times.at_most_ms);
    let mut reason = format!(
        "`lockAtMostFor` is {at_most}, and is renewed. So the lock lasts as long as the run does, however slow, and ends \
         at most {at_most} after a crash."
    );
    if forecast(TimesCase::Crash, times).skipped > 0 {
        reason += match times.at_most_ms {
            SHORTEST_RENEWED_MS => " ShedLock can’t renew a shorter lease",
            _ => " With less than twice the minimum, ShedLock could free the lock early",
        };
        reason += ", so a crash still costs more than its own tick.";
    }
    if forecast(TimesCase::Slowest, times).skipped > 0 {
        reason += " A tick that comes while the lock is taken is skipped, because the runs would overlap otherwise.";
    }
    reason
}

/// The distance between the values that somebody would write into an annotation, at this length.
fn round_step_ms(ms: u64, finest_ms: u64) -> u64 {
    let steps =
        [(3 * HOUR, HOUR), (HOUR, 30 * MINUTE), (10 * MINUTE, 5 * MINUTE), (MINUTE, MINUTE), (5 * SECOND, 5 * SECOND)];
    steps.into_iter().find(|(from_ms, _)| ms >= *from_ms).map_or(finest_ms, |(_, step_ms)| step_ms)
}

fn rounded_up(ms: u64, finest_ms: u64) -> u64 {
    ms.next_multiple_of(round_step_ms(ms, finest_ms))
}

fn rounded_down(ms: u64, finest_ms: u64) -> u64 {
    ms - ms % round_step_ms(ms, finest_ms)
}
