//! An *item* is one of several payments, or one of several jobs, that a user's application has in a single tick. The
//! log gives each item a schedule of its own, named `job:ITEM`, so that the judge treats the items separately.

use crate::application::SCHEDULE;
use crate::ids::Slot;

pub const MAX_BYTES: usize = 100;
pub const MAX_PER_TICK: usize = 1000;
/// How many items the lab adds for a poller at a time: a first one, one in the middle, and a last one.
pub const ENQUEUED_AT_ONCE: usize = 3;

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

/// The item that a slot belongs to. `None` if the slot is that of the whole job.
pub fn of_slot(slot: &Slot) -> Option<&str> {
    of_schedule(&slot.schedule)
}
