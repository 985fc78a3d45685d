//! Commands and routes of the first release (commit 0037a9c) still work. Users have them in scripts and bookmarks, so
//! if one of these tests fails, correct the program and not the test. `stored.rs` tests the data of that release.

mod commands;
mod fields;
mod names;
mod reports;
mod routes;
