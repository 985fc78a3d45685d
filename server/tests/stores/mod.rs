//! The stores of a run, the bank, and the links to them.

mod arena;
mod bank;
mod coordinators;
mod link;
mod shared_connections;
pub mod shared_stores;
