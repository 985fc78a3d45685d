//! End-to-end tests with a real browser and real stores. Every test ends with [`Chrome::close`], which fails if the
//! browser's console has an error.

#[path = "../common/mod.rs"]
mod common;

mod application;
mod axe;
mod cargo_leptos;
// The benchmark shares this module, so some of its functions are unused here.
#[allow(dead_code)]
mod chrome;
mod device;
mod engines;
mod every_page;
mod faults;
mod finale;
mod fleet;
mod homework;
mod install;
mod interrupted;
mod lab;
mod layout;
mod learner;
mod lesson;
mod loading;
mod machine;
mod matrix;
mod click_order;
mod page;
mod homework_diagrams;
mod test_pages;
mod recording;
mod returning;
mod runs;
mod schedules;
mod shots;
mod slow_link;
mod home;
mod tabs;
mod timeline;
mod times;
mod queue_and_search;
mod translation;
mod walk;
