//! The pages of Aegis, and the pure functions that turn an event log into pictures. This crate does not know the
//! server: the server loads the data of a page and calls [`document`]. The browser calls the server's API through
//! [`client`].
//!
//! | module | what it holds |
//! |---|---|
//! | [`data`] | the data that a page is rendered from |
//! | [`stage`] | the state of a run, computed from its event log; pure, tested without a browser |
//! | [`scenes`] | a lesson step as scenes: predict, watch, answer, keep |
//! | [`matrix`] | the matrix page and the race |
//! | [`homework`] | texts and pages of the homework |
//! | `lesson` | texts and pages of the lesson; server only |
//! | [`machine`] | a strategy's state machine as a picture, with the replicas' positions |
//! | [`steps`] | the next step of each replica, in a run that is stepped by hand |
//! | [`picture`] | still pictures of finished runs |
//! | `page` | top bar, help, start page, list of runs, comparison and error pages |
//! | `queue` | the page on which a learner waits for a lab |
//! | `document` | the document around every page; server only |
//! | `root` | renders an interactive part of a page with its data, and hydrates it |
//! | `components` | the components of the stage, and its animation loop |
//! | [`html`] | writes markup as a string, for pictures that are redrawn at frame rate |
//! | `highlight` | syntax highlighting of code and commands |
//! | [`client`] | requests and event streams; browser only |
//!
//! # How to build a page
//! - Write the page as Leptos components, and add it to [`Page`]. The server renders it. Use links and forms where you
//!   can, so that the page also works without scripts.
//! - Make each interactive part a `root::Root`: a component and the data that it starts from. Add the root to
//!   `hydrate`, and let [`document`] load the WebAssembly program for the page. To update a root, fetch new data with
//!   `client::http`, never HTML.
//! - Readers can see a root's data in the page's source. Leave out what they must not know yet, such as the result of
//!   something that they are asked to predict.
//! - The content security policy forbids inline scripts and style attributes.
//! - All pages share one WebAssembly program, which must stay under 1 MB compressed (`scripts/bench` measures it). Keep
//!   what only the server needs behind the feature `ssr`, and send the browser data that is ready to show.
//! - Keep `view!` blocks small, and end each component with `.into_any()`. `cargo install` compiles without
//!   `--cfg erase_components`, and nested view types then take much time and memory to compile.

pub mod client;
mod components;
pub mod data;
#[cfg(feature = "ssr")]
mod document;
mod highlight;
pub mod homework;
pub mod html;
#[cfg(feature = "ssr")]
pub mod lesson;
pub mod machine;
pub mod matrix;
mod page;
pub mod picture;
mod queue;
mod root;
pub mod scenes;
pub mod stage;
pub mod steps;

/// Hydrate the interactive parts of this page.
#[cfg(feature = "hydrate")]
pub fn hydrate() {
    components::run_view::hydrate();
    scenes::hydrate();
    homework::view::ROOT.hydrate();
    matrix::ROOT.hydrate();
    queue::ROOT.hydrate();
    page::runs::ROOT.hydrate();
    page::start::ROOT.hydrate();
}

#[cfg(feature = "ssr")]
pub use document::{Page, document};
