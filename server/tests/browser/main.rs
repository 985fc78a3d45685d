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
mod click_order;
mod device;
mod drafts;
mod engines;
mod every_page;
mod faults;
mod finale;
mod fleet;
mod home;
mod homework;
mod homework_diagrams;
mod install;
mod interrupted;
mod lab;
mod layout;
mod learner;
mod lesson;
mod loading;
mod machine;
mod matrix;
mod own_forms;
mod page;
mod queue_and_search;
mod recording;
mod returning;
mod runs;
mod schedules;
mod shots;
mod slow_link;
mod tabs;
mod test_pages;
mod timeline;
mod times;
mod translation;
mod walk;
