//! Tells whether the disk with the lab's data is full. A store that cannot write often cannot log why, so the lab has to
//! look for itself.

use std::path::Path;

use nix::sys::statvfs::statvfs;

/// With less free space, Postgres cannot begin another file of its write-ahead log.
const MIN_FREE_BYTES_TO_WRITE: u64 = 1 << 20;
/// With less free space, the stores of another run do not fit.
const MIN_FREE_BYTES_FOR_RUN: u64 = 48 << 20;

/// Returns an error message if nothing more can be written into `folder`.
pub fn full_disk_message(folder: &Path) -> Option<String> {
    shortage_message(folder, MIN_FREE_BYTES_TO_WRITE)
}

/// Returns an error message if the disk is full, or too full for another run.
pub fn low_space_message(folder: &Path) -> Option<String> {
    shortage_message(folder, MIN_FREE_BYTES_FOR_RUN)
}

/// Adds to the description of a failure that the disk is short of space, if it is.
pub fn with_low_space_hint(failure: String, folder: &Path) -> String {
    match low_space_message(folder) {
        Some(shortage) if !failure.contains(REMEDY) => format!("{shortage}. That may be why this failed: {failure}"),
        _ => failure,
    }
}

/// The message for a full disk, with the evidence for it.
pub(crate) fn full_because(evidence: &str) -> String {
    format!("the disk with the lab's data is full ({evidence}). {REMEDY}")
}

const REMEDY: &str = "Free some space, or choose another folder with --data-dir";

fn shortage_message(folder: &Path, min_free_bytes: u64) -> Option<String> {
    let disk = statvfs(folder).ok()?;
    // The stores never run as root, so the blocks that are reserved for root do not count. The types of these numbers
    // differ between systems, and a file system without a limit reports a total of 0.
    let free_bytes = u128::from(disk.blocks_available()) * u128::from(disk.fragment_size());
    let detail = if disk.files() > 0 && disk.files_available() == 0 {
        "it has no room for another file".to_owned()
    } else if disk.blocks() > 0 && free_bytes < min_free_bytes.into() {
        format!("{} MB are left", free_bytes >> 20)
    } else {
        return None;
    };
    Some(full_because(&detail))
}
