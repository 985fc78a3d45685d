//! What the manual offers keeps working. Users have it in scripts, so if one of these tests fails, correct the program
//! and not the test. `data/stored.rs` tests stored data and the stable routes' answers.

mod commands;
mod names;
mod reports;
