//! Tests that run replicas as real processes, connected to real stores through fault-injecting links.

mod attempt;
mod gates;
mod harness;
mod ledger;
mod running;
mod sessions;
