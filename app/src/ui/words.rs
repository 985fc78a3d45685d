//! Formats times, numbers, names and changes for the page, so that units and separators are the same everywhere.

use domain::event::{Blame, EffectAnswer, EndReason};
use domain::guard::Guard;
use domain::ids::Slot;
use domain::log_model::RunClock;
use domain::setup::SetupChange;

/// Format as milliseconds with thousands separators: `519 ms`, `1,628 ms`.
pub fn ms(us: u64) -> String {
    format!("{} ms", grouped(us / 1000))
}

/// Format as milliseconds with one decimal place: `0.8 ms`, `1,663.0 ms`.
pub fn fine_ms(us: u64) -> String {
    format!("{}.{} ms", grouped(us / 1000), us % 1000 / 100)
}

/// How often something happened: `once`, `twice`, `3 times`.
pub fn times(count: usize) -> String {
    match count {
        1 => "once".to_owned(),
        2 => "twice".to_owned(),
        _ => format!("{count} times"),
    }
}

/// A number with thousands separators: `12,345`.
pub fn grouped(n: u64) -> String {
    if n < 1000 { n.to_string() } else { format!("{},{:03}", grouped(n / 1000), n % 1000) }
}

/// The time of day in UTC: `21:00:00`, or `21:00:00.250` if there are milliseconds.
pub fn clock(wall_ms: i64) -> String {
    let ms = wall_ms.rem_euclid(86_400_000);
    let (h, m, s, ms) = (ms / 3_600_000, ms / 60_000 % 60, ms / 1000 % 60, ms % 1000);
    if ms == 0 { format!("{h:02}:{m:02}:{s:02}") } else { format!("{h:02}:{m:02}:{s:02}.{ms:03}") }
}

/// The time of an event on its run's clock: `21:00:00.250`, or in a lock test the seconds since the first call.
pub fn event_time(clock: &RunClock, at_us: u64) -> String {
    let time_ms = clock.time_ms(at_us);
    if clock.counts_from_call() {
        let sign = if time_ms < 0 { "−" } else { "" };
        return format!("{sign}{}.{:03} s", time_ms.unsigned_abs() / 1000, time_ms.unsigned_abs() % 1000);
    }
    format!("{}.{:03}", whole_second(time_ms), time_ms.rem_euclid(1000))
}

/// The name of a tick in tables and sentences: `21:00:00`.
pub fn tick(clock: &RunClock, slot: &Slot) -> String {
    whole_second(clock.tick_ms(slot))
}

pub fn whole_second(time_ms: i64) -> String {
    clock(time_ms - time_ms.rem_euclid(1000))
}

/// Format a lock token. A long one is shortened to its first four and last two characters.
pub fn token(text: &str) -> String {
    match (text.get(..4), text.len().checked_sub(2).and_then(|from| text.get(from..))) {
        (Some(head), Some(tail)) if text.len() > 8 => format!("{head}…{tail}"),
        _ => text.to_owned(),
    }
}

/// Format a list of guards, using their names in scenario files.
pub fn guards(guards: &[Guard]) -> String {
    match guards {
        [] => "none".to_owned(),
        _ => guards.iter().map(ToString::to_string).collect::<Vec<_>>().join(", "),
    }
}

/// The titles of the bank's checks.
pub fn checks(guards: &[Guard]) -> String {
    match guards {
        [] => film::guard_title(None).to_owned(),
        _ => guards.iter().map(|guard| film::guard_title(Some(*guard))).collect::<Vec<_>>().join(", "),
    }
}

/// What the bank did with a payment.
pub fn answer(answer: &EffectAnswer) -> String {
    match answer {
        EffectAnswer::Accepted => "accepted",
        _ if answer.is_ignored_repeat() => "repeat ignored",
        EffectAnswer::Rejected(_) => "refused for its fencing token",
        EffectAnswer::GuardUnreachable(_) => "refused: the bank’s check got no answer",
        EffectAnswer::Unknown => "no answer in time",
    }
    .to_owned()
}

