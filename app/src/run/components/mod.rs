//! The interactive components, one per file. They display what [`super::state::view`] computes, and call methods of
//! [`view_state::ViewState`] when the reader clicks something.

pub(crate) mod announce;
pub(crate) mod app_result;
pub(crate) mod caption;
pub(crate) mod card;
pub(crate) mod draw_schedule;
mod drive;
pub(crate) mod event_link;
mod figures;
mod guards;
mod heading;
pub(crate) mod inspector;
pub(crate) mod keys;
pub(crate) mod lock;
pub(crate) mod machine;
mod map;
pub(crate) mod menu;
mod moves;
pub(crate) mod notice;
pub(crate) mod run_bar;
pub(crate) mod run_view;
pub(crate) mod step_table;
pub(crate) mod steps;
pub mod stream;
mod task_machine;
pub(crate) mod timeline;
mod tools;
pub(crate) mod transport;
pub(crate) mod view_state;
mod witnesses;
