//! The processes that the lab starts, and how they end.

mod footprint;
mod lab_errors;
mod portable;
mod replica;
mod warden;
