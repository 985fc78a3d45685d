//! Time zones: IANA names and fixed offsets. Instants are in milliseconds since the Unix epoch.

use std::fmt;

use chrono::{DateTime, FixedOffset, LocalResult, NaiveDate, NaiveDateTime, Offset, TimeZone};
use chrono_tz::{GapInfo, TZ_VARIANTS, Tz};

use super::InvalidSchedule;
use super::error::MAX_BYTES;

/// No change of daylight saving time moves the clock further than this.
pub(super) const LONGEST_SHIFT_MS: i64 = 3 * 3_600_000;

/// Prints as its IANA name, or as `UTC+08:00`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Zone {
    Named(Tz),
    Fixed(FixedOffset),
}

/// When the clocks of a zone show a local time.
pub(super) enum Occurrence {
    Once(i64),
    Twice(i64, i64),
    Skipped { gap_end_ms: Option<i64> },
}

impl Zone {
    /// Reads an IANA name, ignoring case, or an offset. As in Java and ISO 8601, `GMT+8` is east of Greenwich.
    pub fn parse(name: &str) -> Result<Zone, InvalidSchedule> {
        if name.len() > MAX_BYTES {
            return Err(InvalidSchedule::TooLong);
        }
        let normalized = name.trim().replace(' ', "_").to_ascii_lowercase();
        let named = TZ_VARIANTS.iter().copied().find(|zone| zone.name().eq_ignore_ascii_case(&normalized));
        named.map(Zone::Named).or_else(|| parse_offset(&normalized).map(Zone::Fixed)).ok_or_else(|| {
            let hint = match suggest_zone(&normalized) {
                Some(known) => format!(", did you mean `{known}`?"),
                None => "; use a name such as Europe/Berlin or UTC, or an offset such as +08:00".to_owned(),
            };
            InvalidSchedule::Zone { name: name.to_owned(), hint }
        })
    }

    /// Reads the value of `CRON_TZ`. It must be a name, because the C library reads `GMT+8` as west of Greenwich.
    pub(super) fn of_cron_tz(name: &str) -> Result<Zone, InvalidSchedule> {
        match Zone::parse(name)? {
            Zone::Fixed(_) => Err(InvalidSchedule::OffsetInCronTz(name.to_owned())),
            named => Ok(named),
        }
    }

    /// The zone of a schedule that has this setting, and whose expression may name a zone too.
    pub(super) fn with_prefix(self, prefix: Option<Zone>) -> Result<Zone, InvalidSchedule> {
        match prefix {
            Some(prefix) if prefix != self && self != Zone::Named(Tz::UTC) => {
                Err(InvalidSchedule::TwoZones { prefix: prefix.to_string(), setting: self.to_string() })
            }
            _ => Ok(prefix.unwrap_or(self)),
        }
    }

    fn datetime_at(self, ms: i64) -> Option<DateTime<FixedOffset>> {
        let utc = DateTime::from_timestamp(ms.div_euclid(1000), 0)?;
        Some(match self {
            Zone::Named(zone) => utc.with_timezone(&zone).fixed_offset(),
            Zone::Fixed(offset) => utc.with_timezone(&offset),
        })
    }

    /// The local time at an instant, in whole seconds.
    pub(super) fn local(self, ms: i64) -> Option<NaiveDateTime> {
        self.datetime_at(ms).map(|at| at.naive_local())
    }

    pub fn offset_s(self, ms: i64) -> i32 {
        self.datetime_at(ms).map_or(0, |at| at.offset().fix().local_minus_utc())
    }

    pub fn format(self, ms: i64) -> String {
        self.datetime_at(ms).map(|at| at.format("%a %Y-%m-%d %H:%M:%S %:z").to_string()).unwrap_or_default()
    }

    pub(super) fn occurrence(self, local: NaiveDateTime) -> Occurrence {
        match self {
            Zone::Fixed(offset) => Occurrence::Once((local - offset).and_utc().timestamp_millis()),
            Zone::Named(zone) => match zone.from_local_datetime(&local) {
                LocalResult::Single(at) => Occurrence::Once(at.timestamp_millis()),
                LocalResult::Ambiguous(first, second) => {
                    Occurrence::Twice(first.timestamp_millis(), second.timestamp_millis())
                }
                LocalResult::None => {
                    let gap_end = GapInfo::new(&local, &zone).and_then(|gap| gap.end);
                    Occurrence::Skipped { gap_end_ms: gap_end.map(|end| end.timestamp_millis()) }
                }
            },
        }
    }

    /// The first instant of a day.
    pub(super) fn start_of(self, day: NaiveDate) -> Option<i64> {
        match self.occurrence(day.into()) {
            Occurrence::Once(ms) | Occurrence::Twice(ms, _) => Some(ms),
            Occurrence::Skipped { gap_end_ms } => gap_end_ms,
        }
    }

    /// If the clocks go back soon after `ms`: the local time that they go back to.
    pub(super) fn start_of_repetition(self, ms: i64) -> Option<NaiveDateTime> {
        let offset_s = self.offset_s(ms);
        let mut before_ms = ms;
        let mut after_ms = ms.saturating_add(LONGEST_SHIFT_MS);
        if self.offset_s(after_ms) >= offset_s {
            return None;
        }
        while after_ms - before_ms > 1 {
            let middle_ms = before_ms.midpoint(after_ms);
            if self.offset_s(middle_ms) == offset_s { before_ms = middle_ms } else { after_ms = middle_ms }
        }
        self.local(after_ms)
    }
}

impl fmt::Display for Zone {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Zone::Named(zone) => f.write_str(zone.name()),
            Zone::Fixed(offset) => write!(f, "UTC{offset}"),
        }
    }
}

