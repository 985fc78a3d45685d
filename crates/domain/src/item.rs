//! Names the items of an application's tick: its several payments, or its several jobs. In the log each item is a
//! schedule of its own, so the judge treats it alone.

use crate::application::SCHEDULE;
use crate::ids::Slot;

pub const MAX_BYTES: usize = 100;

pub fn is_valid(item: &str) -> bool {
    (1..=MAX_BYTES).contains(&item.len()) && !item.contains(char::is_control)
}

/// The schedule of an item, or of a job that names none.
pub fn schedule(item: Option<&str>) -> String {
    item.map_or_else(|| SCHEDULE.to_owned(), |item| format!("{SCHEDULE}:{item}"))
}

/// The inverse of [`schedule`].
pub fn of_schedule(schedule: &str) -> Option<&str> {
    schedule.strip_prefix(SCHEDULE)?.strip_prefix(':')
}

pub fn of(slot: &Slot) -> Option<&str> {
    of_schedule(&slot.schedule)
}
