//! The pages of the lesson.
//!
//! | module | what it holds |
//! |---|---|
//! | [`scenes`] | a step as scenes: predict, watch, answer, keep |
//! | `pages` | the texts, and the pages around the scenes; server only |

#[cfg(feature = "ssr")]
pub mod pages;
pub mod scenes;
