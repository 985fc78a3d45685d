//! The marks that say which slots are done: one empty file for each, in the arena's folder. No fault reaches them, they
//! outlive a replica, and every replica sees a mark as soon as it is set.

use std::path::{Path, PathBuf};
use std::{fs, io};

use domain::ids::Slot;

pub struct DoneMarks {
    folder: PathBuf,
}

impl DoneMarks {
    pub fn of_arena(folder: &Path) -> DoneMarks {
        DoneMarks { folder: folder.join("done") }
    }

    pub fn set(&self, slot: &Slot) -> io::Result<()> {
        fs::create_dir_all(&self.folder)?;
        fs::write(self.file(slot), [])
    }

    pub fn has(&self, slot: &Slot) -> bool {
        self.file(slot).exists()
    }

    pub fn clear(&self) -> io::Result<()> {
        if self.folder.exists() { fs::remove_dir_all(&self.folder) } else { Ok(()) }
    }

    /// A slot may come from a queue, into which a scenario can write any name.
    fn file(&self, slot: &Slot) -> PathBuf {
        self.folder.join(slot.to_string().replace('/', "%"))
    }
}
