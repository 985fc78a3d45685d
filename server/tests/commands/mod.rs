//! The commands that read scenario files and schedules, and what all commands do with their input.

mod scenario_manual;
mod scenarios;
mod schedules;
mod user_input;
