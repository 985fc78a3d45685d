//! Times and lists in sentences.

use chrono::DateTime;
use domain::ids::Slot;
use domain::item;

/// A duration in whole seconds, or in tenths below ten seconds.
pub(crate) fn seconds(ms: i64) -> String {
    let tenths = ms.saturating_add(50) / 100;
    if tenths >= 100 || tenths % 10 == 0 {
        format!("{} s", ms.saturating_add(500) / 1000)
    } else {
        format!("{}.{} s", tenths / 10, tenths % 10)
    }
}

/// Like [`seconds`], but in milliseconds below a second.
pub(crate) fn short_duration(ms: i64) -> String {
    if ms < 1000 { format!("{ms} ms") } else { seconds(ms) }
}

/// The time of day in UTC.
pub(crate) fn time_of_day(unix_ms: i64) -> String {
    DateTime::from_timestamp_millis(unix_ms).unwrap_or_default().format("%H:%M:%S").to_string()
}

/// Names a tick or one of its items, without the article.
pub(crate) fn tick_label(slot: &Slot) -> String {
    match item::of_slot(slot) {
        Some(item) => format!("item {} of {}", quoted(item), time_of_day(slot.fire_ms)),
        None => format!("tick of {}", time_of_day(slot.fire_ms)),
    }
}

/// As in "1 tick" and "2 ticks".
pub(crate) fn count_with_noun(count: usize, thing: &str) -> String {
    format!("{count} {thing}{}", if count == 1 { "" } else { "s" })
}

pub(crate) fn capitalised(text: &str) -> String {
    let mut chars = text.chars();
    chars.next().into_iter().flat_map(char::to_uppercase).chain(chars).collect()
}

/// Joins items as in "A, B and C".
pub(crate) fn join_with_and<'a>(items: impl IntoIterator<Item = &'a str>) -> String {
    let items: Vec<&str> = items.into_iter().collect();
    match items.split_last() {
        Some((last, first)) if !first.is_empty() => format!("{} and {last}", first.join(", ")),
        _ => items.concat(),
    }
}

/// A request, a reply or a line of output, as code within a sentence.
pub(crate) fn quoted(text: &str) -> String {
    format!("`{}`", text.replace(|c: char| c == '`' || c.is_control(), " "))
}
