//! Tests of the bank against a real Postgres: guards, database failures, concurrent or delayed settlements, and client
//! disconnects.

mod disconnects;
mod guards;
mod harness;
mod http;
mod lost_reply;
mod simultaneous;
mod unreachable;
