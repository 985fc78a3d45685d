//! Tells whether the disk with the lab's data is full. A store that cannot write often cannot log why, so the lab has to
//! look for itself.

use std::path::Path;

use nix::sys::statvfs::statvfs;

/// With less than this, Postgres cannot begin another file of its log.
const FULL_BYTES: u64 = 1 << 20;
/// With less than this, the stores of another run do not fit.
const SHORT_BYTES: u64 = 48 << 20;

/// Says so if nothing more can be written into `folder`.
pub fn full(folder: &Path) -> Option<String> {
    below(folder, FULL_BYTES)
}

/// Says so if the disk is full, or too full for another run.
pub fn short(folder: &Path) -> Option<String> {
    below(folder, SHORT_BYTES)
}

/// Adds to the description of a failure that the disk is short of space, if it is.
pub fn explained(failure: String, folder: &Path) -> String {
    match short(folder) {
        Some(shortage) if !failure.contains(REMEDY) => format!("{shortage}. That may be why this failed: {failure}"),
        _ => failure,
    }
}

/// The message for a full disk, with the evidence for it.
pub(crate) fn full_because(evidence: &str) -> String {
    format!("the disk with the lab's data is full ({evidence}). {REMEDY}")
}

const REMEDY: &str = "Free some space, or choose another folder with --data-dir";

fn below(folder: &Path, least_bytes: u64) -> Option<String> {
    let disk = statvfs(folder).ok()?;
    // The stores never run as root, so the blocks that are reserved for root do not count. The types of these numbers
    // differ between systems, and a file system without a limit reports a total of 0.
    let free_bytes = u128::from(disk.blocks_available()) * u128::from(disk.fragment_size());
    let left = if disk.files() > 0 && disk.files_available() == 0 {
        "it has no room for another file".to_owned()
    } else if disk.blocks() > 0 && free_bytes < least_bytes.into() {
        format!("{} MB are left", free_bytes >> 20)
    } else {
        return None;
    };
    Some(full_because(&left))
}
