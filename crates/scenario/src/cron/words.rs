//! The words of an expression that all dialects share: names of days and months, nicknames, and typing mistakes.

use super::{InvalidSchedule, zone};

pub(super) const WEEKDAYS: [&str; 7] = ["sunday", "monday", "tuesday", "wednesday", "thursday", "friday", "saturday"];
pub(super) const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];

const NICKNAMES: [(&str, &str); 7] = [
    ("@hourly", "0 0 * * * *"),
    ("@daily", "0 0 0 * * *"),
    ("@midnight", "0 0 0 * * *"),
    ("@weekly", "0 0 0 * * 0"),
    ("@monthly", "0 0 0 1 * *"),
    ("@yearly", "0 0 0 1 1 *"),
    ("@annually", "0 0 0 1 1 *"),
];

/// The six fields that a nickname such as `@daily` stands for.
pub fn nickname(word: &str) -> Option<&'static str> {
    NICKNAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(word)).map(|(_, fields)| *fields)
}

/// Refuses typographic dashes, quotes, and a space after a comma.
pub(super) fn check_typing(words: &[&str]) -> Result<(), InvalidSchedule> {
    let field_count = match words {
        [first, ..] if first.starts_with('@') => 1,
        [_, _, _, _, _, sixth, ..] if is_field(sixth) => 6,
        _ => 5,
    };
    let fields = || words.iter().take(field_count);
    if let Some(character) = fields().flat_map(|word| word.chars()).find(|c| "–—−“”‘’\"'".contains(*c)) {
        return Err(InvalidSchedule::Character(character));
    }
    match fields().find(|word| words.len() > 5 && word.ends_with(',')) {
        Some(word) => Err(InvalidSchedule::SpaceInList((*word).to_owned())),
        None => Ok(()),
    }
}

/// What looks like a time zone after the fields, as in `0 22 * * * CEST`.
pub(super) fn zone_after_fields<'a>(words: &[&'a str]) -> Option<&'a str> {
    let field_count = match words {
        [first, _, offset, ..] if first.eq_ignore_ascii_case("@every") && is_interval_offset(offset) => 3,
        [first, ..] if first.eq_ignore_ascii_case("@every") => 2,
        [first, ..] if first.starts_with('@') => 1,
        // After a day of the month, `+1` means "and Monday".
        [_, _, _, day, _, weekday, ..] if *day != "*" && weekday.len() == 2 && weekday.starts_with('+') => 6,
        _ => 5,
    };
    let mut rest = words.iter().skip(field_count).map(|word| word.trim_matches(['(', ')', '[', ']', '"', '\'']));
    rest.find(|word| zone::looks_like_zone(word) || !(is_field(word) || *word == "in"))
        .filter(|word| zone::looks_like_zone(word))
}

/// Whether the word after `@every 45s` is meant as its offset, such as `+15s`, and not as that of a zone.
pub(super) fn is_interval_offset(word: &str) -> bool {
    word.starts_with('+') && (word.len() < "+0200".len() || word.ends_with(char::is_alphabetic))
}

/// Whether a word looks like a field, as opposed to the start of a command. The field need not be valid: if a mistyped
/// weekday were taken for a command, the five fields before it would be read as another schedule.
pub(super) fn is_field(word: &str) -> bool {
    if word.chars().all(|c| c.is_ascii_digit() || "*?,-/".contains(c)) {
        return true;
    }
    let lower_case = word.to_lowercase();
    let parts: Vec<&str> =
        lower_case.trim_matches(['"', '\'', '”', '’']).split([',', '-', '/', '#', '–', '—', '−']).collect();
    let is_short = |part: &&str| part.len() <= 3 && part.chars().all(|c| c.is_ascii_alphanumeric());
    let is_in_capitals = word.chars().all(|c| c.is_ascii_uppercase() || ",-".contains(c));
    let has_weekday = parts.iter().any(is_weekday) && parts.iter().all(|part| is_weekday(part) || is_short(part));
    is_in_capitals || (has_weekday && !word.starts_with('/'))
}

/// Whether a part of a field names a weekday in some scheduler: `5`, `5L`, `fri`, `fril`, `thurs` or `friday`.
fn is_weekday(part: &&str) -> bool {
    let day = part.trim_start_matches('+');
    let day = day.strip_suffix('l').unwrap_or(day);
    let is_name = |name: &&str| {
        let is_misspelt = day.ends_with("day") && day.starts_with(&name[..2]);
        is_misspelt || (day.len() >= 2 && day != "su" && name.starts_with(day))
    };
    *part == "l" || day == "*" || day.parse::<u8>().is_ok() || WEEKDAYS.iter().any(is_name)
}
