//! The failure matrix, and the testers of users' own locks and applications.

mod application;
mod matrix;
mod own;
