//! The words on a timeline. The full lab has the terms of commands and files, and the matrix those of the lesson.

#[derive(Debug, PartialEq, Eq)]
pub struct Vocabulary {
    pub slot: &'static str,
    pub epoch: &'static str,
    /// A replica is in its critical section.
    pub inside: &'static str,
    /// The store does not name that replica as the holder.
    pub denied: &'static str,
    /// An effect comes from a former holder.
    pub stale: &'static str,
}

impl Vocabulary {
    pub const LAB: &Vocabulary =
        &Vocabulary { slot: "slot", epoch: "epoch", inside: "inside", denied: "store denies", stale: "stale" };
    pub const LESSON: &Vocabulary =
        &Vocabulary { slot: "tick", epoch: "token", inside: "running", denied: "lock is gone", stale: "late" };
}