/// Help text that says which payments a check of the bank stops.
pub fn guard_text(guard: Guard) -> &'static str {
    match guard {
        Guard::MaxSeen => "The bank refuses a payment whose fencing token is lower than one that it has accepted",
        Guard::CurrentEpoch => "The bank asks the store for the lock’s fencing token, and accepts no other",
        Guard::UniqueSlot => "The bank ignores a second payment for the same tick, from any replica",
    }
}

/// Help text for the `renew` setting.
pub const RENEW_HELP: &str =
    "The lease is renewed while the job runs. Without renewal, a job that outlasts its lease loses the lock";

/// Help text for the `lock_at_least_ms` setting.
pub const LOCK_AT_LEAST_HELP: &str = "The lock stays taken for at least this long, even if the job ends sooner, so a \
                        replica whose timer is a little late skips the tick";

/// Summarise a change of the set-up in a few words.
pub fn change(change: &SetupChange) -> String {
    let mut parts = Vec::new();
    if let Some(strategy) = &change.strategy {
        parts.push(strategy.to_string());
    }
    if let Some(guards) = &change.guard {
        parts.push(checks(guards));
    }
    if let Some(handler) = change.handler {
        parts.push(handler.name().to_owned());
    }
    if let Some(renew) = change.renew {
        parts.push(if renew { "renew".to_owned() } else { "no renewal".to_owned() });
    }
    let times = [
        ("lease", change.lease_ms),
        ("work", change.work_ms),
        ("wait", change.acquire_timeout_ms),
        ("keep", change.lock_at_least_ms),
    ];
    for (name, value) in times {
        if let Some(value) = value {
            parts.push(format!("{name} {}", film::span(value)));
        }
    }
    if let Some(every) = change.every_s {
        parts.push(format!("every {every} s"));
    }
    if parts.is_empty() { "set-up".to_owned() } else { parts.join(", ") }
}

/// Date and time of day in UTC: `2026-11-29 21:00:00`.
pub fn date(wall_ms: i64) -> String {
    // Convert days since 1970-01-01 to a Gregorian date, with Howard Hinnant's `civil_from_days` algorithm.
    let days = wall_ms.div_euclid(86_400_000) + 719_468;
    let era = days.div_euclid(146_097);
    let day_of_era = days.rem_euclid(146_097);
    let year_of_era = (day_of_era - day_of_era / 1460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let shifted = (5 * day_of_year + 2) / 153;
    let day = day_of_year - (153 * shifted + 2) / 5 + 1;
    let month = if shifted < 10 { shifted + 3 } else { shifted - 9 };
    let year = era * 400 + year_of_era + i64::from(month <= 2);
    format!("{year}-{month:02}-{day:02} {}", whole_second(wall_ms))
}

pub fn ended(why: EndReason) -> &'static str {
    match why {
        EndReason::Done => "script done",
        EndReason::Closed => "closed",
        EndReason::Segment => "continued in a new run",
        EndReason::Inconclusive => "inconclusive",
        EndReason::LabFailed => "the lab failed",
        EndReason::Interrupted => "interrupted",
    }
}

/// A shift of a clock, always with a sign: `+ 5 s`.
pub fn signed_duration(ms: i64) -> String {
    let sign = match ms {
        0 => "±",
        1.. => "+",
        _ => "−",
    };
    format!("{sign} {}", film::span(ms.unsigned_abs()))
}

/// The heading of an error message, which says who caused the error.
pub fn blame_heading(whose: Blame) -> &'static str {
    match whose {
        Blame::Yours => "This is not possible",
        Blame::Lab => "Internal error, not your fault",
        Blame::Fault => "An expected event did not happen",
        Blame::Answer => "The answer breaks the exercise's contract",
        Blame::Nobody => "The run has ended",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_have_readable_units() {
        assert_eq!(ms(1_628_400), "1,628 ms");
        assert_eq!(fine_ms(1_663_049), "1,663.0 ms");
        assert_eq!(grouped(12_345_678), "12,345,678");
    }

    #[test]
    fn wall_clock_times_become_dates() {
        assert_eq!(date(1_795_986_000_000), "2026-11-29 21:00:00");
        assert_eq!(date(951_782_400_000), "2000-02-29 00:00:00");
        assert_eq!(clock(1_795_986_000_250), "21:00:00.250");
    }
}
