//! Frees the shared memory segment that a killed Postgres leaves behind. The kernel allows only a few thousand
//! segments, and the lab kills Postgres often. A restarted cluster reuses its segment, so it is freed only when the
//! cluster is deleted.

use std::fs;
use std::path::Path;
use std::process::{Command, Stdio};

use crate::warden::processes;

/// Frees the shared memory segment of the Postgres cluster in `data`. All processes of the cluster must have exited.
pub fn free(data: &Path) {
    let Ok(text) = fs::read_to_string(data.join("postmaster.pid")) else { return };
    let Some((id, started)) = parse(&text) else { return };
    // Skip a segment id from before the last boot, because it may belong to another program by now.
    if processes::boot_time().is_none_or(|booted| started < booted) {
        return;
    }
    // Ignore errors. If `ipcrm` is not installed, the shared memory segment stays until the next reboot.
    let _ = Command::new("ipcrm").args(["-m", &id.to_string()]).stdout(Stdio::null()).stderr(Stdio::null()).status();
}

/// Parses `postmaster.pid`. Returns the shared memory id, and the server's start time as a Unix timestamp.
fn parse(text: &str) -> Option<(u64, u64)> {
    let lines: Vec<&str> = text.lines().collect();
    let started = lines.get(2)?.trim().parse().ok()?;
    let id = lines.get(6)?.split_whitespace().nth(1)?.parse().ok()?;
    Some((id, started))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_segment_id_is_in_the_seventh_line() {
        let text = "4711\n/x/postgres\n1764450000\n5432\n/x\n\n  19218041     65587\nready   \n";
        assert_eq!(parse(text), Some((65_587, 1_764_450_000)));
        assert_eq!(parse("4711\n/x\n1764450000\n5432\n"), None);
    }
}
