//! Where learners' data is kept, and what earlier releases have stored.

mod control;
mod data_folder;
pub mod stored;
mod tls;
