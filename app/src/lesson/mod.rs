//! The pages of the lesson.
//!
//! | module | what it holds |
//! |---|---|
//! | [`scenes`] | a step as scenes: predict, watch, answer, read the result |
//! | [`finale`] | "Fix the job": five switches and six nights |
//! | [`job`] | the last page: a recommendation for the learner's own job |
//! | [`times`] | four runs with the user's own lock times |
//! | `pages` | the texts, and the pages around the scenes; server only |

mod address_form;
pub mod finale;
pub mod job;
#[cfg(feature = "ssr")]
pub mod pages;
pub mod scenes;
pub mod times;
