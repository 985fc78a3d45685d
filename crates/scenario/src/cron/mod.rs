//! When schedules fire: cron expressions, intervals and time zones, and the import of a crontab. `docs/schedules.md` is
//! the manual.

pub mod crontab;
mod error;
mod expression;
pub mod interval;
mod java;
mod job_name;
mod line;
#[cfg(test)]
mod tests;
pub mod timetable;
mod warning;
mod words;
pub mod zone;

pub use crate::read::schedule::parse;
pub use crate::write::catalog as to_toml;
pub use error::{InvalidCatalog, InvalidSchedule};
pub use timetable::check;
pub use warning::{Warning, warnings};
pub use words::nickname;
