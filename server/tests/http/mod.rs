//! Tests of the HTTP server with real stores.

mod back;
mod catalog;
mod end;
mod homework;
mod incident;
mod lesson;
mod line;
mod live;
mod matrix;
mod origin;
mod pages;
mod race;
mod search;
mod slow;
