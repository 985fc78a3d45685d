//! Turns the data of earlier releases into today's. No other code knows what they stored.
//!
//! Up to format version 8, no data said which release wrote it: exported files all claim version 1. So each rule
//! recognises old data by its shape, and leaves everything else alone. Upgrading twice changes nothing.
//!
//! | module | what it upgrades | when |
//! |---|---|---|
//! | `events` | the log of a run | each time it is read, because stored logs never change |
//! | `progress` | proofs, results and graded answers | in a progress file and in the database |
//! | `puzzle` | the saved moves of a puzzle | in the database |
//! | `matrix` | the results in the matrix | in the database |
//! | `database` | all rows of a learner | once, when the database is opened |

mod database;
mod events;
mod matrix;
mod progress;
mod puzzle;

pub use database::database;
pub use events::{exported_run, log, stored_log};
pub use progress::progress;
