//! When schedules fire: cron expressions, intervals and time zones, and the import of a crontab. `docs/schedules.md` is
//! the manual.

pub mod crontab;
mod expression;
pub mod interval;
#[cfg(test)]
mod tests;
pub mod timetable;

pub use crate::read::schedule::parse;
pub use crate::write::catalog as to_toml;
