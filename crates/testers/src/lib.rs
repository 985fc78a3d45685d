//! The three testers of Aegis. Each plays many runs on the `engine`, and turns their logs into a result. Their commands
//! and pages are in the server.
//!
//! | module | command | question |
//! |---|---|---|
//! | [`matrix`] | `aegis matrix` | Which lock survives which fault, with which guard? |
//! | [`lock_test`] | `aegis lock test` | Does a user's lock keep its promises? |
//! | [`application`] | `aegis app test` | Does a user's application run its job once per tick? |
//!
//! The scripts of the matrix are scenario files in this crate's folder `matrix`.

pub mod application;
pub mod lock_test;
pub mod matrix;
