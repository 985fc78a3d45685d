//! The pages of Aegis, and the pure functions that turn an event log into pictures. This crate does not know the
//! server: the server loads the data of a page and calls [`document`]. The browser calls the server's API through
//! [`client`].
//!
//! | module | what it holds |
//! |---|---|
//! | [`data`] | the data that a page is rendered from |
//! | [`stage`] | the state of a run, computed from its event log; pure, tested without a browser |
//! | [`scenes`] | a lesson step as scenes: predict, watch, answer, keep |
//! | [`matrix`] | the matrix page and the race, as markup |
//! | `homework` | texts and pages of the homework; server only |
//! | `lesson` | texts and pages of the lesson; server only |
//! | [`machine`] | a strategy's state machine as a picture, with the replicas' positions; server only |
//! | [`steps`] | the next step of each replica, in a run that is stepped by hand; server only |
//! | [`html`] | writes markup, for server and browser |
//! | `document`, `page` | whole documents; server only |
//! | `components` | interactive components, one per file |
//! | [`client`] | event stream, commands and animation; browser only |
//!
//! # Size of the browser's program
//! The WebAssembly program must stay under 1 MB compressed (`scripts/bench` measures it), however many pages there
//! are. So it contains only what is interactive:
//! - A page is markup from the server (`page`, compiled for the server only) with plain links. Pages without a stage
//!   load no WebAssembly. Their keyboard shortcuts are in `frame.js`.
//! - A page with a stage has one root element, `#stage`, and next to it the data that it was rendered from
//!   ([`data::embed`]). [`hydrate`] hydrates only that element. A second interactive area needs its own root element.
//!   If it is large, give it its own crate like `frontend`, loaded only by its page.
//! - Within the root, controls are Leptos components. Everything that only displays something (tables, pictures, lines
//!   of cards) is a function that returns a string, written with [`html::Html`] and inserted by `inner_html`. A Leptos
//!   view adds three to ten times the size of its markup to the program, a string only its own size.
//! - Generic code is compiled once per type. So this crate uses `locks::sorted::Map` and `locks::sorted::by_numbers`:
//!   each map type or sort of `std` adds kilobytes.
//! - Data from the server is packed in a binary format (`locks::packed`), which needs no JSON deserialiser for each
//!   type.

pub mod client;
mod components;
pub mod data;
#[cfg(feature = "ssr")]
mod document;
#[cfg(feature = "ssr")]
pub mod homework;
pub mod html;
#[cfg(feature = "ssr")]
pub mod lesson;
pub mod machine;
pub mod matrix;
#[cfg(feature = "ssr")]
mod page;
mod root;
pub mod scenes;
pub mod stage;
pub mod steps;

/// Hydrate the interactive parts of this page.
#[cfg(feature = "hydrate")]
pub fn hydrate() {
    components::run_view::hydrate();
    scenes::hydrate();
}

#[cfg(feature = "ssr")]
pub use document::{Page, document};
