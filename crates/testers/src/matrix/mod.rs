//! The failure matrix: which strategy survives which fault, with which guard? Each cell is a scenario (the fault's
//! script with one strategy and one guard). It runs on real stores and is judged from its event log like every other
//! run. Each strategy's `expected.toml` contains the expected results. They are only compared with measured results,
//! and never replace them.
//!
//! | module | content |
//! |---|---|
//! | [`faults`] | the faults, and their scripts for each kind of store |
//! | [`incidents`], [`expected`] | the expected result of each cell, and why: for the everyday faults, and for the others |
//! | [`cell`] | one cell, its scenarios and its result |
//! | [`trial`] | plays those scenarios, and decides what they prove |
//! | [`timing`] | adapts the scripts to the lease, work and pause lengths of a user's job |
//! | [`own`], [`advice`] | adapts the scripts to own locks, and explains their results |
//! | `requests` | repeats a script for each store request of an own lock's call |
//! | [`precondition`] | detects runs in which the fault got no chance, or did not cause the result |
//! | [`limit`] | measures the timeout of locks that have no lease |
//! | [`machine`] | detects runs that prove nothing because the machine was too busy |
//! | [`hits`] | finds which replicas the faults hit in a strategy comparison |
//! | [`report`] | measured cells as text and as JSON |

pub mod advice;
pub mod cell;
pub mod expected;
pub mod faults;
pub mod hits;
pub mod incidents;
pub mod limit;
pub mod machine;
pub mod own;
pub mod precondition;
pub mod report;
mod requests;
pub mod timing;
pub mod trial;
