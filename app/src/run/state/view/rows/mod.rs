//! The contents of the drawer: commands, tables, keys and events. All values come straight from the event log.

mod log;
mod sheets;
mod wire;

pub use log::{LogLine, log_line};
pub use sheets::{DataCell, DataTable, sheets};
pub use wire::{CommandRow, command, result, wire};
