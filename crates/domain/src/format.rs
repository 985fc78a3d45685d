//! The version of everything that Aegis stores or exports: progress, runs and scenario files.

/// Raise it when stored data needs an upgrade, and add that to `server/src/upgrade`.
pub const VERSION: u32 = 9;

#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("this file has format version {0}, but this Aegis reads versions up to {VERSION}; install a newer Aegis")]
pub struct NewerFormat(pub u32);

pub fn check(version: u32) -> Result<(), NewerFormat> {
    if version > VERSION { Err(NewerFormat(version)) } else { Ok(()) }
}
