//! The server of the lab, behind the program `aegis`: processes, stores, links, runs, grading and HTTP.
//!
//! The modules form layers. They must not import each other in a circle, which a test checks.
//!
//! | layer, from the bottom | modules |
//! |---|---|
//! | basics | `clock`, `output`, `text`, `protocol`, `wire`, `migrations` |
//! | processes and stores | `warden`, `bank`, `stores`, `error` |
//! | replicas and their surroundings | `adapter`, `replica`, `link`, `address`, `arena` |
//! | the lab of one process | `data_dir`, `control`, `lab`, `own` |
//! | runs, and what is built on them | `run`, `matrix`, `homework`, `lesson` |
//! | commands | `cli` calls `http`, `doctor`, `cases` and the others; `command` and `shutdown` are shared by them |

mod adapter;
mod address;
pub mod arena;
pub mod bank;
pub mod cases;
pub mod cli;
pub mod clock;
mod command;
pub mod control;
pub mod data_dir;
pub mod doctor;
pub mod error;
pub mod homework;
pub mod http;
pub mod lab;
pub mod lesson;
pub mod link;
pub mod matrix;
pub mod migrations;
#[cfg(test)]
mod module_cycles;
pub mod output;
pub mod own;
pub mod protocol;
pub mod replica;
pub mod run;
mod schedule;
mod shutdown;
pub mod site;
pub mod stores;
mod text;
pub mod warden;
pub mod wire;
