use crate::homework::reason::{BrokenRule, Reason};

pub fn reason(broken: &BrokenRule) -> Reason {
    match (broken.kind(), broken.rule) {
        ("4", "accepted") => (
            "stale accepted before the newer wrote",
            "B had taken over, but had not written anything yet. The ledger cannot show that there is a newer holder.",
        ),
        ("6", "accepted") => (
            "accepted the same replica's older grant",
            "Both grants belong to A, and the write carries the epoch of the older one. Compare the grant's epoch, not \
             the holder.",
        ),
        ("7" | "13", _) => (
            "mixed up two locks",
            "Each lock has its own epochs. Check the epoch of the lock that this write belongs to.",
        ),
        ("8", "accepted") => (
            "accepted an epoch that was never granted",
            "The write carries an epoch that is larger than the lock's newest. It was never granted to any replica.",
        ),
        ("9", "accepted") => (
            "accepted for a lock nobody took",
            "The lock has no row, so it was never granted, and nothing may be written.",
        ),
        ("2", "rejected") => (
            "own second write rejected",
            "A holder may write more than once while it has the lock. Accept a write that has the same epoch as the \
             previous one.",
        ),
        ("11", "rejected") => (
            "rejected for an undone takeover",
            "B's takeover was rolled back, so A was still the newest holder. Wait until B's transaction ends before \
             you accept or reject A's write.",
        ),
        ("11", "accepted") => (
            "compared before it waited",
            "B's takeover was committed while your statement waited for it. A value that was read before the wait, or \
             in another sub-select, is outdated then. Compare the epoch where you lock the row.",
        ),
        (_, "accepted") => (
            "stale accepted",
            "The write carries an epoch that is not the lock's newest. The lock was granted to another holder since.",
        ),
        (_, "rejected") => (
            "current write rejected",
            "The write carries the lock's newest epoch, so it must be accepted. Even after its lease has expired, a \
             replica stays the newest holder until another one takes the lock.",
        ),
        (_, "slipped") => (
            "takeover slipped between check and commit",
            "Your check was true when it ran, but a takeover came before A's commit. Lock the row that you check until \
             the transaction ends.",
        ),
        (_, "written") => ("not written", "The statement's result does not match what it wrote to the ledger."),
        _ => (
            "answer",
            "An accepted write returns one row with the entry's id in the first column. A rejected one returns no row.",
        ),
    }
}
