//! Integration tests against the locally installed stores. They form one binary to save link time, so add each new file
//! to the list of its group. The browser tests are a separate package, in `browser`.

mod common;

mod commands;
mod compatibility;
mod data;
mod homework;
mod http;
mod models;
mod processes;
mod project;
mod run;
mod stores;
mod testers;
