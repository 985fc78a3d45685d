//! Tests of the HTTP server with real stores.

pub mod back;
mod by_hand;
mod catalog;
mod class;
mod controls;
mod diagnose;
mod end;
mod finale;
mod guide;
mod homework;
mod incident;
mod lab;
mod lesson;
mod live;
mod matrix;
pub(crate) mod missing_stores;
mod one_outcome;
mod origin;
mod pages;
mod proxy;
pub mod puzzles;
mod queue;
mod race;
mod scenes;
mod search;
mod slow;
mod thinking;
