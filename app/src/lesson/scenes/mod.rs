//! The interactive part of a lesson step. A step consists of scenes. In each scene, the learner predicts the outcome,
//! watches the runs on the stage, answers a question midway, and reads the result.
//!
//! | module | what it holds |
//! |---|---|
//! | [`data`] | the data that the server sends to a step's page |
//! | [`job_setup`] | the settings of the job that the strip above a scene shows |
//! | `state` | the state of the page, and the current phase of the scene |
//! | `view` | the components of a step |

pub mod data;
pub mod job_setup;
mod state;
#[cfg(test)]
mod tests;
pub(crate) mod view;
