use crate::homework::reason::{self, BrokenRule, Reason, WITHOUT_ZONE};

pub fn reason(broken: &BrokenRule) -> Reason {
    let uses = |names: &[&str]| reason::uses(broken.answer, names);
    match (broken.kind(), broken.rule) {
        (_, "answer") => (
            "answer",
            "If your statement grants the lease, it must return one row with `token` and `epoch`. If the lease is \
             already held, the statement must return no row and change nothing. The caller has no other way to know \
             whether it holds the lease.",
        ),
        (_, "written") => ("not written", "The statement's result does not match what it wrote to the lease's row."),
        (_, "other") => (
            "another lock touched",
            "The statement changed another lock's row, or changed a row although it did not acquire the lease.",
        ),
        ("13", "epoch") if uses(&["select"]) => (
            "same epoch twice after waiting",
            "B got the same fencing token as A. After B had waited for A's transaction, Postgres read the locked row \
             again. It did not rerun your sub-select, so B computed its fencing token from the old value.",
        ),
        (_, "epoch") => (
            "epoch not increased",
            "Each grant needs a larger fencing token than every earlier grant of the same lock. Otherwise the writes \
             of an old holder cannot be recognised.",
        ),
        ("5" | "6", _) if uses(&["$5"]) => (
            "application clock",
            "The statement relies on a replica's clock, which may be ahead or behind by any amount. The database's \
             clock is the one that all replicas share.",
        ),
        ("7" | "8", _) if uses(&["now"]) => (
            "now() stands still in an old transaction",
            "now() returns the time at which the transaction began, which may be long ago. clock_timestamp() returns \
             the current time.",
        ),
        ("7" | "8", _) if uses(&["current_timestamp", "transaction_timestamp", "localtimestamp"]) => (
            "the transaction's time stands still",
            "The statement uses the time at which the transaction began, which may be long ago. clock_timestamp() \
             returns the current time.",
        ),
        ("9", _) if uses(WITHOUT_ZONE) => (
            "zone-less time (hours)",
            "A timestamp without time zone is interpreted in the session's zone. Sessions in different zones therefore \
             read the same value as times that are hours apart.",
        ),
        ("10", _) if uses(WITHOUT_ZONE) => (
            "zone-less time (one hour)",
            "When daylight saving time ends, one hour of local time happens twice. A timestamp without time zone is \
             ambiguous during that hour.",
        ),
        ("11" | "12", "taken") => (
            "both hold",
            "B's check did not see A's grant, which was not committed yet. After waiting for A, B took the lease \
             anyway.",
        ),
        ("16", "taken") => (
            "both hold",
            "B saw an expired lease, but A took it over before B locked the row, so both hold the lease. Check the \
             expiry in the part of your statement that locks the row.",
        ),
        ("15", "no row") if broken.schedule == "15-3" => (
            "mixed up two locks",
            "The requested lock was free, but your statement took it for a held one with a similar name. Two names are \
             the same lock only if they are exactly equal, so use the name as it is given.",
        ),
        ("2b" | "15", "no row" | "expired") => (
            "another lock decided",
            "The requested lock was free, but your statement did not take it, because it looked at another lock's row. \
             Check only the row of the requested lock.",
        ),
        (_, "taken") => {
            ("taken while live", "The lease had not expired, and the statement gave it to another replica.")
        }
        (_, "length") => (
            "lease length",
            "The lease must last the requested duration, measured on the database's clock from the time of the call.",
        ),
        (_, "no row") => (
            "no row yet",
            "The lock was never taken before, so there is no row to update. The statement must insert it.",
        ),
        _ => ("expired never taken", "The lease had expired, but your statement did not grant it to the caller."),
    }
}
