//! Getting, building and extending Aegis.

mod contributing;
mod doctor;
mod scripts;
