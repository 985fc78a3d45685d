//! The contents of the drawer: commands, tables, keys and events. All values come straight from the event log.

mod commands;
mod data_tables;
mod log;

pub use commands::{CommandRow, command_rows, result};
pub use data_tables::{DataCell, DataTable, data_tables};
pub use log::{LogLine, log_line};
