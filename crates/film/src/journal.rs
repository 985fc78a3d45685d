//! What a card shows in place of a listing, if the replica runs a user's application or only calls a user's lock.

use serde::{Deserialize, Serialize};

#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct ProgramJournal {
    /// The commands to the store. Under a lock test, also the calls that sent them.
    pub traffic: Tail,
    pub output: Tail,
    pub job: Tail,
    /// The lock of the latest call, if it is not the one that the stage follows.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub other_lock: Option<String>,
}

/// The latest entries of a list.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Tail {
    pub entries: Vec<JournalEntry>,
    /// How many entries came before these.
    pub earlier: usize,
}

#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct JournalEntry {
    /// The event that made the entry.
    pub seq: u64,
    pub time_ms: i64,
    pub kind: JournalEntryKind,
    pub text: String,
    pub result: Option<String>,
    /// How often a call has sent this command.
    pub times: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum JournalEntryKind {
    Call,
    Line,
    Stuck,
    Pause,
    Crash,
}

impl ProgramJournal {
    pub(crate) fn is_empty(&self) -> bool {
        *self == ProgramJournal::default()
    }
}

impl Tail {
    /// Adds an entry, and keeps at most `max_entries` of them.
    pub(crate) fn push(&mut self, entry: JournalEntry, max_entries: usize) {
        self.entries.push(entry);
        if self.entries.len() > max_entries {
            // The latest call stays, because the commands below it are its own.
            let latest_call = self.entries.iter().rposition(|entry| entry.kind == JournalEntryKind::Call);
            self.entries.remove(usize::from(latest_call == Some(0)));
            self.earlier += 1;
        }
    }

    pub(crate) fn latest(&mut self, is_wanted: impl Fn(&JournalEntry) -> bool) -> Option<&mut JournalEntry> {
        self.entries.iter_mut().rfind(|entry| is_wanted(entry))
    }
}
