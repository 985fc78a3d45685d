//! Runs scenarios on real processes and stores, and logs what happens. The engine knows nothing of pages, learners or
//! the course.
//!
//! | layer, from the bottom | modules |
//! |---|---|
//! | basics | [`clock`], [`sleep`], [`disk`], [`output`], [`text`], [`protocol`], [`wire`], [`migrations`] |
//! | processes and stores | [`warden`], [`bank`], [`stores`], [`error`] |
//! | replicas and their surroundings | [`adapter`], [`replica`], [`link`], [`address`], [`arena`] |
//! | the lab of one process | [`data_dir`], [`starts`], [`lab`], [`own`] |
//! | runs | [`run`] |
//!
//! The warden and the replicas are processes of the program `aegis`, which calls their `main` functions.

pub mod adapter;
pub mod address;
pub mod arena;
pub mod bank;
pub mod clock;
pub mod data_dir;
pub mod disk;
pub mod error;
pub mod lab;
pub mod link;
pub mod migrations;
pub mod output;
pub mod own;
pub mod protocol;
pub mod replica;
pub mod run;
pub mod sleep;
pub mod starts;
pub mod stores;
pub mod text;
pub mod warden;
pub mod wire;
