//! A lesson step as scenes: predict what happens, watch the run, answer a question where the picture stops, and keep the
//! result in a table.
//!
//! | module | what it holds |
//! |---|---|
//! | [`data`] | what the page is rendered from |
//! | [`lanes`] | the picture of a run: one lane for each replica, the store, the links and the bank |
//! | `state` | the state of the page, and which of the four moments it shows |
//! | `player` | shows the frames of a run one after the other; browser only |
//! | `view` | the components |

pub mod data;
pub mod lanes;
mod player;
mod state;
#[cfg(test)]
mod tests;
mod view;

use crate::root::Root;

pub(crate) const ROOT: Root<data::ScenePage> = Root { id: "scenes", view: view::scene_page };
