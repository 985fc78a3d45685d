//! The words of an expression that all dialects share: names of days and months, nicknames, and typing mistakes.

use super::InvalidSchedule;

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
pub(super) fn nickname(word: &str) -> Option<&'static str> {
    NICKNAMES.iter().find(|(name, _)| name.eq_ignore_ascii_case(word)).map(|(_, fields)| *fields)
}

/// Refuses typographic dashes, quotes, and a space after a comma.
pub(super) fn check_typing(words: &[&str]) -> Result<(), InvalidSchedule> {
    let count = match words {
        [first, ..] if first.starts_with('@') => 1,
        [_, _, _, _, _, sixth, ..] if is_field(sixth) => 6,
        _ => 5,
    };
    let fields = || words.iter().take(count);
    if let Some(character) = fields().flat_map(|word| word.chars()).find(|c| "–—−“”‘’\"'".contains(*c)) {
        return Err(InvalidSchedule::Character(character));
    }
    match fields().find(|word| words.len() > 5 && word.ends_with(',')) {
        Some(word) => Err(InvalidSchedule::SpaceInList((*word).to_owned())),
        None => Ok(()),
    }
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
