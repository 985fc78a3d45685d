//! The interactive parts of the lesson. A step consists of scenes. In each scene, the learner predicts the outcome,
//! watches a run, answers a question midway, and saves the result.
//!
//! | module | what it holds |
//! |---|---|
//! | [`data`] | the data that the server sends to a step's page |
//! | [`lanes`] | the picture of a run: one lane for each replica, the store, the network and the bank |
//! | `state` | the state of the page, and the current phase of the scene |
//! | `player` | shows the frames of a run one after the other; browser only |
//! | `view` | the components of a step |
//! | [`decision`] | the form at the end of the lesson |

pub mod data;
pub mod decision;
pub mod lanes;
mod player;
mod state;
#[cfg(test)]
mod tests;
pub(crate) mod view;

use crate::ui::root::Root;

pub(crate) const ROOT: Root<data::ScenePage> = Root { id: "scenes", view: view::scene_page };

#[cfg(feature = "hydrate")]
pub(crate) fn hydrate() {
    ROOT.hydrate();
    decision::ROOT.hydrate();
    crate::ui::import::PROGRESS.hydrate();
}
