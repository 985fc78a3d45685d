//! The lab and the page of a run. The components show what [`super::state`] and [`super::presentation`] compute, and call
//! methods of [`view_state::ViewState`] when the reader clicks something.
//!
//! | module, from the top of the page | what it holds |
//! |---|---|
//! | `run_view` | the page |
//! | `setup`, `heading` | the set-up: controls in the lab, and facts for any other run |
//! | `strip` | the tabs of the jobs, and the strip of ticks or promises |
//! | `controls` | the buttons on the stage |
//! | `caption` | the caption, the outcome line, and the buttons beside them |
//! | `incidents` | the row below the stage |
//! | `drawer`, `event_navigation` | the drawer and its tabs |
//! | `menu`, `tools`, `notice` | what opens above the page |
//! | `view_state`, `animation_loop`, `stream`, `keys` | the shared state, and what changes it |
//! | `board` | the stage and its controls as a puzzle, for the lesson and the homework |

mod animation_loop;
pub(crate) mod app_result;
pub(crate) mod board;
mod button;
mod caption;
mod controls;
mod drawer;
mod event_link;
mod event_navigation;
mod heading;
mod incidents;
mod keys;
mod menu;
mod notice;
pub(crate) mod run_view;
pub(crate) mod sequence;
mod setup;
mod stream;
mod strip;
mod tools;
mod view_state;
