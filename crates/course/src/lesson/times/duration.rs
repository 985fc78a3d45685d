//! Lengths of time as people type them: `90s`, `10 min`, `1h30m`, `1.5 hours`, and ISO 8601's `PT10M`.

use super::{DAY, HOUR, MINUTE, SECOND};

/// Each unit's length in milliseconds, and its spellings. Months and years are past every limit of the form, and are
/// only read so that it can say so.
const UNITS: [(u64, &[&str]); 8] = [
    (365 * DAY, &["year", "years"]),
    (30 * DAY, &["month", "months"]),
    (7 * DAY, &["w", "week", "weeks"]),
    (DAY, &["d", "day", "days"]),
    (HOUR, &["h", "hr", "hrs", "hour", "hours"]),
    (MINUTE, &["m", "min", "mins", "minute", "minutes"]),
    (SECOND, &["s", "sec", "secs", "second", "seconds"]),
    (1, &["ms"]),
];
/// No length of time needs more, so a longer text is refused unread.
pub const MAX_CHARS: usize = 40;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DurationError {
    Empty,
    Negative,
    NoUnit,
    /// In ISO 8601, an `M` before the `T` means months.
    Months,
    Other,
}

/// Returns milliseconds, or `u64::MAX` if there are more. Ignores case, and the quotes of a copied annotation.
pub fn read(text: &str) -> Result<u64, DurationError> {
    if text.chars().nth(MAX_CHARS).is_some() {
        return Err(DurationError::Other);
    }
    let text = text.trim_matches(|c: char| c.is_whitespace() || "\u{feff}\"'“”‘’".contains(c)).to_lowercase();
    if text.is_empty() {
        return Err(DurationError::Empty);
    }
    if text.starts_with(['-', '−']) || text.starts_with("pt-") {
        return Err(DurationError::Negative);
    }
    if text.chars().all(is_number_char) {
        return if number_to_ms(&text, SECOND) == Some(0) { Ok(0) } else { Err(DurationError::NoUnit) };
    }
    let Some(iso) = text.strip_prefix('p') else { return sum_units(&text) };
    let (date, time) = iso.split_once('t').unwrap_or((iso, ""));
    if date.contains('m') {
        return Err(DurationError::Months);
    }
    sum_units(&format!("{date}{time}"))
}

fn is_number_char(c: char) -> bool {
    c.is_ascii_digit() || c == '.'
}

/// Adds up pairs of a number and a unit. Each unit must be smaller than the one before it.
fn sum_units(mut rest: &str) -> Result<u64, DurationError> {
    let (mut total_ms, mut last_unit_ms) = (0_u64, u64::MAX);
    loop {
        let number_end = rest.find(|c| !is_number_char(c)).ok_or(DurationError::Other)?;
        let (number, after_number) = rest.split_at(number_end);
        let unit_end = after_number.find(is_number_char).unwrap_or(after_number.len());
        let (unit_name, tail) = after_number.split_at(unit_end);
        let unit = UNITS.iter().find(|(unit_ms, names)| *unit_ms < last_unit_ms && names.contains(&unit_name.trim()));
        let (unit_ms, _) = unit.ok_or(DurationError::Other)?;
        let part_ms = number_to_ms(number, *unit_ms).ok_or(DurationError::Other)?;
        total_ms = total_ms.saturating_add(part_ms);
        (rest, last_unit_ms) = (tail, *unit_ms);
        if rest.is_empty() {
            return Ok(total_ms);
        }
    }
}

fn number_to_ms(number: &str, unit_ms: u64) -> Option<u64> {
    // The cast saturates, and a float is exact far beyond any limit of the form.
    Some((number.parse::<f64>().ok()? * unit_ms as f64).round() as u64)
}

/// The exact length, as in "1 h 30 min". [`read`] accepts it.
pub fn words(ms: u64) -> String {
    if ms < 2 * MINUTE && ms != MINUTE {
        return format!("{} s", ms as f64 / 1000.0);
    }
    let days = if ms < 2 * DAY { "day" } else { "days" };
    let mut parts = Vec::new();
    let mut rest_ms = ms;
    for (unit_ms, name) in [(DAY, days), (HOUR, "h"), (MINUTE, "min")] {
        if rest_ms >= unit_ms {
            parts.push(format!("{} {name}", rest_ms / unit_ms));
        }
        rest_ms %= unit_ms;
    }
    if rest_ms > 0 {
        parts.push(words(rest_ms));
    }
    parts.join(" ")
}

/// One number and one unit, because ShedLock and Spring's properties read no more: `90m`, and never `1h30m`.
pub fn for_shedlock(ms: u64) -> String {
    let units = [(HOUR, "h"), (MINUTE, "m"), (SECOND, "s")];
    match units.into_iter().find(|(unit_ms, _)| ms >= *unit_ms && ms.is_multiple_of(*unit_ms)) {
        Some((unit_ms, name)) => format!("{}{name}", ms / unit_ms),
        None if ms == 0 => "0s".to_owned(),
        None => format!("{ms}ms"),
    }
}
