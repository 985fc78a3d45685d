//! Reads a `fixedDelay` or a `fixedRate`. Each replica counts those from its own start, so no two would agree on a tick.
//! The code therefore gets the cron expression that comes closest.

use crate::lesson::times::duration;

const DAY_S: u64 = 86_400;

/// Returns milliseconds. `None` if the text is no interval. Spring reads a bare number as milliseconds.
pub(super) fn read_ms(text: &str) -> Option<u64> {
    let text = text.to_lowercase().replace(|c: char| "\"'“”()".contains(c), " ");
    let text = text.trim().trim_start_matches("@scheduled");

    let (mut length, mut unit) = (None, "ms");
    for part in text.split(',').map(str::trim) {
        match part.split_once(['=', ' ', ':']).map(|(name, value)| (name, value.trim_start_matches(['=', ' ']))) {
            Some(("fixeddelay" | "fixedrate" | "fixeddelaystring" | "fixedratestring", value)) => length = Some(value),
            Some(("timeunit", value)) => unit = value.trim_start_matches("timeunit."),
            Some(("every" | "@every", value)) => return duration::read(value).ok(),
            _ => {}
        }
    }
    let Some(length) = length else { return duration::read(text).ok() };

    let factors = length.split('*').map(|factor| factor.trim().trim_end_matches('l').replace('_', "").parse::<u64>());
    match factors.collect::<Result<Vec<u64>, _>>() {
        Ok(factors) => {
            let count = factors.into_iter().fold(1, u64::saturating_mul);
            duration::read(&format!("{count} {}", if unit == "milliseconds" { "ms" } else { unit })).ok()
        }
        Err(_) => duration::read(length).ok(),
    }
}

/// The slowest even schedule that is no slower than the interval, and its period in milliseconds.
pub(super) fn nearest_cron(interval_ms: u64) -> (String, u64) {
    let seconds = (interval_ms / 1000).max(1);
    let divisor_of = |whole: u64, count: u64| (1..=count).rfind(|step| whole.is_multiple_of(*step)).unwrap_or(1);
    let every = |step: u64| if step == 1 { "*".to_owned() } else { format!("*/{step}") };

    let (cron, period_s) = match seconds {
        ..60 => {
            let step = divisor_of(60, seconds);
            (format!("{} * * * * *", every(step)), step)
        }
        60..3600 => {
            let step = divisor_of(60, seconds / 60);
            (format!("0 {} * * * *", every(step)), step * 60)
        }
        3600..DAY_S => {
            let step = divisor_of(24, seconds / 3600);
            (format!("0 0 {} * * *", every(step)), step * 3600)
        }
        _ if seconds < 7 * DAY_S => ("0 0 0 * * *".to_owned(), DAY_S),
        _ if seconds < 28 * DAY_S => ("0 0 0 * * MON".to_owned(), 7 * DAY_S),
        _ => ("0 0 0 1 * *".to_owned(), 28 * DAY_S),
    };
    (cron, period_s * 1000)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_interval_is_read_as_people_paste_it() {
        for text in [
            "30s",
            "every 30 seconds",
            "@every 30s",
            "fixedDelay 30s",
            "fixedDelay=30000",
            "fixedRate = 30_000L",
            "fixedRate = 30 * 1000",
            r#"@Scheduled(fixedDelayString = "PT30S")"#,
            "@Scheduled(initialDelay = 5, fixedDelay = 30, timeUnit = TimeUnit.SECONDS)",
        ] {
            assert_eq!(read_ms(text), Some(30_000), "{text}");
        }
        for text in ["*/30 * * * * *", "0 2 * * *", "30", "fixedDelay = ${delay}"] {
            assert_eq!(read_ms(text), None, "{text}");
        }
    }

    #[test]
    fn the_cron_expression_is_even_and_no_slower() {
        for (seconds, cron) in [
            (0, "* * * * * *"),
            (45, "*/30 * * * * *"),
            (420, "0 */6 * * * *"),
            (3600, "0 0 * * * *"),
            (5 * 3600, "0 0 */4 * * *"),
            (2 * DAY_S, "0 0 0 * * *"),
            (30 * DAY_S, "0 0 0 1 * *"),
        ] {
            assert_eq!(nearest_cron(seconds * 1000).0, cron);
        }
    }
}
