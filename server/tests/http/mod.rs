//! Tests of the HTTP server with real stores.

mod back;
mod catalog;
mod end;
mod homework;
mod incident;
mod lesson;
mod live;
mod matrix;
mod origin;
mod pages;
mod queue;
mod race;
mod search;
mod slow;
