//! The pages of Aegis, and the pure functions that turn an event log into pictures. This crate does not know the
//! server: the server loads the data of a page and calls [`document()`]. The browser calls the server's API through
//! `ui::client`.
//!
//! | module, from the bottom | what it holds |
//! |---|---|
//! | [`ui`] | what all pages share |
//! | [`stage`] | the stage that draws a run as code, state machines and messages |
//! | `timeline` | the picture of what happened when |
//! | [`run`] | the lab and the page of a run, and the pages around them |
//! | `home` | the home page |
//! | `diagnose` | from a symptom to its likely causes; server only |
//! | [`matrix`] | the matrix page and the race |
//! | [`application`] | the page of the user's own application |
//! | [`homework`] | texts and pages of the homework |
//! | [`lesson`] | texts, scenes and pages of the lesson |
//! | `document` | the shell around every page; server only |
//!
//! # How to build a page
//! - Write the page as Leptos components, and add it to [`Page`]. The server renders it. Use links and forms where you
//!   can, so that the page also works without scripts.
//! - Make each interactive part an `#[island]` with a name of its own, and put it into an `IslandRoot`. Let
//!   `Page::is_interactive` load the WebAssembly program for the page. To update an island, fetch new data with
//!   `ui::client::http`, never HTML.
//! - Readers can see an island's data in the page's source. Leave out what they must not know yet, such as the result
//!   of something that they are asked to predict.
//! - Browsers translate the page. Put code and stored values into an element that `public/translation.js` lists.
//! - The content security policy forbids inline scripts and style attributes.
//! - All pages share one WebAssembly program, whose size `scripts/lint` limits. A release must also stay under 1.2 MB
//!   compressed (`scripts/bench` measures that). Keep what only the server needs behind the feature `ssr`, and send the
//!   browser data that is ready to show.
//! - Use `ui::keyed::Keyed` instead of `For`, `ui::memo` instead of `Memo::new`, and `ui::reactive` around a closure
//!   that is a child in a view. They keep the program small and its build short.
//! - Keep `view!` blocks small, and end each component with `.into_any()`. A plain `cargo install` compiles without
//!   `--cfg erase_components`, and nested view types then take much time and memory to compile.

pub mod application;
#[cfg(feature = "ssr")]
pub mod diagnose;
#[cfg(feature = "ssr")]
mod document;
mod home;
pub mod homework;
pub mod lesson;
pub mod matrix;
pub mod run;
pub mod stage;
mod timeline;
pub mod ui;

/// The header by which the server recognises a request of these pages.
pub const PAGE_HEADER: &str = "x-aegis-page";

#[cfg(feature = "ssr")]
pub use document::{Page, document};
