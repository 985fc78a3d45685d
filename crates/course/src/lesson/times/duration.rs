//! Lengths of time as people type them: `90s`, `10 min`, `1h30m`, `1.5 hours`, `daily`, and ISO 8601's `PT10M`.

use super::{DAY, HOUR, MINUTE, SECOND};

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
    let text = text.trim_matches(|c: char| c.is_whitespace() || "\"'“”‘’".contains(c)).to_lowercase();
    if text.is_empty() {
        return Err(DurationError::Empty);
    }
    if text.starts_with(['-', '−']) || text.starts_with("pt-") {
        return Err(DurationError::Negative);
    }
    if let Ok(number) = text.parse::<f64>() {
        return if number == 0.0 { Ok(0) } else { Err(DurationError::NoUnit) };
    }

    // February is the month that leaves the least room.
    match text.replace(' ', "").trim_start_matches('@') {
        "hourly" => return Ok(HOUR),
        "daily" | "nightly" => return Ok(DAY),
        "weekly" => return Ok(7 * DAY),
        "monthly" | "1month" => return Ok(28 * DAY),
        _ => {}
    }

    // Without its `P` and `T`, ISO 8601 is the form with units.
    let Some(iso) = text.strip_prefix('p') else { return sum_units(&text) };
    let (date, time) = iso.split_once('t').unwrap_or((iso, ""));
    if date.contains('m') {
        return Err(DurationError::Months);
    }
    sum_units(&format!("{date}{time}"))
}

fn sum_units(text: &str) -> Result<u64, DurationError> {
    match humantime::parse_duration(text) {
        Ok(duration) => Ok(duration.as_millis().try_into().unwrap_or(u64::MAX)),
        Err(_) => Err(DurationError::Other),
    }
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
