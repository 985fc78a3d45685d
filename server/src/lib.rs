//! The program `aegis`: what it adds to `engine`, `testers` and `grader` for the people who use it.
//!
//! | module, from the bottom | content |
//! |---|---|
//! | `fair_queue` | queues in which learners take turns |
//! | [`control`] | the control plane: the database of learners' data |
//! | [`live`] | the runs that learners control in the browser |
//! | `timeline` | the timeline that stands for a stored run |
//! | [`matrix`] | the matrix page |
//! | `application` | the table of `aegis serve --app` |
//! | [`tutor`] | leads a learner through the lesson |
//! | `cargo_leptos` | what changes under `cargo leptos watch` |
//! | [`site`], `http` | the files of the page, and the routes |
//! | [`cli`] | the commands |
//! | [`upgrade`] | turns old data into today's |

mod application;
mod cargo_leptos;
pub mod cli;
pub mod control;
mod fair_queue;
mod http;
pub mod live;
pub mod matrix;
mod shutdown;
pub mod site;
mod timeline;
pub mod tutor;
pub mod upgrade;
