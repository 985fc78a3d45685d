//! Tests of the fault-injecting TCP links, with real sockets, a mock server and a real Redis.

mod checkpoint;
mod close;
mod cut;
mod delay_and_hold;
mod error_reply;
mod harness;
mod order;
mod redis;
mod traffic;
