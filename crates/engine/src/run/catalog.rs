//! Computes how often the cron schedules of a run fire. The schedules themselves are rows in the run's Postgres
//! database, from which replicas load them.

use domain::catalog::Schedule;
use scenario::cron::interval::Interval;

/// Sets the default schedules to fire every `every_s` seconds, with their fire times spread evenly over that period.
pub fn with_interval(mut catalog: Vec<Schedule>, every_s: u64) -> Vec<Schedule> {
    let defaults = domain::catalog::defaults();
    let count = defaults.len() as u64;
    // The conversion cannot overflow, because validation limits `every_s` to one hour.
    let every_s = u32::try_from(every_s.max(1)).unwrap_or(u32::MAX);
    for schedule in catalog.iter_mut().filter(|schedule| schedule.follows_every_s()) {
        let index = defaults.iter().position(|default| default.name == schedule.name).unwrap_or_default() as u64;
        let offset_s = u64::from(every_s) * index / count;
        schedule.cron = cron_expression(every_s, u32::try_from(offset_s).unwrap_or_default());
    }
    catalog
}

/// Returns a cron expression if the period divides a minute or an hour evenly, and an `@every` interval otherwise.
/// Cron's `*/n` restarts each minute or hour, so any other period would leave uneven gaps between fire times.
fn cron_expression(every_s: u32, offset_s: u32) -> String {
    let (minute, second) = (offset_s / 60, offset_s % 60);
    match every_s {
        1 => "* * * * * *".to_owned(),
        2..60 if 60 % every_s == 0 => format!("{} * * * * *", cron_step_field(second, every_s)),
        60 => format!("{second} * * * * *"),
        3600 => format!("{second} {minute} * * * *"),
        61..3600 if every_s.is_multiple_of(60) && 3600 % every_s == 0 => {
            format!("{second} {} * * * *", cron_step_field(minute, every_s / 60))
        }
        _ => Interval::new(every_s, offset_s).to_string(),
    }
}

/// Builds a cron field that starts at `first` and repeats in steps of `every`.
fn cron_step_field(first: u32, every: u32) -> String {
    if first == 0 { format!("*/{every}") } else { format!("{first}-59/{every}") }
}

#[cfg(test)]
mod tests {
    use super::*;
    use scenario::cron::timetable::Timetable;

    fn catalog(every_s: u64) -> Vec<Schedule> {
        with_interval(domain::catalog::defaults(), every_s)
    }

    fn crons(every_s: u64) -> Vec<String> {
        catalog(every_s).into_iter().map(|schedule| schedule.cron).collect()
    }

    #[test]
    fn schedules_are_spread_evenly_over_the_period() {
        assert_eq!(crons(6), ["*/6 * * * * *", "2-59/6 * * * * *", "4-59/6 * * * * *"]);
        assert_eq!(crons(60), ["0 * * * * *", "20 * * * * *", "40 * * * * *"]);
        assert_eq!(crons(120), ["0 */2 * * * *", "40 */2 * * * *", "20 1-59/2 * * * *"]);
        assert_eq!(crons(3600), ["0 0 * * * *", "0 20 * * * *", "0 40 * * * *"]);
    }

    #[test]
    fn periods_that_cron_cannot_express_become_intervals() {
        assert_eq!(crons(45), ["@every 45s", "@every 45s +15s", "@every 45s +30s"]);
        assert_eq!(crons(90), ["@every 90s", "@every 90s +30s", "@every 90s +60s"]);
        assert_eq!(crons(2700), ["@every 2700s", "@every 2700s +900s", "@every 2700s +1800s"]);
    }

    /// Checks the fire times around midnight, where a minute, an hour and a day begin.
    #[test]
    fn gaps_are_even_for_every_period() {
        const MIDNIGHT_MS: i64 = 1_764_460_800_000;
        for every_s in 1..=3600 {
            let every_ms = i64::try_from(every_s).unwrap() * 1000;
            for schedule in catalog(every_s) {
                let timetable = Timetable::new(&schedule.cron, "UTC").unwrap();
                let mut last_ms = timetable.after(MIDNIGHT_MS - 2 * every_ms - 1).unwrap();
                for _ in 0..(120 / every_s).max(4) {
                    let next_ms = timetable.after(last_ms).unwrap();
                    assert_eq!(next_ms - last_ms, every_ms, "every {every_s} s: {}", schedule.cron);
                    assert_eq!(timetable.at_or_before(next_ms - 1), Some(last_ms), "{}", schedule.cron);
                    last_ms = next_ms;
                }
            }
        }
    }
}
