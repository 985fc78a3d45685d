//! The contents of the inspector: commands, tables and keys, events. Everything is shown as the log has it, nothing is
//! derived.

mod log;
mod sheets;
mod wire;

pub use log::{LogLine, log_line};
pub use sheets::{Cell, Sheet, sheets};
pub use wire::{WireLine, command, result, wire};
