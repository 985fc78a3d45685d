//! The time that a run has skipped, as a file in the arena's folder.
//!
//! A replica reads the file whenever it looks at its lease clock. A message would not do: it could lose the race against
//! the timers of a replica that was paused or in a blocking job. While the stores are being moved to a new time, the file
//! also names the replicas that must wait. So none of them acts on one time while a store has another.

use std::path::{Path, PathBuf};
use std::{fs, io};

use serde::{Deserialize, Serialize};

#[derive(Debug, Default, Serialize, Deserialize)]
pub struct SkippedTime {
    pub total_ms: u64,
    /// The part of the total that stands for real time, and so also counts towards timeouts.
    pub repeated_ms: u64,
    /// The replicas that must not read their clock yet.
    pub waiting: Vec<String>,
}

impl SkippedTime {
    /// A run that has skipped no time has no file.
    pub fn read(arena: &Path) -> io::Result<SkippedTime> {
        match fs::read(file(arena)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(SkippedTime::default()),
            text => Ok(serde_json::from_slice(&text?)?),
        }
    }

    /// Replaces the file in one step, so that no reader sees half of it.
    pub fn write(&self, arena: &Path) -> io::Result<()> {
        let new = file(arena).with_extension("new");
        fs::write(&new, serde_json::to_vec(self)?)?;
        fs::rename(new, file(arena))
    }
}

fn file(arena: &Path) -> PathBuf {
    arena.join("skipped-time")
}