/// Splits Sidekiq's `0 6 * * * Europe/Paris` into the zone and the expression. A short name stays, because a mistyped
/// weekday such as `WET` would turn six fields into another schedule of five.
pub(super) fn split_suffix(cron: &str) -> Option<(Zone, &str)> {
    let (fields, name) = cron.rsplit_once(char::is_whitespace)?;
    let is_unmistakable =
        name.eq_ignore_ascii_case("UTC") || (name.contains('/') && name.starts_with(char::is_alphabetic));
    Some((Zone::parse(name).ok().filter(|_| is_unmistakable)?, fields.trim_end()))
}

/// Splits `CRON_TZ=Asia/Tokyo 30 4 * * *` into the zone and the expression. `TZ=` means the same.
pub(super) fn split_prefix(cron: &str) -> Result<(Option<Zone>, &str), InvalidSchedule> {
    let text = cron.trim();
    let (first, rest) = text.split_once(char::is_whitespace).unwrap_or((text, ""));
    match first.split_once('=') {
        Some((key, name)) if key.eq_ignore_ascii_case("CRON_TZ") || key.eq_ignore_ascii_case("TZ") => {
            Ok((Some(Zone::of_cron_tz(name)?), rest.trim_start()))
        }
        _ => Ok((None, text)),
    }
}

/// Whether a word sets a time zone, as in `TZ=Asia/Tokyo`.
pub(super) fn is_variable(word: &str) -> bool {
    word.split_once('=').is_some_and(|(key, _)| key.eq_ignore_ascii_case("CRON_TZ") || key.eq_ignore_ascii_case("TZ"))
}

/// Whether a word is meant as a time zone, even a misspelt one, rather than as a command or a user.
pub(super) fn looks_like_zone(word: &str) -> bool {
    let lower_case = word.to_ascii_lowercase();
    let is_capitalised = word.starts_with(|c: char| c.is_ascii_uppercase());
    let mut names = TZ_VARIANTS.iter().map(|zone| zone.name());
    let is_name = match word.find('/') {
        Some(slash) if is_capitalised => !word.contains('.') && names.any(|name| name.starts_with(&word[..=slash])),
        Some(_) => names.any(|name| name.eq_ignore_ascii_case(word)),
        None if is_capitalised => names.any(|name| name.rsplit('/').next() == Some(word)),
        None => word.len() == 3 && names.any(|name| name.eq_ignore_ascii_case(word)),
    };
    let is_abbreviation = (3..=4).contains(&word.len()) && (word.ends_with("ST") || word.ends_with("DT"));
    is_name || is_abbreviation || is_variable(word) || parse_offset(&lower_case).is_some()
}

/// Reads `+8`, `+0530` or `-03:30`, alone or after `gmt` or `utc`.
fn parse_offset(name: &str) -> Option<FixedOffset> {
    const MAX_MINUTES: u16 = 18 * 60;
    let name = name.replace('_', "").replace(['−', '–'], "-");
    let signed = ["gmt", "utc"].iter().find_map(|prefix| name.strip_prefix(prefix)).unwrap_or(&name);
    let (sign, digits) = signed.split_at_checked(1)?;
    let (hours, minutes) = match digits.split_once(':') {
        Some(parts) => parts,
        None if digits.len() > 2 => digits.split_at_checked(digits.len() - 2)?,
        None => (digits, "00"),
    };
    let is_valid = minutes.len() == 2 && digits.chars().all(|c| c.is_ascii_digit() || c == ':');
    let minutes = minutes.parse::<u8>().ok().filter(|minutes| is_valid && *minutes < 60)?;
    let total = u16::from(hours.parse::<u8>().ok()?) * 60 + u16::from(minutes);
    let seconds = (total <= MAX_MINUTES).then_some(i32::from(total) * 60)?;
    match sign {
        "+" => FixedOffset::east_opt(seconds),
        "-" => FixedOffset::west_opt(seconds),
        _ => None,
    }
}

/// The names of all zones that are called after a place, such as `Europe/Berlin`.
pub fn places() -> impl Iterator<Item = &'static str> {
    TZ_VARIANTS.iter().map(|zone| zone.name()).filter(|name| name.contains('/') && !name.starts_with("Etc/"))
}

/// The zone that `wanted` stands for beyond doubt: a city without its region, or a full name with one slip. A name that
/// is merely similar is often hours away, like `EST` from `IST`, or `Asia/Dubai` from `Asia/Mumbai`.
fn suggest_zone(wanted: &str) -> Option<&'static str> {
    let matches: Vec<&str> = places()
        .filter(|name| {
            let name = name.to_ascii_lowercase();
            name.rsplit('/').next() == Some(wanted) || is_one_typo_apart(name.as_bytes(), wanted.as_bytes())
        })
        .collect();
    // Some cities have several names, such as Asia/Istanbul and Europe/Istanbul.
    let offset_s = |name: &&str| name.parse().ok().map(|zone| Zone::Named(zone).offset_s(i64::from(i32::MAX) * 1000));
    let first = matches.first()?;
    matches.iter().all(|other| offset_s(other) == offset_s(first)).then_some(*first)
}

/// Whether one letter was added, left out or changed, or two neighbours were swapped.
fn is_one_typo_apart(a: &[u8], b: &[u8]) -> bool {
    let common_prefix_len = a.iter().zip(b).take_while(|(a, b)| a == b).count();
    match (&a[common_prefix_len..], &b[common_prefix_len..]) {
        ([a1, a2, a @ ..], [b1, b2, b @ ..]) if (a1, a2, a) == (b2, b1, b) => true,
        (a, b) => a.get(1..) == Some(b) || b.get(1..) == Some(a) || a.get(1..) == b.get(1..),
    }
}
