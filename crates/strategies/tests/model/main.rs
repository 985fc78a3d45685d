//! Exhaustive model checks of strategies. They run the same state machines and commands as the replicas, under every
//! order of messages, losses, pauses and crashes within a bounded time.
//!
//! An invariant that should hold is checked in all reachable states. An invariant that cannot hold must have a
//! counterexample. `cargo test -p strategies --test model -- --nocapture` prints it step by step, and
//! `PRINT_SCENARIOS=1` adds it as a scenario file.

// These tests report numbers of states and counterexamples on standard output.
#![allow(clippy::print_stdout)]

mod bounds;
mod invariants;
mod lab;
mod none;
mod pg_claim;
mod pg_lease;
mod pg_row_lock;
mod random_runs;
mod recipes;
mod redis_set_nx;
mod redlock;
mod report;
mod saved_scenarios;
mod scenario;
mod steps;
mod takeover;
